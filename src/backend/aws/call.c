/* backend/aws/call.c: one signed request to a cloud that speaks S3.
 *
 * Where to: the endpoint that the bucket names, else this node's, else AWS in the bucket's region. addressing.c says whether the bucket is in the
 * host name or in the path. A bucket of another region than expected says so in its refusal: that is kept, and the
 * request goes there. An endpoint may name another node that answers, as AIStore's do: the request goes there, signed anew.
 *
 * Keys in files can be rotated, so the files are read again after every refusal that could be about them. */
#include "backend/aws/aws.h"

#include "backend/s3_call.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#define SIGNED_MAX BACKEND_S3_HEADERS_MAX
#define HOPS_MAX 4u

/* ---- regions ---- */

static struct learned *find_region(struct aws *aws, const char *bucket)
{
        for (unsigned i = 0; i < aws->nregions; i++)
                if (strcmp(aws->regions[i].bucket, bucket) == 0)
                        return &aws->regions[i];
        return NULL;
}

struct str aws_region(struct aws *aws, const char *bucket, struct arena *a)
{
        LOCK_SCOPE(&aws->lock);
        const struct learned *l = find_region(aws, bucket);
        return l != NULL ? str_arena(a, str_of(l->region)) : STR("");
}

/* True: the request was signed for another region than the refusal names. That region is remembered. */
static bool learn_region(struct aws *aws, const char *bucket, struct str signed_for, struct str region)
{
        if (region.n == 0 || region.n > S3_REGION_MAX || str_eq(region, signed_for))
                return false;
        LOCK_SCOPE(&aws->lock);
        struct learned *l = find_region(aws, bucket);
        if (l == NULL) /* of very many, one is forgotten, and told again */
                l = &aws->regions[aws->nregions < REGIONS_MAX ? aws->nregions++ : random_u64() % REGIONS_MAX];
        str_copy(l->bucket, sizeof(l->bucket), str_of(bucket));
        str_copy(l->region, sizeof(l->region), region);
        return true;
}

/* ---- where to ---- */

struct place {
        struct identity *identity; /* a reference */
        const struct profile *source; /* belongs to the identity */
        struct profile who;        /* its texts are in it, or in the arena */
        struct http_client *client;
        struct http_endpoint at;
        struct str region, path, query, host; /* host: as the header has it */
        struct aws_addressing addressing;
        bool is_amazon;
        /* The outcome of the last attempt. */
        int status;           /* 0: there was no response */
        bool unreachable;     /* the host name leads to no store */
        bool needs_host_name; /* the store refuses a bucket in the path */
};

/* Where a redirect leads: by the same client, which judges the address too, and never out of TLS. */
static struct err *move_to(struct place *p, struct str url, struct arena *a)
{
        bool tls = p->at.tls;
        struct str rest;
        TRY_WRAP(http_url_split(a, url, &p->at, &rest), "the cloud's redirect");
        if (tls && !p->at.tls)
                return err_new(ERR_FORBIDDEN, "the cloud redirects from https to " STR_FMT, STR_ARG(url));
        p->path = str_cut(&rest, '?');
        p->query = rest;
        p->host = backend__host(a, &p->at);
        return p->host.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *choose_endpoint(const struct cloud_call *c, struct arena *a, struct place *p)
{
        struct str url = str_of(c->bucket->props.extra.aws_endpoint);
        p->client = c->be->judged;
        if (url.n == 0)
                TRY(aws_client(c->be, &p->who, &p->client));
        url = backend__first(backend__first(url, p->who.endpoint), c->be->o.endpoint);
        p->is_amazon = url.n == 0;
        if (p->is_amazon)
                url = str_printf(a, "https://s3." STR_FMT ".%s", STR_ARG(p->region), aws_domain(p->region));
        if (url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        return http_endpoint_parse(url, &p->at);
}

/* Puts the bucket into the host name or the path of the endpoint. The client checks the resulting host name. */
static struct err *name_bucket(const struct cloud_call *c, struct arena *a, struct place *p)
{
        struct str key = c->key.p != NULL ? str_percent_encode(a, c->key, true) : STR("");
        const char *bucket = c->account || p->addressing.by_host ? "" : c->bucket->bck.name;
        if (p->addressing.by_host)
                p->at.host = str_printf(a, "%s." STR_FMT, c->bucket->bck.name, STR_ARG(p->at.host));
        if (key.p == NULL || p->at.host.p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->path = str_printf(a, STR_FMT "%s%s%s" STR_FMT, STR_ARG(p->at.base), bucket[0] ? "/" : "", bucket, c->key.p != NULL || (!bucket[0] && p->at.base.n == 0) ? "/" : "",
                             STR_ARG(key));
        p->query = c->query;
        p->host = backend__host(a, &p->at);
        return p->path.p != NULL && p->host.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static const struct profile *find_profile(const struct identity *id, struct str name)
{
        return name.n > 0 ? profiles_find(&id->files, name) : &id->own;
}

/* If the profile is missing or unusable, the files may have been corrected since they were read. */
static struct err *choose_profile(struct backends *be, struct str name, struct place *p)
{
        bool changed;
        p->identity = aws_identity(be->aws);
        p->source = find_profile(p->identity, name);
        AUTO_ERR struct err *unusable = p->source != NULL ? aws_check_profile(&be->o, p->identity, p->source) : NULL;
        if (p->source != NULL && unusable == NULL)
                return NULL;
        struct err *e = aws_renew(be->aws, &be->o, NULL, &changed);
        if (e != NULL)
                return err_recode(e, ERR_INVALID, "this node's AWS configuration cannot be used");
        aws_identity_end(be->aws, p->identity);
        p->identity = aws_identity(be->aws);
        p->source = find_profile(p->identity, name);
        return p->source != NULL ? NULL : err_new(ERR_INVALID, "there is no profile \"" STR_FMT "\" on this node", STR_ARG(name));
}

struct err *aws_is_amazon(struct backends *be, const struct bucket *b, bool *ret)
{
        struct place p = { .identity = NULL };
        struct err *e = choose_profile(be, str_of(b->props.extra.aws_profile), &p);
        *ret = e == NULL && b->props.extra.aws_endpoint[0] == '\0' && p.source->endpoint.n == 0 &&
               be->o.endpoint.n == 0;
        aws_identity_end(be->aws, p.identity);
        return e;
}

static struct err *choose_place(const struct cloud_call *c, struct arena *a, struct place *p)
{
        const struct bucket_props *props = &c->bucket->props;
        struct str profile = str_of(props->extra.aws_profile);
        ASSERT(c->bucket != NULL); /* also for the account: its bucket has a provider only */
        if (c->bucket->bck.ns_uuid[0] != '\0' || (!c->is_signed && !aws_knows(c->be->aws)))
                return err_new(ERR_MISSING_BACKEND, "%s backend is missing in the cluster configuration", provider_name(c->bucket->bck.provider));
        TRY(choose_profile(c->be, profile, p));
        p->who = *p->source;
        if (!c->is_signed)
                TRY(aws_keys(c->be, p->identity, p->source, a, &p->who));
        p->region = c->account ? STR("") : aws_region(c->be->aws, c->bucket->bck.name, a);
        p->region = backend__first(backend__first(p->region, str_of(props->extra.aws_region)), backend__first(p->who.region, STR("us-east-1")));
        TRY(choose_endpoint(c, a, p));
        if (str_ends(str_of(c->bucket->bck.name), STR("--x-s3")))
                return err_new(ERR_UNSUPPORTED, "%s: S3 directory buckets are not supported", c->bucket->bck.name);
        TRY(aws_addressing_choose(c, &p->who, &p->at, p->is_amazon, &p->addressing));
        return name_bucket(c, a, p);
}

/* ---- one try ---- */

/* The cloud compares what arrives with this, so that no byte is changed on the way. TLS sees to that by itself, and a content need not be read twice. */
static struct err *digest_body(const struct cloud_call *c, bool tls, struct arena *a, struct str *ret)
{
        char hex[CKSUM_HEX_MAX];
        if (ret->n > 0)
                return NULL; /* of a try before */
        if (tls && c->source != NULL) {
                *ret = STR("UNSIGNED-PAYLOAD");
                return NULL;
        }
        TRY(cloud_digest(c, CKSUM_SHA256, hex));
        *ret = str_arena(a, str_of(hex));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *sign(const struct cloud_call *c, const struct place *p, struct str digest, struct arena *a, struct buf *head)
{
        struct http_header h[SIGNED_MAX + 3] = { { STR("host"), p->host } };
        unsigned n = 1;
        ASSERT(c->nheaders <= SIGNED_MAX);
        for (unsigned i = 0; i < c->nheaders; i++)
                h[n++] = c->headers[i];
        if (c->bucket->props.extra.requester_pays)
                h[n++] = (struct http_header){ STR("x-amz-request-payer"), STR("requester") };
        if (p->who.session_token.n > 0)
                h[n++] = (struct http_header){ STR("x-amz-security-token"), p->who.session_token };
        for (unsigned i = 1; i < n; i++) /* not the first: the client writes it */
                buf_printf(head, STR_FMT ": " STR_FMT "\r\n", STR_ARG(h[i].name), STR_ARG(h[i].value));
        if (c->accept_gzip) /* not signed: Google and proxies rewrite this header */
                buf_adds(head, STR("Accept-Encoding: gzip\r\n"));
        if (p->who.access_key.n == 0) /* a public bucket */
                return buf_err(head);
        struct s3_sig_signer s = { .access_key = p->who.access_key, .secret = p->who.secret_key, .region = p->region,
                                   .keys = c->be->aws->keys };
        struct s3_sig_request rq = { .method = str_of(c->method), .path = p->path, .query = p->query, .headers = h,
                                     .nheaders = n };
        return s3_sig_authorize(&s, &rq, digest, date_now_ns() / NS_PER_SEC, a, head, NULL);
}

/* What a refusal says of itself. */
struct refusal {
        struct str code, message, region;
};

/* MinIO responds with 404 and such a code if the key of an existing object is missing. */
static bool is_about_kms(struct str code)
{
        return str_starts(code, STR("kms:"));
}

static void read_refusal(struct http_reply *r, struct arena *a, struct refusal *ret)
{
        static const struct xml_limits limits = { 64 * 1024, 8, 200 };
        AUTO_BUF struct buf text = BUF_INIT;
        const struct xml_node *root;
        *ret = (struct refusal){ .region = str_arena(a, http_reply_header(r, STR("x-amz-bucket-region"))) };
        struct err *e = http_reply_read_all(r, limits.bytes, &text);
        if (e == NULL)
                e = xml_parse(a, str_arena(a, buf_str(&text)), &limits, &root);
        if (e == NULL) {
                ret->code = xml_child_text(root, "Code");
                ret->message = xml_child_text(root, "Message");
                ret->region = backend__first(ret->region, xml_child_text(root, "Region"));
        }
        err_free(e); /* a HEAD has no document, and others may say it otherwise */
        struct str minio = http_reply_header(r, STR("x-minio-error-code"));
        if (ret->code.n == 0 && is_about_kms(minio)) {
                ret->code = str_arena(a, minio);
                ret->message = backend__unquote(str_arena(a, http_reply_header(r, STR("x-minio-error-desc"))));
        }
}

static struct err *refused(const struct cloud_call *c, int status, const struct refusal *r)
{
        char text[192];
        bck_text(&c->bucket->bck, text);
        if (status == 404 && is_about_kms(r->code))
                return cloud_refusal(c, ERR_FORBIDDEN, "the cloud", status, r->code, backend__first(r->message, STR("check the store's KMS key")));
        if (status == 404 && c->key.p != NULL && !str_eq(r->code, STR("NoSuchBucket")))
                return err_static(ERR_NOT_FOUND);
        if (status == 301)
                return cloud_refusal(c, ERR_INVALID, "the cloud", status, r->code, STR("set the bucket's region or endpoint"));
        if (status == 404)
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" does not exist", text);
        if (status == 501 && !c->is_plain_s3) /* as from R2 for tags and ACLs: another attempt would not help */
                return cloud_refusal(c, ERR_NOT_IMPLEMENTED, "the cloud", status, r->code, r->message);
        if (aws_addressing_is_refused(r->code, r->message)) /* Alibaba's 403 is not about the credentials */
                return cloud_refusal(c, ERR_INVALID, "the cloud", status, r->code, r->message);
        return cloud_refusal(c, cloud_code(status), "the cloud", status, r->code, r->message);
}

/* True: the refusal could be about the keys, and there are other keys now. The refusal of a HEAD has no code. */
static bool renewed(const struct cloud_call *c, const struct place *p, int status, const struct refusal *why)
{
        static const char *const codes[] = { "ExpiredToken", "InvalidToken", "InvalidAccessKeyId", "TokenRefreshRequired" };
        bool certain = false, changed = false;
        if (status != 400 && status != 401 && status != 403)
                return false;
        for (size_t i = 0; i < ARRAY_LEN(codes); i++)
                certain |= str_eq(why->code, str_of(codes[i]));
        log_err(LOG_WARN, LOG_FOLDER, aws_renew(c->be->aws, &c->be->o, p->identity, &changed), "cannot read the AWS configuration again");
        return aws_keys_refused(c->be->aws, p->source, &p->who, certain) || changed;
}

/* *ret_next: where a redirect leads, if the answer is one. */
static struct err *send_to(const struct cloud_call *c, struct place *p, struct arena *a, struct str *digest,
                           struct cloud_again *ret_again, struct str *ret_next, struct http_reply **ret)
{
        AUTO_BUF struct buf head = BUF_INIT;
        struct refusal why;
        *ret_next = STR_NONE;
        TRY(digest_body(c, p->at.tls, a, digest));
        TRY(sign(c, p, *digest, a, &head));
        struct cloud_try t = { p->client, p->at, p->path, p->query, buf_str(&head), &p->unreachable };
        p->status = 0;
        TRY(cloud_exchange(c, &t, a, ret_again, ret));
        int status = p->status = http_reply_status(*ret);
        if (c->ret_status != NULL)
                *c->ret_status = status;
        if (status >= 200 && status < 300)
                return NULL;
        if (http_is_redirect(status))
                *ret_next = str_arena(a, http_reply_header(*ret, STR("Location")));
        read_refusal(*ret, a, &why);
        if (c->ret_status != NULL && status == 404 && is_about_kms(why.code)) /* callers take 404 for a missing object */
                *c->ret_status = 403;
        p->needs_host_name = !p->addressing.by_host && !c->account && aws_addressing_is_refused(why.code, why.message);
        /* Without TLS, a proxy reports a name that it cannot resolve in a response of its own. */
        p->unreachable = (status == 502 || status == 503) && why.code.n == 0 && !p->at.tls && p->client != c->be->judged &&
                         http_proxy_of(&c->be->proxies, &p->at) != NULL;
        if (c->condition != NULL)
                c->condition->unsupported = status == 501 || str_eq(why.code, STR("NotImplemented"));
        *ret_again = cloud_patience(*ret);
        http_reply_close(*ret);
        /* Another change of the object was faster. The same guard would only fail again. */
        if (status == 409 && c->condition != NULL && c->condition->wanted.guard &&
            str_eq(why.code, STR("ConditionalRequestConflict"))) {
                c->condition->conflict = true;
                return err_static(ERR_PRECONDITION);
        }
        ret_again->again |= renewed(c, p, status, &why) ||
                            (!c->account && status < 404 &&
                             learn_region(c->be->aws, c->bucket->bck.name, p->region, why.region));
        return refused(c, status, &why);
}

static struct err *follow_redirects(const struct cloud_call *c, struct place *p, struct arena *a, struct str *digest,
                                    struct cloud_again *ret_again, struct http_reply **ret)
{
        for (unsigned hop = 0;; hop++) {
                struct str next;
                struct err *e = send_to(c, p, a, digest, ret_again, &next, ret);
                if (hop > 0) /* the bucket's own host has responded */
                        p->unreachable = false;
                if (e == NULL || ret_again->again || next.n == 0 || hop == HOPS_MAX)
                        return e;
                err_free(e);
                TRY(move_to(p, next, a));
        }
}

/* Takes e, the refusal of a HEAD, which has no code. A listing shows whether the path was the cause. */
static struct err *ask_for_reason(const struct cloud_call *head, struct place *p, struct arena *a, struct err *e)
{
        const struct cloud_call c = { .be = head->be,
                                      .bucket = head->bucket,
                                      .method = "GET",
                                      .query = STR("list-type=2&max-keys=1") };
        struct place listing = *p;
        struct cloud_again again;
        struct http_reply *r;
        struct str digest = STR_NONE, next;
        struct err *reason = name_bucket(&c, a, &listing);
        if (reason == NULL)
                reason = send_to(&c, &listing, a, &digest, &again, &next, &r);
        if (reason == NULL)
                http_reply_close(r);
        p->needs_host_name = listing.needs_host_name;
        return p->needs_host_name ? err_first(reason, e) : err_first(e, reason);
}

static struct err *send_in_style(const struct cloud_call *c, struct place *p, struct arena *a, struct str *digest,
                                 struct cloud_again *ret_again, struct http_reply **ret)
{
        struct err *e = follow_redirects(c, p, a, digest, ret_again, ret);
        /* Objects are often refused for other reasons, so their HEADs get a second request only in a fallback. */
        bool is_unexplained = strcmp(c->method, "HEAD") == 0 && !c->account &&
                              (c->key.p == NULL || p->addressing.key != 0);
        if (is_unexplained && !p->addressing.by_host && !p->is_amazon &&
            (p->status == 400 || p->status == 403) && !ret_again->again)
                return ask_for_reason(c, p, a, e);
        return e;
}

/* Repeats a request with the bucket in the path. Takes by_host, the error of the attempt with the host name. */
static struct err *fall_back(const struct cloud_call *c, struct place *p, struct arena *a, struct str *digest, struct err *by_host,
                             struct cloud_again *again, struct http_reply **ret)
{
        const struct cloud_again first = *again;
        p->addressing.by_host = p->unreachable = false;
        p->status = 0;
        struct err *e = choose_endpoint(c, a, p);
        if (e == NULL)
                e = name_bucket(c, a, p);
        if (e == NULL)
                e = send_in_style(c, p, a, digest, again, ret);
        if (p->needs_host_name) {
                *again = first;
                return err_first(err_wrap(by_host, "the store requires the bucket in the host name"), e);
        }
        err_free(by_host);
        if (p->status != 0 && p->status != 400 && p->status != 403 && p->status < 500) /* a HEAD may be refused for its path */
                aws_addressing_learn(c->be->aws, &p->addressing);
        return e;
}

static struct err *send_from(const struct cloud_call *c, struct place *p, struct arena *a, struct str *digest,
                             struct cloud_again *ret_again, struct http_reply **ret)
{
        bool was_unanswered = c->ret_unanswered != NULL && *c->ret_unanswered;
        struct err *e = send_in_style(c, p, a, digest, ret_again, ret);
        if (p->addressing.key != 0 && p->unreachable && !ret_again->silent && err_code(e) != ERR_CANCELLED) {
                if (c->ret_unanswered != NULL && p->status == 0) /* nothing was sent */
                        *c->ret_unanswered = was_unanswered;
                return fall_back(c, p, a, digest, e, ret_again, ret);
        }
        if (p->status != 0)
                aws_addressing_learn(c->be->aws, &p->addressing);
        return p->needs_host_name ? err_wrap(e, "%s", aws_addressing_hint(c)) : e;
}

static struct err *send_once(const struct cloud_call *c, void *digest, struct arena *a,
                             struct cloud_again *ret_again, struct http_reply **ret)
{
        struct place p = { .identity = NULL };
        struct err *e = choose_place(c, a, &p);
        if (e == NULL)
                e = send_from(c, &p, a, digest, ret_again, ret);
        aws_identity_end(c->be->aws, p.identity);
        return e;
}

struct err *aws_send(const struct cloud_call *c, struct arena *a, struct http_reply **ret)
{
        struct str digest = STR_NONE;
        return cloud_send(c, send_once, &digest, a, ret);
}

struct err *aws_ask(const struct cloud_call *c, struct arena *a, const char *root,
                    const struct xml_node **ret, struct http_reply **ret_reply)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call with = *c;
        with.root = root;
        with.ret_xml = ret;
        TRY(aws_send(&with, a, &r));
        if (ret_reply != NULL) {
                *ret_reply = r;
                r = NULL;
        }
        return NULL;
}

struct err *backend_s3_call(struct backends *be, const struct bucket *b, const struct backend_s3_call *rq, struct arena *a,
                            struct http_reply **ret)
{
        const struct cloud_call c = { .be = be,
                                      .bucket = b,
                                      .method = rq->method,
                                      .key = rq->key,
                                      .query = rq->query,
                                      .headers = rq->headers,
                                      .nheaders = rq->nheaders,
                                      .body = rq->body,
                                      .source = rq->source,
                                      .offset = rq->offset,
                                      .length = rq->length,
                                      .root = rq->root,
                                      .ret_xml = rq->ret_xml,
                                      .ret_status = rq->ret_status,
                                      .ret_unanswered = rq->ret_unanswered,
                                      .accept_gzip = rq->accept_gzip,
                                      .is_plain_s3 = true,
                                      .account = b->bck.name[0] == '\0' };
        struct str digest = rq->source != NULL ? STR("UNSIGNED-PAYLOAD") : STR_NONE;
        struct cloud_again unused = { .again = false };
        bool changed;
        if (!aws_knows(be->aws)) /* the files may have been created since the start */
                TRY(aws_renew(be->aws, &be->o, NULL, &changed));
        return rq->once ? send_once(&c, &digest, a, &unused, ret) : cloud_send(&c, send_once, &digest, a, ret);
}

struct err *backend_s3_region(struct backends *be, const struct bucket *b, struct arena *a,
                              struct str *ret)
{
        struct place p = { .identity = NULL };
        struct err *e = choose_place(&(struct cloud_call){ .be = be, .bucket = b }, a, &p);
        if (e == NULL)
                *ret = str_arena(a, p.region);
        aws_identity_end(be->aws, p.identity);
        return e;
}

/* ---- requests of others ---- */

struct foreign_body {
        const struct backend_signed *of;
        bool failed; /* the error is its sender's */
};

static struct err *read_foreign(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct foreign_body *b = arg;
        struct err *e = b->of->read(b->of->arg, p, n, ret_n);
        b->failed = e != NULL;
        return e;
}

static struct err *send_foreign(const struct place *p, const struct backend_signed *rq, struct arena *a, struct http_reply **ret)
{
        struct foreign_body body = { .of = rq };
        struct http_client_request out = { .method = rq->method, .endpoint = p->at, .head = rq->head, .body = rq->body, .target = p->path, .own_agent = true };
        if (rq->query.n > 0)
                out.target = str_printf(a, STR_FMT "?" STR_FMT, STR_ARG(p->path), STR_ARG(rq->query));
        if (rq->read != NULL) {
                out.body_read = read_foreign;
                out.body_arg = &body;
                out.body_length = (int64_t)rq->length;
                out.expect_continue = true; /* most refusals need no body */
        }
        if (out.target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = http_client_send(p->client, &out, ret);
        enum err_code code = err_code(e);
        if (!body.failed && (code == ERR_IO || code == ERR_TIMEOUT || code == ERR_CLOSED))
                return err_recode(e, ERR_UNAVAILABLE, "the cloud at " STR_FMT " does not respond", STR_ARG(p->at.host));
        return e;
}

struct err *aws_pass(struct backends *be, const struct bucket *b, const struct backend_signed *rq, struct arena *a, struct http_reply **ret)
{
        const struct cloud_call c = { .be = be, .bucket = b, .method = rq->method, .key = rq->key, .is_signed = true, .signed_style = rq->style };
        struct place p = { .identity = NULL };
        if (rq->style.n > 0 && !str_eq(rq->style, STR("path")) && !str_eq(rq->style, STR("virtual-hosted")))
                return err_new(ERR_INVALID, "unknown style \"" STR_FMT "\" of a signed request: expecting path or virtual-hosted", STR_ARG(rq->style));
        TRY(cloud_check_enabled(be, b));
        TRY(cloud_pace(be, b, rq->method, &(int64_t){ 0 }));
        TRY(cloud_check_fence(true));
        struct err *e = choose_place(&c, a, &p);
        if (e == NULL) {
                e = send_foreign(&p, rq, a, ret);
                cloud_note_change();
        }
        aws_identity_end(be->aws, p.identity);
        return e;
}
