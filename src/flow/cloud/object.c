/* flow/cloud/object.c: objects of buckets that live in a cloud (docs/design/clouds.md).
 *
 * The cloud has the truth, what lies here is a copy. Whoever asks the cloud about a key and changes what lies here for it does so at the key's owner and under its
 * claim: so nobody brings an old content while a new one is on its way.
 *
 * A write goes to the cloud first. Before the step that makes it visible there, every copy is removed; if the outcome is not known then, or this node dies, nothing
 * old is left to be served, and the next reader asks the cloud. The step is made inside the gate of the epoch, so that the next owner does not ask too early (fence.h). */
#include "flow/cloud/object.h"

#include "backend/archived.h"
#include "backend/guard.h"
#include "backend/patience.h"
#include "base/log_limit.h"
#include "flow/cloud/arrival.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/fallback.h"
#include "flow/cloud/fence.h"
#include "flow/cloud/fill.h"
#include "flow/cloud/repeat.h"
#include "flow/cloud/tags.h"
#include "flow/cloud/transfer.h"
#include "flow/object/condition.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/damage.h"
#include "flow/own/kept_index.h"
#include "flow/protocol/table.h"
#include "flow/txn/txn.h"
#include "meta/features.h"
#include "meta/validation.h"
#include "net/processing.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/stop.h"
#include "s3/read.h"
#include "store/faults.h"
#include "store/slices.h"
#include "store/unstored.h"

#define CLAIM_WAIT_NS (300 * NS_PER_SEC) /* others may be moving a large content */
#define TRIES 3
#define WRITTEN_AGAIN_MAX ((uint64_t)64 << 20)

/* How the listing of this thread's job describes an object. Null if it does not, or without an ETag. */
static const struct backend_entry *listed_as(const struct bucket *b, struct str name)
{
        struct change_cause cause = flow_cause();
        const struct backend_entry *x = cause.listed;
        return x != NULL && cause.listed_bid == b->bid && x->etag.n > 0 && str_eq(x->name, name)
                       ? x
                       : NULL;
}

/* ---- reading ---- */

struct err *flow_fetch(struct node *n, const struct bucket *b, struct str name,
                       const struct flow_fetch_options *o)
{
        if (!bck_is_remote(&b->bck)) /* there is nowhere to fetch from */
                return NULL;
        if (hub_is_alias(&b->bck, name))
                return flow__aliases(n)->fetch(n, b, name, o);
        if (bucket_validates_reads(&b->props))
                TRY(flow_refresh(n, b, name));
        return flow__object_err(flow__arrival_wait(n, b, name, o), b, name);
}

struct err *flow__fetch_for_read(struct node *n, const struct bucket *b, struct str name)
{
        if (!flow_is_cache(b) ||
            b->props.checksum.validate_cold_get) /* a range from the cloud cannot be validated */
                return flow_fetch(n, b, name, &(struct flow_fetch_options){ .above = 0 });
        if (bucket_validates_reads(&b->props))
                TRY(flow_refresh(n, b, name));
        return flow__object_err(flow__arrival_wait_for_read(n, b, name), b, name);
}

struct err *flow_fetch_for_change(struct node *n, const struct bucket *b, struct str name)
{
        if (!bck_is_hub(&b->bck) && !bucket_validates_reads(&b->props))
                TRY(flow_refresh(n, b, name));
        return flow_fetch(n, b, name, NULL);
}

struct err *flow_head_present(struct node *n, const struct bucket *b, struct str name,
                              struct arena *a, struct obj_meta *ret)
{
        if (hub_is_alias(&b->bck, name))
                return flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, a, ret);
        struct obj_key key = { b->bid, name };
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, true, deadline, &own, &source);
                if (e == NULL &&
                    own.partial) /* the target that is down may have changed the object */
                        e = flow_refresh(n, b, name);
                if (e == NULL)
                        e = source == NULL ? flow__confirm_read(n, &own, b, name, ret,
                                                                store_head(n->store, &key, a, ret))
                                           : flow__confirm_relayed(
                                                     n, &own, b, name,
                                                     flow__peer_head(n, source, b, name, a, ret));
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

/* Sets m->custom to the object's pairs and those of its archive. */
static struct err *add_archive_pairs(const struct backend_object *o, struct arena *a,
                                     struct obj_meta *m)
{
        AUTO_BUF struct buf added = BUF_INIT, all = BUF_INIT;
        buf_add_lstr(&added, STR(BACKEND_PAIR_RESTORE));
        buf_add_lstr(&added, o->restore);
        buf_add_lstr(&added, STR(BACKEND_PAIR_ARCHIVE_CLASS));
        buf_add_lstr(&added, str_of(o->archive_class));
        TRY(buf_err(&added));
        store_custom_merge(o->custom, buf_str(&added), &all);
        TRY(buf_err(&all));
        m->custom = str_arena(a, buf_str(&all));
        return m->custom.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *cloud_head(struct node *n, const struct bucket *b, struct str name,
                              bool with_archive, struct arena *a, struct obj_meta *ret)
{
        struct backend_object o;
        int64_t begun = clock_mono_ns();
        if (hub_is_alias(&b->bck, name))
                return flow__aliases(n)->head(n, b, name, ALIAS_REMOTE, a, ret);
        TRY(flow__object_err(backend_head(n->backends, b, name, a, &o), b, name));
        stat_remote(&n->stats, b->bid, STAT_REMOTE_HEAD_N, 0, clock_mono_ns() - begun);
        *ret = (struct obj_meta){ .size = o.size,
                                  .mtime_ns = o.mtime_ns,
                                  .custom = o.custom,
                                  .cksum = o.cksum,
                                  .cksum_type = o.cksum.n > 0 ? o.cksum_type : CKSUM_NONE };
        return with_archive && o.archive_class != NULL ? add_archive_pairs(&o, a, ret) : NULL;
}

struct err *flow_cloud_head(struct node *n, const struct bucket *b, struct str name,
                            struct arena *a, struct obj_meta *ret)
{
        return cloud_head(n, b, name, false, a, ret);
}

struct err *flow__cloud_head_for_client(struct node *n, const struct bucket *b, struct str name,
                                        struct arena *a, struct obj_meta *ret)
{
        return cloud_head(n, b, name, true, a, ret);
}

/* ---- writing ---- */

bool flow_is_authoritative(const struct bucket *b)
{
        return !bck_is_remote(&b->bck);
}

bool flow_commit_is_transfer(const struct bucket *b)
{
        return bck_is_remote(&b->bck);
}

struct obj_cond flow_unchanged(const struct bucket *b, const struct obj_meta *m)
{
        if (bck_is_remote(&b->bck))
                return (struct obj_cond){ .kind = COND_CKSUM,
                                          .cksum = store_custom_get(m->custom, STR("ETag")) };
        return (struct obj_cond){ .kind = COND_STAMP, .stamp = m->stamp };
}

struct obj_cond flow_unchanged_unless_cloud(const struct bucket *b, const struct obj_meta *m)
{
        if (bck_is_remote(&b->bck))
                return (struct obj_cond){ .kind = COND_NONE };
        return m != NULL ? flow_unchanged(b, m) : (struct obj_cond){ .kind = COND_ABSENT };
}

static struct err *read_put(void *put, uint64_t offset, void *p, size_t n)
{
        return store_put_read(put, offset, p, n);
}

/* Takes the key's claim for a change. The client is kept waiting from here on, because an upload may hold the claim. */
static struct err *claim_for_change(struct node *n, const struct bucket *b, struct str name,
                                    struct flow_claim *ret)
{
        http_note_processing();
        return flow__claim(n, b->bid | BID_CLOUD, name, clock_mono_ns() + CLAIM_WAIT_NS, ret);
}

/* A change that is bound to fail must not cost a copy that is meant to outlast the cloud. */
static struct err *check_cloud_if_cached(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct obj_meta unused;
        arena_init(&a, 1024, 0);
        if (b->props.redundancy <= 1)
                return NULL;
        AUTO_ERR struct err *absent = flow__cache_head(n, b, name, &a, &unused);
        return absent == NULL ? flow_cache_check_cloud(n, b, name) : NULL;
}

static struct err *enter_uncached(struct node *n, const struct bucket *b, struct str name,
                                  struct cloud_pass *ret)
{
        TRY(check_cloud_if_cached(n, b, name));
        *ret = (struct cloud_pass){ .node = n, .bucket = b, .name = name };
        return flow__cloud_enter(ret);
}

/* Checks the condition of a change under the key's claim. *ret is the same for the cloud, which other programs write to. */
static struct err *judge(struct node *n, const struct bucket *b, struct str name,
                         const struct obj_cond *cond, struct arena *a,
                         struct backend_condition *ret)
{
        struct backend_object there = { .size = 0 };
        struct obj_meta here;
        struct err *e = NULL;
        bool holds = true;
        *ret = (struct backend_condition){ .kind = BACKEND_IF_ANY };
        switch (cond->kind) {
        case COND_NONE:
                return NULL;
        case COND_ABSENT:
        case COND_PRESENT:
                e = backend_head(n->backends, b, name, a, &there);
                holds = (e == NULL) == (cond->kind == COND_PRESENT);
                break;
        case COND_STAMP:
                e = flow__cache_head(n, b, name, a, &here);
                if (e == NULL)
                        e = backend_head(n->backends, b, name, a, &there);
                holds = e == NULL && stamp_cmp(here.stamp, cond->stamp) == 0 &&
                        flow__is_copy_of(&here, &there);
                break;
        case COND_CKSUM:
                e = backend_head(n->backends, b, name, a, &there);
                holds = e == NULL && str_eq(there.etag, cond->cksum);
                break;
        case COND_NOT_CKSUM:
                if (cond->since != 0) /* flow__check_cloud_since() compares the data */
                        return NULL;
                return err_new(ERR_NOT_IMPLEMENTED,
                               "this condition is not implemented for writes to a cloud bucket");
        }
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return e;
        if (cond->kind != COND_PRESENT)
                *ret = (struct backend_condition){ e == NULL ? BACKEND_IF_SAME : BACKEND_IF_ABSENT,
                                                   .object = there };
        err_free(e);
        return holds ? NULL : err_static(ERR_PRECONDITION);
}

static struct err *guard_by_listing(struct backend_change *c, const struct backend_entry *listed)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        buf_add_lstr(&pairs, STR("ETag"));
        buf_add_lstr(&pairs, listed->etag);
        if (listed->version.n > 0) {
                buf_add_lstr(&pairs, STR("version"));
                buf_add_lstr(&pairs, listed->version);
        }
        TRY(buf_err(&pairs));
        struct str known = str_arena(c->arena, buf_str(&pairs));
        return known.p != NULL ? backend_guard(c, known) : err_static(ERR_NO_MEMORY);
}

/* Gives a change that has no condition for the cloud a guard. */
static struct err *guard(struct node *n, struct backend_change *c)
{
        struct obj_meta here;
        if (c->condition.kind != BACKEND_IF_ANY)
                return NULL;
        const struct backend_entry *listed = c->deletes ? listed_as(c->bucket, c->name) : NULL;
        if (listed != NULL)
                return guard_by_listing(c, listed);
        AUTO_ERR struct err *uncached = flow__cache_head(n, c->bucket, c->name, c->arena, &here);
        return backend_guard(c, uncached == NULL ? here.custom : STR(""));
}

/* As judge(), with the long retries of a write. */
static struct err *check_write(struct node *n, struct backend_change *c,
                               const struct obj_cond *cond)
{
        struct backend_patience patience = { c->be, .size = c->size };
        struct err *e;
        do
                e = judge(n, c->bucket, c->name, cond, c->arena, &c->condition);
        while (backend_retry(&patience, &e));
        return e;
}

static struct err *commit_to_cloud(struct node *n, const struct backend_change *c,
                                   struct backend_put *there, bool *ret_sent,
                                   struct backend_object *ret, uint64_t *ret_seen_in)
{
        struct cloud_pass pass;
        TRY(enter_uncached(n, c->bucket, c->name, &pass));
        *ret_sent = true;
        struct err *e = flow__cloud_leave(&pass, backend_put_commit(there, c->arena, ret));
        *ret_seen_in = pass.seen_in;
        return e;
}

/* One attempt of a write. *ret_seen_in is the owners' epoch of its commit. */
static struct err *write_to_cloud(struct node *n, const struct backend_change *c, struct put *put,
                                  const struct backend_about *about, struct backend_object *ret,
                                  uint64_t *ret_seen_in)
{
        struct backend_source source = { c->size, read_put, put };
        struct backend_put *there;
        struct backend_patience patience = { c->be, .size = c->size };
        TRY(backend_put_begin_if(c->be, c->bucket, c->name, &source, about, &c->condition, &there));
        bool sent =
                c->size >
                BACKEND_SMALL_WRITE; /* the write fails quickly unless some data has been sent */
        struct err *e = commit_to_cloud(n, c, there, &sent, ret, ret_seen_in);
        while (sent && backend_retry(&patience, &e)) {
                e = commit_to_cloud(n, c, there, &sent, ret, ret_seen_in);
                if (err_code(e) ==
                    ERR_NOT_OWNER) /* that code would promise that the cloud is unchanged */
                        e = err_recode(e, ERR_UNAVAILABLE,
                                       "the write may or may not have taken effect");
        }
        backend_put_end(there);
        return e;
}

/* Ends w->put. Once the cloud has the object, the write has succeeded even if it cannot be cached. */
static struct err *commit_both(struct node *n, struct backend_change *c,
                               const struct backend_about *about, struct flow_write *w)
{
        const struct bucket *b = c->bucket;
        struct str name = c->name;
        struct backend_object o = { .size = 0 };
        uint64_t seen_in = 0;
        struct err *e;
        do
                e = write_to_cloud(n, c, w->put, about, &o, &seen_in);
        while (backend_guard_again(c, &e));
        if (e != NULL) {
                store_put_abort(w->put);
                return e;
        }
        STOP_SHIELD();
        w->attrs.custom = o.custom;
        w->attrs.mtime_ns = o.mtime_ns;
        w->attrs.custom_mode = CUSTOM_REPLACE;
        w->attrs.cond = (struct obj_cond){ .kind = COND_NONE };
        e = flow__cache_commit(n, b, name, seen_in, w);
        if (e == NULL)
                return NULL;
        if (b->props.features & FEATURE_DISABLE_COLD_GET) /* nobody could read it */
                return err_recode(store_partly_stored(e), ERR_UNAVAILABLE,
                                  "the object was written to the cloud, but could not be cached");
        log_err_limited(LOG_INFO, "flow", e,
                        "%s/" STR_FMT " was written to the cloud, but is not cached", b->bck.name,
                        STR_ARG(name));
        int64_t now = date_now_ns();
        w->result = (struct put_result){ .stamp = store_clock_next(n->store),
                                         .mtime_ns = o.mtime_ns != 0 ? o.mtime_ns : now,
                                         .atime_ns = now };
        return NULL;
}

struct err *flow__cloud_commit(struct node *n, const struct bucket *b, struct str name,
                               struct flow_write *w, struct arena *a)
{
        struct put *put = w->put;
        struct put_attrs *attrs = &w->attrs;
        struct backend_about about = { attrs->custom, attrs->cksum_type, attrs->cksum,
                                       .notes_cksum = true,
                                       .replaces_custom = attrs->custom_mode == CUSTOM_REPLACE };
        struct backend_change c = { n->backends, b, name, .size = store_put_size(put), .arena = a };
        int64_t begun = clock_mono_ns();
        struct flow_claim claim;
        struct err *e = claim_for_change(n, b, name, &claim);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        e = check_write(n, &c, &attrs->cond);
        if (e == NULL)
                e = flow_resolve_tags(n, b, name, a, &about.custom, NULL);
        if (e == NULL)
                e = store_put_flush(put);
        if (e == NULL)
                e = store_put_read(
                        put, 0, NULL,
                        0); /* what is buffered goes out now: afterwards several may read */
        if (e == NULL)
                e = flow__check_cloud_since(n, b, name, &attrs->cond, &w->data, a);
        if (e == NULL)
                e = guard(n, &c);
        if (e == NULL)
                e = commit_both(n, &c, &about, w);
        else
                store_put_abort(put);
        flow__unclaim(n, &claim);
        if (e == NULL)
                stat_remote(&n->stats, b->bid, STAT_REMOTE_PUT_N, c.size, clock_mono_ns() - begun);
        return e;
}

/* ---- changes there that leave nothing here ---- */

struct flow_cloud_change {
        struct node *node;
        struct flow_claim claim;
        struct cloud_pass pass;
        struct arena arena;
        struct backend_change delete;
};

static struct err *open_gate(struct flow_cloud_change *c, const struct bucket *b,
                             const struct obj_cond *cond)
{
        struct node *n = c->node;
        struct str name = c->claim.name;
        arena_init(&c->arena, 4096, 0);
        if (cond != NULL) {
                c->delete = (struct backend_change){ n->backends, b, name, .deletes = true,
                                                     .arena = &c->arena };
                TRY(judge(n, b, name, cond, &c->arena, &c->delete.condition));
                TRY(flow__check_cloud_since(n, b, name, cond, NULL, &c->arena));
                TRY(guard(n, &c->delete));
        }
        return enter_uncached(n, b, name, &c->pass);
}

/* Takes c, whose gate is left. */
static struct err *end_change(struct flow_cloud_change *c, struct err *e)
{
        flow__unclaim(c->node, &c->claim);
        arena_fini(&c->arena);
        free(c);
        return e;
}

static struct err *begin_change(struct node *n, const struct bucket *b, struct str name,
                                const struct obj_cond *cond, struct flow_cloud_change **ret)
{
        TRY(backend_check_writable(&b->bck));
        TRY(flow__check_owner(n, b, name));
        struct flow_cloud_change *c = calloc(1, sizeof(*c));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        c->node = n;
        struct err *e = claim_for_change(n, b, name, &c->claim);
        if (e != NULL) {
                free(c);
                return e;
        }
        e = open_gate(c, b, cond);
        if (e != NULL)
                return end_change(c, e);
        *ret = c;
        return NULL;
}

struct err *flow_cloud_change_begin(struct node *n, const struct bucket *b, struct str name,
                                    struct flow_cloud_change **ret)
{
        flow__index_forget(n, b, name);
        return flow__object_err(begin_change(n, b, name, NULL, ret), b, name);
}

struct err *flow_cloud_change_end(struct flow_cloud_change *c, struct err *e)
{
        return end_change(c, flow__cloud_leave(&c->pass, e));
}

struct err *flow__cloud_delete(struct node *n, const struct bucket *b, struct str name,
                               const struct obj_cond *cond)
{
        struct flow_cloud_change *c;
        TRY(flow_note_cloud_delete(n, b));
        TRY(begin_change(n, b, name, cond != NULL ? cond : &(struct obj_cond){ .kind = COND_NONE },
                         &c));
        struct err *e;
        do
                e = backend_delete_if(n->backends, b, name, &c->delete.condition);
        while (backend_guard_again(&c->delete, &e));
        return flow_cloud_change_end(c, e);
}

/* ---- metadata alone ---- */

/* Opens the cached copy, if it is one of what the cloud has, and not too long to be written again. */
static bool open_copy(struct node *n, const struct bucket *b, struct str name,
                      const struct backend_object *there, struct arena *a, struct flow_object *ret)
{
        if (there->size > WRITTEN_AGAIN_MAX)
                return false;
        AUTO_ERR struct err *e = flow_head_present(n, b, name, a, &ret->meta);
        if (e == NULL)
                e = ret->meta.layout != 0
                            ? flow__sliced_version_open(n, b, name, ret)
                            : store_open_object(n->store, &(struct obj_key){ b->bid, name },
                                                &ret->content);
        return e == NULL &&
               flow__is_copy_of(ret->content != NULL ? content_meta(ret->content) : &ret->meta,
                                there);
}

/* As if it had just come from there, and compared with the cloud's checksum: somebody else may have written meanwhile.
 * If that can not be done the next reader brings it. */
static void write_again(struct node *n, const struct bucket *b, struct str name,
                        struct flow_object *copy, struct arena *a)
{
        struct backend_object o;
        struct err *e = backend_head(n->backends, b, name, a, &o);
        if (e == NULL && o.size == copy->meta.size && o.cksum.n > 0)
                e = flow__fill_from((struct cache_fill){ n, b, name,
                                                         .of = { .custom = o.custom,
                                                                 .cksum_type = o.cksum_type,
                                                                 .cksum = o.cksum } },
                                    flow__source_of(copy));
        err_free(e);
}

/* The copy here goes before, as with all changes. */
static struct err *set_both(struct node *n, const struct bucket *b, struct str name,
                            struct str custom, bool replace, struct arena *a)
{
        struct flow_object copy = { .content = NULL };
        struct backend_object now;
        struct cloud_pass pass;
        TRY(backend_head(n->backends, b, name, a, &now));
        bool cached = open_copy(n, b, name, &now, a, &copy);
        struct err *e = enter_uncached(n, b, name, &pass);
        if (e == NULL)
                e = flow__cloud_leave(
                        &pass, backend_set_custom(n->backends, b, name, &now, custom, !replace));
        if (e == NULL && cached)
                write_again(n, b, name, &copy, a);
        flow_object_close(&copy);
        return e;
}

static struct err *set_cloud_custom(struct node *n, const struct bucket *b, struct str name,
                                    struct str custom, bool replace)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct flow_claim claim;
        TRY(backend_check_writable(&b->bck));
        TRY(flow__check_owner(n, b, name));
        TRY(claim_for_change(n, b, name, &claim));
        arena_init(&a, 4096, 0);
        struct err *e = set_both(n, b, name, custom, replace, &a);
        for (unsigned i = 1; err_code(e) == ERR_PRECONDITION && i < TRIES;
             i++) { /* somebody else writes there */
                err_free(e);
                e = set_both(n, b, name, custom, replace, &a);
        }
        flow__unclaim(n, &claim);
        return e;
}

static struct err *set_cached_custom(struct node *n, const struct bucket *b, struct str name,
                                     const struct stamp *only, struct str custom, bool replace)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct obj_meta unused;
        arena_init(&a, 1024, 0);
        b = flow__bucket_now(s, b);
        /* This drops a copy that has missed a change, which must not become the latest revision. */
        TRY(flow_head_present(n, b, name, &a, &unused));
        return flow__txn_set_custom(n, b, name, only, custom, replace);
}

static struct err *set_cloud_tags(struct node *n, const struct bucket *b, struct str name,
                                  struct str tags)
{
        struct cloud_pass pass = { .node = n, .bucket = b, .name = name, .keeps_copy = true };
        TRY(flow__cloud_enter(&pass));
        return flow__cloud_leave(&pass, backend_set_tags(n->backends, b, name, tags));
}

/* Replaces the tags in the cloud, and their number in the cached copy. */
static struct err *set_tags(struct node *n, const struct bucket *b, struct str name,
                            struct str tags)
{
        AUTO_BUF struct buf pair = BUF_INIT;
        char count[BACKEND_TAG_COUNT_MAX];
        struct err *e = set_cloud_tags(n, b, name, tags);
        STOP_SHIELD();
        if (err_code(e) == ERR_NOT_FOUND)
                return err_first(e, flow_drop_copy(n, b, name));
        TRY(e);
        buf_add_lstr(&pair, STR(BACKEND_PAIR_TAG_COUNT));
        buf_add_lstr(&pair, backend_tag_count(tags, count));
        TRY(buf_err(&pair));
        e = set_cached_custom(n, b, name, NULL, buf_str(&pair), false);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e); /* it is not cached */
        return NULL;
}

/* A stamp identifies the cached copy, not the cloud's object, so a change of that record stays in the cluster. */
struct err *flow__cloud_set_custom(struct node *n, const struct bucket *b, struct str name,
                                   const struct stamp *only, struct str custom, bool replace)
{
        struct str tags = store_custom_get(custom, STR(S3_PAIR_TAGS));
        if (tags.p != NULL)
                return set_tags(n, b, name, tags);
        return only != NULL ? set_cached_custom(n, b, name, only, custom, replace)
                            : set_cloud_custom(n, b, name, custom, replace);
}

/* ---- copies that are bad ---- */

struct err *flow__mend(void *node, const struct obj_key *key)
{
        struct node *n = node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        struct flow_claim claim;
        struct err *e = key->bid != FLOW_SHARD_BID ? flow__protocol_repair(n, s, key)
                                                   : err_static(ERR_UNSUPPORTED);
        if (e == NULL || (key->bid & BID_SLICES) || b == NULL || !bck_is_remote(&b->bck) ||
            n->backends == NULL)
                return e;
        err_free(e);
        TRY(flow__claim(n, key->bid | BID_MENDS, key->name, clock_mono_ns() + CLAIM_WAIT_NS,
                        &claim));
        e = store_check(n->store, key);
        if (flow__is_damage(e)) {
                err_free(e);
                e = flow__cache_refetch(n, s, b, key->name);
        }
        flow__unclaim(n, &claim);
        return e;
}

/* ---- copies that are too old, or not wanted ---- */

struct err *flow_drop_copy(struct node *n, const struct bucket *b, struct str name)
{
        return bck_is_hub(&b->bck) ? flow__aliases(n)->drop(n, b, name)
                                   : flow__drop_unaliased(n, b, name);
}

struct err *flow__drop_unaliased(struct node *n, const struct bucket *b, struct str name)
{
        struct err *e = flow__cache_invalidate(n, b, name);
        flow__index_forget(n, b, name);
        return flow__object_err(e, b, name);
}

struct err *flow_compare(struct node *n, const struct bucket *b, struct str name,
                         enum flow_there *ret)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct backend_object there;
        struct obj_meta here;
        arena_init(&a, 4096, 0);
        if (bck_is_hub(&b->bck)) /* a file that has changed is another stored object */
                TRY(flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, &a, &here));
        if (bck_is_hub(&b->bck) ||
            !bck_is_remote(&b->bck)) { /* elsewhere than in a cloud, the object is the original */
                *ret = FLOW_THERE_SAME;
                return NULL;
        }
        TRY(flow__cache_head(n, b, name, &a, &here));
        const struct backend_entry *listed = listed_as(b, name);
        if (listed != NULL &&
            flow__is_copy_of(&here, &(struct backend_object){ .size = listed->size,
                                                              .etag = listed->etag })) {
                *ret = FLOW_THERE_SAME;
                return NULL;
        }
        struct err *e = backend_head(n->backends, b, name, &a, &there);
        *ret = e != NULL                         ? FLOW_THERE_GONE
               : flow__is_copy_of(&here, &there) ? FLOW_THERE_SAME
                                                 : FLOW_THERE_CHANGED;
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static void count_changed(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct obj_meta old;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *gone =
                store_head(n->store, &(struct obj_key){ b->bid, name }, &a, &old);
        if (gone == NULL)
                stat_add_of(&n->stats, stat_series(&n->stats, b->bid, NULL), STAT_VER_CHANGE_SIZE,
                            (int64_t)old.size);
}

struct err *flow_refresh(struct node *n, const struct bucket *b, struct str name)
{
        enum flow_there there = FLOW_THERE_SAME;
        if (bck_is_hub(&b->bck))
                return hub_is_stored(name) ? NULL : flow__aliases(n)->refresh(n, b, name);
        struct err *e = flow_compare(n, b, name, &there);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        if (there == FLOW_THERE_SAME)
                return NULL;
        stat_add_of(&n->stats, stat_series(&n->stats, b->bid, NULL),
                    there == FLOW_THERE_GONE ? STAT_REMOTE_DELETED_N : STAT_VER_CHANGE_N, 1);
        if (there == FLOW_THERE_CHANGED)
                count_changed(n, b, name);
        return flow_drop_copy(n, b, name);
}
