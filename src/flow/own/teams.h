/* flow/own/teams.h: the members and buckets of a role or group, for its quota. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_TEAMS_H
#define ORLOP_FLOW_OWN_TEAMS_H

#include "base/json.h"
#include "cluster/control.h"

#define TEAM_ROLE "role:"
#define TEAM_GROUP "group:"

#define USER_DOC "authn/user:"
#define ROLE_DOC "authn/role:"
#define PERSON_DOC "authn/groups:" /* api/users/people.h */
#define PERSON_GROUPS "orlop_groups"
#define PERSON_KEYLESS "orlop_keyless"
#define CLAIM_ISSUER "orlop_issuer" /* when a person's issuer was added; absent for allowed_iss */

/* Whether a quota's name is "role:NAME" or "group:NAME". */
bool flow_is_team(struct str of);
/* Reads the documents that the next functions require. The caller json_decref()s. */
MUST_CHECK struct err *flow_teams_read(struct cluster *c, json_t **ret);
/* The members' names, as the keys of an object. The caller json_decref()s. */
json_t *flow_team_members(json_t *teams, const char *of);
/* Adds the IDs of the buckets that the team's roles name as writable, as the keys of an object. */
void flow_team_buckets(json_t *teams, const char *of, const struct snapshot *s, json_t *ids);

#endif
