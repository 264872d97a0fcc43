/* flow/write/plan.c: see plan.h. */
#include "flow/write/plan.h"

/* A shorter body does not repay the calls that open and commit a stream. */
static uint64_t unstreamed_max(const struct write_facts *f)
{
        return 8 * f->small_max;
}

static bool streams(const struct write_facts *f)
{
        if (!f->is_redundant || f->is_cloud || f->targets < 2 ||
            f->size <= (int64_t)unstreamed_max(f))
                return false;
        /* A proxy has many clients, and slices would multiply the bytes on its one network card. */
        if (f->is_proxy)
                return false;
        /* The owner of a copy cuts slices as it reads, instead of staging the object on a disk. */
        if (f->kind == WRITE_COPY)
                return f->is_sliced;
        return f->kind == WRITE_OBJECT || f->kind == WRITE_PART;
}

static enum write_repeat repeat(const struct write_facts *f)
{
        if (f->kind == WRITE_COPY || f->kind == WRITE_LOCAL)
                return REPEAT_NEVER;
        if (f->is_cloud)
                return f->kind == WRITE_OBJECT ? REPEAT_FORWARD : REPEAT_NEVER;
        return REPEAT_STREAM;
}

struct write_plan flow__write_plan(const struct write_facts *f)
{
        bool is_read_again =
                f->is_cloud || (f->is_redundant && f->targets > 1) || f->kind == WRITE_PIECE;
        return (struct write_plan){
                .streams = streams(f),
                .repeat = repeat(f),
                .is_direct = !is_read_again && !f->is_fast,
                .memory_max = f->is_redundant && repeat(f) == REPEAT_STREAM ? unstreamed_max(f) : 0,
        };
}
