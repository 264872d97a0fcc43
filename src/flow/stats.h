/* flow/stats.h: the node's counters, under the wire's metric names. Relaxed atomics; any thread, loops too; reading is not a snapshot.
 *
 * X(id, wire name, wire kind, roles): roles P proxy, T target. Kinds: counter, size, total (ns), latency (average over the period, computed from the total and
 * the counter), bw. Prometheus names are made from these by api/admin/metrics.c.
 * Rows without a role are told by the kind of cloud, under Prometheus' names.
 * Rows with role O are Orlop's own metrics, which the AIStore API does not show.
 * Rows of one name and role are shown as one sum. The node's counters exist once for each lane (os/lane.h).
 * So do the first STAT_HOT counters of a busy bucket: those of GET and PUT.
 *
 * A target counts what is done here: for clients, whichever API they speak, and for jobs apart, since
 * what jobs do must not look like clients at work (own/pace.c). A proxy counts what clients ask of it
 * (ASKED_…), wherever that is done then. */
#ifndef ORLOP_FLOW_STATS_H
#define ORLOP_FLOW_STATS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "os/lane.h"

#define FLOW_STATS(X)                                                                                                  \
        X(ASKED_GET_N, "get.n", "counter", "P")                                                                        \
        X(GET_N, "get.n", "counter", "T")                                                                              \
        X(GET_SIZE, "get.size", "size", "T")                                                                           \
        X(GET_NS_TOTAL, "get.ns.total", "total", "T")                                                                  \
        X(ASKED_PUT_N, "put.n", "counter", "P")                                                                        \
        X(PUT_N, "put.n", "counter", "T")                                                                              \
        X(PUT_SIZE, "put.size", "size", "T")                                                                           \
        X(PUT_NS_TOTAL, "put.ns.total", "total", "T")                                                                  \
        X(ASKED_HEAD_N, "head.n", "counter", "P")                                                                      \
        X(HEAD_N, "head.n", "counter", "T")                                                                            \
        X(ASKED_DEL_N, "del.n", "counter", "P")                                                                        \
        X(DEL_N, "del.n", "counter", "T")                                                                              \
        X(ASKED_APPEND_N, "append.n", "counter", "P")                                                                  \
        X(APPEND_N, "append.n", "counter", "T")                                                                        \
        X(ASKED_REN_N, "ren.n", "counter", "P")                                                                        \
        X(REN_N, "ren.n", "counter", "T")                                                                              \
        X(ASKED_LST_N, "lst.n", "counter", "P")                                                                        \
        X(LST_N, "lst.n", "counter", "T")                                                                              \
        X(ASKED_ERR_GET_N, "err.get.n", "counter", "P")                                                                \
        X(ERR_GET_N, "err.get.n", "counter", "T")                                                                      \
        X(ASKED_ERR_PUT_N, "err.put.n", "counter", "P")                                                                \
        X(ERR_PUT_N, "err.put.n", "counter", "T")                                                                      \
        X(ASKED_ERR_HEAD_N, "err.head.n", "counter", "P")                                                              \
        X(ERR_HEAD_N, "err.head.n", "counter", "T")                                                                    \
        X(ASKED_ERR_DEL_N, "err.del.n", "counter", "P")                                                                \
        X(ERR_DEL_N, "err.del.n", "counter", "T")                                                                      \
        X(ASKED_ERR_APPEND_N, "err.append.n", "counter", "P")                                                          \
        X(ERR_APPEND_N, "err.append.n", "counter", "T")                                                                \
        X(ASKED_ERR_REN_N, "err.ren.n", "counter", "P")                                                                \
        X(ERR_REN_N, "err.ren.n", "counter", "T")                                                                      \
        X(ASKED_ERR_LST_N, "err.lst.n", "counter", "P")                                                                \
        X(ERR_LST_N, "err.lst.n", "counter", "T")                                                                      \
        X(JOB_PUT_N, "put.n", "counter", "T")                                                                          \
        X(JOB_PUT_SIZE, "put.size", "size", "T")                                                                       \
        X(JOB_DEL_N, "del.n", "counter", "T")                                                                          \
        X(ERR_HTTP_WRITE_N, "err.http.write.n", "counter", "PT")                                                       \
        X(ERR_PUT_CKSUM_N, "err.put.cksum.n", "counter", "T")                                                          \
        X(ERR_IO_GET_N, "err.io.get.n", "counter", "T")                                                                \
        X(ERR_IO_PUT_N, "err.io.put.n", "counter", "T")                                                                \
        X(ERR_IO_DEL_N, "err.io.del.n", "counter", "T")                                                                \
        X(ERR_FSHC_N, "err.fshc.n", "counter", "T")                                                                    \
        X(HEAD_NS_TOTAL, "head.ns.total", "total", "T")                                                                \
        X(LST_NS_TOTAL, "lst.ns.total", "total", "T")                                                                  \
        X(ASKED_LST_NS_TOTAL, "lst.ns.total", "total", "P")                                                            \
        X(APPEND_NS_TOTAL, "append.ns.total", "total", "T")                                                            \
        X(CLEANUP_N, "cleanup.store.n", "counter", "T")                                                                \
        X(CLEANUP_SIZE, "cleanup.store.size", "size", "T")                                                             \
        X(LRU_EVICT_N, "lru.evict.n", "counter", "T")                                                                  \
        X(LRU_EVICT_SIZE, "lru.evict.size", "size", "T")                                                               \
        X(STREAM_OUT_N, "stream.out.n", "counter", "T")                                                                \
        X(STREAM_OUT_SIZE, "stream.out.size", "size", "T")                                                             \
        X(STREAM_IN_N, "stream.in.n", "counter", "T")                                                                  \
        X(STREAM_IN_SIZE, "stream.in.size", "size", "T")                                                               \
        X(DL_SIZE, "dl.size", "size", "T")                                                                             \
        X(DL_NS_TOTAL, "dl.ns.total", "total", "T")                                                                    \
        X(ERR_DL_N, "err.dl.n", "counter", "T")                                                                        \
        X(GETBLOB_N, "getblob.n", "counter", "T")                                                                      \
        X(GETBLOB_SIZE, "getblob.size", "size", "T")                                                                   \
        X(ERR_GETBLOB_N, "err.getblob.n", "counter", "T")                                                              \
        X(PREFETCH_COLD_N, "prefetch.cold.n", "counter", "T")                                                          \
        X(PREFETCH_COLD_SIZE, "prefetch.cold.size", "size", "T")                                                       \
        X(PREFETCH_COLD_NS_TOTAL, "prefetch.cold.ns.total", "total", "T")                                              \
        X(PREFETCH_BLOB_N, "prefetch.blob.n", "counter", "T")                                                          \
        X(PREFETCH_BLOB_SIZE, "prefetch.blob.size", "size", "T")                                                       \
        X(ERR_PREFETCH_N, "err.prefetch.n", "counter", "T")                                                            \
        X(RETRY_GET_N, "ratelim.retry.get.n", "counter", "T")                                                          \
        X(RETRY_GET_NS_TOTAL, "ratelim.retry.get.ns.total", "total", "T")                                              \
        X(RETRY_PUT_N, "ratelim.retry.put.n", "counter", "T")                                                          \
        X(RETRY_PUT_NS_TOTAL, "ratelim.retry.put.ns.total", "total", "T")                                              \
        X(ETL_INLINE_N, "etl.inline.n", "counter", "T")                                                                \
        X(ETL_INLINE_SIZE, "etl.inline.size", "size", "T")                                                             \
        X(ETL_INLINE_NS_TOTAL, "etl.inline.ns.total", "total", "T")                                                    \
        X(ETL_OFFLINE_N, "etl.offline.n", "counter", "T")                                                              \
        X(ETL_OFFLINE_SIZE, "etl.offline.size", "size", "T")                                                           \
        X(ETL_OFFLINE_NS_TOTAL, "etl.offline.ns.total", "total", "T")                                                  \
        X(VER_CHANGE_SIZE, "ver.change.size", "size", "T")                                                             \
        X(VER_CHANGE_N, "ver.change.n", "counter", "T")                                                                \
        X(REMOTE_DELETED_N, "remote.deleted.del.n", "counter", "T")                                                    \
        X(REMOTE_GET_N, "remote_get_count", "counter", "")                                                             \
        X(REMOTE_GET_SIZE, "remote_get_bytes_total", "size", "")                                                       \
        X(REMOTE_GET_NS_TOTAL, "remote_get_ns_total", "total", "")                                                     \
        X(REMOTE_PUT_N, "remote_put_count", "counter", "")                                                             \
        X(REMOTE_PUT_SIZE, "remote_e2e_put_bytes_total", "size", "")                                                   \
        X(REMOTE_PUT_NS_TOTAL, "remote_put_ns_total", "total", "")                                                     \
        X(REMOTE_HEAD_N, "remote_head_count", "counter", "")                                                           \
        X(REMOTE_HEAD_NS_TOTAL, "remote_head_ns_total", "total", "")                                                   \
        X(GETBATCH_N, "getbatch.n", "counter", "T")                                                                    \
        X(GETBATCH_OBJ_N, "getbatch.obj.n", "counter", "T")                                                            \
        X(GETBATCH_OBJ_SIZE, "getbatch.obj.size", "size", "T")                                                         \
        X(GETBATCH_FILE_N, "getbatch.file.n", "counter", "T")                                                          \
        X(GETBATCH_FILE_SIZE, "getbatch.file.size", "size", "T")                                                       \
        X(GETBATCH_RXWAIT_NS, "getbatch.rxwait.ns", "total", "T")                                                      \
        X(GETBATCH_GFN_N, "getbatch.gfn.n", "counter", "T")                                                            \
        X(ERR_GETBATCH_N, "err.getbatch.n", "counter", "T")                                                            \
        X(ERR_SOFT_GETBATCH_N, "err.soft.getbatch.n", "counter", "T")                                                  \
        X(AUTH_TOTAL_N, "auth.total.n", "counter", "P")                                                                \
        X(AUTH_SUCCESS_N, "auth.success.n", "counter", "P")                                                            \
        X(AUTH_FAIL_N, "auth.fail.n", "counter", "P")                                                                  \
        X(AUTH_NOTOKEN_N, "auth.notoken.n", "counter", "P")                                                            \
        X(AUTH_INVALIDTOKEN_N, "auth.invalidtoken.n", "counter", "P")                                                  \
        X(AUTH_INVALIDISS_N, "auth.invalidiss.n", "counter", "P")                                                      \
        X(AUTH_INVALIDKID_N, "auth.invalidkid.n", "counter", "P")                                                      \
        X(AUTH_EXPIREDTOKEN_N, "auth.expiredtoken.n", "counter", "P")                                                  \
        X(READ_HOT, "read_hot", "counter", "O")                                                                        \
        X(READ_DIRECT, "read_direct", "counter", "O")                                                                  \
        X(READ_PLANNED, "read_planned", "counter", "O")                                                                \
        X(READ_RELAYED, "read_relayed", "counter", "O")                                                                \
        X(READ_CONTINUED, "read_continued", "counter", "O")                                                            \
        X(WRITE_DIRECT, "write_direct", "counter", "O")                                                                \
        X(WRITE_RELAYED, "write_relayed", "counter", "O")                                                              \
        X(FALLBACK_BUSY, "fallback_busy", "counter", "O")                                                              \
        X(FALLBACK_SPACE, "fallback_space", "counter", "O")                                                            \
        X(FALLBACK_PLACEMENT, "fallback_placement", "counter", "O")                                                    \
        X(FALLBACK_PEER, "fallback_peer", "counter", "O")                                                              \
        X(ACL_TOTAL_N, "acl.total.n", "counter", "P")                                                                  \
        X(ACL_DENIED_N, "acl.denied.n", "counter", "P")

enum flow_stat {
#define X(id, name, kind, roles) STAT_##id,
        FLOW_STATS(X)
#undef X
                STAT_COUNT
};
#define STAT_HOT (STAT_PUT_NS_TOTAL + 1)
#define STAT_BUSY 256 /* GETs or PUTs after which a bucket gets lanes */
struct stat_lane {
        _Alignas(LANE_GAP) _Atomic int64_t v[STAT_HOT];
};
/* Work of ordinary requests that AIStore shows as jobs (jobs/kinds/activity.c). */
enum flow_activity { ACTIVITY_LIST, ACTIVITY_PUT_COPIES, ACTIVITY_EC_PUT, ACTIVITY_EC_GET, ACTIVITY_EC_RESP, ACTIVITY_COUNT };
/* The counters of one bucket, and of one kind of job (null: clients). Never freed: a bucket that is
 * gone makes room for another one. */
struct stat_series {
        struct stat_series *_Atomic next;
        _Atomic uint64_t bid; /* 0: free */
        const char *_Atomic job;
        struct stat_lane *_Atomic lanes; /* LANES of them, or null */
        _Atomic int64_t v[STAT_COUNT];   /* without the lanes: see stat_get_of() */
        struct {
                _Atomic uint64_t objects, bytes;
        } activity[ACTIVITY_COUNT]; /* since stat_activity_take() */
};
#define STAT_CHAINS 256
#define STAT_SERIES_MAX 16384 /* what is beyond it is counted without a name */
struct flow_stats {
        _Atomic int64_t v[LANES][STAT_COUNT + LANE_GAP / sizeof(int64_t)];
        int64_t start_mono_ns; /* up.ns.time is counted from here */
        struct stat_series *_Atomic chains[STAT_CHAINS];
        struct stat_series unnamed;
        unsigned series; /* how many there are, the free ones too; guarded by busy */
        atomic_flag busy;
        atomic_bool watched;      /* activity is counted from the first stat_activity_take() on */
        atomic_bool active;       /* some series has activity */
        _Atomic uint64_t elected; /* the map version with a new primary, until it is shown as a job; or 0 */
};
/* What other targets have handed over to this one since the start of the process: by rebalances. */
struct flow_received {
        _Atomic uint64_t objects, bytes;
};
static inline void stat_add(struct flow_stats *s, enum flow_stat id, int64_t n)
{
        atomic_fetch_add_explicit(&s->v[lane_self()][id], n, memory_order_relaxed);
}
/* Reads every lane: not for the path of a request. */
static inline int64_t stat_get(struct flow_stats *s, enum flow_stat id)
{
        int64_t sum = 0;
        for (unsigned i = 0; i < LANES; i++)
                sum += atomic_load_explicit(&s->v[i][id], memory_order_relaxed);
        return sum;
}
/* The same for one bucket. */
int64_t stat_get_of(const struct stat_series *of, enum flow_stat id);
/* Where a bucket is counted; `job` is the name in the table of kinds, or null. Never null; finding one
 * takes no lock. */
struct stat_series *stat_series(struct flow_stats *s, uint64_t bid, const char *job);
/* Counts for the node and for the bucket. */
void stat_add_of(struct flow_stats *s, struct stat_series *of, enum flow_stat id, int64_t n);
/* A content, or a slice of one, that went to another target or came from there. */
static inline void stat_sent(struct flow_stats *s, uint64_t size)
{
        stat_add(s, STAT_STREAM_OUT_N, 1);
        stat_add(s, STAT_STREAM_OUT_SIZE, (int64_t)size);
}
/* See stat_sent. */
static inline void stat_came(struct flow_stats *s, uint64_t size)
{
        stat_add(s, STAT_STREAM_IN_N, 1);
        stat_add(s, STAT_STREAM_IN_SIZE, (int64_t)size);
}
/* A cloud or another cluster has done what it was asked for: id is STAT_REMOTE_GET_N, …_PUT_N or …_HEAD_N. */
void stat_remote(struct flow_stats *s, uint64_t bid, enum flow_stat id, uint64_t size, int64_t ns);
/* One object of this size, in this time: id is a counter whose next two rows are its size and its time. */
void stat_transfer(struct flow_stats *s, struct stat_series *of, enum flow_stat id, uint64_t size, int64_t ns);
/* An object that a job has stored. */
void stat_job_put(struct flow_stats *s, uint64_t bid, const char *job, uint64_t size);
/* Calls fn for all series that are in use, and once with bid 0 for what has no name. Those for which
 * it answers false are of buckets that are gone: they are free then. */
void stat_series_each(struct flow_stats *s, bool (*fn)(void *arg, const struct stat_series *of), void *arg);
/* Counts activity in a bucket. */
void stat_activity(struct flow_stats *s, uint64_t bid, enum flow_activity kind, uint64_t objects, uint64_t bytes);
typedef struct err *stat_activity_fn(void *arg, uint64_t bid, enum flow_activity kind, uint64_t objects, uint64_t bytes);
/* Passes the activity since the last call to fn, until its first error. */
MUST_CHECK struct err *stat_activity_take(struct flow_stats *s, stat_activity_fn *fn, void *arg);
/* Frees them, when nobody counts any more. */
void stat_series_end(struct flow_stats *s);
/* Forgets what was counted: all, or the errors alone. */
void stat_reset(struct flow_stats *s, bool errors_only);

#endif
