/* flow/object/versions.c: objects in buckets that keep versions (store/store.h has the rules).
 *
 * All versions of a name have one owner. While keys are moving some may still lie with an earlier one: a version that is
 * asked for is settled like any other key, and what needs all of them (the next older one takes the place of the
 * current, or "null" is looked for) has them listed and settled first. */
#include "flow/object/versions.h"

#include "flow/changes/record.h"
#include "flow/list/scoped.h"
#include "flow/own/ask.h"
#include "flow/replica/holders.h"
#include "flow/txn/txn.h"
#include "os/clock.h"

#define LOOKS_MAX 16 /* versions that change places while they are looked for */

static bool has_one_copy(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return !flow__is_replicated(s, flow__bucket_now(s, b));
}

static struct err *look_here(struct node *n, const struct flow_ownership *own, const struct bucket *b, struct str name,
                             struct arena *a, struct obj_meta *ret)
{
        struct err *e = store_record_head(n->store, &(struct obj_key){ b->bid, name }, a, ret);
        if (e == NULL && (ret->tombstone || ret->moved))
                e = err_static(ERR_NOT_FOUND);
        return flow__confirm_read(n, own, b, name, ret, e);
}

/* The record under one key, if it is a version; where another node owns it, if it is an object. NOT_FOUND. */
static struct err *look(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                /* With one copy, the version may stay at its previous owner, as for any other read. */
                struct flow_takeover t = { .key = name, .use = has_one_copy(n, b) ? FLOW_READS : FLOW_CHANGES,
                                           .discards = true, .deadline = deadline };
                struct err *e = flow__own(n, b, &t, &own);
                if (err_code(e) == ERR_NOT_OWNER) {
                        err_free(e);
                        return flow_head_anywhere(n, b, name, a, ret);
                }
                TRY(e);
                e = t.source != NULL ? flow__confirm_relayed(n, &own, b, name, flow__peer_head(n, t.source, b, name, a, ret))
                                     : look_here(n, &own, b, name, a, ret);
                if (!flow__read_again(n, &own, deadline, &e))
                        return e;
        }
}

/* ---- the older versions of one name ---- */

struct older {
        struct buf b;    /* repeated {LEB128-length key} */
        bool unnamed;    /* only the one that has no id */
        bool found;
};

static void note_older(void *arg, const struct flow_list_entry *e)
{
        struct older *o = arg;
        if (o->unnamed && e->meta->has_id)
                return;
        buf_add_lstr(&o->b, e->name);
        o->found = true;
}

static bool found_enough(void *arg)
{
        const struct older *o = arg;
        return o->unnamed && o->found;
}

static struct err *list_older(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct older *o)
{
        struct str prefix = str_printf(a, STR_FMT "%c", STR_ARG(name), '\0'), last;
        bool more = true;
        struct flow_list_options options = { .prefix = prefix, .page_size = 1000, .present = true, .versions = true, .stop = found_enough };
        if (prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        while (more && !found_enough(o)) {
                TRY(flow_list_name(n, b, name, &options, note_older, o, a, &more, &last));
                options.start_after = last;
        }
        return buf_err(&o->b);
}

/* Has all versions of a name lie here. */
static struct err *gather(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct older o = { .b = BUF_INIT };
        AUTO_ARENA struct arena a = { .chunks = NULL };
        if (s->earlier_count == 0 || flow__is_replicated(s, flow__bucket_now(s, b))) /* there a name moves as a whole */
                return NULL;
        arena_init(&a, 4096, 0);
        struct err *e = list_older(n, b, name, &a, &o);
        struct buf_reader r = buf_reader_of(buf_str(&o.b));
        while (e == NULL && r.p != r.end) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                struct flow_takeover t = { .key = buf_get_lstr(&r), .use = FLOW_CHANGES, .discards = true,
                                           .deadline = clock_mono_ns() + FLOW_WAIT_NS };
                e = flow__own(n, b, &t, &own);
        }
        buf_fini(&o.b);
        return e;
}

/* The key of the version that has no id, among the older ones; p null: there is none. */
static struct err *find_unnamed(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct str *ret)
{
        struct older o = { .b = BUF_INIT, .unnamed = true };
        struct err *e = list_older(n, b, name, a, &o);
        struct buf_reader r = buf_reader_of(buf_str(&o.b));
        *ret = STR_NONE;
        if (e == NULL && o.found) {
                *ret = str_arena(a, buf_get_lstr(&r));
                e = ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
        buf_fini(&o.b);
        return e;
}

/* ---- finding one ---- */

static struct err *find_older(struct node *n, const struct bucket *b, struct str name, uint64_t id, struct arena *a,
                              struct str *ret_key, struct obj_meta *ret)
{
        char buf[OBJECT_KEY_MAX];
        struct str key;
        if (id != 0)
                key = str_arena(a, object_version_key(name, id, buf));
        else
                TRY(find_unnamed(n, b, name, a, &key));
        if (key.p == NULL)
                return err_static(id != 0 ? ERR_NO_MEMORY : ERR_NOT_FOUND);
        TRY(look(n, b, key, a, ret));
        *ret_key = key;
        return NULL;
}

struct err *flow_find_version(struct node *n, const struct bucket *b, struct str name, uint64_t id, struct arena *a,
                              struct str *ret_key, struct obj_meta *ret)
{
        if (id == 0 && bucket_versions(&b->props) == VERSIONS_OFF) {
                /* "null" is the object itself, which may have to come from slices or from a cloud */
                *ret_key = name;
                return flow_head_anywhere(n, b, name, a, ret);
        }
        struct stamp last = { 0, 0 };
        for (unsigned i = 0;; i++) {
                struct obj_meta current = { .stamp = last };
                struct err *e = look(n, b, name, a, &current);
                if (e != NULL && e->code != ERR_NOT_FOUND)
                        return e;
                if (e == NULL && obj_version_id(&current) == id) {
                        *ret_key = name;
                        *ret = current;
                        return NULL;
                }
                err_free(e);
                e = find_older(n, b, name, id, a, ret_key, ret);
                if (err_code(e) != ERR_NOT_FOUND || i == LOOKS_MAX ||
                    stamp_cmp(current.stamp, last) == 0)
                        return e;
                err_free(e); /* it may have become the current one in between */
                last = current.stamp;
        }
}

struct err *flow_open_version(struct node *n, const struct bucket *b, struct str name, uint64_t id,
                              struct arena *a, struct str *ret_key, struct flow_object *ret)
{
        for (unsigned i = 0; i < LOOKS_MAX; i++) {
                struct obj_meta m;
                TRY(flow_find_version(n, b, name, id, a, ret_key, &m));
                if (m.marker)
                        return err_static(ERR_NOT_FOUND);
                struct err *e = flow_open(n, b, *ret_key, FLOW_OPEN(.stored = true, .anywhere = true), a, ret);
                if (e == NULL && ret->meta.born == m.born)
                        return NULL;
                if (e == NULL)
                        flow_object_close(ret);
                else if (e->code != ERR_NOT_FOUND)
                        return e;
                err_free(e); /* it has changed places */
        }
        return err_new(ERR_BUSY, "the object's versions change faster than they can be opened");
}

struct err *flow_current_version(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        return look(n, b, name, a, ret);
}

/* ---- changes ---- */

struct err *flow_put_marker(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond,
                            struct put_result *ret)
{
        struct obj_key key = { b->bid, name };
        enum versions keep = bucket_versions(&b->props);
        struct flow_change change;
        struct flow_txn txn;
        TRY(flow__gather_null(n, b, name));
        TRY(flow__change_begin(n, b, name, CHANGE_MARKER, 0, &change));
        struct err *e = flow__txn_begin(n, b, name, FLOW_DELETES, NULL, &txn);
        if (e == NULL)
                e = flow__txn_end(&txn, store_put_marker(n->store, &key, keep, cond, b->props.fast, ret));
        const struct obj_meta marker = { .marker = true, .has_id = keep == VERSIONS_ON, .born = e == NULL ? ret->stamp.hlc : 0 };
        return flow__change_end(&change, e, &marker);
}

struct err *flow__gather_null(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return bucket_versions(&flow__bucket_now(s, b)->props) == VERSIONS_SUSPENDED ? gather(n, b, name) : NULL;
}

struct err *flow_drop_version(struct node *n, const struct bucket *b, struct str name, uint64_t id, const struct stamp *only)
{
        struct obj_key key = { b->bid, name };
        struct flow_change change;
        struct flow_txn txn;
        TRY(flow__check_owner(n, b, name));
        TRY(gather(n, b, name));
        TRY(flow__change_begin(n, b, name, CHANGE_DROP, id, &change));
        struct err *e = flow__txn_begin(n, b, name, FLOW_DELETES, NULL, &txn);
        if (e == NULL)
                e = flow__txn_end(&txn, store_drop_version(n->store, &key, id, only, b->props.fast));
        return flow__change_end(&change, e, NULL);
}
