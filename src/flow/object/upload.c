/* flow/object/upload.c: multipart uploads until their completion, which is in complete.c.
 *
 * An upload to a bucket with replicas, chunks or a cloud has records (upload_records.h). Any other is stored on the target where it began,
 * and its id is "<id of the store><digest of that target, base 36>". */
#include "flow/object/upload.h"

#include <stdio.h>

#include "flow/crypt/plaintext.h"
#include "flow/object/parts_crypt.h"
#include "flow/object/upload_list.h"
#include "flow/object/upload_quota.h"
#include "flow/object/writer.h"
#include "flow/own/begin.h"
#include "flow/own/limits.h"
#include "meta/placement.h"
#include "store/put_direct.h"
#include "store/put_hold.h"
#include "store/slices.h"

static const struct cluster_node *named_target(const struct snapshot *s, struct str id)
{
        uint64_t digest;
        if (id.n <= UPLOAD_RANDOM_ID || !str_from_base36(str_skip(id, UPLOAD_RANDOM_ID), &digest))
                return NULL;
        for (unsigned i = 0; i < s->node_count; i++)
                if (s->nodes[i].target && s->nodes[i].digest == digest)
                        return &s->nodes[i];
        return NULL;
}

const struct cluster_node *flow_upload_target(const struct snapshot *s, const struct bucket *b, struct str name, struct str id)
{
        return flow__upload_is_replicated(id) ? snapshot_owner_of(s, snapshot_digest(b, name)) : named_target(s, id);
}

struct err *flow_upload_missing(const struct snapshot *s, struct str id)
{
        uint64_t digest;
        if (flow__upload_is_replicated(id))
                return err_new(ERR_UNAVAILABLE, "no target is active");
        if (id.n <= UPLOAD_RANDOM_ID || !str_from_base36(str_skip(id, UPLOAD_RANDOM_ID), &digest))
                return flow__no_upload(id);
        for (unsigned i = 0; i < s->member_count; i++) {
                const char *target = s->members[i].target;
                if (target[0] != '\0' && placement_digest(str_of(target)) == digest)
                        return err_new(ERR_UNAVAILABLE, "upload \"" STR_FMT "\" is stored on target %s, which is down",
                                       STR_ARG(id), target);
        }
        return flow__no_upload(id);
}

/* The store's id of an upload whose parts are here. NOT_OWNER, and as flow_upload_missing(). */
static struct err *own_upload(struct node *n, struct str id, struct str *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        uint64_t digest;
        if (id.n <= UPLOAD_RANDOM_ID || !str_from_base36(str_skip(id, UPLOAD_RANDOM_ID), &digest))
                return flow__no_upload(id);
        if (n->store == NULL || s->target == NULL || s->target->digest != digest)
                return named_target(s, id) != NULL ? err_static(ERR_NOT_OWNER) : flow_upload_missing(s, id);
        *ret = (struct str){ id.p, UPLOAD_RANDOM_ID };
        return NULL;
}

struct err *flow_upload_create(struct node *n, const struct bucket *b, struct str name, struct str custom,
                               char ret_id[static FLOW_UPLOAD_ID_MAX])
{
        TRY(flow__check_owner(n, b, name));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct obj_key key = { b->bid, name };
        char id[UPLOAD_RANDOM_ID + 1], digest[16];
        AUTO_BUF struct buf keyed = BUF_INIT;
        struct encryption by = flow_bucket_encryption(n, b);
        if (by.kind != ENCRYPTION_NONE && flow_object_encryption(custom).kind == ENCRYPTION_NONE) {
                AUTO_KEY struct data_key data_key;
                TRY(flow_key_new(n, &by, NULL, true, &data_key));
                TRY(flow_pair_set(custom, CUSTOM_SEALED, str_of(data_key.pair), &keyed));
                custom = buf_str(&keyed);
        }
        if (flow__uploads_have_records(s, b))
                return flow__upload_new(n, b, name, UPLOAD_MULTIPART, custom, ret_id);
        TRY(store_upload_create(n->store, &key, custom, id));
        snprintf(ret_id, FLOW_UPLOAD_ID_MAX, "%s%s", id, str_base36(s->target->digest, digest));
        return NULL;
}

struct err *flow__upload_find(struct node *n, const struct bucket *b, struct str name, struct str id, bool exclusive,
                              struct arena *a, struct upload *ret)
{
        *ret = (struct upload){ .node = n, .key = { b->bid, name }, .replicated = flow__upload_is_replicated(id) };
        if (ret->replicated) {
                TRY(flow__upload_open(n, b, name, UPLOAD_MULTIPART, id, exclusive, a, &ret->record));
                ret->custom = ret->record.custom;
                return NULL;
        }
        TRY(own_upload(n, id, &ret->id));
        return store_upload_custom(n->store, &ret->key, ret->id, a, &ret->custom);
}

struct err *flow__upload_stored_parts(const struct upload *u, struct arena *a, struct upload_parts *ret)
{
        *ret = (struct upload_parts){ .n = 0 };
        return u->replicated ? flow__upload_list_parts(&u->record, 0, a, ret)
                             : store_upload_parts(u->node->store, &u->key, u->id, a, &ret->about, &ret->n);
}

struct err *flow__upload_drop(const struct upload *u)
{
        return u->replicated ? flow__upload_remove(&u->record) : store_upload_abort(u->node->store, &u->key, u->id);
}

struct err *flow_upload_custom(struct node *n, const struct bucket *b, struct str name, struct str id, struct arena *a,
                               struct str *ret)
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        if (!flow__upload_is_replicated(id)) {
                TRY(own_upload(n, id, &id));
                return store_upload_custom(n->store, &(struct obj_key){ b->bid, name }, id, a, ret);
        }
        TRY(flow__upload_locate(n, b, name, id, &u));
        TRY(flow__upload_read_anywhere(&u, id, a));
        *ret = u.custom;
        return NULL;
}

struct err *flow_upload_abort(struct node *n, const struct bucket *b, struct str name, struct str id)
{
        AUTO_ARENA struct arena a;
        AUTO_FOUND struct upload u;
        arena_init(&a, 1024, 0);
        TRY(flow__upload_find(n, b, name, id, true, &a, &u));
        return flow__upload_drop(&u);
}

/* ---- parts ---- */

/* Returns whether the part has begun as a stream. */
static bool stream_part(const struct upload_record *u, const struct bucket *b, struct str name, unsigned part, int64_t size,
                        const struct data_key *key, struct flow_part *ret)
{
        if (!flow_can_stream(u->node, b, size) || part < 1 || part > JOINED_PARTS_MAX)
                return false;
        struct flow_part p = { .put = NULL };
        const struct write_plan plan = { b, name, { u->uploads->bid, flow__part_name(str_of(u->parts), part, p.name) },
                                         flow_key_exists(key) ? s3_sealed_size((uint64_t)size) : (uint64_t)size };
        p.stream = flow__writer_begin(u->node, &plan);
        if (p.stream == NULL)
                return false;
        p.put = flow__writer_copy(p.stream);
        AUTO_ERR struct err *e = flow_key_exists(key) ? s3_sealer_new(key->bytes, flow__writer_write, p.stream, &p.sealer) : NULL;
        if (e != NULL)
                flow_part_abort(&p);
        else
                *ret = p;
        return e == NULL;
}

struct err *flow_upload_part_begin(struct node *n, const struct bucket *b, struct str name, struct str id,
                                   unsigned part, int64_t size_hint, const struct data_key *data_key, struct flow_part *ret)
{
        AUTO_ARENA struct arena a;
        AUTO_KEY struct data_key opened;
        AUTO_FOUND struct upload u;
        struct flow_part p = { .put = NULL };
        arena_init(&a, 1024, 0);
        TRY(flow__upload_find(n, b, name, id, false, &a, &u));
        if (part < 1 || part > JOINED_PARTS_MAX)
                return err_new(ERR_INVALID, "part number %u is not within 1..%u", part, JOINED_PARTS_MAX);
        if (data_key == NULL) {
                TRY(flow_key_open(n, u.custom, NULL, &opened));
                data_key = &opened;
        }
        if (u.replicated && stream_part(&u.record, b, name, part, size_hint, data_key, ret))
                return NULL;
        if (flow_key_exists(data_key) && size_hint >= 0)
                size_hint = (int64_t)s3_sealed_size((uint64_t)size_hint);
        if (size_hint > 0)
                TRY(flow__room_check(n, b, name, (uint64_t)size_hint));
        TRY(u.replicated ? flow__upload_part_new(&u.record, part, size_hint, &p)
                         : store_upload_part_begin(n->store, &u.key, u.id, part, size_hint, &p.put));
        flow__choose_direct(n, b, p.put);
        if (u.replicated)
                flow__keep_for_resend(n, b, p.put);
        p.counted.node = n;
        p.counted.bid = b->bid;
        struct err *e = flow__part_encrypt(&p, data_key);
        if (e != NULL)
                flow_part_abort(&p);
        else
                *ret = p;
        return e;
}

struct err *flow_upload_part_begin_anywhere(struct node *n, const struct bucket *b, struct str name, struct str id, unsigned part,
                                            int64_t size, const struct data_key *key, struct flow_part *ret)
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_ERR struct err *foreign = flow__upload_is_replicated(id) ? flow__check_owner(n, b, name) : NULL;
        if (foreign == NULL)
                return flow_upload_part_begin(n, b, name, id, part, size, key, ret);
        TRY(flow__upload_locate(n, b, name, id, &u));
        return stream_part(&u, b, name, part, size, key, ret) ? NULL : err_static(ERR_NOT_OWNER);
}

struct err *flow_part_write(void *part, const void *data, size_t len)
{
        struct flow_part *p = part;
        if (p->sealer != NULL)
                return s3_sealer_write(p->sealer, data, len);
        return p->stream != NULL ? flow__writer_write(p->stream, data, len) : store_put_write(p->put, data, len);
}

struct lent flow_part_lend(void *part)
{
        struct flow_part *p = part;
        if (p->sealer != NULL)
                return (struct lent){ NULL, 0 };
        return p->stream != NULL ? flow__writer_lend(p->stream) : store_put_lend(p->put);
}

static struct err *commit_stream(struct flow_part *p, enum cksum_type type, struct str cksum)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 512, 0);
        struct err *e = flow__writer_commit(p->stream, &(struct write_report){ .cksum_type = type, .cksum = cksum }, &a);
        flow_part_abort(p);
        return e;
}

/* Takes e, the result of the commit here. */
static struct err *resend_part(const struct flow_part *p, struct put *kept, struct write_report *r, struct err *e)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster);
        AUTO_ARENA struct arena a;
        const struct obj_key key = { p->bid, str_of(p->name) };
        const struct flow_source data = flow__put_source(kept);
        const struct write_plan plan = { snapshot_bucket_by_id(s, p->counted.bid), key.name, key, data.size };
        arena_init(&a, 512, 0);
        if (plan.bucket == NULL || !flow_can_resend(plan.bucket, data.size))
                return e;
        e = flow__resend_if_unstored(plan.bucket, kept, e);
        if (e->code != ERR_NOT_OWNER)
                return e;
        err_free(e);
        return flow__writer_resend(p->node, &plan, &data, r, &a);
}

static struct err *commit_replicated(struct flow_part *p, enum cksum_type type, struct str cksum)
{
        struct put *kept = store_put_hold(p->put);
        const struct flow_source data = flow__put_source(kept);
        struct err *e = flow__upload_part_commit(p, &data, type, cksum);
        if (e != NULL)
                e = resend_part(p, kept, &(struct write_report){ .cksum_type = type, .cksum = cksum }, e);
        store_put_abort(kept);
        return e;
}

struct err *flow_part_commit(struct flow_part *p, enum cksum_type type, struct str cksum)
{
        struct err *e = p->sealer != NULL ? s3_sealer_end(p->sealer) : NULL;
        if (e == NULL && p->stream != NULL)
                return commit_stream(p, type, cksum);
        if (e == NULL)
                e = flow__upload_count(p, store_put_size(p->put));
        if (e != NULL) {
                flow_part_abort(p);
                return e;
        }
        s3_sealer_free(p->sealer);
        return p->node != NULL ? commit_replicated(p, type, cksum) : store_upload_part_commit(p->put, type, cksum);
}

void flow_part_abort(struct flow_part *p)
{
        s3_sealer_free(p->sealer);
        if (p->stream != NULL)
                flow__writer_free(p->stream);
        else
                store_put_abort(p->put);
}

struct err *flow_upload_parts(struct node *n, const struct bucket *b, struct str name, struct str id, struct arena *a,
                              struct upload_part **ret, unsigned *ret_n)
{
        AUTO_FOUND struct upload u;
        struct upload_parts parts;
        TRY(flow__upload_find(n, b, name, id, false, a, &u));
        TRY(flow__upload_stored_parts(&u, a, &parts));
        for (unsigned i = 0; i < parts.n && flow_object_encryption(u.custom).kind != ENCRYPTION_NONE; i++)
                TRY(flow__part_plain_size(&parts.about[i], &parts.about[i].size));
        *ret = parts.about;
        *ret_n = parts.n;
        return NULL;
}

/* ---- listings ---- */

struct local_walk {
        const char *suffix; /* of the IDs */
        upload_visit_fn *visit;
        void *arg;
};

static struct err *visit_local(void *arg, const struct upload_info *stored)
{
        const struct local_walk *w = arg;
        struct upload_info u = *stored;
        char id[UPLOAD_RANDOM_ID + 16];
        snprintf(id, sizeof(id), STR_FMT "%s", STR_ARG(u.id), w->suffix);
        u.id = str_of(id);
        return w->visit(w->arg, &u);
}

static struct err *each_local(struct node *n, const struct bucket *b, upload_visit_fn *visit,
                              void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        char digest[16], path[STORE_PATH_MAX];
        if (n->store == NULL || s->target == NULL)
                return err_static(ERR_NOT_OWNER);
        if (store_away(n->store, path))
                return err_new(ERR_UNAVAILABLE, "cannot list uploads: mountpath %s is unavailable", path);
        struct local_walk w = { str_base36(s->target->digest, digest), visit, arg };
        return store_uploads_each(n->store, b->bid, visit_local, &w);
}

struct err *flow_uploads_each(struct node *n, const struct bucket *b, enum upload_scope scope,
                              upload_visit_fn *visit, void *arg)
{
        if (scope != UPLOADS_REPLICATED)
                TRY(each_local(n, b, visit, arg));
        return scope == UPLOADS_LOCAL
                       ? NULL
                       : flow__upload_records_each(n, b, scope == UPLOADS_OWNED, visit, arg);
}
