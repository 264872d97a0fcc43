/* flow/object/upload_records.c: see upload_records.h and docs/format/uploads.md. */
#include "flow/object/upload_records.h"

#include <ctype.h>
#include <stdio.h>

#include "flow/list/scoped.h"
#include "flow/object/upload_sweep.h"
#include "flow/own/call.h"
#include "flow/replica/holders.h"
#include "flow/replica/local.h"
#include "flow/txn/txn.h"
#include "flow/write/commit.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/random.h"

#define PAIR_NAME "name"
#define PAIR_CUSTOM "custom"
#define PAIR_CKSUM_TYPE "checksum-type"
#define PAIR_CKSUM "checksum"
#define REDUNDANCY_TEXT_MAX 8u
#define FINISH_WAIT_NS (600 * NS_PER_SEC) /* a completion that has to copy its parts takes long */
#define PAGE 10000u
#define UPLOADS_PAGE 1000u
#define UPLOADS_PAGE_BYTES ((size_t)64 << 20) /* each upload has its metadata, tags and ACL */

struct err *flow__no_upload(struct str id)
{
        return err_new(ERR_UPLOAD_NOT_FOUND, "upload \"" STR_FMT "\" does not exist", STR_ARG(id));
}

bool flow_uploads_are_replicated(const struct snapshot *s, const struct bucket *b)
{
        /* The cloud does not have the parts yet. With one target in service, two copies could not be written. */
        if (bucket_is_cache(b) && b->props.redundancy <= 1)
                return s->placement.n > 1;
        return b->props.redundancy > 1 && flow__expected_targets(s) > 1;
}

bool flow__uploads_can_link(const struct bucket *b)
{
        return !b->props.mirror.enabled && flow__commits_in_place(b);
}

bool flow__uploads_have_records(const struct snapshot *s, const struct bucket *b)
{
        return flow_uploads_are_replicated(s, b) || (b->props.chunks.objsize_limit > 0 && flow__uploads_can_link(b));
}

/* ---- the system buckets ---- */

static struct str redundancy_text(unsigned copies, unsigned data_slices, char memory[static REDUNDANCY_TEXT_MAX])
{
        if (data_slices > 0)
                snprintf(memory, REDUNDANCY_TEXT_MAX, "%u-%u", data_slices % 100, (copies - 1) % 100);
        else
                snprintf(memory, REDUNDANCY_TEXT_MAX, "%u", copies % 100);
        return str_of(memory);
}

static struct bck uploads_name(struct str redundancy)
{
        struct bck bck = { .provider = PROVIDER_AIS };
        snprintf(bck.name, sizeof(bck.name), UPLOADS_BUCKET_PREFIX "%.*s", (int)MIN(redundancy.n, (size_t)REDUNDANCY_TEXT_MAX),
                 redundancy.p);
        return bck;
}

static const struct bucket *uploads_bucket(const struct snapshot *s, struct str redundancy)
{
        struct bck bck = uploads_name(redundancy);
        return snapshot_bucket_ais(s, str_of(bck.name));
}

static struct err *create_here(struct node *n, unsigned copies, unsigned data_slices)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        char memory[REDUNDANCY_TEXT_MAX];
        const struct bck bck = uploads_name(redundancy_text(copies, data_slices, memory));
        struct bucket_props props;
        bucket_props_default(s->config, PROVIDER_AIS, &props);
        props.ec.enabled = props.mirror.enabled = props.lru.enabled = props.fast = false;
        props.redundancy = copies;
        props.data_slices = data_slices;
        struct err *e = cluster_bucket_create(n->cluster, &bck, &props, NULL);
        if (err_code(e) != ERR_BUCKET_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

struct create_args {
        unsigned copies, data_slices;
};
static const struct rpc_field create_fields[] = {
        { RPC_FIELD(struct create_args, "copies", copies) },
        { RPC_FIELD(struct create_args, "data", data_slices) },
        { .key = NULL },
};
static const struct rpc_spec create_spec = {
        RPC_SPEC("PUT", "/data/uploads/bucket", struct create_args, create_fields),
};

static struct err *do_create(struct rpc_req *rq)
{
        struct create_args q;
        TRY(RPC_READ(rq, &create_spec, &q));
        if (q.copies < (q.data_slices > 0 ? 2 : 1) || q.copies > BUCKET_COPIES_MAX || q.data_slices == 1 || q.data_slices > BUCKET_DATA_SLICES_MAX)
                return err_new(ERR_MALFORMED, "no bucket can have this redundancy");
        TRY(create_here(rq->ctx, q.copies, q.data_slices));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__upload_routes[] = {
        { RPC_ROUTE(create_spec), .cls = POOL_JOBS, .handle = do_create },
        { .method = NULL },
};

static struct err *ask_primary(struct node *n, const struct bucket_props *like, int64_t deadline)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *primary = cluster_leader(s);
        if (cluster_is_leader(n->cluster))
                return create_here(n, like->redundancy, like->data_slices);
        if (primary == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no primary");
        const struct create_args q = { like->redundancy, like->data_slices };
        const struct rpc_request rq = { .deadline_ns = deadline, .max = 64 };
        TRY(flow__call(n, primary, RPC_ARGS(&create_spec, &q), rq, NULL));
        return cluster_sync(n->cluster, deadline);
}

static struct err *ensure_bucket(struct node *n, const struct bucket_props *like, struct str redundancy)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                if (uploads_bucket(s, redundancy) != NULL)
                        return NULL;
                struct err *e = ask_primary(n, like, deadline);
                if (clock_mono_ns() >= deadline)
                        return err_first(e != NULL ? err_recode(e, ERR_UNAVAILABLE, "cannot create the bucket that stores uploads") : NULL,
                                         err_static(ERR_UNAVAILABLE));
                if (e != NULL)
                        clock_sleep_ns(100 * NS_PER_MS);
                err_free(e);
        }
}

/* ---- records ---- */

static struct err *locate(struct node *n, const struct bucket *b, struct str name, enum upload_kind kind, struct str id,
                          struct upload_record *ret)
{
        *ret = (struct upload_record){ .node = n, .snap = cluster_pin(n->cluster) };
        if (!flow__upload_is_replicated(id) || !id_check(id))
                return flow__no_upload(id);
        ret->uploads = uploads_bucket(ret->snap, str_skip(id, UPLOAD_RANDOM_ID + 1));
        if (ret->uploads == NULL) { /* it may be so new that this node has not heard of it */
                TRY(cluster_sync(n->cluster, clock_mono_ns() + FLOW_WAIT_NS));
                cluster_unpin(ret->snap);
                ret->snap = cluster_pin(n->cluster);
                ret->uploads = uploads_bucket(ret->snap, str_skip(id, UPLOAD_RANDOM_ID + 1));
        }
        if (ret->uploads == NULL)
                return flow__no_upload(id);
        snprintf(ret->name, sizeof(ret->name), UPLOAD_KEY_MAGIC "%c/%016lx/%016lx%016lx/%.16s", (char)kind, (unsigned long)b->bid,
                 (unsigned long)snapshot_digest(b, name), (unsigned long)obj_key_digest(&(struct obj_key){ b->bid, name }), id.p);
        memcpy(ret->parts, ret->name, sizeof(ret->parts));
        ret->parts[UPLOAD_KEY_KIND_AT] = (char)toupper((int)kind);
        return NULL;
}

/* Ends the put whatever the outcome. Without one, the data is stored already. */
static struct err *commit(struct node *n, const struct bucket *uploads, struct str name, struct flow_write w)
{
        if (w.put != NULL)
                return flow__txn_commit(n, uploads, name, &w);
        for (unsigned i = 1;; i++) {
                TRY(flow__put_in_place(n, uploads, name, &w.data, &w.put));
                struct err *e = flow__txn_commit(n, uploads, name, &w);
                if (err_code(e) != ERR_CONFLICT || i == IN_PLACE_TRIES)
                        return e;
                err_free(e);
        }
}

static void add_pair(struct buf *b, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        buf_add_lstr(b, str_of(name));
        buf_add_lstr(b, value);
}

struct err *flow__upload_new(struct node *n, const struct bucket *b, struct str name, enum upload_kind kind, struct str custom,
                             char ret_id[static FLOW_UPLOAD_ID_MAX])
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_BUF struct buf pairs = BUF_INIT;
        char memory[REDUNDANCY_TEXT_MAX], random[UPLOAD_RANDOM_ID + 1], text[24];
        struct put *put;
        static const struct bucket_props one_copy = { .redundancy = 1 }, two_copies = { .redundancy = 2 };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket_props *like = !flow_uploads_are_replicated(s, b) ? &one_copy : b->props.redundancy > 1 ? &b->props : &two_copies;
        TRY(ensure_bucket(n, like, redundancy_text(like->redundancy, like->data_slices, memory)));
        random_id(random, UPLOAD_RANDOM_ID);
        snprintf(ret_id, FLOW_UPLOAD_ID_MAX, "%s_%s", random, memory);
        TRY(locate(n, b, name, kind, str_of(ret_id), &u));
        if (bucket_copies(&u.uploads->props) != like->redundancy || u.uploads->props.data_slices != like->data_slices)
                return err_new(ERR_CONFLICT, "ais://%s stores unfinished uploads, and its redundancy was changed: set it back to %s",
                               u.uploads->bck.name, bucket_redundancy_text(like, text));
        add_pair(&pairs, PAIR_CUSTOM, custom);
        add_pair(&pairs, PAIR_NAME, name);
        TRY(buf_err(&pairs));
        TRY(flow__store_put_begin(n, &(struct obj_key){ u.uploads->bid, str_of(u.name) }, 0, &put));
        return commit(n, u.uploads, str_of(u.name),
                      (struct flow_write){ .put = put, .data = flow__put_source(put), .attrs.custom = buf_str(&pairs) });
}

struct str flow__upload_name_of(const struct obj_meta *record)
{
        return store_custom_get(record->custom, STR(PAIR_NAME));
}

struct str flow__upload_custom_of(const struct obj_meta *record)
{
        return store_custom_get(record->custom, STR(PAIR_CUSTOM));
}

/* Takes e, the result of reading m. */
static struct err *take_record(struct upload_record *u, struct str id, const struct obj_meta *m, struct err *e)
{
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return flow__no_upload(id);
        }
        TRY(e);
        u->custom = flow__upload_custom_of(m);
        u->created_ns = m->mtime_ns;
        return NULL;
}

static struct err *read_record(struct upload_record *u, struct str id, bool exclusive, struct arena *a)
{
        struct obj_meta m = {};
        if (exclusive) /* no object has this name, so the claim holds up no write */
                TRY(flow__claim(u->node, u->uploads->bid, str_of(u->parts), clock_mono_ns() + FINISH_WAIT_NS, &u->claim));
        u->claimed = exclusive;
        return take_record(u, id, &m, flow_head_present(u->node, u->uploads, str_of(u->name), a, &m));
}

struct err *flow__upload_locate(struct node *n, const struct bucket *b, struct str name, struct str id, struct upload_record *ret)
{
        return locate(n, b, name, UPLOAD_MULTIPART, id, ret);
}

struct err *flow__upload_read_anywhere(struct upload_record *u, struct str id, struct arena *a)
{
        struct obj_meta m = {};
        return take_record(u, id, &m, flow_head_anywhere(u->node, u->uploads, str_of(u->name), a, &m));
}

struct err *flow__upload_open(struct node *n, const struct bucket *b, struct str name, enum upload_kind kind, struct str id,
                              bool exclusive, struct arena *a, struct upload_record *ret)
{
        TRY(locate(n, b, name, kind, id, ret));
        return read_record(ret, id, exclusive, a);
}

void flow__upload_close(struct upload_record *u)
{
        if (u->claimed)
                flow__unclaim(u->node, &u->claim);
        if (u->snap != NULL)
                cluster_unpin(u->snap);
        *u = (struct upload_record){ .node = NULL };
}

struct err *flow__upload_remove(const struct upload_record *u)
{
        TRY(flow_delete(u->node, u->uploads, str_of(u->name)));
        flow__sweep_parts_soon(u->node, u->uploads->bid, u->parts);
        return NULL;
}

/* ---- parts ---- */

/* A piece of an append is committed under the claim, so that no flush misses a piece that is acknowledged. */
static struct err *reopen(struct node *n, const struct obj_key *key, bool exclusive, struct arena *a, struct upload_record *ret)
{
        struct str id = { key->name.p + UPLOAD_KEY_ID_AT, UPLOAD_RANDOM_ID };
        *ret = (struct upload_record){ .node = n, .snap = cluster_pin(n->cluster) };
        ret->uploads = snapshot_bucket_by_id(ret->snap, key->bid);
        if (ret->uploads == NULL)
                return flow__no_upload(id);
        memcpy(ret->parts, key->name.p, UPLOAD_KEY_SIZE);
        memcpy(ret->name, key->name.p, UPLOAD_KEY_SIZE);
        ret->name[UPLOAD_KEY_KIND_AT] = (char)tolower(key->name.p[UPLOAD_KEY_KIND_AT]);
        return read_record(ret, id, exclusive, a);
}

struct err *flow__upload_part_commit(struct node *n, const struct obj_key *key, struct put *put,
                                     const struct flow_source *data, enum cksum_type type, struct str cksum)
{
        AUTO_ARENA struct arena a;
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_BUF struct buf pairs = BUF_INIT;
        ASSERT(key->name.n == UPLOAD_PART_KEY_SIZE);
        bool piece = tolower(key->name.p[UPLOAD_KEY_KIND_AT]) == UPLOAD_APPEND;
        arena_init(&a, 1024, 0);
        add_pair(&pairs, PAIR_CKSUM, cksum);
        add_pair(&pairs, PAIR_CKSUM_TYPE, str_of(cksum_type_name(type)));
        struct err *e = err_first(buf_err(&pairs), reopen(n, key, piece, &a, &u));
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        const struct put_attrs attrs = { .custom = buf_str(&pairs), .cond.kind = piece ? COND_ABSENT : COND_NONE };
        e = commit(n, u.uploads, key->name, (struct flow_write){ .put = put, .data = *data, .attrs = attrs });
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_BUSY, "another request is adding to this append") : e;
}

/* ---- listings ---- */

struct listing {
        const struct snapshot *snap;
        const struct bucket *uploads;
        struct arena *arena;
        struct buf about, rows; /* arrays */
        bool owned, failed;
        uint64_t bytes;
};

static void listing_fini(struct listing *l)
{
        buf_fini(&l->about);
        buf_fini(&l->rows);
}
#define AUTO_LISTING __attribute__((cleanup(listing_fini)))

static struct str keep(struct listing *l, struct str s)
{
        struct str copy = s.n > 0 ? str_arena(l->arena, s) : STR_NONE;
        l->failed |= s.n > 0 && copy.p == NULL;
        return copy;
}

static void *keep_array(struct listing *l, const struct buf *b)
{
        void *copy = arena_alloc(l->arena, b->n + 1);
        l->failed |= copy == NULL || b->bad;
        if (!l->failed && b->n > 0)
                memcpy(copy, b->p, b->n);
        return copy;
}

/* An owner in a settled cluster has all of its names, so it need not ask the other targets. */
static bool has_all_it_owns(struct node *n, const struct listing *l)
{
        return n->store != NULL && snapshot_bucket_is_settled(l->snap, l->uploads->bid) && !flow__is_doubtful(n);
}

/* Unless the listing is local, the prefix is that of one upload's parts. */
static struct err *list(struct node *n, struct listing *l, struct flow_list_options o,
                        void (*visit)(void *arg, const struct flow_list_entry *e))
{
        o.page_size = PAGE;
        o.full = true;
        for (bool more = true; more;) {
                struct str last;
                TRY(o.local ? flow_list(n, l->uploads, &o, visit, l, l->arena, &more, &last)
                            : flow_list_name(n, l->uploads, o.prefix, &o, visit, l, l->arena, &more, &last));
                o.start_after = last;
                if (more && last.p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static void visit_part(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        struct flow_part_row row = { .size = e->meta->size, .layout = e->meta->layout, .stamp = e->meta->stamp };
        if (e->name.n != UPLOAD_PART_KEY_SIZE || !str_u64(str_skip(e->name, UPLOAD_KEY_SIZE + 1), &row.number))
                return;
        struct upload_part part = { .part = (unsigned)row.number, .size = row.size, .mtime_ns = e->meta->mtime_ns,
                                    .cksum = keep(l, store_custom_get(e->meta->custom, STR(PAIR_CKSUM))) };
        if (!cksum_type_parse(store_custom_get(e->meta->custom, STR(PAIR_CKSUM_TYPE)), &part.cksum_type))
                part.cksum_type = CKSUM_NONE;
        buf_add(&l->about, &part, sizeof(part));
        buf_add(&l->rows, &row, sizeof(row));
}

struct err *flow__upload_list_parts(const struct upload_record *u, unsigned after, struct arena *a, struct upload_parts *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(u->node->cluster);
        AUTO_LISTING struct listing l = { .snap = s, .uploads = u->uploads, .arena = a };
        char memory[UPLOAD_PART_KEY_SIZE + 1];
        struct flow_list_options o = { .prefix = str_of(u->parts), .start_after = flow__part_name(str_of(u->parts), after, memory) };
        o.local = has_all_it_owns(u->node, &l) && snapshot_owns(s, snapshot_digest(u->uploads, o.prefix));
        TRY(list(u->node, &l, o, visit_part));
        *ret = (struct upload_parts){ keep_array(&l, &l.about), keep_array(&l, &l.rows), (unsigned)(l.rows.n / sizeof(*ret->rows)) };
        return l.failed ? err_static(ERR_NO_MEMORY) : NULL;
}

static void visit_owned(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        if (e->name.n == UPLOAD_KEY_SIZE &&
            snapshot_owns(l->snap, snapshot_digest(l->uploads, e->name)))
                buf_adds(&l->about, e->name);
}

static void visit_size(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        l->bytes += e->meta->size;
}

/* It goes by the records, because the parts of a finished upload are deleted later. */
static struct err *add_owned(struct node *n, struct listing *l, uint64_t bid, enum upload_kind kind)
{
        char prefix[UPLOAD_KEY_TARGET_AT + 1];
        snprintf(prefix, sizeof(prefix), UPLOAD_KEY_MAGIC "%c/%016lx/", kind, (unsigned long)bid);
        buf_clear(&l->about);
        TRY(list(n, l, (struct flow_list_options){ .prefix = str_of(prefix), .local = true },
                 visit_owned));
        TRY(buf_err(&l->about));
        for (size_t at = 0; at < l->about.n; at += UPLOAD_KEY_SIZE) {
                char *parts = l->about.p + at;
                parts[UPLOAD_KEY_KIND_AT] = (char)(kind - 'a' + 'A');
                TRY(list(n, l,
                         (struct flow_list_options){ .prefix = { parts, UPLOAD_KEY_SIZE },
                                                     .local = true },
                         visit_size));
        }
        return NULL;
}

struct err *flow__uploads_add_owned(struct node *n, uint64_t bid, uint64_t *sum)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        AUTO_LISTING struct listing l = { .snap = s, .arena = &a };
        arena_init(&a, 1024, 0);
        for (size_t at = 0; (l.uploads = flow_next_uploads_bucket(s, &at)) != NULL;) {
                TRY(add_owned(n, &l, bid, UPLOAD_MULTIPART));
                TRY(add_owned(n, &l, bid, UPLOAD_APPEND));
        }
        *sum += l.bytes;
        return NULL;
}

static void visit_upload(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        if (e->name.n != UPLOAD_KEY_SIZE || (l->owned && !snapshot_owns(l->snap, snapshot_digest(l->uploads, e->name))))
                return;
        struct upload_info info = { .id = str_printf(l->arena, "%.16s_%s", e->name.p + UPLOAD_KEY_ID_AT,
                                                     l->uploads->bck.name + strlen(UPLOADS_BUCKET_PREFIX)),
                                    .name = keep(l, store_custom_get(e->meta->custom, STR(PAIR_NAME))),
                                    .custom = keep(l, store_custom_get(e->meta->custom, STR(PAIR_CUSTOM))),
                                    .created_ns = e->meta->mtime_ns };
        l->failed |= info.id.p == NULL;
        buf_add(&l->about, &info, sizeof(info));
}

static struct err *each_in_system_bucket(struct node *n, const struct bucket *b,
                                         enum upload_kind kind, struct listing *l,
                                         upload_visit_fn *visit, void *arg)
{
        char prefix[UPLOAD_KEY_TARGET_AT + 1];
        AUTO_BUF struct buf after = BUF_INIT;
        snprintf(prefix, sizeof(prefix), UPLOAD_KEY_MAGIC "%c/%016lx/", kind,
                 (unsigned long)b->bid);
        struct flow_list_options o = { .prefix = str_of(prefix),
                                       .page_size = UPLOADS_PAGE,
                                       .full = true,
                                       .local = l->owned && has_all_it_owns(n, l) };
        for (bool more = true; more; o.start_after = buf_str(&after)) {
                struct str last;
                arena_reset(l->arena);
                buf_clear(&l->about);
                struct err *e =
                        flow_list(n, l->uploads, &o, visit_upload, l, l->arena, &more, &last);
                /* The uploads that have one copy do not make the listing of a replicated bucket depend on every target. */
                if (err_code(e) == ERR_UNAVAILABLE && l->uploads->props.redundancy <= 1 &&
                    flow_uploads_are_replicated(l->snap, b)) {
                        err_free(e);
                        return NULL;
                }
                TRY(e);
                buf_clear(&after);
                buf_adds(&after, last);
                const struct upload_info *page = keep_array(l, &l->about);
                if (l->failed || (more && after.n == 0))
                        return err_static(ERR_NO_MEMORY);
                for (size_t i = 0; i < l->about.n / sizeof(*page); i++)
                        TRY(visit(arg, &page[i]));
        }
        return NULL;
}

struct err *flow__upload_records_each(struct node *n, const struct bucket *b, enum upload_kind kind,
                                      bool owned, upload_visit_fn *visit, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        AUTO_LISTING struct listing l = { .snap = s, .arena = &a, .owned = owned };
        arena_init(&a, 0, UPLOADS_PAGE_BYTES);
        for (size_t at = 0; (l.uploads = flow_next_uploads_bucket(s, &at)) != NULL;)
                TRY(each_in_system_bucket(n, b, kind, &l, visit, arg));
        return NULL;
}
