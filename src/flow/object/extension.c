/* flow/object/extension.c: see extension.h.
 *
 * A linked write collects the added bytes in a put of their own. The commit then builds the new version from the old
 * files and that put, here (write/commit.c) and at each holder (replica/stage.c). Linking only saves work: a target that
 * cannot link gets all of the data. */
#include "flow/object/extension.h"

#include "base/hash_copy.h"
#include "flow/crypt/data_key.h"
#include "flow/object/append_state.h"
#include "flow/own/addition.h"
#include "flow/own/begin.h"
#include "flow/own/limits.h"
#include "flow/write/encrypt.h"
#include "flow/write/writer.h"
#include "store/shared.h"

#define LINK_MIN ((uint64_t)256 << 10) /* less data is copied, which takes fewer syncs */
#define STEP ((uint64_t)512 << 10)

struct flow_extension {
        struct node *node;
        const struct bucket *bucket;
        struct obj_key key;
        uint64_t end_marker;
        struct append_state state; /* of the data so far; `sum` is null if the data is copied */
        struct flow_put *put;      /* if the data is copied */
        /* Otherwise: */
        struct flow_addition addition;
        struct flow_put_options options;
        struct buf custom;
        bool follows_owner;
};

static const char zeros[STORE_EXTEND_ZEROS_MAX];

/* ---- the begin ---- */

bool flow_extension_links(struct node *n, const struct bucket *b,
                          const struct flow_extension_base *base)
{
        const struct flow_object *old = base->old;
        /* Versions share their files, and the store preserves that only for large objects. */
        uint64_t least = bucket_versions(&b->props) == VERSIONS_OFF ? LINK_MIN : STORE_SHARED_MIN;
        if (old == NULL || old->content == NULL || old->meta.layout != 0 ||
            base->keep < MAX(least, flow__small_max(n) + 1))
                return false;
        /* Any other ending would be in a file with new bytes, which the next append would have to cut again. */
        if (base->keep < old->meta.size && base->end_marker == 0)
                return false;
        return flow__commits_in_place(b) && !b->props.mirror.enabled && b->props.data_slices == 0 &&
               flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE &&
               flow_object_encryption(old->meta.custom).kind == ENCRYPTION_NONE;
}

bool flow_extension_find_marker(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                                uint64_t *ret)
{
        struct append_state state;
        if (!flow__append_state_get(n, key, m, &state))
                return false;
        cksum_free(state.sum);
        if (state.offset < m->size)
                *ret = state.offset;
        return state.offset < m->size;
}

/* Takes the next bytes of the new data. It stores them only if the data is copied. */
static struct err *advance(struct flow_extension *x, const void *p, size_t n)
{
        x->state.offset += n;
        s3_cksum_update(&x->state.s3_sum, p, n);
        if (x->put != NULL)
                return flow_put_write(x->put, p, n);
        cksum_update(x->state.sum, p, n);
        return NULL;
}

static struct err *read_old(struct flow_extension *x, const struct flow_extension_base *base)
{
        if (x->state.offset == base->keep)
                return NULL;
        AUTO_FREE char *p = malloc((size_t)MIN(base->keep - x->state.offset, STEP));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        while (x->state.offset < base->keep) {
                size_t n = (size_t)MIN(base->keep - x->state.offset, STEP);
                TRY(flow_object_read(base->old, x->state.offset, p, n));
                TRY(advance(x, p, n));
        }
        return NULL;
}

/* Continues the checksums of the last append, if it has computed those that this one needs. */
static struct err *begin_checksums(struct flow_extension *x, const struct flow_extension_base *base)
{
        struct append_state last;
        x->state.type = x->bucket->props.checksum.type;
        if (flow__append_state_get(x->node, &x->key, &base->old->meta, &last)) {
                if (last.offset <= base->keep && last.type == x->state.type &&
                    (base->s3_cksum == S3_CKSUM_NONE || base->s3_cksum == last.s3_sum.kind)) {
                        x->state = last;
                        return NULL;
                }
                cksum_free(last.sum);
        }
        x->state.sum = cksum_new(x->state.type);
        return x->state.sum != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *begin_linked(struct flow_extension *x, const struct flow_put_options *o,
                                const struct flow_extension_base *base)
{
        const struct obj_meta *old = &base->old->meta;
        int64_t added = o->size < 0 ? -1 : o->size - (int64_t)(base->keep + base->end_marker);
        ASSERT(o->cond.kind == COND_STAMP && stamp_cmp(o->cond.stamp, old->stamp) == 0);
        TRY(flow__check_owner(x->node, x->bucket, x->key.name));
        if (o->size > 0)
                TRY(flow__room_check(x->node, x->bucket, x->key.name, (uint64_t)o->size));
        x->options = *o;
        x->options.key = NULL;
        TRY(flow_extension_set_custom(x, o->has_custom ? o->custom : STR_NONE));
        x->addition = (struct flow_addition){
                .origin = { x->key, old->stamp, old->size },
                .data = { .old = content_ref(base->old->content),
                          .keep = base->keep,
                          .zeros = base->end_marker,
                          .copy_max = UINT64_MAX },
        };
        TRY(flow__object_err(store_put_begin_addition(x->node->store, &x->key, base->keep, added,
                                                      &x->addition.data.added),
                             x->bucket, x->key.name));
        return begin_checksums(x, base);
}

struct err *flow_extension_begin(struct node *n, const struct bucket *b, struct str name,
                                 const struct flow_put_options *o,
                                 const struct flow_extension_base *base,
                                 struct flow_extension **ret)
{
        ASSERT(base->keep == 0 || base->keep <= base->old->meta.size);
        ASSERT(base->end_marker <= sizeof(zeros));
        struct flow_extension *x = malloc(sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        *x = (struct flow_extension){ .node = n,
                                      .bucket = b,
                                      .key = { b->bid, name },
                                      .end_marker = base->end_marker,
                                      .follows_owner = base->follows_owner };
        s3_cksum_init(&x->state.s3_sum, base->s3_cksum);
        bool links = flow_extension_links(n, b, base) && !flow_key_exists(o->key);
        struct err *e = links ? begin_linked(x, o, base) : flow_put_begin(n, b, name, o, &x->put);
        if (e == NULL)
                e = read_old(x, base);
        if (e != NULL)
                flow_extension_abort(x);
        else
                *ret = x;
        return e;
}

/* ---- the new bytes ---- */

struct err *flow_extension_write(void *extension, const void *p, size_t n)
{
        struct flow_extension *x = extension;
        TRY(advance(x, p, n));
        if (x->put != NULL)
                return NULL;
        return flow__object_err(store_put_write(x->addition.data.added, p, n), x->bucket,
                                x->key.name);
}

struct s3_cksum_ctx flow_extension_s3_cksum(const struct flow_extension *x)
{
        return x->state.s3_sum;
}

struct err *flow_extension_set_custom(struct flow_extension *x, struct str custom)
{
        if (x->put != NULL)
                return flow_put_set_custom(x->put, custom);
        buf_clear(&x->custom);
        buf_adds(&x->custom, custom);
        x->options.custom = buf_str(&x->custom);
        x->options.has_custom = true;
        return buf_err(&x->custom);
}

/* ---- the commit ---- */

static struct err *commit_copy(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        bool same;
        if (x->end_marker > 0)
                TRY(flow_put_write(x->put, zeros, (size_t)x->end_marker));
        struct flow_put *put = x->put;
        x->put = NULL;
        return flow_put_commit(put, a, ret, &same);
}

static struct err *final_checksum(const struct flow_extension *x, char ret[static CKSUM_HEX_MAX])
{
        struct cksum_ctx *sum = cksum_copy(x->state.sum);
        if (sum == NULL)
                return err_static(ERR_NO_MEMORY);
        cksum_update(sum, zeros, (size_t)x->end_marker);
        cksum_final(sum, ret);
        cksum_free(sum);
        return NULL;
}

/* After a commit that has stored nothing, because the owner has changed or a disk has failed. */
static struct err *send_all(struct flow_extension *x, const struct flow_version *v, struct arena *a,
                            struct obj_meta *ret)
{
        struct write_record r = { .cksum_type = v->cksum_type,
                                  .cksum = str_of(v->cksum),
                                  .options = x->options };
        const struct flow_source data = { .size = v->data.size, .reader = v->data.reader };
        TRY(flow__writer_take_over(x->node, &x->key, &data, &r, a));
        *ret = r.meta;
        return NULL;
}

static struct err *commit_linked(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        char cksum[CKSUM_HEX_MAX];
        struct flow_version v = { .data = flow__addition_source(&x->addition),
                                  .options = &x->options,
                                  .cksum_type = x->state.type,
                                  .cksum = cksum };
        ASSERT(x->state.offset + x->end_marker == v.data.size);
        x->options.size = (int64_t)v.data.size;
        TRY(final_checksum(x, cksum));
        struct commit_outcome o = flow__commit_outcome(
                flow__commit_with_current_key(x->node, x->bucket, x->key.name, false, &v, a));
        if (o.result == WRITE_NOTHING_STORED && x->follows_owner) {
                err_free(o.err);
                return send_all(x, &v, a, ret);
        }
        TRY(o.err);
        flow__append_state_set(x->node, &x->key, &v.meta, &x->state);
        *ret = v.meta;
        return NULL;
}

struct err *flow_extension_commit(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        struct err *e = (x->put != NULL ? commit_copy : commit_linked)(x, a, ret);
        flow_extension_abort(x);
        return e;
}

void flow_extension_abort(struct flow_extension *x)
{
        if (x == NULL)
                return;
        flow_put_abort(x->put);
        store_put_abort(x->addition.data.added);
        if (x->addition.data.old != NULL)
                content_unref(x->addition.data.old);
        cksum_free(x->state.sum);
        buf_fini(&x->custom);
        free(x);
}
