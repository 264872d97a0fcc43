/* cluster/raft/core.h (raft.c and the files beside it that say so): the raft thread's own: libraft and libuv, and all that
 * belongs to one instance of them. Nobody else includes libraft.
 *
 * Everything here runs on the raft thread, and before it serves on the thread that opens it. */
#ifndef ORLOP_CLUSTER_RAFT_CORE_H
#define ORLOP_CLUSTER_RAFT_CORE_H

#include <raft.h>
#include <raft/uv.h>
#include <setjmp.h>
#undef MIN /* libuv brings <sys/param.h> */
#undef MAX

#include "cluster/raft/fresh.h"
#include "cluster/raft/patience.h"
#include "cluster/raft/priv.h"

enum {
        TICK_MS = 10,
        SNAPSHOT_ENTRIES = 1024, /* a snapshot after so many, */
        SNAPSHOT_SHARE = 4096,   /* or after one entry for so many bytes of documents, if that is later, */
        SNAPSHOT_BYTES = 32 << 20, /* or when the log has grown by so much */
        TRAILING_ENTRIES = 256,  /* what stays in the log for voters that are a little behind */
        TRAILING_LARGE = 16,     /* when entries are large */
        CONNECT_RETRY_MS = 200,
        DISK_RETRY_MS = 5000,
        INSTALL_MS = 10000,
        FULL_BYTES = 1 << 20, /* with less free space, the next term or vote may not fit */
};
#define AWAY_NS (60 * NS_PER_SEC) /* between two transfers that a watch asks for */
#define LOG_WATCH_NS (NS_PER_SEC / 4)
#define RESIGN_NS (5 * NS_PER_SEC)
#define RESULT_FROZEN UINTPTR_MAX

/* What a leader remembers of a follower, to see that it stands still. */
struct follower {
        uint64_t id, match;
        int64_t since_ns;
        bool told;
};

/* The last large batch of entries that was sent to a follower. */
struct batch_sent {
        uint64_t id, term, prev_index;
        int64_t at_ns;
};

/* What libraft's trace has shown (trace.c). The threads of libuv's pool write it too. */
struct raft_trace {
        struct raft_tracer tracer;
        jmp_buf escape;      /* out of the loop, for good */
        const char *failure; /* the reason for that jump */
        atomic_bool truncating, close_failed, lacks_segment, lacks_snapshot;
};

struct raft_core {
        struct engine *e; /* null: offline */
        uv_loop_t loop;
        uv_async_t wake;
        uv_timer_t timer;
        struct raft_uv_transport transport;
        raft_uv_accept_cb accept_cb;
        struct list dials; /* struct raft_dial */
        struct raft_io io;
        struct raft_io plain_io; /* the functions of `io` before net.c and disk.c replaced them */
        raft_io_recv_cb recv;
        struct raft_trace trace;
        struct raft_fsm fsm;
        struct raft raft;

        struct doc_set set;
        struct doc_snapshot snapshot; /* being written */
        uint64_t log_bytes, snapshot_index;

        bool led, ready, readying;
        raft_term led_term;
        struct raft_fresh fresh;
        struct raft_patience patience;
        struct engine_role told;
        bool told_fresh;

        struct list fences, again; /* calls: waiting for a barrier; proposals to be tried again */
        bool fencing;
        struct raft_change change;
        struct call *change_call;
        struct raft_transfer transfer;
        struct call *transfer_call;
        bool transferring;
        uint64_t heir;       /* is to lead as soon as it has all of the log; no entries are added until then */
        int64_t heir_by_ns;  /* at the latest */

        struct raft_message held; /* a snapshot to install, while ours is being written */
        char held_address[272];
        bool holding;

        int64_t next_disk_ns, next_still_ns, away_ns;
        int64_t next_log_ns;
        int64_t vanished_ns; /* when the log was found missing, or 0 */
        bool marked;         /* the directory had a mark (mark.h) at the start */
        bool low, full, frozen, running, closing, dirty;
        char failure[RAFT_ERRMSG_BUF_SIZE]; /* the first error of the log's disk, or empty */
        bool abandoned;      /* after that error, the loop ends without closing libraft, whose memory stays */
        struct follower follower[RAFT_VOTERS_MAX];
        struct batch_sent batches[RAFT_VOTERS_MAX];
        uint64_t messages, bytes;
        raft_index seen_committed, seen_uncommitted; /* configurations last published */
        char alarm[320];
};

/* A request of ours to libraft, with what waits for it. */
struct barrier {
        struct raft_barrier req;
        struct raft_core *c;
        raft_term term;
        struct list calls; /* empty: the one that makes a new leader ready */
};

/* ---- raft.c ---- */

/* An error of libraft's. */
MUST_CHECK struct err *raft__error(int rv, const char *what, const char *message);
/* Says what a person must look at: to the log, and to the events. */
PRINTF_LIKE(2, 3) void raft__alarm(struct raft_core *c, const char *fmt, ...);
/* Everything up to raft_init(). On error nothing is left open. */
MUST_CHECK struct err *raft__core_open(struct raft_core *c, const char *dir, uint64_t id, const char *address);
/* Ends what raft__core_open() began; raft_close() has been called. */
void raft__core_close(struct raft_core *c);
/* For raft_close(). */
void raft__closed(struct raft *r);
/* fn (raft_bootstrap, raft_recover) with a configuration of this voter alone. */
MUST_CHECK struct err *raft__alone(struct raft_core *c, int (*fn)(struct raft *, const struct raft_configuration *),
                                   const char *what);

/* ---- state.c ---- */

/* Fills c->fsm. */
void raft__state_init(struct raft_core *c);
/* Reports all documents to the events, as at a start. */
void raft__report_whole(struct raft_core *c);

/* ---- net.c ---- */

/* Fills c->transport, before raft_uv_init(). */
void raft__transport_init(struct raft_core *c);
/* Puts our calls in front of those of c->io, after raft_uv_init(). */
void raft__front_init(struct raft_core *c);
/* Hands libraft the streams that have been dialled. */
void raft__take_dialed(struct raft_core *c);
/* CALL_ACCEPT. */
void raft__accept_stream(struct raft_core *c, struct call *call);
/* Frees a snapshot that was to be installed. */
void raft__install_free(struct raft_message *m);
/* Lets a snapshot in that waited for our own. */
void raft__release_held(struct raft_core *c);

/* ---- disk.c ---- */

/* Hides the disk's errors from libraft. Call it after raft_start(), which reports them itself. */
void raft__disk_guard(struct raft_core *c);
/* Sets c->failure, unless there was an earlier error. */
void raft__disk_fail(struct raft_core *c, const char *why);
/* Whether the disk has failed. The voter must then neither send nor receive a message. */
bool raft__disk_failed(struct raft_core *c);

/* ---- trace.c ---- */

/* Begins to read libraft's trace. c->trace.escape must be set before the loop runs. */
void raft__trace_start(struct raft_core *c);
/* See engine_status.hindrance. */
const char *raft__hindrance(const struct raft_core *c);

/* ---- lead.c ---- */

/* Sends a barrier; the calls wait for it, and are given back when it can not be sent (RAFT_…). */
int raft__barrier_start(struct raft_core *c, raft_barrier_cb cb, struct list *calls);
/* Whether this voter still leads in the term that it led when something was begun. */
bool raft__still_leading(struct raft_core *c, raft_term term);
/* A term or a vote has been stored. If that was slow, the election gets more time, and more of the disk. */
void raft__note_stored(struct raft_core *c, int64_t began_ns);
/* Looks what has changed: role, readiness, configuration. */
void raft__look(struct raft_core *c);
/* The number of voters in the newest configuration. */
unsigned raft__voter_count(const struct raft_core *c);
/* Makes what this thread knows the view of others. */
void raft__publish(struct raft_core *c, int64_t now);

/* ---- calls.c ---- */

/* The first call that was handed over; null if there is none. */
struct call *raft__call_take(struct engine *e);
/* Begins it. */
void raft__call_begin(struct raft_core *c, struct call *call);
/* Ends it with what libraft says. */
void raft__call_end(struct raft_core *c, struct call *call, int rv);
/* Ends all of a list. */
void raft__calls_end(struct raft_core *c, struct list *calls, int rv);
/* A proposal, perhaps not for the first time. */
void raft__propose(struct raft_core *c, struct call *call);
/* Sends the barrier for those who wait for one. */
void raft__fence_next(struct raft_core *c);
/* Goes on with a transfer that waits for its heir. */
void raft__hand_over(struct raft_core *c, int64_t now);
/* Whether there is room; a leader without hands over. */
void raft__watch_disk(struct raft_core *c, int64_t now);
/* Whether followers stand still. */
void raft__watch_followers(struct raft_core *c, int64_t now);

#endif
