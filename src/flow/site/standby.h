/* flow/site/standby.h: makes a replica's settings and accounts follow those of its source.
 *
 * An item is a bucket setting or an account document. The replica records a digest of each item
 * that it has received, so that it can tell a removal at the source from an item of its own.
 * Threads: workers. */
#ifndef ORLOP_FLOW_SITE_STANDBY_H
#define ORLOP_FLOW_SITE_STANDBY_H

#include "base/json.h"
#include "flow/flow.h"
#include "s3/target.h"

/* The permissions of the key that another site uses here. */
struct site_sender {
        bool admin;
        bool (*may)(void *arg, enum s3_op op);
        void *arg;
};

/* This site's settings as items; the owner only with `users`. The caller json_decref()s. */
MUST_CHECK struct err *flow__standby_settings(struct node *n, const struct bucket *b, bool users,
                                              json_t **ret);
/* A number that changes with the items; 0 for null. */
json_int_t flow__standby_digest(const json_t *items);
/* Takes the source's `items` from a message, and appends {kind, name, error} for each item that
 * still differs. With `dry` in the message it only compares. */
MUST_CHECK struct err *flow__standby_follow(struct node *n, const struct bucket *b,
                                            const struct site_sender *by, const json_t *message,
                                            json_t *differences);
/* Applies the settings that wait for a promotion, and records the state of all items. */
MUST_CHECK struct err *flow__standby_promote(struct node *n, const struct bucket *b, bool users);
/* Adds `items` and `base` to the message of a failback: what has changed since the promotion, and
 * for a `rebuilt` site also what was received before. It omits the name marks that a site with the
 * digests `marks` has (name_marks.h). */
MUST_CHECK struct err *flow__standby_changes(struct node *n, const struct bucket *b, bool rebuilt,
                                             const json_t *marks, json_t *message);
/* Applies such a message, and appends the conflicts. ACCESS, before any change. */
MUST_CHECK struct err *flow__standby_merge(struct node *n, const struct bucket *b,
                                           const struct site_sender *by, const json_t *message,
                                           json_t *differences);
/* Records that the items of such a message belong to the source from now on. */
MUST_CHECK struct err *flow__standby_returned(struct node *n, const struct bucket *b,
                                              const json_t *message);
/* Removes the settings that wait for a promotion, when the bucket is a replica again. */
MUST_CHECK struct err *flow__standby_suspend(struct node *n, const struct bucket *b);
/* Makes all items the bucket's own, so that a new source cannot remove them. */
MUST_CHECK struct err *flow__standby_forget(struct node *n, const struct bucket *b);
/* The setting "lifecycle" or null, and whether no source has sent it. The caller json_decref()s. */
MUST_CHECK struct err *flow__standby_lifecycle(struct node *n, const struct bucket *b, json_t **ret,
                                               bool *ret_own);
/* Records in a replica's history if it has lifecycle rules that its source has not sent. */
MUST_CHECK struct err *flow__standby_note_lifecycle(struct node *n, const struct bucket *b);
/* Records the policy that a bucket had for its own clients, when it becomes a replica. */
MUST_CHECK struct err *flow__standby_note_policy(struct node *n, const struct bucket *b);
/* Whether the bucket's policy is that one, or the one that its source has sent. */
bool flow__standby_shares_policy(struct node *n, const struct bucket *b);
/* Adds to a heartbeat what this bucket had `inherited` from its former source. */
MUST_CHECK struct err *flow__standby_add_inherited(struct node *n, const struct bucket *b,
                                                   const json_t *history, json_t *message);

#endif
