/* flow/shard/write.c: making a shard, and adding members to one.
 *
 * An append writes a new version that begins with the old members (flow/object/extension.h). A compressed TAR is compressed
 * again. The commit requires that the old version is still current, so appends to one shard run one after the other. */
#include "flow/cloud/tags.h"
#include "flow/crypt/data_key.h"
#include "flow/object/condition.h"
#include "flow/object/extension.h"
#include "flow/object/write.h"
#include "flow/shard/cache.h"
#include "flow/work.h"
#include "os/clock.h"

#define TURN_WAIT_NS (60 * NS_PER_SEC)
#define TOKENS CUSTOM_CONTENT "appends"
#define TOKENS_MAX ((size_t)1100) /* bytes: the IDs of 100 jobs */

struct flow_shard_write {
        struct list link; /* of the names that are taken */
        struct shard_cache *turns;
        uint64_t bid;
        enum archive_format format;
        struct flow_extension *data;
        struct archive_writer *writer;
        struct str token; /* borrowed during the begin; may be empty */
        size_t name_n;
        char name[OBJECT_NAME_MAX];
};

/* ---- turns ---- */

static bool is_taken_locked(struct shard_cache *c, uint64_t bid, struct str name)
{
        LIST_FOREACH(l, &c->appends) {
                const struct flow_shard_write *w = LIST_ENTRY(l, struct flow_shard_write, link);
                if (w->bid == bid && str_eq((struct str){ w->name, w->name_n }, name))
                        return true;
        }
        return false;
}

static struct err *take_turn(struct flow_shard_write *w)
{
        int64_t until = clock_mono_ns() + TURN_WAIT_NS;
        LOCK_SCOPE(&w->turns->lock);
        while (is_taken_locked(w->turns, w->bid, (struct str){ w->name, w->name_n })) {
                if (clock_mono_ns() >= until)
                        return err_new(ERR_BUSY, "other clients are appending to %.*s", (int)w->name_n, w->name);
                cond_wait_until(&w->turns->made, &w->turns->lock, until);
        }
        list_append(&w->turns->appends, &w->link);
        return NULL;
}

static void end_turn(struct flow_shard_write *w)
{
        LOCK_SCOPE(&w->turns->lock);
        list_remove(&w->link);
        cond_broadcast(&w->turns->made);
}

/* ---- the writing ---- */

static struct err *to_data(void *shard_write, const void *p, size_t n)
{
        const struct flow_shard_write *w = shard_write;
        return flow_extension_write(w->data, p, n);
}

/* The new data begins with the first `keep` bytes of `old`, which may be null. */
static struct err *begin_data(struct node *n, const struct bucket *b, const struct flow_put_options *o, const struct flow_object *old,
                              uint64_t keep, struct flow_shard_write *w)
{
        const struct flow_extension_base base = { .old = old, .keep = keep, .end_marker = w->format == ARCHIVE_TAR ? ARCHIVE_TAR_END : 0 };
        return flow_extension_begin(n, b, (struct str){ w->name, w->name_n }, o, &base, &w->data);
}

static struct err *continue_archive(struct node *n, const struct bucket *b, const struct flow_put_options *o, struct flow_shard *old,
                                    struct flow_shard_write *w)
{
        const struct obj_key key = { b->bid, { w->name, w->name_n } };
        uint64_t keep = 0;
        if (w->format == ARCHIVE_TGZ || w->format == ARCHIVE_TLZ4) { /* their writer begins with all old members */
                TRY(begin_data(n, b, o, NULL, 0, w));
                return archive_writer_continue(w->format, &old->source, to_data, w, &keep, &w->writer);
        }
        if (w->format == ARCHIVE_TAR && flow_extension_find_marker(n, &key, &old->object.meta, &keep))
                TRY(archive_writer_new(w->format, to_data, w, &w->writer));
        else
                TRY(archive_writer_continue(w->format, &old->source, to_data, w, &keep, &w->writer));
        struct err *e = begin_data(n, b, o, &old->object, keep, w);
        old->unreadable |= e != NULL; /* the archive's format is not at fault */
        return e;
}

/* Adds the pair that lists the tokens, newest first. */
static struct err *add_tokens(struct str token, struct str old, struct buf *custom)
{
        AUTO_BUF struct buf all = BUF_INIT;
        if (token.n > 0)
                buf_printf(&all, STR_FMT " ", STR_ARG(token));
        if (token.n > 0 && old.n > 0 && str_find_str(old, token) >= 0)
                return err_static(ERR_EXISTS);
        buf_adds(&all, (struct str){ old.p, MIN(old.n, TOKENS_MAX - all.n) });
        if (all.n > 0) {
                buf_add_lstr(custom, STR(TOKENS));
                buf_add_lstr(custom, buf_str(&all));
        }
        return err_first(buf_err(&all), buf_err(custom));
}

static struct err *go_on(struct node *n, const struct bucket *b, struct flow_shard *old, struct flow_shard_write *w)
{
        AUTO_BUF struct buf kept = BUF_INIT;
        flow__add_tags_and_acl(old->object.meta.custom, &kept);
        flow_keep_cloud_tags(b, old->object.meta.custom, &kept);
        TRY(add_tokens(w->token, store_custom_get(old->object.meta.custom, STR(TOKENS)), &kept));
        struct flow_put_options o = { .size = -1, .custom = buf_str(&kept), .has_custom = true,
                                      .cond = { .kind = COND_STAMP, .stamp = old->object.meta.stamp } };
        AUTO_KEY struct data_key key;
        struct encryption by = flow_object_encryption(old->object.meta.custom);
        if (flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE) { /* an encrypted shard stays encrypted */
                TRY(flow_key_new(n, &by, NULL, false, &key));
                o.key = &key;
        }
        return continue_archive(n, b, &o, old, w);
}

static struct err *create(struct node *n, const struct bucket *b, bool only_new, struct flow_shard_write *w)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        TRY(add_tokens(w->token, STR_NONE, &custom));
        struct flow_put_options o = { .size = -1, .custom = buf_str(&custom), .has_custom = custom.n > 0,
                                      .cond = { .kind = only_new ? COND_ABSENT : COND_NONE } };
        TRY(begin_data(n, b, &o, NULL, 0, w));
        return archive_writer_new(w->format, to_data, w, &w->writer);
}

static struct err *begin(struct node *n, const struct bucket *b, struct str name, enum archive_format f, enum flow_shard_mode mode, struct flow_shard_write *w)
{
        AUTO_SHARD struct flow_shard *old = NULL;
        AUTO_ARENA struct arena a = { .chunks = NULL };
        if (mode == FLOW_SHARD_CREATE)
                return create(n, b, false, w);
        arena_init(&a, 1024, 0);
        TRY(take_turn(w));
        struct err *e = flow_fetch_for_change(n, b, name); /* the write's condition refers to the cached copy */
        if (e == NULL)
                e = flow_shard_open_plain(n, b, name, str_of(archive_format_ext(f)), &a, &old);
        if (e == NULL)
                return flow__archive_err(go_on(n, b, old, w), old);
        if (mode == FLOW_SHARD_APPEND || err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return create(n, b, true, w);
}

static struct err *write_new(struct node *n, const struct bucket *b, struct str name, enum archive_format f, enum flow_shard_mode mode,
                             struct str token, struct flow_shard_write **ret)
{
        struct flow_shard_write *w = calloc(1, sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        list_init(&w->link);
        w->turns = &n->work->shards;
        w->bid = b->bid;
        w->format = f;
        w->token = token;
        w->name_n = name.n;
        memcpy(w->name, name.p, name.n);
        struct err *e = begin(n, b, name, f, mode, w);
        if (e != NULL) {
                flow_shard_write_abort(w);
                return e;
        }
        *ret = w;
        return NULL;
}

struct err *flow_shard_write_begin(struct node *n, const struct bucket *b, struct str name, enum archive_format f, enum flow_shard_mode mode, struct flow_shard_write **ret)
{
        return write_new(n, b, name, f, mode, STR_NONE, ret);
}

struct err *flow_shard_append_once(struct node *n, const struct bucket *b, struct str name, enum archive_format f, struct str token,
                                   struct flow_shard_write **ret)
{
        return write_new(n, b, name, f, FLOW_SHARD_APPEND_OR_CREATE, token, ret);
}

struct archive_writer *flow_shard_writer(struct flow_shard_write *w)
{
        return w->writer;
}

struct err *flow_shard_write_commit(struct flow_shard_write *w, struct arena *a, struct obj_meta *ret_meta)
{
        struct err *e = w->format == ARCHIVE_TAR ? archive_writer_end_members(w->writer) : archive_writer_finish(w->writer);
        if (e == NULL) {
                struct flow_extension *data = w->data;
                w->data = NULL;
                e = flow_extension_commit(data, a, ret_meta);
        }
        flow_shard_write_abort(w);
        return e;
}

void flow_shard_write_abort(struct flow_shard_write *w)
{
        if (w == NULL)
                return;
        archive_writer_free(w->writer);
        flow_extension_abort(w->data);
        end_turn(w);
        free(w);
}
