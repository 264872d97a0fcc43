/* flow/replica/calls.h (inside flow): the calls that replication makes to other targets; routes.c
 * serves them. Threads: workers. A target that cannot be reached is UNAVAILABLE. */
#ifndef ORLOP_FLOW_REPLICA_CALLS_H
#define ORLOP_FLOW_REPLICA_CALLS_H

#include "flow/replica/local.h"
#include "net/rpc.h"
#include "os/clock.h"

#define SURVEY_NAMES_MAX 256u
/* A holder refuses an update that is older than this. Tombstones are purged only when they are older,
 * so a late message cannot bring back a deleted object. */
#define UPDATE_AGE_MAX_NS (20 * NS_PER_SEC)

/* What a target does about the data of a state that it installs (docs/design/redundancy.md). */
struct data_policy {
        bool fetch;     /* in a call: it reads the data of new versions from the sender */
        bool grouped;   /* in a call: the included data is for a group of files, so the call is shared */
        bool complete;  /* a repair: it also reads data that it has deferred before */
        bool may_defer; /* it stores only the record if it lacks space or, without `complete`, if the data is large */
        bool for_client; /* a client's write waits for the data, which may therefore take the clients' space */
};

/* What the holders of some names have. All memory is in the arena. */
struct survey {
        unsigned names, targets;
        struct replica_report *reports; /* for each name, one from each target; this node's is first */
        struct obj_meta *heads;         /* this node's, for each name */
        bool doubtful;                  /* one of the targets is, for any name */
};
/* Asks the targets that hold any of the names, now or in an unsettled placement, and `also` (a target
 * id, or null). An empty name asks all targets about themselves. Targets that do not respond are left
 * out. This node is read last, so that it has whatever another target dropped meanwhile. */
MUST_CHECK struct err *flow__survey(struct node *n, const struct snapshot *s, const struct bucket *b,
                                    const struct str *names, unsigned count, const char *also, bool deep,
                                    struct arena *a, struct survey *ret);
/* The reports about the i-th name; there are survey->targets of them. */
static inline struct replica_report *flow__reports(const struct survey *survey, unsigned i)
{
        return &survey->reports[(size_t)i * survey->targets];
}
/* The report of one target about the i-th name, or null. */
const struct replica_report *flow__report_from(const struct survey *survey, unsigned i, const char *target);
/* Asks one target about one name. `rq` has the call's time limits. */
MUST_CHECK struct err *flow__report_at(struct node *n, const struct snapshot *s, const struct cluster_member *at,
                                       const struct obj_key *key, struct rpc_request rq, struct replica_report *ret);

/* Reads all rows of a name from a target. CONFLICT: it has none. */
MUST_CHECK struct err *flow__fetch_state(struct node *n, const struct cluster_member *from, uint64_t bid,
                                         struct str name, struct arena *a, struct name_state *ret);
/* Has a target verify the data of one row, without repairing it. CORRUPT: its copy is damaged. */
MUST_CHECK struct err *flow__check_row(struct node *n, const struct cluster_member *at, uint64_t bid,
                                       struct str key);
/* Sends a state to holders, side by side, and waits until all have it on stable storage.
 * PRECONDITION: a holder lacks the base revision or,
 * without data.fetch, data. CONFLICT: another epoch has begun, or a holder does not respond. */
MUST_CHECK struct err *flow__send_state(struct node *n, const struct snapshot *s, const struct name_state *state,
                                        struct data_policy data, const struct cluster_member *const *to, unsigned count);
/* A write's state in transit to holders. */
struct flow_update {
        struct name_state state;
        const struct cluster_member *to[BUCKET_COPIES_MAX];
        unsigned count;
        struct err *err; /* out: null if all of them have it on stable storage */
};
/* Sends at most RPC_BULK_MAX updates of different names, with one call to each holder. Several updates wait only a
 * few seconds, because one slow disk delays the response for all. */
void flow__send_updates(struct node *n, const struct snapshot *s, struct flow_update *const *list, unsigned count);
/* Has holders read the data of a state that they lack, and keep it under a ticket (prefetch.h). Errors as above. */
MUST_CHECK struct err *flow__send_prefetch(struct node *n, const struct snapshot *s, const struct name_state *state,
                                           uint64_t ticket, const struct cluster_member *const *to, unsigned count);
/* Has a holder store a placeholder for a name with this revision. Errors as above. */
MUST_CHECK struct err *flow__send_placeholder(struct node *n, const struct snapshot *s, const struct cluster_member *to,
                                              uint64_t bid, struct str name, struct revision revision);
/* Has the owner of a name bring it to all holders; it also looks at this node's copy. Returns the
 * revision that they have then. `file` is as in struct offer_args. See flow__replica_sync() for ret_copied. */
MUST_CHECK struct err *flow__offer(struct node *n, const struct snapshot *s,
                                   const struct cluster_member *owner, const struct obj_key *key,
                                   uint64_t file, struct revision *ret, bool *ret_copied);
/* Takes the error of a call to a holder. One that does not respond is about to be declared down, so
 * this pauses and turns UNAVAILABLE into CONFLICT, upon which requests start again. */
MUST_CHECK struct err *flow__await_failover(struct err *e);
/* The same for a local error, if a disk of this node is about to be taken out of service. */
MUST_CHECK struct err *flow__await_disk(struct node *n, struct err *e);
/* Lists the current holders of a name other than this node, and returns how many there are. */
unsigned flow__other_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                             const struct cluster_member *ret[static BUCKET_COPIES_MAX]);

#endif
