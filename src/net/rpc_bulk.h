/* net/rpc_bulk.h: many small operations that share their calls to other nodes (docs/design/network.md#bulk-work).
 *
 * Each operation is ordinary blocking code on its own worker. Its call waits until the other operations have made
 * theirs. All calls for one peer and path then travel in one request to "PATH-many", and each gets its own result.
 * Threads: workers. */
#ifndef ORLOP_NET_RPC_BULK_H
#define ORLOP_NET_RPC_BULK_H

#include "net/rpc.h"

#define RPC_BULK_MAX 128u /* operations in progress, and so calls in one request */

typedef void rpc_bulk_fn(void *arg, unsigned i);
struct rpc_bulk_options {
        struct rpc_client *client; /* null: the operations run side by side, but share no calls */
        struct pool *pool;         /* null: the caller works alone */
        enum pool_class cls;
        unsigned helpers; /* beside the caller; fewer than RPC_BULK_MAX */
};
/* Calls fn for each i below count, and waits for all. */
void rpc_bulk_run(const struct rpc_bulk_options *o, unsigned count, rpc_bulk_fn *fn, void *arg);

/* rpc_fanout(), which an operation shares with the others. The calls must go to one path at different peers, have no
 * headers or streams, and be safe to repeat. A shared request gets some more time than one call. */
void rpc_bulk_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns);
/* The same for calls that carry the data of a file. The caller sees to it that those of all operations have at most
 * RPC_BULK_FILES_MAX bytes of such data. */
void rpc_bulk_fanout_file(struct rpc_client *c, struct rpc_fan *calls, size_t n, size_t file_bytes);
/* rpc_bulk_fanout() for rpc_call_with(). */
MUST_CHECK struct err *rpc_bulk_call(struct rpc_client *c, const struct rpc_peer *peer,
                                     const struct rpc_request *rq, struct buf *b);
/* Data that belongs into a call's body at this offset. It is sent from where it is. */
struct rpc_bulk_insert {
        size_t at;
        struct str data;
};
/* Sends calls of one thread like a round: at most RPC_BULK_MAX for each peer, all to one path, and each with at most
 * RPC_BULK_ITEM_MAX bytes, besides RPC_BULK_FILES_MAX in all. `inserts` is null, or has one element for each call; the
 * responses to such calls must be short. A request waits `wait_ns`, and some more for its calls and bytes. */
void rpc_bulk_send(struct rpc_client *c, struct rpc_fan *calls,
                   const struct rpc_bulk_insert *inserts, size_t n, int64_t wait_ns);
/* Does the same work for several items. */
typedef void rpc_bulk_joint_fn(void *const *items, unsigned n);
/* Shares other work than a call: one of the operations that use this name calls fn with the items of all. */
void rpc_bulk_join(const char *name, rpc_bulk_joint_fn *fn, void *item);
/* Whether this thread runs an operation that has others to share with. */
bool rpc_bulk_is_sharing(void);
/* The other operations do not wait for this one until rpc_bulk_resume(). For a wait that is long, or that may depend
 * on them. Outside an operation, both do nothing. */
void rpc_bulk_suspend(void);
/* Ends that. */
void rpc_bulk_resume(void);

/* Calls fn for each i below count. `ctx` is the route's. */
typedef void rpc_bulk_runner_fn(void *ctx, unsigned count, rpc_bulk_fn *fn, void *arg);
/* One call of a shared request. */
struct rpc_bulk_part {
        struct rpc_req rq;
        bool done; /* out: it has succeeded, and its response is empty */
};
/* Serves as many of the calls as possible together. */
typedef void rpc_bulk_page_fn(struct rpc_bulk_part *calls, unsigned count);
/* Serves "PUT PATH-many": first with `page`, which may be null, and then the other calls with `handle`, the handler of
 * PATH. Both may use only the query, the arena and body_mem, and must respond from memory. MALFORMED: nothing was done. */
MUST_CHECK struct err *rpc_bulk_serve(struct rpc_req *rq, rpc_bulk_page_fn *page,
                                      rpc_handler_fn *handle, rpc_bulk_runner_fn *run);

struct rpc_bulk_stats {
        uint64_t calls, round_trips;
};
/* What this process has sent. Any thread. */
struct rpc_bulk_stats rpc_bulk_stats(void);

#endif
