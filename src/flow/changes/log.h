/* flow/changes/log.h: the change log, for its subscribers (docs/design/recovery.md).
 *
 * The log is a replicated system bucket. An entry is an object in it, named "QUEUE/TIME-NODE-N". Each target reads the
 * entries that it owns, and deletes them when the subscriber has taken them. A subscriber gets each change at least
 * once. Threads: any that may block, unless a comment says otherwise. */
#ifndef ORLOP_FLOW_CHANGES_LOG_H
#define ORLOP_FLOW_CHANGES_LOG_H

#include "flow/changes/entry.h"
#include "flow/flow.h"

#define CHANGE_LOG_BUCKET ".sys-changes"
#define CHANGE_QUEUE_MAX 80u /* bytes of a queue's name */

/* A queue that gets a change. */
struct change_subscription {
        struct str queue, detail;
        void *arg; /* for logged() */
};
struct change_subscriber {
        void *arg;
        /* Whether it may want any change of this bucket. Loops call it. */
        bool (*watches)(void *arg, const struct snapshot *s, uint64_t bid);
        /* The queues that want a change which is about to be made; in the arena. An error refuses the change. */
        struct err *(*match)(void *arg, const struct object_change *c, struct arena *a, struct change_subscription **ret,
                             unsigned *ret_n);
        /* The change was made. `in_log` false: there is no log, or it took no write, so this call is all that tells. */
        void (*logged)(const struct change_subscription *to, const struct object_change *c, bool in_log);
};
/* Sets the node's subscriber, before any change is made. It is borrowed until flow_stop(). */
void flow_changes_subscribe(struct node *n, const struct change_subscriber *s);
/* Creates the log, unless it exists or this node is not the primary. */
MUST_CHECK struct err *flow_change_log_create(struct node *n);
/* How many entries this target owns, in all queues. Cheap. */
uint64_t flow_change_log_size(struct node *n);
/* Adds a change that was made earlier. NOT_FOUND: there is no log. Errors of a write. */
MUST_CHECK struct err *flow_change_log_append(struct node *n, const struct change_subscription *to, const struct object_change *c);

/* How far one reader is. All zero at first. */
struct change_cursor {
        uint64_t from;   /* older entries are looked for only now and then */
        uint64_t view;   /* a hash of the targets and disks at the last such scan */
        int64_t full_ns; /* clock_mono of that */
        bool postponed;  /* an entry was left for later, under the snapshot with this seq: */
        uint64_t postponed_seq;
};
/* Takes one change. After an error the entry stays. Changes of different names come on up to 16 threads at once; a
 * change without a name comes alone. */
typedef struct err *change_take_fn(void *arg, const struct object_change *c, struct str detail);
/* Passes this target's entries of a queue to `take`, oldest first, until none is left or `take` fails. One thread for
 * each queue. Errors: the first one of `take`, or of the log. */
MUST_CHECK struct err *flow_change_log_read(struct node *n, struct str queue, struct change_cursor *cursor, change_take_fn *take,
                                            void *arg);

/* ---- for a reader that needs only the names, many at a time ---- */

#define CHANGE_NAMES_MAX 512u
struct changed_name {
        struct str name;
        uint64_t made;                                        /* the time of its entry */
        enum change_kind kind;
        uint64_t version; /* as in struct object_change */
        uint64_t time;    /* of the change; 0: the entry only asks to compare the name */
        bool expired;     /* a lifecycle rule or an eviction has made the change */
        enum { NAME_DONE, NAME_SOON, NAME_LATER } outcome; /* out: the entry is deleted, read by the next pass, or within a minute */
};
static inline bool change_kind_deletes(enum change_kind kind)
{
        return kind == CHANGE_DELETE || kind == CHANGE_DROP;
}
/* Identifies the delete of a version in the key of its entry. Never 0. */
uint32_t flow_change_delete_hash(struct str name, uint64_t version);
/* Takes a page. After an error all of its entries stay, and the next call reads them again. */
typedef struct err *change_names_fn(void *arg, struct changed_name *names, unsigned n);
/* All zero at first. */
struct change_pages {
        struct change_cursor cursor;
        uint64_t next_from;
        char after[CHANGE_QUEUE_MAX + 48]; /* "": no pass is in progress */
};
/* Passes the next page of this target's entries to `take`. It skips changes that may still be in progress. */
MUST_CHECK struct err *flow_change_log_page(struct node *n, struct str queue, struct change_pages *pages, change_names_fn *take,
                                            void *arg);
/* Visits the times of the entries of a queue that this target stores, oldest first. *ret_horizon: no entry that this target
 * writes later is older. deleted: flow_change_delete_hash(), or 0 for other changes. */
MUST_CHECK struct err *flow_change_log_times(struct node *n, struct str queue, struct change_cursor *cursor,
                                             void (*visit)(void *arg, uint64_t made, bool owned, uint32_t deleted),
                                             void *arg, uint64_t *ret_horizon);
/* Replaces `queue` by the next queue that starts with `prefix` and has an entry here; "" is before the first and after the last. */
MUST_CHECK struct err *flow_change_log_next_queue(struct node *n, struct str prefix, char queue[static CHANGE_QUEUE_MAX + 1]);

#endif
