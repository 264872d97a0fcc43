/* flow/object/reuse.c: see reuse.h. */
#include "flow/object/reuse.h"

#include "flow/crypt/data_key.h"
#include "flow/write/encrypt.h"
#include "flow/object/decrypt.h"
#include "flow/own/begin.h"
#include "flow/own/cause.h"

const struct flow_origin *flow_origin_of(const struct bucket *from, struct str key,
                                         const struct flow_object *o, const struct bucket *to,
                                         struct flow_origin *memory)
{
        if (o->meta.size < REUSE_MIN || o->meta.layout != 0 || flow_object_decrypts(o) ||
            !flow__commits_in_place(from))
                return NULL;
        if (to->props.mirror.enabled || bck_is_system(&to->bck) || !flow__commits_in_place(to))
                return NULL;
        *memory = (struct flow_origin){ { from->bid, key }, o->meta.stamp, o->meta.size };
        return memory;
}

/* A rename leaves the data as good as it was. A copy must not succeed with damaged data. */
static bool is_usable(const struct bucket *b, const struct flow_put_options *o, struct node *n,
                      const struct flow_origin *origin, struct content *data)
{
        if (content_meta(data)->cksum_type != b->props.checksum.type && origin->key.bid != b->bid)
                return false;
        AUTO_ERR struct err *damage = o->moves ? NULL : store_check(n->store, &origin->key);
        return damage == NULL;
}

struct err *flow_put_reusing(struct node *n, const struct bucket *b, struct str name,
                             const struct flow_put_options *o, const struct flow_origin *origin,
                             struct arena *a, struct obj_meta *ret_meta, bool *ret_done)
{
        struct flow_put_options options = *o;
        char cksum[CKSUM_HEX_MAX];
        struct flow_version v = { .options = &options, .cksum = cksum };
        struct content *data;
        *ret_done = false;
        if (origin == NULL || flow_key_exists(o->key) || !flow__commits_in_place(b))
                return NULL;
        TRY(flow__check_owner(n, b, name));
        AUTO_ERR struct err *unlinked =
                flow__origin_link(n, origin, &(struct obj_key){ b->bid, name }, &v.put, &data);
        if (unlinked != NULL)
                return NULL;
        if (!is_usable(b, o, n, origin, data)) {
                store_put_abort(v.put);
                content_unref(data);
                return NULL;
        }

        options.size = (int64_t)origin->size;
        if (o->cond.kind != COND_STAMP)
                options.cond.since = flow_cause().since;
        str_copy(cksum, sizeof(cksum), content_meta(data)->cksum);
        v.cksum_type = content_meta(data)->cksum_type;
        v.data = flow__content_source(data);
        v.data.origin = origin;
        struct err *e = flow__commit_with_current_key(n, b, name, false, &v, a);
        content_unref(data);
        *ret_done = e == NULL;
        *ret_meta = v.meta;
        if (err_code(e) !=
            ERR_CONFLICT) /* otherwise the disks have changed, and nothing was done */
                return e;
        err_free(e);
        return NULL;
}
