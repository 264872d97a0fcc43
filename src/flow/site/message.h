/* flow/site/message.h: JSON messages between two Orlop sites (docs/format/transfer.md): the
 * heartbeat of a source, and the steps of a failback. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_MESSAGE_H
#define ORLOP_FLOW_SITE_MESSAGE_H

#include "flow/site/link.h"
#include "flow/site/standby.h"

enum site_heartbeat {
        HEARTBEAT_ROUTINE,
        HEARTBEAT_FRESH,    /* all targets are asked for their progress */
        HEARTBEAT_COMPLETE, /* fresh, and followed by all further pages of removals */
};
/* Checks that the destination still has the bucket, and sends it the settings and the progress.
 * *ret: the items that differ, or null. */
MUST_CHECK struct err *flow__site_heartbeat(const struct site_link *l, enum site_heartbeat kind,
                                            json_t **ret);
/* The destination's digests of name marks (name_marks.h). Null if it reports none, or this site has
 * too few marks to ask. The caller json_decref()s. */
MUST_CHECK struct err *flow__site_peer_marks(const struct site_link *l, json_t **ret);
/* The destination's history and role. The caller json_decref()s. */
MUST_CHECK struct err *flow__site_peer(const struct site_link *l, json_t **ret);
/* Handles a message of the bucket `source` at another site. The caller json_decref()s. */
MUST_CHECK struct err *flow_site_receive(struct node *n, const struct bucket *b,
                                         const struct site_sender *by, struct str source,
                                         struct str kind, const json_t *message, json_t **ret);
/* Whether the changes that this replica receives have already passed its policy at the other site. */
bool flow_site_shares_policy(struct node *n, const struct bucket *b);
/* The XML of the lifecycle rules that are in force, in the arena; empty: none. If a source replicates all deletes, the replica's own rules
 * wait for a promotion, because they could expire only what the source counts as replicated. */
MUST_CHECK struct err *flow_site_lifecycle(struct node *n, const struct bucket *b, struct arena *a,
                                           struct str *ret);

#endif
