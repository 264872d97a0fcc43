/* flow/replica/grouped.c: see grouped.h. */
#include "flow/replica/grouped.h"

#include "flow/own/ask.h"
#include "flow/own/spare_memory.h"
#include "flow/replica/install.h"
#include "net/rpc_bulk.h"
#include "store/put_group.h"

#define COPIES_IN_MEMORY 2u /* as read, and in the state's message */

static_assert(RPC_BULK_MAX <= STORE_PAGE_MAX, "the files of all operations fit into one group");

uint64_t flow__bulk_repair_max(struct node *n, const struct snapshot *s)
{
        return s->feature_level >= FEATURE_LEVEL_15 ? store_grouped_max(n->store)
                                                    : store_small_max(n->store);
}

static bool suits_group(struct node *n, const struct obj_meta *m, uint64_t max)
{
        return flow__row_has_data(m) && !m->deferred && m->chunks == 0 &&
               m->size > store_small_max(n->store) && m->size <= max;
}

bool flow__include_file(struct node *n, const struct snapshot *s, struct http_charge *charge,
                        struct arena *a, struct name_state *state)
{
        const struct obj_meta *head = &state->rows[0].meta;
        if (!rpc_bulk_is_sharing() || state->n > 1 ||
            !suits_group(n, head, flow__bulk_repair_max(n, s)) ||
            !flow_take_spare_memory(n, charge, COPIES_IN_MEMORY * head->size))
                return false;
        AUTO_ERR struct err *e = flow__local_data(n, head->size, a, state);
        return e == NULL;
}

uint64_t flow__file_to_offer(struct node *n, const struct snapshot *s, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 512, 0);
        if (!rpc_bulk_is_sharing())
                return 0;
        AUTO_ERR struct err *e = flow__local_row(n, key->bid, key->name, &a, &head);
        return e == NULL && suits_group(n, &head, flow__bulk_repair_max(n, s)) ? head.born : 0;
}

bool flow__wants_file(struct node *n, const struct obj_key *key, uint64_t file)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 512, 0);
        if (file == 0 || !rpc_bulk_is_sharing() || !store_takes_groups(n->store))
                return false;
        AUTO_ERR struct err *e = flow__local_row(n, key->bid, key->name, &a, &head);
        return e == NULL && (head.stamp.hlc < file || (head.born == file && head.deferred));
}

static struct err *read_data(struct node *n, const struct cluster_member *from,
                             const struct parcel *row, char *data)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        const struct rpc_peer peer = cluster_peer_of(from);
        size_t size = (size_t)row->meta.size, got = 1;
        char cksum[CKSUM_HEX_MAX];
        TRY(flow__peer_open(n, &peer, row->bid, row->name, row->meta.stamp, &reply));
        for (size_t at = 0; at < size; at += got) {
                TRY(http_reply_read(reply, data + at, size - at, &got));
                if (got == 0)
                        return err_static(ERR_UNAVAILABLE);
        }
        cksum_of(row->meta.cksum_type, data, size, cksum);
        return row->meta.cksum.n == 0 || str_eq(row->meta.cksum, str_of(cksum))
                       ? NULL
                       : err_static(ERR_BAD_CHECKSUM);
}

static void stage_together(void *const *items, unsigned count)
{
        struct store_grouped files[RPC_BULK_MAX];
        for (unsigned i = 0; i < count; i++)
                files[i] = *(struct store_grouped *)items[i];
        store_stage_group(files, count);
        for (unsigned i = 0; i < count; i++)
                *(struct store_grouped *)items[i] = files[i];
}

/* The space is reserved first, so that a refused copy costs the source nothing. */
static struct staged *stage_head(struct node *n, const struct bucket *b,
                                 const struct cluster_member *from, const struct parcel *head)
{
        __attribute__((cleanup(http_budget_release))) struct http_charge charge = {};
        size_t size = (size_t)head->meta.size;
        AUTO_FREE char *data = flow_take_spare_memory(n, &charge, size) ? malloc(size) : NULL;
        struct store_grouped file = { .meta = &head->meta };
        if (data == NULL)
                return NULL;
        AUTO_ERR struct err *e = store_put_begin_grouped(
                n->store, &(struct obj_key){ head->bid, head->name }, (struct str){ data, size },
                flow__purpose_of(b, (struct data_policy){ .complete = true }), &file.put);
        if (e == NULL)
                e = read_data(n, from, head, data);
        if (e == NULL)
                rpc_bulk_join("a group of files", stage_together, &file);
        else
                store_put_abort(file.put);
        return file.staged;
}

struct prefetch *flow__read_file_ahead(struct node *n, const struct bucket *b,
                                       const struct cluster_member *from, struct str name)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 2048, NAME_ARENA_MAX);
        if (from == NULL)
                return NULL;
        AUTO_ERR struct err *e = flow__fetch_state(n, from, b->bid, name, &a, &state);
        if (e != NULL || state.n > 1 ||
            !suits_group(n, &state.rows[0].meta, store_grouped_max(n->store)))
                return NULL;
        struct name_row row = { .meta = state.rows[0].meta,
                                .data = stage_head(n, b, from, state.rows) };
        struct prefetch *p = row.data != NULL ? flow__prefetch_new(&row, 1) : NULL;
        store_staged_free(row.data); /* null after a success */
        return p;
}
