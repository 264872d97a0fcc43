/* backend/backends.c: the life of what all requests share, and which kind of cloud a bucket lives in. */
#include "backend/ais/ais.h"
#include "backend/aws/aws.h"
#include "backend/azure/azure.h"
#include "backend/checksum_note.h"
#include "backend/gcp/gcp.h"
#include "backend/helper.h"
#include "backend/hf/hf.h"
#include "backend/oci/oci.h"

#include "os/clock.h"
#include "os/stop.h"
#include "os/tls.h"

#define SILENCE_NS (30 * NS_PER_SEC)
#define BRIEF_NS (3 * NS_PER_SEC)
#define PROBE "orlop-access-check" /* a name that need not exist */
#define LIST_PAGE_MAX ((size_t)128 << 20) /* as the cloud tells it: many times what is kept of it */

/* ---- life ---- */

static struct err *make_clients(struct backends *be)
{
        struct http_client_options c = {
                .idle_timeout_ns = SILENCE_NS, .crawl_timeout_ns = SILENCE_NS, .interrupted = stop_node.check,
        };
        if (be->o.ca.n > 0) {
                TRY(tls_client_new(NULL, false, &be->tls));
                TRY(tls_client_trust(be->tls, be->o.ca.p));
                c.tls = be->tls;
        }
        TRY(http_client_new(&c, &be->near));
        c.outside = be->o.outside.p;
        TRY(http_client_new(&c, &be->judged));
        c.outside = NULL;
        TRY(http_proxies_read(&be->arena, be->o.http_proxy, be->o.https_proxy, be->o.no_proxy, &be->proxies));
        c.proxies = &be->proxies;
        be->trusted_options = c;
        TRY(http_client_new(&c, &be->trusted));
        c.connect_timeout_ns = c.idle_timeout_ns = c.crawl_timeout_ns = BRIEF_NS;
        return http_client_new(&c, &be->brief);
}

/* Only the cloud that this machine is said to lie in has an address to be asked for credentials. */
static struct err *set_metadata(struct backend_options *o)
{
        const struct {
                const char *cloud, *usual;
                struct str *address;
        } all[] = {
                { "aws", "http://169.254.169.254", &o->metadata },
                { "azure", "http://169.254.169.254", &o->azure.metadata },
                { "gcp", "metadata.google.internal", &o->gcp.metadata },
                { "oci", "http://169.254.169.254/opc/v2", &o->oci.metadata },
        };
        bool known = o->machine.n == 0;
        for (size_t i = 0; i < ARRAY_LEN(all); i++) {
                bool here = str_eq(o->machine, str_of(all[i].cloud));
                *all[i].address = here ? backend__first(*all[i].address, str_of(all[i].usual)) : STR("");
                known |= here;
        }
        return known ? NULL : err_new(ERR_INVALID, "--cloud-identity: expecting aws, azure, gcp or oci, not \"" STR_FMT "\"", STR_ARG(o->machine));
}

static struct err *start(struct backends *be, const struct backend_options *o)
{
        be->o = *o;
        TRY(set_metadata(&be->o));
        struct str *const texts[] = { &be->o.access_key, &be->o.secret_key,  &be->o.session_token,
                                      &be->o.region,     &be->o.endpoint,    &be->o.profile,
                                      &be->o.credentials, &be->o.config,     &be->o.outside,
                                      &be->o.role,       &be->o.token_file,  &be->o.session_name,
                                      &be->o.container_url, &be->o.container_token, &be->o.container_token_file,
                                      &be->o.sso, &be->o.sso_oidc, &be->o.sso_cache, &be->o.sts, &be->o.any_service, &be->o.metadata, &be->o.http_proxy, &be->o.https_proxy,
                                      &be->o.no_proxy, &be->o.ca, &be->o.tokens };
        TRY(backend__keep(&be->arena, texts, ARRAY_LEN(texts)));
        TRY(aws_new(&be->o, &be->aws));
        be->aws_identity = aws_own_signer;
        log_err(LOG_WARN, LOG_FOLDER, azure_new(&be->o.azure, &be->azure), "its buckets cannot be used");
        log_err(LOG_WARN, LOG_FOLDER, gcp_new(&be->o.gcp, &be->gcp), "its buckets cannot be used");
        log_err(LOG_WARN, LOG_FOLDER, oci_new(&be->o.oci, &be->oci), "its buckets cannot be used");
        log_err(LOG_WARN, LOG_FOLDER, hf_new(o->hub, o->hub_token, &be->hf), "the hub cannot be used");
        TRY(clusters_new(&be->clusters));
        return make_clients(be);
}

struct err *backends_new(const struct backend_options *o, struct backends **ret)
{
        struct backends *be = calloc(1, sizeof(*be));
        if (be == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&be->arena, 1024, 0);
        mutex_init(&be->pace_lock, "pace", RANK_LEAF);
        mutex_init(&be->probes_lock, "probes", RANK_LEAF);
        for (size_t i = 0; i < ARRAY_LEN(be->outages); i++)
                be->outages[i].be = be;
        struct err *e = start(be, o);
        if (e == NULL)
                *ret = be;
        else
                backends_free(be);
        return e;
}

void backends_free(struct backends *be)
{
        if (be == NULL)
                return;
        http_client_free(be->trusted);
        http_client_free(be->brief);
        http_client_free(be->judged);
        http_client_free(be->near);
        tls_ctx_free(be->tls);
        aws_free(be->aws);
        azure_free(be->azure);
        gcp_free(be->gcp);
        oci_free(be->oci);
        hf_free(be->hf);
        clusters_free(be->clusters);
        mutex_fini(&be->pace_lock);
        mutex_fini(&be->probes_lock);
        arena_fini(&be->arena);
        free(be);
}

struct err *backend_helper_start(struct backend_helper **ret)
{
        AUTO_ARENA struct arena a;
        struct backend_options o;
        arena_init(&a, 512, 0);
        backend_environment(&a, &o);
        return aws_helper_start(&o, ret);
}

void backend_helper_stop(struct backend_helper *h)
{
        aws_helper_stop(h);
}

void backends_share(struct backends *be, unsigned targets)
{
        if (be != NULL)
                atomic_store(&be->targets, targets);
}

void backends_on_throttled(struct backends *be, backend_throttled_fn *fn, void *arg)
{
        if (be == NULL)
                return;
        be->on_throttled = fn;
        be->on_throttled_arg = arg;
}

struct err *backends_reload(struct backends *be)
{
        bool changed;
        return aws_renew(be->aws, &be->o, NULL, &changed);
}

/* ---- where a bucket lives ---- */

const struct backend_ops *backend__ops_of(const struct bck *b)
{
        static const struct backend_ops *const ops[PROVIDER_COUNT] = {
                [PROVIDER_AIS] = &backend__ais,
                [PROVIDER_AWS] = &backend__aws,
                [PROVIDER_AZURE] = &backend__azure,
                [PROVIDER_GCP] = &backend__gcp,
                [PROVIDER_OCI] = &backend__oci,
                [PROVIDER_HF] = &backend__hf,
        };
        return ops[b->provider];
}

bool backends_has(struct backends *be, const struct bck *b)
{
        struct backend_cluster at;
        if (be == NULL)
                return false;
        if (b->provider == PROVIDER_AIS)
                return ais_cluster(be, b, &at);
        if (b->ns_uuid[0] != '\0')
                return false;
        return (b->provider == PROVIDER_AWS && aws_knows(be->aws)) || (b->provider == PROVIDER_AZURE && be->azure != NULL) ||
               (b->provider == PROVIDER_GCP && be->gcp != NULL) || (b->provider == PROVIDER_OCI && be->oci != NULL) ||
               (b->provider == PROVIDER_HF && be->hf != NULL);
}

/* An answer that says nothing of a cloud's is none: the caller's question was right. */
static struct err *understood(struct err *e)
{
        return err_code(e) == ERR_MALFORMED ? err_recode(e, ERR_UNAVAILABLE, "the response is not valid for this cloud's API") : e;
}

/* Whether the bucket's objects can be listed or, failing that, read. */
static struct err *probe_objects(struct backends *be, const struct bucket *b, struct arena *a)
{
        struct backend_entry *entries;
        struct backend_object o;
        unsigned n;
        bool more;
        struct err *e = backend_list(be, b, &(struct backend_list){ .prefix = STR(PROBE), .max = 1 }, a, &entries, &n, &more);
        if (err_code(e) != ERR_FORBIDDEN)
                return e;
        err_free(e);
        e = backend_head(be, b, STR(PROBE), a, &o);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* A container's SAS and Google's object roles do not allow reading the bucket's properties. In S3, HeadBucket needs the same
 * permission as a listing, and a missing object is 403 without it. */
struct err *backend_bucket_head(struct backends *be, const struct bucket *b, struct arena *a, struct str *ret_region)
{
        struct err *e = understood(backend__ops_of(&b->bck)->bucket_head(be, b, a, ret_region));
        if (err_code(e) != ERR_FORBIDDEN || (b->bck.provider != PROVIDER_AZURE && b->bck.provider != PROVIDER_GCP))
                return e;
        *ret_region = STR("");
        struct err *second = probe_objects(be, b, a);
        if (err_code(second) == ERR_FORBIDDEN)
                return err_first(e, second);
        err_free(e);
        return second;
}

bool backend_can_create(const struct bck *b)
{
        return backend__ops_of(b)->bucket_create != NULL;
}

struct err *backend_bucket_create(struct backends *be, const struct bucket *b)
{
        ASSERT(backend_can_create(&b->bck));
        return understood(backend__ops_of(&b->bck)->bucket_create(be, b));
}

struct err *backend_bucket_destroy(struct backends *be, const struct bucket *b)
{
        ASSERT(backend_can_create(&b->bck));
        return understood(backend__ops_of(&b->bck)->bucket_destroy(be, b));
}

static struct err *buckets_from_names(struct backends *be, const struct bck *of, struct arena *a, struct bck **ret, size_t *ret_n)
{
        struct str *names;
        unsigned count;
        TRY(backend__ops_of(of)->bucket_names(be, of, a, &names, &count));
        *ret = arena_alloc(a, ((size_t)count + 1) * sizeof(**ret));
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret_n = 0;
        for (unsigned i = 0; i < count; i++) {
                AUTO_ERR struct err *invalid = bck_name_check(names[i]);
                struct bck b = *of;
                if (invalid == NULL && str_copy(b.name, sizeof(b.name), names[i]))
                        (*ret)[(*ret_n)++] = b;
        }
        return NULL;
}

static int compare_buckets(const void *a, const void *b)
{
        return bck_cmp(a, b);
}

struct err *backend_buckets(struct backends *be, const struct bck *of, struct arena *a, struct bck **ret, size_t *ret_n)
{
        backend_buckets_fn *list = backend__ops_of(of)->buckets;
        TRY(understood((list != NULL ? list : buckets_from_names)(be, of, a, ret, ret_n)));
        qsort(*ret, *ret_n, sizeof(**ret), compare_buckets);
        return NULL;
}

struct err *backend_list(struct backends *be, const struct bucket *b, const struct backend_list *l, struct arena *a, struct backend_entry **ret, unsigned *ret_n,
                         bool *ret_more)
{
        AUTO_ARENA struct arena page;
        struct backend_entry *told;
        ASSERT(l->max > 0);
        arena_init(&page, 64 * 1024, LIST_PAGE_MAX);
        if (backend__ops_of(&b->bck)->list == NULL)
                return err_new(ERR_NOT_IMPLEMENTED, "buckets of %s cannot be listed in this way", provider_name(b->bck.provider));
        TRY(understood(backend__ops_of(&b->bck)->list(be, b, l, &page, &told, ret_n, ret_more)));
        return cloud_copy_entries(told, *ret_n, a, ret);
}

struct err *backend_head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret)
{
        *ret = (struct backend_object){ .size = 0 };
        TRY(understood(backend__ops_of(&b->bck)->head(be, b, name, a, ret)));
        return backend__take_note(ret, a);
}

struct err *backend_get(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret, struct http_reply **ret_body)
{
        *ret = (struct backend_object){ .size = 0 };
        struct http_reply *body;
        TRY(understood(backend__ops_of(&b->bck)->get(be, b, name, NULL, a, ret, &body)));
        struct err *e = backend__take_note(ret, a);
        if (e != NULL)
                http_reply_close(body);
        else
                *ret_body = body;
        return e;
}

struct err *backend_get_range(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *of, uint64_t offset, uint64_t length, struct arena *a,
                              struct http_reply **ret_body)
{
        struct backend_range range = { of, offset, length };
        struct backend_object o;
        struct http_reply *r;
        ASSERT(length > 0);
        struct err *e = understood(backend__ops_of(&b->bck)->get(be, b, name, &range, a, &o, &r));
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_RANGE)
                return err_recode(e, ERR_PRECONDITION, "the object has changed");
        TRY(e);
        if (http_reply_status(r) == 206 && o.size == length && str_eq(o.etag, of->etag)) {
                *ret_body = r;
                return NULL;
        }
        http_reply_close(r);
        return err_new(ERR_PRECONDITION, "the object has changed, or the cloud does not serve ranges of it");
}

struct err *backend_check_writable(const struct bck *b)
{
        char text[192];
        if (b->provider != PROVIDER_HF)
                return NULL;
        return err_new(ERR_UNSUPPORTED, "%s is read-only: its files can be evicted, but not written or deleted", bck_text(b, text));
}

struct err *backend__remove(struct backends *be, const struct bucket *b, struct str name,
                            struct cloud_condition *x)
{
        return understood(backend__ops_of(&b->bck)->remove(be, b, name, x));
}

struct err *backend_set_custom(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *now, struct str custom, bool merge)
{
        TRY(backend_check_writable(&b->bck));
        return understood(backend__ops_of(&b->bck)->set_custom(be, b, name, now, custom, merge));
}

bool backend_has_tags(const struct bck *b)
{
        return backend__ops_of(b)->get_tags != NULL;
}

static struct err *no_tags(const struct bucket *b)
{
        char text[192];
        return err_new(ERR_NOT_IMPLEMENTED, "%s is in a cloud or cluster whose API has no tags for objects", bck_text(&b->bck, text));
}

struct err *backend_get_tags(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct str *ret)
{
        return backend_has_tags(&b->bck) ? understood(backend__ops_of(&b->bck)->get_tags(be, b, name, a, ret)) : no_tags(b);
}

struct err *backend_set_tags(struct backends *be, const struct bucket *b, struct str name, struct str tags)
{
        return backend_has_tags(&b->bck) ? understood(backend__ops_of(&b->bck)->set_tags(be, b, name, tags)) : no_tags(b);
}

struct err *backend_pass(struct backends *be, const struct bucket *b, const struct backend_signed *rq, struct arena *a, struct http_reply **ret)
{
        backend_pass_fn *pass = backend__ops_of(&b->bck)->pass;
        return pass != NULL ? pass(be, b, rq, a, ret) : err_new(ERR_NOT_IMPLEMENTED, "requests that are signed for %s cannot be forwarded", provider_name(b->bck.provider));
}
