/* api/request/bucket_find.c: the bucket that a request names.
 *
 * One that lives in a cloud becomes known to the cluster when a client first asks for it: the node
 * that is asked looks whether the cloud has it, and has the leader add it. From then on it is a
 * bucket like others, whose objects come here as they are read (flow/cloud/object.c). */
#include "api/request/bucket_find.h"

#include <limits.h>

#include "api/request/ask.h"
#include "api/request/request.h"
#include "os/clock.h"

#define SYNC_NS NS_PER_SEC /* for news of buckets that other nodes have just made */
#define NEWS_NS (5 * NS_PER_SEC)

bool api__cloud_reaches(const struct api_req *r, const struct bck *bck)
{
        return bck_is_remote(bck) &&
               config_has_backend(r->snap->config, str_of(provider_name(bck->provider))) &&
               (r->api->is_gateway || backends_has(r->node->backends, bck));
}

/* What a cloud's bucket is here. */
static struct err *describe(struct api_req *r, const struct bck *bck, const json_t *wanted,
                            struct bucket *ret)
{
        struct str region;
        bool blind;
        *ret = (struct bucket){ .bck = *bck };
        TRY(bucket_props_new(r->snap->config, bck->provider, wanted, r->snap->target_count,
                             UINT_MAX, &ret->props));
        /* entity tags tell them apart, whatever the cloud keeps */
        ret->props.versioning.enabled = true;
        TRY(api_param_bool(r, "dont_head_remote_bck", &blind));
        r->blind |= blind;
        if (r->blind) /* credentials can allow reading objects but not a HEAD of the bucket */
                return NULL;
        if (r->api->is_gateway) /* it needs no credentials, because a member asks the cloud */
                return NULL;
        TRY(backend_bucket_head(r->node->backends, ret, r->arena, &region));
        if (bck->provider == PROVIDER_AWS && ret->props.extra.aws_region[0] == '\0')
                str_copy(ret->props.extra.aws_region, sizeof(ret->props.extra.aws_region), region);
        return NULL;
}

struct err *api__cloud_create(struct api_req *r, const json_t *wanted)
{
        struct bucket b;
        uint64_t bid;
        if (!api__cloud_reaches(r, &r->bck))
                return api_find_bucket(r, &r->bck, &r->bucket);
        struct err *e = describe(r, &r->bck, wanted, &b);
        if (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND && backend_can_create(&r->bck)) {
                err_free(e);
                TRY(backend_bucket_create(r->node->backends, &b));
                e = describe(r, &r->bck, wanted, &b);
        }
        if (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND && !backend_can_create(&r->bck))
                return err_wrap(e, "creating a bucket in a cloud is not supported");
        TRY(e);
        return cluster_bucket_create(r->node->cluster, &b.bck, &b.props, &bid);
}

/* The leader looks, too: it may reach the cloud by another way. */
static struct err *ask_leader(struct api_req *r, const struct bck *bck)
{
        const struct cluster_member *m = cluster_leader(r->snap);
        struct api_ask one = { .node = NULL };
        struct str target =
                str_printf(r->arena, "/v1/buckets/%s?provider=%s&namespace=%%40%s%%23%s%s", bck->name,
                           provider_name(bck->provider), bck->ns_uuid, bck->ns_name, r->blind ? "&dont_head_remote_bck=true" : "");
        for (unsigned i = 0; m != NULL && i < r->snap->node_count; i++)
                if (!r->snap->nodes[i].target && strcmp(r->snap->nodes[i].member, m->id) == 0)
                        one.node = &r->snap->nodes[i];
        if (one.node == NULL || target.p == NULL)
                return err_new(ERR_UNAVAILABLE, "the primary does not respond");
        /* A gateway does not know that the bucket exists, and must not create one in an attached cluster. */
        struct str message = r->api->is_gateway ? STR("{\"action\":\"find-bck\"}") : STR("{\"action\":\"create-bck\"}");
        return api__ask(r, "POST", target, message, &one, 1);
}

struct err *api__cloud_adopt(struct api_req *r, const struct bck *bck)
{
        struct bucket b;
        uint64_t bid;
        TRY(describe(r, bck, NULL, &b));
        struct err *e = cluster_is_leader(r->node->cluster)
                                ? cluster_bucket_create(r->node->cluster, &b.bck, &b.props, &bid)
                                : err_static(ERR_NOT_PRIMARY);
        if (err_code(e) == ERR_NOT_PRIMARY) {
                err_free(e);
                e = ask_leader(r, bck);
        }
        if (e == NULL || e->code == ERR_BUCKET_EXISTS)
                api__buckets_spread(r);
        if (r->snap->member_count > 1 || r->api->is_gateway)
                err_free(cluster_sync(r->node->cluster, clock_mono_ns() + NEWS_NS));
        bool had = r->bucket != NULL;
        api__repin(r);
        struct err *gone = had ? api_find_bucket(r, &r->bck, &r->bucket) : NULL; /* r->bucket pointed into the previous snapshot */
        if (gone != NULL)
                return err_first(e, gone);
        if (snapshot_bucket(r->snap, bck) == NULL)
                return e != NULL ? e
                                 : err_new(ERR_UNAVAILABLE, "the cluster does not know of %s yet",
                                           bck->name);
        err_free(e); /* somebody else was faster */
        return NULL;
}

struct err *api__cloud_buckets(struct api_req *r, const struct bck *of, struct str name,
                               struct bck **list, size_t *n)
{
        size_t count;
        TRY(backend_buckets(r->node->backends, of, r->arena, list, &count));
        *n = 0;
        for (size_t i = 0; i < count; i++) {
                struct bck b = (*list)[i];
                if (snapshot_bucket(r->snap, &b) == NULL && (name.n == 0 || str_eq(name, str_of(b.name))))
                        (*list)[(*n)++] = b;
        }
        return NULL;
}

bool api__asks_presence(const struct api_req *r)
{
        struct str p = api_param(r, "presence");
        return p.n == 1 && p.p[0] >= '2' && p.p[0] <= '4';
}

static struct err *look_at(struct api_req *r)
{
        struct bucket *b = arena_new(r->arena, struct bucket);
        if (b == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(describe(r, &r->bck, NULL, b));
        r->bucket = b;
        return NULL;
}

/* Another node may have made the bucket a moment ago: before "does not exist" is said, this one
 * hears the news. */
struct err *api__find_bucket(struct api_req *r)
{
        bool looks = false;
        if (r->rq->method == HTTP_HEAD)
                TRY(api_param_bool(r, "dont_add_remote_bck_md", &looks));
        r->looks |= looks;
        struct err *e = api_find_bucket(r, &r->bck, &r->bucket);
        if (api__asks_presence(r) && err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND)
                return e;
        if (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND && api__cloud_reaches(r, &r->bck)) {
                err_free(e);
                if (r->looks)
                        return look_at(r);
                TRY(api__cloud_adopt(r, &r->bck));
                return api_find_bucket(r, &r->bck, &r->bucket);
        }
        if (err_code(e) != ERR_BUCKET_NOT_FOUND || r->snap->member_count < 2)
                return e;
        struct err *unheard = cluster_sync(r->node->cluster, clock_mono_ns() + SYNC_NS);
        err_free(e);
        TRY(unheard);
        api__repin(r);
        return api_find_bucket(r, &r->bck, &r->bucket);
}

struct err *api__cloud_adopt_if_new(struct api_req *r, const struct bck *bck)
{
        return snapshot_bucket(r->snap, bck) == NULL && api__cloud_reaches(r, bck) ? api__cloud_adopt(r, bck) : NULL;
}

void api__resolve_alias(const struct api_req *r, struct bck *bck)
{
        backend_cluster_name(r->node->backends, bck);
}

struct err *api__find_named(struct api_req *r, struct bck *bck, const struct bucket **ret)
{
        api__resolve_alias(r, bck);
        TRY(api__cloud_adopt_if_new(r, bck));
        return api_find_bucket(r, bck, ret);
}

struct err *api__check_remote(const struct api_req *r, const char *action)
{
        char text[192];
        if (bck_is_remote(&r->bck))
                return NULL;
        return err_new(ERR_NOT_REMOTE_BUCKET, "%s: expecting remote bucket (have %s)", action, bck_text(&r->bck, text));
}
