/* flow/hub/documents.c: the hub's responses about repositories, stored as small objects (docs/format/hub.md).
 *
 * Only the owner of a document's name asks the hub, under the name's claim, so the cluster asks once however many clients
 * wait. If the hub fails, the stored document is returned, and its age tells the caller so. If the hub refuses, the stored
 * document is erased. A refusal is remembered for a moment and never stored, because anybody can cause one.
 *
 *   POST /data/hub/document?bid&name=REPO&kind&what&age&brief&offline&pinned, with the seed → a document as it is stored */
#include "flow/hub/priv.h"

#include "base/err_wait.h"
#include "base/log_limit.h"
#include "flow/cloud/fill.h"
#include "flow/cloud/copy.h"
#include "flow/own/claim.h"
#include "os/date.h"

#define AHEAD_MAX_NS (900 * NS_PER_SEC) /* a later date was written by a wrong clock */
#define FORMAT 1u
#define HEADER_BYTES 9u
#define TOKEN_HEADER "Orlop-Hub-Token"
#define CLAIM_WAIT_NS (120 * NS_PER_SEC)
#define CALL_NS (600 * NS_PER_SEC) /* a large file from the hub */
#define MOMENT_NS (2 * NS_PER_SEC) /* for which a failure or a refusal stands */

/* ---- other nodes ---- */

bool hub__is_self(const struct snapshot *s, const struct cluster_member *m)
{
        return strcmp(m->id, s->member_id) == 0;
}

struct str hub__token_of(const struct rpc_req *rq)
{
        return http_req_header(rq->http, STR(TOKEN_HEADER));
}

struct err *hub__call(struct node *n, const struct cluster_member *m, struct rpc_args args, struct str token, struct str body, struct buf *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, head = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(m);
        bool answered = false;
        if (token.n > 0)
                buf_printf(&head, TOKEN_HEADER ": " STR_FMT "\r\n", STR_ARG(token));
        TRY(buf_err(&head));
        struct rpc_request rq = { .head = buf_str(&head), .body = body.n > 0 ? body : STR(""),
                                  .deadline_ns = clock_mono_ns() + CALL_NS, .idle_timeout_ns = CALL_NS,
                                  .max = HUB_DOCUMENT_MAX + HEADER_BYTES, .ret_answered = &answered };
        TRY(flow__prepare(n, args, &target, &rq));
        struct err *e = rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, ret);
        /* Every call can be repeated, and the next owner can ask the hub. */
        return answered || e == NULL ? e : err_recode(e, ERR_NOT_OWNER, "target %s cannot be reached", m->id);
}

bool hub__again(int64_t *deadline, struct err **e)
{
        if (err_code(*e) == ERR_CONFLICT)
                *e = err_recode(*e, ERR_NOT_OWNER, "the cached object has changed");
        return flow__ask_again(deadline, e);
}

/* ---- the stored form ---- */

static struct str name_of(const struct hub_request *rq, struct arena *a)
{
        static const char *const kinds[] = { [HUB_KIND_ACCESS] = "@access/", [HUB_KIND_REVISION] = HUB_REVISIONS, [HUB_KIND_TREE] = "@tree/",
                                             [HUB_KIND_API] = "@api/", [HUB_KIND_FILE] = "@file/", [HUB_KIND_PUBLISHER] = "@organization/" };
        struct str what = rq->kind == HUB_KIND_ACCESS ? rq->token : rq->what;
        char hex[CKSUM_HEX_MAX];
        if (rq->kind == HUB_KIND_ACCESS || rq->kind == HUB_KIND_API || rq->kind == HUB_KIND_FILE) {
                cksum_of(CKSUM_SHA256, what.n > 0 ? what.p : "", what.n, hex);
                what = str_of(hex);
        }
        what = str_percent_encode(a, what, false);
        return what.p != NULL ? str_printf(a, HUB_DOCUMENTS STR_FMT "%s" STR_FMT, STR_ARG(rq->repo), kinds[rq->kind], STR_ARG(what)) : what;
}

/* d null: the form of an erased document. */
static void encode(const struct hub_document *d, struct buf *ret)
{
        buf_addc(ret, FORMAT);
        buf_add_u64(ret, d != NULL ? (uint64_t)d->checked_ns : 0);
        if (d != NULL)
                buf_adds(ret, buf_str(&d->body));
}

/* NOT_FOUND: it is erased. */
static struct err *decode(enum hub_kind kind, struct str bytes, struct hub_document **ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct buf_reader r = buf_reader_of(bytes);
        unsigned format = buf_get_u8(&r);
        uint64_t checked = buf_get_u64(&r);
        if (r.bad || format != FORMAT || checked > HUB_FOREVER)
                return err_new(ERR_MALFORMED, "a stored document of the hub has an unknown format");
        if (checked == 0)
                return err_static(ERR_NOT_FOUND);
        buf_adds(&body, str_skip(bytes, HEADER_BYTES));
        return hub__document_new(kind, (int64_t)checked, &body, ret);
}

static struct err *read_stored(struct node *n, const struct bucket *b, struct str name, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        struct flow_object o;
        arena_init(&a, 1024, 0);
        TRY(flow_open(n, b, name, FLOW_OPEN(.stored = true, .unaliased = true, .cached = true), &a, &o));
        size_t size = (size_t)o.meta.size;
        char *p = buf_reserve(ret, size + 1);
        struct err *e = p == NULL ? buf_err(ret) : size > 0 ? flow_object_read(&o, 0, p, size) : NULL;
        if (e == NULL)
                ret->n = size;
        if (o.content != NULL)
                content_touch(o.content);
        flow_object_close(&o);
        return e;
}

/* *ret stays null if there is none, or it is damaged. */
static struct err *load(struct node *n, const struct bucket *b, struct str name, enum hub_kind kind, struct hub_document **ret)
{
        AUTO_BUF struct buf bytes = BUF_INIT;
        struct err *e = read_stored(n, b, name, &bytes);
        if (e == NULL)
                e = decode(kind, buf_str(&bytes), ret);
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_CORRUPT && err_code(e) != ERR_MALFORMED)
                return e;
        err_free(e);
        return NULL;
}

static struct err *save(struct node *n, const struct bucket *b, struct str name, const struct hub_document *d)
{
        AUTO_BUF struct buf bytes = BUF_INIT;
        encode(d, &bytes);
        TRY(buf_err(&bytes));
        return flow__fill_from((struct cache_fill){ n, b, name, .replaces = true }, flow__memory_source(buf_str(&bytes)));
}

/* ---- at the owner ---- */

/* Takes the reference. */
static struct err *use(struct hub_document *d, struct hub_document **ret)
{
        if (d->code == ERR_NONE) {
                *ret = d;
                return NULL;
        }
        struct err *e = err_with_wait(err_new(d->code, "%s", d->text), d->wait_s);
        hub__document_unref(d);
        return e;
}

static int64_t moment_end(const struct hub_ask *ask)
{
        return clock_mono_ns() + MIN(ask->max_age_ns, MOMENT_NS);
}

static void remember_error(struct node *n, const struct bucket *b, struct str name, const struct hub_ask *ask, const struct err *e)
{
        AUTO_BUF struct buf none = BUF_INIT;
        AUTO_DOCUMENT struct hub_document *d = NULL;
        AUTO_ERR struct err *full = hub__document_new(HUB_KIND_ACCESS, 0, &none, &d);
        if (full == NULL) {
                d->code = e->code;
                d->wait_s = err_wait_s(e);
                d->until_ns = e->code == ERR_TOO_LARGE ? HUB_FOREVER : moment_end(ask);
                err_text(e, d->text, sizeof(d->text));
        }
        hub__remember(n, b, name, d);
}

static struct err *fetch(struct node *n, const struct bucket *b, const struct hub_ask *ask, bool brief, struct hub_document **ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct hub_request rq = ask->request;
        rq.brief |= brief;
        body.limit = HUB_DOCUMENT_MAX;
        buf_adds(&body, ask->seed);
        if (body.n == 0)
                TRY(backend_hub_get(n->backends, b, &rq, &body));
        struct err *e = hub__document_new(rq.kind, date_now_ns(), &body, ret);
        return err_code(e) == ERR_MALFORMED ? err_recode(e, ERR_UNAVAILABLE, "the response is not valid for the hub's API") : e;
}

/* Whether the error says that the document no longer holds. Who may read the others is decided by HUB_KIND_ACCESS alone. */
static bool is_refusal(enum hub_kind kind, enum err_code code)
{
        return kind == HUB_KIND_ACCESS ? code == ERR_UNAUTHORIZED || code == ERR_FORBIDDEN : code == ERR_NOT_FOUND;
}

static struct err *revalidate(struct node *n, const struct bucket *b, struct str name, const struct hub_ask *ask, struct hub_document **d)
{
        struct hub_document *fresh = NULL;
        struct err *e = fetch(n, b, ask, *d != NULL, &fresh);
        if (e == NULL) {
                log_err_limited(LOG_WARN, LOG_FOLDER, save(n, b, name, fresh), "a response of the hub could not be cached");
                hub__document_unref(*d);
                *d = fresh;
                return NULL;
        }
        if (e->code == ERR_ACCESS && !ask->pinned) /* unlike an outage, an expired token does not pass by itself */
                return e;
        bool refused = is_refusal(ask->request.kind, e->code);
        if ((!refused || ask->pinned) && *d != NULL) {
                log_err(LOG_DEBUG, LOG_FOLDER, e, "using the cached " STR_FMT, STR_ARG(name));
                (*d)->until_ns = moment_end(ask);
                return NULL;
        }
        if (*d != NULL)
                log_err(LOG_WARN, LOG_FOLDER, save(n, b, name, NULL), "an outdated response of the hub could not be erased");
        /* Those who wait for the claim would each repeat the same failure. */
        if (refused || e->code == ERR_TOO_LARGE || (!ask->request.brief && (e->code == ERR_UNAVAILABLE || e->code == ERR_RATE_LIMIT)))
                remember_error(n, b, name, ask, e);
        return e;
}

static struct err *get_claimed(struct node *n, const struct bucket *b, struct str name, const struct hub_ask *ask, int64_t since_ns,
                               struct hub_document **ret)
{
        struct hub_document *known = ask->offline ? NULL : hub__recall(n, b, name, since_ns);
        if (known != NULL)
                return use(known, ret);
        AUTO_DOCUMENT struct hub_document *d = NULL;
        TRY(load(n, b, name, ask->request.kind, &d));
        if (d == NULL && ask->offline)
                return err_new(ERR_NOT_FOUND, STR_FMT " is not cached", STR_ARG(ask->request.repo));
        if (d == NULL || ((d->checked_ns < since_ns || d->checked_ns > date_now_ns() + AHEAD_MAX_NS) && !ask->offline))
                TRY(revalidate(n, b, name, ask, &d));
        hub__remember(n, b, name, d);
        *ret = d;
        d = NULL;
        return NULL;
}

static struct err *get_owned(struct node *n, const struct bucket *b, struct str name, const struct hub_ask *ask, struct hub_document **ret)
{
        int64_t since = date_now_ns() - ask->max_age_ns;
        struct flow_claim claim;
        TRY(flow__check_owner(n, b, name));
        TRY(flow__claim(n, b->bid | BID_CLOUD, name, clock_mono_ns() + CLAIM_WAIT_NS, &claim));
        struct err *e = get_claimed(n, b, name, ask, since, ret);
        flow__unclaim(n, &claim);
        return e;
}

/* The body is the seed. */
struct document_args {
        uint64_t bid;
        struct hub_ask ask;
};
static const struct rpc_field fields[] = {
        { RPC_FIELD(struct document_args, "bid", bid) },
        { RPC_FIELD(struct document_args, "name", ask.request.repo) },
        { RPC_FIELD(struct document_args, "kind", ask.request.kind) },
        { RPC_FIELD(struct document_args, "age", ask.max_age_ns) },
        { RPC_FIELD(struct document_args, "brief", ask.request.brief) },
        { RPC_FIELD(struct document_args, "offline", ask.offline) },
        { RPC_FIELD(struct document_args, "pinned", ask.pinned) },
        { RPC_FIELD(struct document_args, "what", ask.request.what) },
        { .key = NULL },
};
const struct rpc_spec hub__document_spec = {
        RPC_SPEC("POST", "/data/hub/document", struct document_args, fields),
        .repeat = RPC_REPEATABLE,
};

struct err *hub__serve_document(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_DOCUMENT struct hub_document *d = NULL;
        AUTO_BUF struct buf bytes = BUF_INIT;
        const struct bucket *b;
        struct document_args q;
        TRY(RPC_READ(rq, &hub__document_spec, &q));
        TRY(flow__peer_bucket(rq->ctx, q.bid, &s, &b));
        struct hub_ask ask = q.ask;
        if (!bck_is_hub(&b->bck) || ask.request.kind >= HUB_KIND_COUNT || ask.max_age_ns > HUB_FOREVER || !hub_is_repo(ask.request.repo))
                return err_new(ERR_MALFORMED, "invalid request for a document of the hub");
        ask.request.token = hub__token_of(rq);
        TRY(http_req_read_all(rq->http, HUB_DOCUMENT_MAX, &ask.seed));
        struct str name = name_of(&ask.request, rq->http->arena);
        if (name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(get_owned(rq->ctx, b, name, &ask, &d));
        encode(d, &bytes);
        TRY(buf_err(&bytes));
        return rpc_reply_bytes(rq, buf_str(&bytes));
}

/* ---- on any node ---- */

static struct err *get_once(struct node *n, const struct bucket *b, struct str name, const struct hub_ask *ask, struct hub_document **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf bytes = BUF_INIT;
        const struct hub_request *rq = &ask->request;
        const struct cluster_member *owner;
        TRY(flow__owner_of(s, b, name, &owner));
        if (hub__is_self(s, owner))
                return get_owned(n, b, name, ask, ret);
        const struct document_args q = { b->bid, *ask };
        TRY(hub__call(n, owner, RPC_ARGS(&hub__document_spec, &q), rq->token, ask->seed, &bytes));
        TRY(decode(rq->kind, buf_str(&bytes), ret));
        hub__remember(n, b, name, *ret);
        return NULL;
}

struct err *hub__document(struct node *n, const struct bucket *b, const struct hub_ask *ask, struct hub_document **ret)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct str name = name_of(&ask->request, &a);
        if (name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        AUTO_DOCUMENT struct hub_document *known = hub__recall(n, b, name, date_now_ns() - ask->max_age_ns);
        if (known != NULL && (known->code == ERR_NONE || !ask->offline)) {
                struct hub_document *taken = known;
                known = NULL;
                return use(taken, ret);
        }
        int64_t deadline = 0;
        struct err *e;
        do
                e = get_once(n, b, name, ask, ret);
        while (hub__again(&deadline, &e));
        return e;
}
