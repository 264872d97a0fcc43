/* api/buckets/props.c: the properties that a bucket may get. */
#include <limits.h>

#include "api/buckets/buckets.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/capacity.h"
#include "api/request/request.h"
#include "cluster/encryption.h"
#include "cluster/notifications.h"
#include "cluster/replication.h"

int64_t api__copies_of(const struct bucket_props *p)
{
        return p->mirror.enabled ? p->mirror.copies : 1;
}

/* More copies than before need space, and mirror copies need as many mountpaths on every target. */
struct err *api__check_copies(struct api_req *r, const struct bucket_props *before,
                              const struct bucket_props *after)
{
        unsigned have;

        if (before != NULL && !json_is_true(json_get_nocase(r->env.value, "force")))
                TRY(capacity_check_props(r->node, r->snap, r->bucket, after));
        if (api__copies_of(after) <= (before ? api__copies_of(before) : 1))
                return NULL;
        TRY(api__least_mountpaths(r, &have));
        if (api__copies_of(after) > (int64_t)have)
                return err_new(ERR_INVALID,
                               "number of copies (%ld) exceeds the number of mountpaths (%u)",
                               (long)api__copies_of(after), have);
        return NULL;
}

/* A limit for an operation that does not exist would have no effect. Values that are already stored are not checked. */
static struct err *check_operations(const char *side, const struct rate_limit *now, const struct rate_limit *after)
{
        struct str rest = str_of(after->per_op_max_tokens);
        while (rest.n > 0 && strcmp(now->per_op_max_tokens, after->per_op_max_tokens) != 0) {
                struct str item = str_cut(&rest, ' '), op = str_cut(&item, ':');
                if (!str_eq_nocase(op, STR("get")) && !str_eq_nocase(op, STR("put")) && !str_eq_nocase(op, STR("delete")))
                        return err_new(ERR_INVALID, "rate_limit.%s.per_op_max_tokens: unknown operation \"" STR_FMT "\" (expecting get, put or delete)",
                                       side, STR_ARG(op));
        }
        return NULL;
}

/* A setting of the bucket that would have no effect on the objects of a backend bucket, or null. */
static const char *setting_for_own_objects(const struct snapshot *s, const struct bucket *b)
{
        if (snapshot_encryption(s, b->bid) != NULL)
                return "default encryption";
        if (b->props.object_lock[0] != '\0')
                return "Object Lock";
        if (bucket_versions(&b->props) == VERSIONS_ON)
                return "S3 versioning";
        if (b->props.lifecycle)
                return "lifecycle rules";
        if (snapshot_replicated_prefix(s, b->bid) != NULL || snapshot_is_replica(s, b->bid))
                return "replication";
        return snapshot_notifies(s, b->bid) ? "notifications" : NULL;
}

struct err *api__check_behind(struct api_req *r, struct bucket_props *after)
{
        struct bck b = after->backend_bck;
        if (b.name[0] == '\0' || (r->bucket != NULL && bck_eq(&r->bucket->props.backend_bck, &b)))
                return NULL;
        if (bck_is_remote(&r->bck))
                return err_new(ERR_INVALID, "a cloud bucket cannot have a backend bucket");
        const char *setting = r->bucket != NULL ? setting_for_own_objects(r->snap, r->bucket) : NULL;
        if (setting != NULL)
                return err_new(ERR_UNSUPPORTED, "a bucket with %s cannot have a backend bucket: Orlop cannot apply that to a cloud's objects",
                               setting);
        TRY(api_permit(r, &b, ACCESS_RW));
        backend_cluster_name(r->node->backends, &b);
        if (!api__cloud_reaches(r, &b))
                return err_new(ERR_MISSING_BACKEND,
                               "backend bucket: %s backend is missing in the cluster configuration",
                               provider_name(b.provider));
        if (!bck_eq(&after->backend_bck, &b)) { /* the bucket is known by its cluster's ID; the request, too, is applied later */
                const json_t *ns = json_get_nocase(json_get_nocase(r->env.value, "backend_bck"), "namespace");
                if (json_string_set((json_t *)json_get_nocase(ns, "uuid"), b.ns_uuid) != 0)
                        return err_new(ERR_INVALID, "backend_bck: name the attached cluster by its ID, %s", b.ns_uuid);
                after->backend_bck = b;
        }
        return snapshot_bucket(r->snap, &b) == NULL ? api__cloud_adopt(r, &b) : NULL;
}

struct err *api__bucket_new(struct api_req *r, const json_t *wanted, struct bucket_props *ret)
{
        TRY(bucket_props_new(r->snap->config, r->bck.provider, wanted, r->snap->target_count,
                             UINT_MAX, ret));
        return api__check_copies(r, NULL, ret);
}

struct err *api__bucket_check(struct api_req *r, const json_t *patch, struct bucket_props *ret)
{
        *ret = r->bucket->props;
        TRY(bucket_props_update(ret, patch, r->snap->target_count, UINT_MAX, NULL));
        TRY(check_operations("backend", &r->bucket->props.rate_limit.backend, &ret->rate_limit.backend));
        TRY(check_operations("frontend", &r->bucket->props.rate_limit.frontend, &ret->rate_limit.frontend));
        return api__check_copies(r, &r->bucket->props, ret);
}
