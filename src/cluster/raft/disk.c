/* cluster/raft/disk.c: keeps the errors of the log's disk away from libraft.
 *
 * After such an error, libraft 0.22.1 frees memory twice, continues with a term that it has not stored, or waits for ever.
 * To libraft, a failed request therefore succeeds or never completes. That is safe because this voter appends, sends and
 * receives nothing afterwards, so nobody learns of a vote or entry that was not stored. The thread leaves its loop at the
 * next tick (raft.c). */
#include "cluster/raft/core.h"

#include <stdio.h>

#include "os/backoff.h"
#include "os/clock.h"
#include "os/stop.h"

#define METADATA_ATTEMPTS 20u /* about 10 seconds */

/* An asynchronous request. The disk gets `ours` in place of libraft's request. */
struct request {
        struct raft_core *core;
        union {
                struct raft_io_append append;
                struct raft_io_snapshot_put put;
                struct raft_io_snapshot_get get;
        } ours;
        void *theirs;
};

void raft__disk_fail(struct raft_core *c, const char *why)
{
        ASSERT(why[0] != '\0');
        if (c->failure[0] == '\0')
                snprintf(c->failure, sizeof(c->failure), "%s", why);
}

/* A failed write of entries gets no callback. Only the message of libraft's writer shows it. */
bool raft__disk_failed(struct raft_core *c)
{
        struct str text = str_of(c->io.errmsg);

        if (!c->closing &&
            (str_starts(text, STR("write failed")) || str_starts(text, STR("short write")) ||
             str_starts(text, STR("io_submit"))))
                raft__disk_fail(c, c->io.errmsg);
        return c->failure[0] != '\0';
}

static struct raft_core *core_of(struct raft_io *io)
{
        return CONTAINER_OF(io, struct raft_core, io);
}

/* Returns the status that libraft may see. It expects errors only while it closes. */
static int hide_error(struct raft_core *c, const char *action, int status)
{
        char why[sizeof(c->failure)];

        if (status == 0 || (c->closing && !c->abandoned))
                return status;
        snprintf(why, sizeof(why), "%s: %s", action, raft_strerror(status));
        raft__disk_fail(c, why);
        return 0;
}

/* A lack of space or descriptors can pass. The attempts also alternate between two files, of which a full disk may
 * have only one. Meanwhile the thread waits, as it does for a slow disk. */
static int store_metadata(struct raft_core *c, const char *action,
                          int (*store)(struct raft_io *, raft_id), raft_id value)
{
        struct backoff pause = { .first_ns = NS_PER_MS,
                                 .max_ns = NS_PER_SEC,
                                 .attempts = METADATA_ATTEMPTS };
        int status;

        if (raft__disk_failed(c))
                return 0;
        int64_t began = clock_mono_ns();
        STOP_SHIELD();
        while ((status = store(&c->io, value)) != 0 && backoff_wait(&pause))
                continue;
        raft__note_stored(c, began);
        return hide_error(c, action, status);
}

static int set_term(struct raft_io *io, raft_term term)
{
        struct raft_core *c = core_of(io);

        return store_metadata(c, "store the term", c->plain_io.set_term, term);
}

static int set_vote(struct raft_io *io, raft_id id)
{
        struct raft_core *c = core_of(io);

        return store_metadata(c, "store the vote", c->plain_io.set_vote, id);
}

static int truncate_log(struct raft_io *io, raft_index index)
{
        struct raft_core *c = core_of(io);

        if (raft__disk_failed(c))
                return 0;
        return hide_error(c, "truncate the log", c->plain_io.truncate(io, index));
}

/* Returns null if the voter has failed. A request that fails to start is never freed, because it may still be queued. */
static struct request *request_new(struct raft_core *c, void *theirs)
{
        struct request *r = raft__disk_failed(c) ? NULL : malloc(sizeof(*r));

        if (r)
                *r = (struct request){ .core = c, .theirs = theirs };
        else
                raft__disk_fail(c, "out of memory");
        return r;
}

/* Frees `r`. Returns libraft's request, or null if that must not complete. */
static void *request_end(struct request *r, const char *action, int status)
{
        struct request ended = *r;

        free(r);
        hide_error(ended.core, action, status);
        return raft__disk_failed(ended.core) ? NULL : ended.theirs;
}

static void on_append(struct raft_io_append *ours, int status)
{
        struct raft_io_append *req = request_end(ours->data, "append to the log", status);

        if (req)
                req->cb(req, status);
}

static int append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[],
                  unsigned n, raft_io_append_cb cb)
{
        struct raft_core *c = core_of(io);
        struct request *r = request_new(c, req);

        if (!r)
                return 0;
        req->cb = cb;
        r->ours.append.data = r;
        return hide_error(c, "append to the log",
                          c->plain_io.append(io, &r->ours.append, entries, n, on_append));
}

static void on_install(struct raft_io_snapshot_put *ours, int status)
{
        struct raft_io_snapshot_put *req = request_end(ours->data, "install a snapshot", status);

        if (req)
                req->cb(req, status);
}

/* Only the voter's own snapshots keep trailing entries. If one of those fails, libraft takes another one later. */
static int snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
        struct raft_core *c = core_of(io);

        if (trailing > 0)
                return c->plain_io.snapshot_put(io, trailing, req, snapshot, cb);
        struct request *r = request_new(c, req);
        if (!r)
                return 0;
        req->cb = cb;
        r->ours.put.data = r;
        return hide_error(c, "install a snapshot",
                          c->plain_io.snapshot_put(io, 0, &r->ours.put, snapshot, on_install));
}

static void on_snapshot_get(struct raft_io_snapshot_get *ours, struct raft_snapshot *snapshot,
                            int status)
{
        struct raft_io_snapshot_get *req = request_end(ours->data, "read a snapshot", status);

        if (req)
                req->cb(req, snapshot, status);
}

static int snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
                        raft_io_snapshot_get_cb cb)
{
        struct raft_core *c = core_of(io);
        struct request *r = request_new(c, req);

        if (!r)
                return 0;
        req->cb = cb;
        r->ours.get.data = r;
        return hide_error(c, "read a snapshot",
                          c->plain_io.snapshot_get(io, &r->ours.get, on_snapshot_get));
}

void raft__disk_guard(struct raft_core *c)
{
        c->io.set_term = set_term;
        c->io.set_vote = set_vote;
        c->io.truncate = truncate_log;
        c->io.append = append;
        c->io.snapshot_put = snapshot_put;
        c->io.snapshot_get = snapshot_get;
}
