/* flow/repair/readable.c: see readable.h. */
#include "flow/repair/readable.h"

#include "flow/layout/read.h"
#include "flow/replica/ranges.h"
#include "os/clock.h"
#include "store/chunks.h"

#define STEP_MAX ((uint64_t)1 << 20)
#define STEPS_MAX 4096u

/* Lists the offsets to read. All holders cut the data alike, so this node's chunks show where gaps can begin. If it has
 * none, the offsets are evenly spaced. */
static struct err *choose_offsets(struct node *n, const struct bucket *b, const struct obj_key *key,
                                  uint64_t size, struct buf *ret)
{
        uint64_t chunk = b->props.chunks.chunk_size;
        uint64_t step = MAX(chunk > 0 ? MIN(chunk, STEP_MAX) : STEP_MAX, size / STEPS_MAX);
        store_chunk_offsets(n->store, key, ret);
        if (ret->n == 0)
                for (uint64_t at = 0; at < size; at += step)
                        buf_add_u64(ret, at);
        buf_add_u64(ret, size - 1);
        return buf_err(ret);
}

typedef struct err *probe_fn(void *arg, uint64_t offset);

static struct err *probe_all(struct str offsets, probe_fn *probe, void *arg, int64_t deadline,
                             bool *ret)
{
        struct buf_reader in = buf_reader_of(offsets);
        *ret = true;
        for (size_t i = 0; i < offsets.n / sizeof(uint64_t) && *ret; i++) {
                if (clock_mono_ns() > deadline)
                        return err_static(ERR_TIMEOUT);
                AUTO_ERR struct err *e = probe(arg, buf_get_u64(&in));
                *ret = e == NULL;
        }
        return NULL;
}

static struct err *read_rows(struct node *n, const struct bucket *b, struct str name,
                             struct arena *a, struct name_state *ret)
{
        arena_init(a, 4096, NAME_ARENA_MAX);
        return flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, a,
                                ret);
}

struct copy {
        struct node *node;
        struct obj_key key;
        const struct obj_meta *meta;
};

static struct err *probe_copy(void *copy, uint64_t offset)
{
        const struct copy *c = copy;
        char byte;
        AUTO_ERR struct err *here =
                c->meta->deferred
                        ? err_static(ERR_NOT_FOUND)
                        : store_read_own(c->node->store, &c->key, c->meta->stamp, offset, &byte, 1);
        return here == NULL ? NULL : flow__fetch_range(c->node, &c->key, c->meta, offset, &byte, 1);
}

struct err *flow__copies_are_readable(struct node *n, const struct bucket *b, struct str name,
                                      int64_t deadline, bool *ret)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct name_state state;
        TRY(read_rows(n, b, name, &a, &state));
        *ret = true;
        for (const struct parcel *row = state.rows; row < state.rows + state.n && *ret; row++) {
                AUTO_BUF struct buf offsets = BUF_INIT;
                struct copy c = { n, { b->bid, row->name }, &row->meta };
                if (!flow__row_has_data(&row->meta) ||
                    !(row->meta.deferred || store_lacks_chunks(n->store, &c.key)))
                        continue;
                TRY(choose_offsets(n, b, &c.key, row->meta.size, &offsets));
                TRY(probe_all(buf_str(&offsets), probe_copy, &c, deadline, ret));
        }
        return NULL;
}

static struct err *probe_slices(void *reader, uint64_t offset)
{
        return flow__slices_probe(reader, offset);
}

static struct err *probe_layout(struct node *n, const struct bucket *b,
                                const struct layout_ref *ref, struct slice_reader *reader,
                                int64_t deadline, bool *ret)
{
        AUTO_BUF struct buf offsets = BUF_INIT;
        char memory[SLICE_NAME_MAX];
        const struct obj_key key = flow__slice_key(b->bid, ref, memory);
        uint64_t size;
        AUTO_ERR struct err *unreadable = flow__slices_size(reader, &size);
        *ret = false;
        if (unreadable != NULL)
                return NULL;
        TRY(choose_offsets(n, b, &key, size, &offsets));
        return probe_all(buf_str(&offsets), probe_slices, reader, deadline, ret);
}

struct err *flow__slices_are_readable(struct node *n, const struct bucket *b,
                                      const struct layout_ref *ref, int64_t deadline, bool *ret)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct name_state state;
        TRY(read_rows(n, b, ref->name, &a, &state));
        *ret = true; /* if the version was deleted meanwhile */
        for (const struct parcel *row = state.rows; row < state.rows + state.n; row++) {
                struct flow_reader reader;
                if (row->meta.layout != ref->layout)
                        continue;
                TRY(flow__slices_open(n, b->bid, ref, row->meta.size, &reader));
                struct err *e = probe_layout(n, b, ref, reader.arg, deadline, ret);
                flow_reader_close(reader);
                return e;
        }
        return NULL;
}
