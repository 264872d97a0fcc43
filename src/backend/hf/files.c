/* backend/hf/files.c: the hub as a read-only cloud, whose objects are named ".files/REPO/HASH".
 *
 * flow/hub says beforehand at which commit and path a name is found. A source that is being fetched is retained longer
 * than those that were only announced, because a broken transfer needs it again. */
#include "backend/hf/hf.h"

#include "base/hash_git.h"
#include "base/log_limit.h"
#include "os/clock.h"

#define FETCHING_NS (3600 * NS_PER_SEC)
#define SUSPECT_NS (600 * NS_PER_SEC)

/* ---- sources ---- */

static struct hf_source *find_locked(struct hf *h, const struct bucket *b, struct str name)
{
        uint64_t digest = hash_xxh3(name.p, name.n);
        for (struct hf_source *s = h->sources; s < h->sources + HF_SOURCES && s->name != NULL; s++)
                if (s->digest == digest && s->bid == b->bid && str_eq(str_of(s->name), name))
                        return s;
        return NULL;
}

static void replace(char **text, char *by)
{
        free(*text);
        *text = by;
}

static struct hf_source *add_locked(struct hf *h, const struct bucket *b, struct str name)
{
        struct hf_source *oldest = h->sources;
        char *copy = str_dup(name);
        if (copy == NULL)
                return NULL;
        for (struct hf_source *s = h->sources; s < h->sources + HF_SOURCES; s++)
                if (s->keep_ns < oldest->keep_ns)
                        oldest = s;
        replace(&oldest->name, copy);
        replace(&oldest->direct, NULL);
        oldest->bid = b->bid;
        oldest->digest = hash_xxh3(name.p, name.n);
        oldest->keep_ns = oldest->suspect_ns = 0;
        return oldest;
}

struct err *backend_hub_expect(struct backends *be, const struct bucket *b, struct str name, const struct hub_source *source)
{
        if (be == NULL || be->hf == NULL)
                return NULL; /* what is cached is still served */
        char *at = str_dup(source->at), *token = str_dup(backend__first(source->token, STR("")));
        LOCK_SCOPE(&be->hf->lock);
        struct hf_source *s = find_locked(be->hf, b, name);
        if (s == NULL && at != NULL && token != NULL)
                s = add_locked(be->hf, b, name);
        if (s == NULL || at == NULL || token == NULL) {
                free(at);
                free(token);
                return err_static(ERR_NO_MEMORY);
        }
        replace(&s->at, at);
        replace(&s->token, token);
        s->size = source->size;
        s->keep_ns = MAX(s->keep_ns, clock_mono_ns());
        return NULL;
}

static struct str hash_of(struct str name)
{
        size_t start = name.n;
        while (start > 0 && name.p[start - 1] != '/')
                start--;
        return str_skip(name, start);
}

/* Prepares the request for a stored name. *ret_direct may be empty. */
static struct err *look_up(struct hf_call *c, struct str name, struct arena *a, uint64_t *ret_size, struct str *ret_direct)
{
        struct hf *h = c->be->hf;
        if (h == NULL)
                return err_new(ERR_MISSING_BACKEND, "this node's HF_ENDPOINT or HF_TOKEN is invalid; see its log");
        LOCK_SCOPE(&h->lock);
        struct hf_source *s = find_locked(h, c->bucket, name);
        if (s == NULL)
                return err_static(ERR_NOT_FOUND);
        struct str repo = str_skip((struct str){ name.p, name.n - hash_of(name).n - 1 }, strlen(HUB_FILES));
        s->keep_ns = clock_mono_ns() + FETCHING_NS;
        c->url = hf_file_url(h, c->bucket, repo, str_of(s->at), a);
        c->token = str_arena(a, str_of(s->token));
        *ret_direct = s->direct != NULL ? str_arena(a, str_of(s->direct)) : STR("");
        *ret_size = s->size;
        return c->token.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static void remember_direct(const struct hf_call *c, struct str name)
{
        LOCK_SCOPE(&c->be->hf->lock);
        struct hf_source *s = find_locked(c->be->hf, c->bucket, name);
        if (s != NULL)
                replace(&s->direct, c->final.n > 0 ? str_dup(c->final) : NULL);
}

/* ---- verification ---- */

struct cksum_ctx *backend_hub_hash_new(struct str name, uint64_t size)
{
        return hash_of(name).n == 64 ? cksum_new(CKSUM_SHA256) : cksum_new_git_blob(size);
}

struct err *backend_hub_verify(struct backends *be, const struct bucket *b, struct str name, struct cksum_ctx *sum)
{
        char hex[CKSUM_HEX_MAX];
        cksum_final(sum, hex);
        if (str_eq(str_of(hex), hash_of(name)))
                return NULL;
        log_limited(LOG_WARN, 0, "hf://%s/" STR_FMT ": the hub sent data with the hash %s; it was discarded", b->bck.name, STR_ARG(name), hex);
        LOCK_SCOPE(&be->hf->lock);
        struct hf_source *s = find_locked(be->hf, b, name);
        if (s != NULL)
                s->suspect_ns = clock_mono_ns() + SUSPECT_NS;
        return err_new(ERR_UNAVAILABLE, "the data from the hub does not match its hash");
}

bool backend_hub_is_suspect(struct backends *be, const struct bucket *b, struct str name)
{
        if (be == NULL || be->hf == NULL)
                return false;
        LOCK_SCOPE(&be->hf->lock);
        const struct hf_source *s = find_locked(be->hf, b, name);
        return s != NULL && clock_mono_ns() < s->suspect_ns;
}

/* ---- objects ---- */

static struct err *describe(struct str name, uint64_t size, struct arena *a, struct backend_object *ret)
{
        struct pairs p = { .n = 0 };
        *ret = (struct backend_object){ .size = size, .etag = str_arena(a, hash_of(name)), .cksum = STR("") };
        pairs_add(&p, STR("ETag"), ret->etag);
        pairs_add(&p, STR("source"), STR("hf"));
        return ret->etag.p != NULL ? pairs_pack(&p, a, &ret->custom) : err_static(ERR_NO_MEMORY);
}

static struct err *head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret)
{
        struct hf_call c = { .be = be, .bucket = b };
        struct str direct = STR_NONE;
        uint64_t size = 0;
        TRY(look_up(&c, name, a, &size, &direct));
        return describe(name, size, a, ret);
}

/* The hub counts requests against a limit, so a range goes to the CDN directly for as long as its URL is valid. */
static struct err *request(struct hf_call *c, struct str name, struct str direct, struct arena *a, struct http_reply **ret)
{
        if (direct.n > 0) {
                struct hf_call shortcut = *c;
                shortcut.url = direct;
                shortcut.once = true;
                AUTO_ERR struct err *expired = hf_send(&shortcut, a, ret);
                if (expired == NULL)
                        return NULL;
        }
        struct err *e = hf_explain(c, hf_send(c, a, ret));
        if (e == NULL)
                remember_direct(c, name);
        if (err_code(e) == ERR_UNAUTHORIZED || err_code(e) == ERR_NOT_FOUND) /* the list of files has it */
                return err_recode(e, ERR_FORBIDDEN, "the hub does not give this file");
        return e;
}

static struct err *get(struct backends *be, const struct bucket *b, struct str name, const struct backend_range *range, struct arena *a,
                       struct backend_object *ret, struct http_reply **ret_body)
{
        struct hf_call c = { .be = be, .bucket = b, .method = "GET", .patient = true };
        struct http_reply *r = NULL;
        struct str direct = STR_NONE;
        uint64_t size = 0;
        TRY(look_up(&c, name, a, &size, &direct));
        if (range != NULL) {
                size = range->length;
                c.head = str_printf(a, "Range: bytes=%llu-%llu\r\n", (unsigned long long)range->offset, (unsigned long long)(range->offset + size - 1));
                if (c.head.p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        TRY(describe(name, size, a, ret));
        TRY(request(&c, name, range != NULL ? direct : STR(""), a, &r));
        int64_t length = http_reply_length(r);
        if (length < 0 || (uint64_t)length == size) {
                *ret_body = r;
                return NULL;
        }
        http_reply_close(r);
        return err_new(range != NULL ? ERR_RANGE : ERR_UNAVAILABLE, "the hub sent %lld bytes instead of %llu", (long long)length, (unsigned long long)size);
}

/* ---- buckets ---- */

static struct err *bucket_head(struct backends *be, const struct bucket *b, struct arena *a, struct str *ret_region)
{
        char text[192];
        (void)be;
        (void)a;
        *ret_region = STR("");
        for (enum hub_type type = HUB_MODELS; type < HUB_TYPES; type++) {
                struct bck known = hub_bck(type);
                if (bck_eq(&b->bck, &known))
                        return NULL;
        }
        return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" does not exist: write hf://models/ORG/REPO, hf://datasets/ORG/REPO or hf://kernels/ORG/REPO",
                       bck_text(&b->bck, text));
}

static struct err *bucket_names(struct backends *be, const struct bck *of, struct arena *a, struct str **ret, unsigned *ret_n)
{
        struct str *names = arena_alloc(a, HUB_TYPES * sizeof(*names));
        (void)be;
        if (names == NULL)
                return err_static(ERR_NO_MEMORY);
        names[0] = STR("datasets");
        names[1] = STR("kernels");
        names[2] = STR("models");
        *ret = names;
        *ret_n = of->ns_name[0] == '\0' ? HUB_TYPES : 0;
        return NULL;
}

/* flow/hub makes the listings, and flow refuses all changes. */
const struct backend_ops backend__hf = { .bucket_head = bucket_head, .bucket_names = bucket_names, .head = head, .get = get };
