/* api/users/people.h: the record of each user of an issuer who has signed in.
 *
 * Rights are bound to a person's ID, such as "corp:7d0c5f0e". Their login name and email address only
 * serve to show and find that ID. A record has the newest claims for each OAuth client, because an
 * issuer may give each client other groups (docs/format/control.md). Workers. */
#ifndef ORLOP_API_USERS_PEOPLE_H
#define ORLOP_API_USERS_PEOPLE_H

#include "api/users/docs.h"

enum people_occasion { PEOPLE_REQUEST, PEOPLE_LOGIN, PEOPLE_KEY };
/* Records the claims of a description (credentials.h), unless newer ones are known. */
MUST_CHECK struct err *people_record(struct cluster *c, const json_t *description,
                                     enum people_occasion occasion);
/* EXISTS: another person has signed in with this description's ID, because they share its name claim. */
MUST_CHECK struct err *people_check_id(struct cluster *c, const json_t *description);
/* Whether a record is that of the person who has these claims. False for pods and CI jobs. */
bool people_record_has(json_t *record, const json_t *claims);
/* The list of all IDs under which this ID's person has signed in at its issuer. The caller json_decref()s. */
MUST_CHECK struct err *people_ids(struct cluster *c, struct str id, json_t **ret);
/* Gives a description the newest claims. UNAUTHORIZED: the person was removed after it was issued, or
 * their ID has passed to another account. */
MUST_CHECK struct err *people_update(struct cluster *c, json_t *description);
/* Ends all credentials that the person has now. */
MUST_CHECK struct err *people_end_credentials(struct cluster *c, struct str id);
/* The list of a person's values of the claim `sub`. It is empty without a login name, because CI
 * jobs with different IDs can share a `sub`. The caller json_decref()s. */
MUST_CHECK struct err *people_subjects(struct cluster *c, struct str id, json_t **ret);

/* Replaces a login name or email address with the person's ID, in the arena. Any other name stays.
 * INVALID: several people have the name. */
MUST_CHECK struct err *people_resolve(struct cluster *c, struct arena *a, struct str *name);
/* Whether a token's claims have this login name or email address, which has no prefix. */
bool people_claims_have_login(const json_t *claims, struct str name);
/* INVALID: the policy has a person's login name or email address where only their ID would match. */
MUST_CHECK struct err *people_check_policy(struct cluster *c, struct str policy);
/* The same for the policy of a role or user, unless it equals `stored`. */
MUST_CHECK struct err *people_check_own_policy(struct cluster *c, const json_t *policy,
                                               const json_t *stored);
/* The name to show for any user: "corp:leo" for a person's ID, and otherwise the ID. In the arena. */
const char *people_name(struct cluster *c, struct arena *a, struct str id);
/* A description with the record's newest claims, or null. The caller json_decref()s. */
json_t *people_description(struct cluster *c, struct str id, json_t *record);
/* {login, email, groups, roles} of a record. The caller json_decref()s. */
json_t *people_summary(struct cluster *c, struct str id, json_t *record);

#endif
