/* flow/site/name_marks.h (inside flow): keeps the names that both sites know out of heartbeats.
 *
 * A name mark is an account document that says only that a name was used. It outlives its user, so
 * their number only grows. A hash divides the marks into ranges, and a heartbeat omits the ranges
 * whose digests are equal at both sites. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_NAME_MARKS_H
#define ORLOP_FLOW_SITE_NAME_MARKS_H

#include "base/json.h"
#include "flow/flow.h"

/* Whether this item is a mark. */
bool flow__is_name_mark(const char *key, const json_t *value);
/* Whether this site has enough marks to justify a request for the other site's digests. */
bool flow__marks_are_many(struct cluster *c);
/* This site's digests, as an array. The caller json_decref()s. */
MUST_CHECK struct err *flow__marks_digests(struct cluster *c, json_t **ret);
/* Adds the accounts to `items`, except the marks that a site with these digests has. Null: all. */
MUST_CHECK struct err *flow__accounts_to_send(struct node *n, const json_t *digests, json_t *items);
/* Adds the accounts to `items`, except the marks whose keys are in neither object. */
MUST_CHECK struct err *flow__accounts_to_compare(struct node *n, const json_t *sent,
                                                 const json_t *received, json_t *items);

#endif
