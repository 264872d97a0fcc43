/* cluster/raft/trace.c: finds the disk errors that libraft 0.22 shows only in its trace.
 *
 * A thread of libuv's pool truncates the log or closes a segment. libraft then ignores the result on
 * the loop's thread. After a failed truncation it releases the appends that waited, and these get
 * wrong indexes at the next start. After a failed close it begins a truncation that aborts the process.
 * It traces a message just before either step. Unless the work has succeeded, that call does not
 * return: it leaves the loop, which a failed voter never runs again (raft.c). libuv holds no lock there.
 *
 * tests/cluster/test_state_disks.py and test_state_faults.py cause these failures, and so pin the messages. */
#include "cluster/raft/core.h"

static void leave_loop(struct raft_core *c, const char *why)
{
        if (c->closing &&
            !c->abandoned) /* libraft has cancelled the appends and truncations that waited */
                return;
        ASSERT(c->running);
        c->trace.failure = why;
        longjmp(c->trace.escape, 1);
}

static void on_trace(struct raft_tracer *tracer, int type, const void *info)
{
        struct raft_core *c = tracer->impl;
        struct raft_trace *t = &c->trace;

        if (type != RAFT_TRACER_DIAGNOSTIC)
                return;
        struct str text = str_of(((const struct raft_tracer_info *)info)->diagnostic.message);
        if (str_eq(text, STR("set truncate work")))
                t->truncating = true;
        else if (str_eq(text, STR("uv truncate work cb ok")))
                t->truncating = false;
        else if (str_eq(text, STR("clear truncate work")) && t->truncating)
                leave_loop(c, "the log could not be truncated");
        else if (str_starts(text, STR("truncate segment ")))
                t->close_failed = true;
        else if (str_starts(text, STR("uv finalize after work")) && t->close_failed)
                leave_loop(c, "a segment could not be closed");
        else if (str_starts(text, STR("retry creating segment")))
                t->lacks_segment = true;
        else if (str_starts(text, STR("completed creation of")))
                t->lacks_segment = false;
        else if (str_eq(text, STR("retry snapshot write")) ||
                 str_starts(text, STR("snapshot.meta creation failed")))
                t->lacks_snapshot = true;
        else if (str_starts(text, STR("snapshot write end ")))
                t->lacks_snapshot = !str_ends(text, STR(" 0"));
}

void raft__trace_start(struct raft_core *c)
{
        c->trace.tracer = (struct raft_tracer){ .impl = c, .version = 2, .emit = on_trace };
        raft_uv_set_tracer(&c->io, &c->trace.tracer);
}

/* libraft retries new segments and snapshots itself. */
const char *raft__hindrance(const struct raft_core *c)
{
        if (c->full)
                return "the disk of its Raft log is full";
        if (c->trace.lacks_segment)
                return "it cannot create a segment of its Raft log";
        return c->trace.lacks_snapshot ? "it cannot write a Raft snapshot" : NULL;
}
