/* cli/people.h: the names of users and groups in commands. */
#ifndef ORLOP_CLI_PEOPLE_H
#define ORLOP_CLI_PEOPLE_H

#include "cli/priv.h"

/* The users and the people who have signed in, by ID. Null if the caller may not list them. */
json_t *cli_people(struct cli *c);
/* The ID of the only entry with this ID, login name or email address; otherwise `name`. Borrowed. */
const char *cli_person_id(json_t *people, const char *name);
/* An object's login name, or else this member. */
const char *cli_login_or(const json_t *object, const char *member);
/* Warns if nobody has this name. */
void cli_check_user(struct cli *c, const char *name);
/* Warns if the group's issuer is unknown, or if nobody has signed in with the group. */
void cli_check_group(struct cli *c, const char *group);
/* "user", "role" or "group" if the argument starts with that and a colon; otherwise null. */
const char *cli_holder_kind(const char *argument);

#endif
