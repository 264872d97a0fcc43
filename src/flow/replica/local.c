/* flow/replica/local.c: see local.h. */
#include "flow/replica/local.h"

#include "flow/own/damage.h"
#include "flow/replica/placeholder.h"
#include "store/chunks.h"
#include "store/disks/homes.h"
#include "store/lost.h"
#include "store/slices.h"

#define LARGE_BYTES ((uint64_t)4 << 20)

bool flow__is_doubtful(struct node *n)
{
        return store_lacks(n->store).losses != 0;
}

static struct err *read_row(struct node *n, uint64_t bid, struct str key, struct arena *a, struct obj_meta *ret,
                            bool *ret_placeholder)
{
        struct err *e = store_record_head(n->store, &(struct obj_key){ bid, key }, a, ret);
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return e;
        *ret_placeholder = e == NULL && flow__is_placeholder(ret);
        if (e != NULL || ret->moved)
                *ret = (struct obj_meta){ .size = 0 };
        err_free(e);
        return NULL;
}

struct err *flow__local_row(struct node *n, uint64_t bid, struct str key, struct arena *a, struct obj_meta *ret)
{
        bool unused;
        return read_row(n, bid, key, a, ret, &unused);
}

/* ---- all rows of a name ---- */

typedef struct err *row_fn(void *arg, struct str key, const struct obj_meta *m);

/* Visits the head, unless it is a moved marker, and the older versions that exist. */
static struct err *each_row(struct node *n, uint64_t bid, struct str name, bool full, row_fn *fn, void *arg)
{
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        struct err *e = NULL;
        TRY(store_scan_open_versions(n->store, bid, name, STR_NONE, true, &scan));
        while (e == NULL && store_scan_next(scan, full, &key, &m) && str_eq(object_name_of(key), name))
                if (!m.moved && !(m.tombstone && object_is_older(key)))
                        e = fn(arg, key, &m);
        return err_first(e, store_scan_close(scan));
}

/* A copy that lacks chunks is reported like one whose data is deferred: it does not count, and a repair completes it. */
static bool is_incomplete(struct node *n, uint64_t bid, struct str key, const struct obj_meta *m)
{
        return m->deferred || (m->chunks > 0 && store_lacks_chunks(n->store, &(struct obj_key){ bid, key }));
}

struct digest {
        struct node *node;
        uint64_t bid, rows;
        bool deferred;
};

static struct err *add_to_digest(void *arg, struct str key, const struct obj_meta *m)
{
        struct digest *r = arg;
        r->deferred |= is_incomplete(r->node, r->bid, key, m);
        if (object_is_older(key))
                r->rows += hash_mix(m->born ^ hash_mix(m->stamp.hlc));
        return NULL;
}

/* Whether the node's losses may include records of this name. An empty name stands for all. */
static bool may_lack(struct node *n, struct store_lack lack, uint64_t bid, struct str name)
{
        return lack.losses != 0 &&
               (name.n == 0 || !store_home_survives(n->store, &(struct obj_key){ bid, name }));
}

struct err *flow__local_report(struct node *n, uint64_t bid, struct str name, bool deep, struct arena *a,
                               struct replica_report *ret, struct obj_meta *ret_head)
{
        /* A disk may be lost, or its loss repaired, while the record is read. */
        struct store_lack before = store_lacks(n->store);
        bool lost = may_lack(n, before, bid, name);
        struct obj_meta head = { .size = 0 };
        struct digest all = { .node = n, .bid = bid };
        bool placeholder = false;
        struct err *e = name.n > 0 ? read_row(n, bid, name, a, &head, &placeholder) : NULL;
        if (e == NULL && deep && head.stamp.hlc != 0)
                e = each_row(n, bid, name, false, add_to_digest, &all);
        bool damaged = flow__is_damage(e);
        if (e != NULL && !damaged)
                return e;
        err_free(e);
        if (damaged)
                head = (struct obj_meta){ .size = 0 };
        struct store_lack after = store_lacks(n->store);
        lost = lost || may_lack(n, after, bid, name);
        *ret = (struct replica_report){
                .revision = obj_revision(&head),
                .size = head.size,
                .rows = all.rows,
                .deferred = all.deferred || is_incomplete(n, bid, name, &head),
                .lost = head.stamp.hlc != 0 &&
                        store_is_lost(n->store, &(struct obj_key){ bid, name }),
                .object = head.stamp.hlc != 0 && !head.tombstone && !head.marker,
                .tombstone = head.tombstone,
                .unconfirmed = head.unconfirmed,
                .placeholder = placeholder,
                .doubtful = lost || damaged,
                .spared = !lost && !damaged && (before.losses != 0 || after.losses != 0),
                .disk_away = damaged || (lost && (before.may_return || after.may_return))
        };
        if (ret_head != NULL)
                *ret_head = head;
        return NULL;
}

struct weight {
        uint64_t rows, bytes;
};

static struct err *add_weight(void *arg, struct str key, const struct obj_meta *m)
{
        struct weight *w = arg;
        (void)key;
        w->rows++;
        w->bytes += flow__row_has_data(m) ? m->size : 0;
        return w->rows > LARGE_ROWS || flow__size_is_large(w->bytes) ? err_static(ERR_TOO_LARGE) : NULL;
}

bool flow__size_is_large(uint64_t bytes)
{
        return bytes > LARGE_BYTES;
}

bool flow__local_is_large(struct node *n, uint64_t bid, struct str name)
{
        AUTO_ERR struct err *e = each_row(n, bid, name, false, add_weight, &(struct weight){ 0, 0 });
        return err_code(e) == ERR_TOO_LARGE;
}

struct collecting {
        struct arena *arena;
        struct buf rows; /* struct parcel; the first is the head */
        uint64_t bid;
};

static struct err *collect(void *arg, struct str key, const struct obj_meta *m)
{
        struct collecting *c = arg;
        struct parcel row = { .bid = c->bid, .name = str_arena(c->arena, key), .no_content = true, .meta = *m };
        row.meta.cksum = str_arena(c->arena, m->cksum);
        row.meta.custom = str_arena(c->arena, m->custom);
        if (row.name.p == NULL || row.meta.cksum.p == NULL || row.meta.custom.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (object_is_older(key))
                buf_add(&c->rows, &row, sizeof(row));
        else
                memcpy(c->rows.p, &row, sizeof(row));
        return buf_err(&c->rows);
}

struct err *flow__local_rows(struct node *n, uint64_t bid, struct str name, bool flat, struct arena *a,
                             struct name_state *ret)
{
        struct collecting c = { .arena = a, .rows = BUF_INIT, .bid = bid };
        struct name_state state = { .whole = true, .flat = flat };
        struct parcel head = { .bid = bid, .name = name, .no_content = true };
        struct err *e = state.flat ? flow__local_row(n, bid, name, a, &head.meta) : NULL;
        buf_add(&c.rows, &head, sizeof(head));
        if (e == NULL)
                e = buf_err(&c.rows);
        if (e == NULL && !state.flat)
                e = each_row(n, bid, name, true, collect, &c);
        state.n = c.rows.n / sizeof(head);
        state.rows = e == NULL ? arena_alloc(a, c.rows.n) : NULL;
        if (state.rows != NULL)
                memcpy(state.rows, c.rows.p, c.rows.n);
        buf_fini(&c.rows);
        TRY(e);
        if (state.rows == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = state;
        return NULL;
}

/* ---- one change ---- */

/* The newest of the touched versions that is older than `below`, or 0. Keys sort newest first. */
static uint64_t next_touched(const struct name_change *change, uint64_t below)
{
        uint64_t born = 0;
        for (unsigned i = 0; i < change->ntouched; i++)
                if (change->touched[i] < below)
                        born = MAX(born, change->touched[i]);
        return born;
}

struct err *flow__local_delta(struct node *n, const struct name_change *change, struct arena *a,
                              struct name_state *ret)
{
        struct name_state state = { .base = change->before, .n = 1 };
        state.rows = arena_alloc(a, (1 + NAME_TOUCHED_MAX) * sizeof(*state.rows));
        if (state.rows == NULL)
                return err_static(ERR_NO_MEMORY);
        state.rows[0] = (struct parcel){ .bid = change->key.bid, .name = change->key.name, .no_content = true };
        TRY(flow__local_row(n, change->key.bid, change->key.name, a, &state.rows[0].meta));
        for (uint64_t born = UINT64_MAX; (born = next_touched(change, born)) != 0;) {
                char key[OBJECT_KEY_MAX];
                struct parcel *row = &state.rows[state.n++];
                *row = state.rows[0];
                row->name = str_arena(a, object_version_key(change->key.name, born, key));
                if (row->name.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(flow__local_row(n, row->bid, row->name, a, &row->meta));
                row->absent = row->meta.stamp.hlc == 0 || row->meta.tombstone;
        }
        *ret = state;
        return NULL;
}

struct err *flow__local_data(struct node *n, uint64_t max, struct arena *a, struct name_state *state)
{
        const struct parcel *head = &state->rows[0];
        struct content *c;
        if (!flow__row_has_data(&head->meta) || head->meta.deferred || head->meta.size > max)
                return NULL;
        size_t size = (size_t)head->meta.size;
        char *data = arena_alloc(a, size);
        if (data == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__open_stamp(n->store, &(struct obj_key){ head->bid, head->name }, head->meta.stamp, &c));
        struct err *e = content_read(c, 0, data, size);
        content_unref(c);
        if (e == NULL)
                state->small = (struct str){ data, size };
        return e;
}
