/* flow/site/link.c: see link.h. */
#include "flow/site/link.h"

#include "base/digest.h"
#include "flow/crypt/data_key.h"
#include "flow/object/versions.h"
#include "flow/site/followed.h"
#include "os/clock.h"
#include "os/stop.h"

#define PACE_STEP_NS (100 * NS_PER_MS)

struct err *flow__link_init(struct site_link *l, struct node *n, const struct snapshot *s, const struct bucket *b,
                            const struct site_config *c, struct site_flow *flow)
{
        struct str profile = c->rules.profile.n == 0 || str_eq(c->rules.profile, STR("default")) ? STR("") : c->rules.profile;
        *l = (struct site_link){ .node = n, .bucket = b, .config = c, .flow = flow, .remote.bck.provider = PROVIDER_AWS };
        (void)flow_site_source(s, b->bid, l->source);
        (void)str_copy(l->remote.bck.name, sizeof(l->remote.bck.name), c->rules.bucket);
        if (!str_copy(l->remote.props.extra.aws_profile, sizeof(l->remote.props.extra.aws_profile), profile))
                return err_new(ERR_INVALID, "the name of a profile has at most %zu bytes", sizeof(l->remote.props.extra.aws_profile) - 1);
        /* A failback gets the configuration from the other site. */
        TRY(flow_site_check_store(&c->store));
        (void)str_copy(l->remote.props.extra.aws_addressing, sizeof(l->remote.props.extra.aws_addressing), c->store.addressing);
        (void)str_copy(l->remote.props.extra.aws_encryption, sizeof(l->remote.props.extra.aws_encryption), c->store.encryption);
        (void)str_copy(l->remote.props.extra.aws_kms_key, sizeof(l->remote.props.extra.aws_kms_key), c->store.kms_key);
        return NULL;
}

struct err *flow__link_pace(const struct site_link *l, uint64_t bytes)
{
        uint64_t rate = atomic_load(&l->flow->rate);
        int64_t now = clock_mono_ns(), until = now;
        if (rate > 0) {
                int64_t cost = (int64_t)((double)bytes / (double)rate * NS_PER_SEC), used = atomic_load(&l->flow->paced_ns);
                do
                        until = MAX(used, now - PACE_STEP_NS) + cost;
                while (!atomic_compare_exchange_weak(&l->flow->paced_ns, &used, until));
        }
        if (!stop_sleep_ns(until - now))
                return err_static(ERR_CANCELLED);
        atomic_fetch_add(&l->flow->bytes, bytes);
        return NULL;
}

struct err *flow__link_call(const struct site_link *l, const struct backend_s3_call *rq)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_reply *r;
        STOP_SCOPE(&stop_node); /* a stream that ends still learns the outcome of its changes */
        arena_init(&a, 4096, 0);
        TRY(backend_s3_call(l->node->backends, &l->remote, rq, &a, &r));
        reply = r;
        return NULL;
}

struct err *flow__link_put_setting(const struct site_link *l, struct str key, struct str query,
                                   struct str xml, bool *ret_unanswered)
{
        AUTO_ARENA struct arena a;
        unsigned char sum[DIGEST_MAX];
        arena_init(&a, 64, 0);
        digest_of(DIGEST_MD5, xml.p, xml.n, sum);
        const struct http_header headers[] = {
                { STR("content-md5"), str_base64(&a, sum, digest_size(DIGEST_MD5)) },
                { STR(SITE_ENABLE), STR("true") }, /* only for a bucket's setting */
        };
        return flow__link_call(l, &(struct backend_s3_call){ .method = "PUT",
                                                             .key = key,
                                                             .query = query,
                                                             .headers = headers,
                                                             .nheaders = key.n > 0 ? 1 : 2,
                                                             .body = xml,
                                                             .ret_unanswered = ret_unanswered });
}

/* *ret is the destination's feature level, or 0 if it is not Orlop. */
static struct err *read_level(const struct site_link *l, bool once, unsigned *ret)
{
        AUTO_ARENA struct arena a;
        const struct http_header source = { STR(SITE_SOURCE), str_of(l->source) };
        const struct backend_s3_call rq = {
                .method = "HEAD", .headers = &source, .nheaders = 1, .once = once
        };
        struct http_reply *reply;
        uint64_t level;
        arena_init(&a, 4096, 0);
        TRY(backend_s3_call(l->node->backends, &l->remote, &rq, &a, &reply));
        if (!str_u64(http_reply_header(reply, STR(SITE_LEVEL)), &level))
                level = 0;
        *ret = (unsigned)level;
        http_reply_close(reply);
        return NULL;
}

static struct err *check_level(unsigned level)
{
        if (level >= FEATURE_LEVEL_OLDEST)
                return NULL;
        return err_new(ERR_INVALID,
                       "the destination has feature level %u, and replication requires %d: upgrade "
                       "that site, and run `orlop cluster upgrade finish` there",
                       level, FEATURE_LEVEL_OLDEST);
}

struct err *flow__link_probe(const struct site_link *l, bool *ret_orlop)
{
        unsigned level;
        TRY(read_level(l, false, &level));
        *ret_orlop = level > 0;
        return level > 0 ? check_level(level) : NULL;
}

struct err *flow__link_check(const struct site_link *l, bool once)
{
        unsigned level;
        TRY(read_level(l, once, &level));
        if (!l->config->to_orlop)
                return NULL;
        return level > 0 ? check_level(level)
                         : err_new(ERR_MALFORMED, "the destination is not Orlop");
}

/* Amazon S3 requires the region outside us-east-1, and some other services refuse it. */
struct err *flow__link_create(const struct site_link *l)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf xml = BUF_INIT;
        const struct http_header lock = { STR("x-amz-bucket-object-lock-enabled"), STR("true") };
        int status = 0;
        struct backend_s3_call rq = { .method = "PUT",
                                      .body = STR(""),
                                      .headers = &lock,
                                      .nheaders = l->bucket->props.object_lock[0] != '\0',
                                      .ret_status = &status };
        struct str region;
        arena_init(&a, 1024, 0);
        TRY(backend_s3_region(l->node->backends, &l->remote, &a, &region));
        struct err *e = flow__link_call(l, &rq);
        if (status == 400 && !str_eq(region, STR("us-east-1"))) {
                err_free(e);
                xml_open(&xml, "CreateBucketConfiguration");
                xml_text(&xml, "LocationConstraint", region);
                xml_close(&xml, "CreateBucketConfiguration");
                TRY(buf_err(&xml));
                rq.body = buf_str(&xml);
                e = flow__link_call(l, &rq);
        }
        return err_wrap(e, "the bucket does not exist there, and cannot be created");
}

struct err *flow__link_message(const struct site_link *l, const char *kind, const json_t *message,
                               json_t **ret)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf response = BUF_INIT;
        AUTO_FREE char *text = json_dumps(message, JSON_COMPACT);
        const struct http_header headers[] = { { STR(SITE_SOURCE), str_of(l->source) },
                                               { STR(SITE_MESSAGE), str_of(kind) } };
        const struct backend_s3_call rq = { .method = "POST",
                                            .query = STR(S3_TRANSFER_QUERY "="),
                                            .headers = headers,
                                            .nheaders = 2,
                                            .body = str_of(text) };
        struct http_reply *reply;
        arena_init(&a, 4096, 0);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(backend_s3_call(l->node->backends, &l->remote, &rq, &a, &reply));
        struct err *e = http_reply_read_all(reply, SITE_MESSAGE_MAX, &response);
        http_reply_close(reply);
        return e != NULL || ret == NULL ? e : json_parse(buf_str(&response), SIZE_MAX, ret);
}

struct err *flow__versions_parse(struct str bytes, struct arena *a, struct site_versions *ret)
{
        struct buf_reader r = buf_reader_of(bytes);
        struct site_versions v = { .n = 0 };
        for (; r.p != r.end && !r.bad; v.n++)
                (void)buf_get_bytes(&r, buf_get_u32(&r));
        if (r.bad)
                return err_new(ERR_MALFORMED, "a list of versions is truncated");
        v.list = arena_alloc(a, v.n * sizeof(*v.list));
        if (v.list == NULL)
                return err_static(ERR_NO_MEMORY);
        r = buf_reader_of(bytes);
        for (size_t i = 0; i < v.n; i++)
                TRY(s3_transfer_parse(buf_get_bytes(&r, buf_get_u32(&r)), &v.list[i]));
        *ret = v;
        return NULL;
}

struct err *flow__link_open(const struct site_link *l, struct str name, const struct s3_transfer *version, struct arena *a,
                            struct flow_object *ret)
{
        char buf[OBJECT_KEY_MAX];
        struct str keys[] = { name, str_arena(a, object_version_key(name, version->born, buf)) };
        size_t count = bucket_versions(&l->bucket->props) != VERSIONS_OFF ? 2 : 1;
        for (size_t i = 0; i < count && keys[i].p != NULL; i++) {
                struct err *e = flow_open(l->node, l->bucket, keys[i], FLOW_OPEN(.stored = true, .anywhere = true), a, ret);
                if (e != NULL && e->code != ERR_NOT_FOUND)
                        return e;
                bool opened = e == NULL, right = opened && ret->meta.born == version->born;
                err_free(e);
                e = right && flow_object_encryption(ret->meta.custom).kind != ENCRYPTION_CUSTOMER
                            ? flow_object_decrypt(l->node, l->bucket, name, ret) : NULL;
                if (right && e == NULL && ret->meta.size == version->size)
                        return NULL;
                if (opened)
                        flow_object_close(ret);
                TRY(e);
        }
        return err_new(ERR_NOT_FOUND, "the version has just been replaced or deleted");
}
