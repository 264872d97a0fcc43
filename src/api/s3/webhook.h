/* api/s3/webhook.h (inside api): one webhook, and the task that sends its events.
 *
 * The task takes events from the change log and from this node's own queue, and repeats each until the response is
 * 2xx. An event is dropped when it is a day old. */
#ifndef ORLOP_API_S3_WEBHOOK_H
#define ORLOP_API_S3_WEBHOOK_H

#include "api/s3/event_queue.h"
#include "api/state.h"
#include "flow/changes/log.h"
#include "os/background.h"

struct webhook {
        char name[64], url[2048];
        char token_file[512];                 /* empty: none */
        char queue[CHANGE_QUEUE_MAX + 1];     /* in the change log */
        struct node *node;
        struct event_queue own;
        struct webhook_counts *counts;        /* set before the start */
        struct task task;                     /* owns the rest */
        struct http_client *client;
        struct change_cursor cursor;
        struct backoff retry;
        int64_t retry_ns;                     /* clock_mono of the next attempt; 0: the last one succeeded */
};
/* From "NAME=URL". Nothing is opened yet. INVALID; then there is nothing to end. */
MUST_CHECK struct err *webhook_init(struct webhook *h, struct str text);
/* Stops it, and closes its queue. */
void webhook_fini(struct webhook *h);
/* Sets the file of its token, which is read again for each event. Errors: the file has none. */
MUST_CHECK struct err *webhook_set_token_file(struct webhook *h, struct str path);
/* Opens its queue and starts the task. */
MUST_CHECK struct err *webhook_start(struct webhook *h, struct node *n, const char *state_dir);
/* Stops sending. Events can still be added. */
void webhook_stop(struct webhook *h);

/* Has the primary create the change log once a bucket has notifications. A single target needs none: its own queue is
 * as safe as its objects, and costs no further sync. */
MUST_CHECK struct err *webhook_prepare_log(struct node *n);
/* The subscription for a change that matches a rule; its strings are in the arena. NO_MEMORY. */
MUST_CHECK struct err *webhook_subscription(struct webhook *h, struct str rule, struct str owner, struct arena *a,
                                            struct change_subscription *ret);
/* Whether the backlog is so large that a further event is dropped. It is counted then. */
bool webhook_drops(struct webhook *h);
/* change_subscriber.logged */
void webhook_logged(const struct change_subscription *to, const struct object_change *c, bool in_log);
/* The name of a change's event, such as "ObjectCreated:Put"; null if S3 has none. */
const char *webhook_event_name(const struct object_change *c);

#endif
