/* api/page_routes.c: /v1/pages, which carries many PUTs in one request (docs/format/pages.md).
 *
 * Each PUT is a member: a request without a connection, which dispatch.c judges, counts and handles like any other.
 * POST only locates its members. PUT also gives them their data, which waits in memory until the members commit together.
 * Without spare memory, a member is stored as its data arrives. If the body ends early, the waiting members fail. */
#include "api/page_routes.h"

#include "api/request/ask.h"
#include "api/request/audit.h"
#include "api/request/author.h"
#include "api/request/body.h"
#include "api/request/placement.h"
#include "api/request/rates.h"
#include "api/request/redirect.h"
#include "api/request/reply.h"
#include "flow/object/page.h"
#include "flow/object/put_page.h"
#include "net/http_sequence.h"
#include "os/clock.h"
#include "os/crew.h"

#define LOCATED_MAX 512u
#define LOCATED_COST 8192u               /* for a member's response and its audit record */
#define MEMBER_COST ((size_t)64 << 10)   /* for a member that waits, without its data */
#define IN_MEMORY_MAX ((int64_t)2 << 20) /* of a member's data */
#define SINGLE_THREADS 8u                /* for the members that the page has left out */
#define SINGLES_NS                                                                                 \
        (20 * NS_PER_SEC) /* for all of these, because the client hears nothing meanwhile */

struct member {
        struct http_sequence_head in;
        struct arena arena;
        struct http_req rq;
        struct http_resp rs;
        struct api_req *r;
        unsigned index;
        uint64_t left; /* bytes of the member's data */
};

/* In the arena of its request, and owned by the worker that has the request. */
struct page {
        struct api_req *r;
        api_handler_fn *dispatch;
        struct str *responses; /* of all members so far */
        unsigned count, max;
        struct api_part *last;
        struct member *current; /* the member that is arriving, or null */
        struct member *waiting[FLOW_PAGE_MAX];
        unsigned nwaiting;
        bool lacks_memory; /* a response or an audit record is lost */
};

/* ---- one member ---- */

static void member_free(struct member *m)
{
        if (m == NULL)
                return;
        http_resp_reset(&m->rs);
        buf_fini(&m->rs.head);
        http_budget_release(&m->rq.charge);
        arena_fini(&m->arena);
        buf_fini(&m->in.text);
        free(m);
}

/* A redirect signs no header, so a member can have none that says who asks, or under which condition. */
static struct err *check_member(const struct http_head *h)
{
        static const char *const allowed[] = { "Host", "Content-Length", "Ais-Checksum-Type",
                                               "Ais-Checksum-Value", "Ais-Custom-Md" };
        if (h->method != HTTP_PUT || !str_starts(h->path, STR("/v1/objects/")))
                return err_new(ERR_MALFORMED, "a page can only have PUTs of objects");
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++) {
                size_t i = 0;
                while (i < ARRAY_LEN(allowed) && !str_eq_nocase(x->name, str_of(allowed[i])))
                        i++;
                if (i == ARRAY_LEN(allowed))
                        return err_new(ERR_MALFORMED,
                                       "a PUT in a page cannot have the header " STR_FMT,
                                       STR_ARG(x->name));
        }
        return NULL;
}

/* A gateway asks for a relay whenever it does not know the owner, but it can pass a page on. */
static struct err *inherit_headers(struct http_req *rq, const struct http_req *outer)
{
        const struct http_head *h = outer->head;
        bool drops_relay = api__is_forwarded(outer);
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++)
                if (!(drops_relay && str_eq_nocase(x->name, STR("Orlop-Relay"))) &&
                    !http_req_add_header(rq, x->name, x->value))
                        return err_new(ERR_HEADERS_TOO_LARGE,
                                       "a PUT in a page has too many headers");
        return NULL;
}

static struct err *make_request(struct page *p, struct member *m)
{
        const struct http_req *outer = p->r->rq;
        struct http_head *h = &m->in.head;
        TRY(check_member(h));
        h->host = outer->head->host;
        for (struct http_header *x = h->headers; x < h->headers + h->nheaders; x++)
                if (str_eq_nocase(x->name, STR("Host")))
                        x->value = h->host;
        m->left = h->length;
        m->rq = (struct http_req){ .head = h,
                                   .method = HTTP_PUT,
                                   .path = h->path,
                                   .query = h->query,
                                   .arena = &m->arena,
                                   .id = outer->id,
                                   .peer = outer->peer,
                                   .peer_id = outer->peer_id,
                                   .peer_org = outer->peer_org,
                                   .listener = outer->listener,
                                   .tls = outer->tls,
                                   .secure = outer->secure,
                                   .client = outer->client,
                                   .start_ns = clock_mono_ns(),
                                   .body_length = (int64_t)h->length };
        TRY(inherit_headers(&m->rq, outer));
        const struct snapshot *snap = cluster_pin(p->r->node->cluster);
        m->r = api__request_new(p->r->api, &m->rq, &m->rs, snap);
        if (m->r == NULL) {
                cluster_unpin(snap);
                return err_static(ERR_NO_MEMORY);
        }
        m->r->outer = outer;
        m->r->map = MIN(m->r->map, p->r->map);
        m->index = p->count++;
        return NULL;
}

/* Takes bytes of the next head. When that is complete, p->current has a request, which the caller must finish. */
static struct err *take_head(struct page *p, struct str *in)
{
        if (p->count == p->max)
                return err_new(ERR_TOO_LARGE, "the page has more than %u objects", p->max);
        if (p->current == NULL) {
                p->current = calloc(1, sizeof(*p->current));
                if (p->current == NULL)
                        return err_static(ERR_NO_MEMORY);
                arena_init(&p->current->arena, 8192, 0);
        }
        TRY(http_sequence_take_head(&p->current->in, in));
        return p->current->in.is_complete ? make_request(p, p->current) : NULL;
}

static const char *keep_text(struct arena *a, const char *text)
{
        return text != NULL ? str_arena(a, str_of(text)).p : NULL;
}

/* Keeps a finished member's facts for the audit log, the request log and the counters. */
static void keep_part(struct page *p, const struct member *m, int64_t length)
{
        struct arena *a = p->r->arena;
        const struct http_subject *s = &m->rq.about;
        struct api_part *part = arena_new(a, struct api_part);
        p->lacks_memory |= part == NULL;
        if (part == NULL)
                return;
        *part = (struct api_part){ .about = { .user = str_arena(a, s->user),
                                              .bucket = str_arena(a, s->bucket),
                                              .object = str_arena(a, s->object),
                                              .key = str_arena(a, s->key),
                                              .token = s->token,
                                              .may = s->may,
                                              .why = keep_text(a, s->why),
                                              .effects = keep_text(a, s->effects) },
                                   .status = m->rs.status,
                                   .length = length };
        if (p->last != NULL)
                p->last->next = part;
        else
                p->r->rs->user = part;
        p->last = part;
}

/* Frees a finished member. The object's metadata is left out of its response, which bounds the page's. */
static void keep_response(struct page *p, struct member *m)
{
        AUTO_BUF struct buf lines = BUF_INIT, text = BUF_INIT;
        for (struct str rest = buf_str(&m->rs.head); rest.n > 0;) {
                struct str line = str_cut(&rest, '\n');
                if (str_starts(line, STR("Ais-Custom-Md:")))
                        continue;
                buf_adds(&lines, line);
                buf_addc(&lines, '\n');
        }
        http_sequence_add_response(&text, m->rs.status, buf_str(&lines), m->rs.mem);
        p->responses[m->index] = str_arena(p->r->arena, buf_str(&text));
        p->lacks_memory |=
                m->rs.head.bad || lines.bad || text.bad || p->responses[m->index].p == NULL;
        member_free(m);
}

/* ---- the page ---- */

/* The ring of a required audit log has room for one line of each request in progress, and not for a page's. */
static struct err *page_new(struct api_req *r, api_handler_fn *dispatch, unsigned max,
                            struct page **ret)
{
        if (r->nitems != 1)
                return api__bad_uri(r);
        if (r->snap->feature_level < FEATURE_LEVEL_15)
                return err_new(ERR_UNSUPPORTED, "pages require feature level %u", FEATURE_LEVEL_15);
        if (r->internal || r->by_gateway)
                return err_new(ERR_UNSUPPORTED, "a trusted gateway takes no pages");
        if (r->api->audit != NULL && audit_is_required(r->api->audit))
                return err_new(ERR_UNSUPPORTED, "a node with --audit-required takes no pages");
        struct page *p = arena_new(r->arena, struct page);
        struct str *responses = arena_zalloc(r->arena, max * sizeof(*responses));
        if (p == NULL || responses == NULL)
                return err_static(ERR_NO_MEMORY);
        *p = (struct page){ .r = r, .dispatch = dispatch, .responses = responses, .max = max };
        r->why = "each object is judged by itself";
        *ret = p;
        return NULL;
}

/* Takes e, the reason why the body was not taken to its end. */
static struct err *check_end(const struct page *p, struct err *e)
{
        return e == NULL && p->current != NULL
                       ? err_new(ERR_MALFORMED, "the page ends within a PUT")
                       : e;
}

/* Takes e. No member is in progress any more. */
static struct err *respond(struct page *p, struct err *e)
{
        AUTO_BUF struct buf out = BUF_INIT;
        member_free(p->current);
        TRY(e);
        for (unsigned i = 0; i < p->count; i++)
                buf_adds(&out, p->responses[i]);
        out.bad |= p->lacks_memory;
        return api_reply_reserved(p->r, "application/http; msgtype=response", &out, out.n);
}

/* ---- locating ---- */

/* The target to which the member's page must go, or null if it must be sent singly. */
static const struct cluster_node *target_for_page(struct api_req *r)
{
        const struct cluster_node *target = NULL;
        AUTO_ERR struct err *e = api__target_of(r, &target);
        if (r->rs->status == 307)
                return target;
        return target != NULL && api__is_own(r, target) &&
                               flow_put_suits_page(r->node, r->snap, r->bucket,
                                                   (uint64_t)r->rq->body_length)
                       ? target
                       : NULL;
}

/* After a rate limit has refused one, further members would only use up what the client then waits for. */
static void locate_member(struct page *p, bool *is_limited)
{
        struct member *m = p->current;
        struct err *e = *is_limited ? NULL : p->dispatch(m->r);
        const struct cluster_node *target =
                e == NULL && !*is_limited ? target_for_page(m->r) : NULL;
        if (target != NULL)
                http_resp_header(&m->rs, "Orlop-Target", str_of(target->id));
        if (e == NULL && m->rs.status != 307)
                api_reply_empty(m->r, 204);
        api__core_finish(m->r, e);
        *is_limited |= m->rs.status == 429;
        if (m->rs.status != 204) /* otherwise the PUT follows, and is counted */
                keep_part(p, m, 0);
        keep_response(p, m);
        p->current = NULL;
}

struct err *api__locate_page(struct api_req *r, api_handler_fn *locate)
{
        struct page *p = NULL;
        struct str in;
        struct err *e = NULL;
        bool is_limited = false;
        TRY(page_new(r, locate, LOCATED_MAX, &p));
        ASSERT(p != NULL);
        TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &in));
        TRY(api_reserve(r, 8 * in.n + (size_t)LOCATED_COST * MIN(LOCATED_MAX, in.n / 64)));
        while (e == NULL && in.n > 0) {
                e = take_head(p, &in);
                if (e == NULL && p->current->r != NULL)
                        locate_member(p, &is_limited);
        }
        return respond(p, check_end(p, e));
}

/* ---- storing ---- */

/* Takes e. Completes the member's handler, if that is still in progress. */
static void end_handler(struct member *m, struct err *e)
{
        if (m->r->take != NULL)
                api__body_sink.end(m->r, e);
        else
                err_free(e);
}

static void finish_member(struct page *p, struct member *m)
{
        ASSERT(m->r->take == NULL);
        keep_part(p, m, m->rq.body_length);
        keep_response(p, m);
}

struct singles {
        struct member *list[FLOW_PAGE_MAX];
        unsigned count;
        atomic_uint next;
        int64_t deadline_ns;
};

static void commit_singles(void *singles)
{
        struct singles *s = singles;
        for (unsigned i; (i = s->next++) < s->count;)
                end_handler(s->list[i], clock_mono_ns() < s->deadline_ns
                                                ? NULL
                                                : err_new(ERR_UNAVAILABLE,
                                                          "the page's other objects have taken "
                                                          "too long, and this one was not stored"));
}

static void commit_waiting(struct page *p)
{
        struct flow_put *puts[FLOW_PAGE_MAX];
        struct arena *arenas[FLOW_PAGE_MAX];
        struct singles singles = { .deadline_ns = clock_mono_ns() + SINGLES_NS };
        if (p->nwaiting == 0)
                return;
        struct change_cause cause = p->waiting[0]->r->cause;
        for (unsigned i = 0; i < p->nwaiting; i++) {
                puts[i] = p->waiting[i]->r->put;
                arenas[i] = &p->waiting[i]->arena;
                cause.map = MIN(cause.map, p->waiting[i]->r->cause.map);
        }
        {
                CAUSE_SCOPE(cause);
                flow_put_commit_page(puts, arenas, p->nwaiting);
        }
        for (unsigned i = 0; i < p->nwaiting; i++)
                if (flow_put_is_decided(puts[i]))
                        end_handler(p->waiting[i], NULL);
                else
                        singles.list[singles.count++] = p->waiting[i];
        if (singles.count > 0)
                crew_run("page-singles", MIN(singles.count, SINGLE_THREADS), commit_singles,
                         &singles);
        for (unsigned i = 0; i < p->nwaiting; i++)
                finish_member(p, p->waiting[i]);
        p->nwaiting = 0;
}

/* A slow client keeps this memory, so all pages together leave room for its other requests and for their commits. */
static bool reserve_data(const struct page *p, struct member *m)
{
        struct http_budget *budget = &p->r->node->memory;
        size_t n = MEMBER_COST + (size_t)m->left, max = budget->max;
        if (max > 0 && (budget->held + n > max / 4 || budget->used + n > max / 2))
                return false;
        AUTO_ERR struct err *e =
                http_budget_hold(budget, &m->rq.charge, api__asker_address(p->r), n);
        return e == NULL;
}

/* Runs the handler up to the point where it takes its data. Its bytes count at once, so that a traffic limit stops the
 * next members. An error ends the page: the node does not read on for a sender whom it does not know. */
static struct err *begin_member(struct page *p, struct member *m)
{
        char text[256];
        bool fits = m->rq.body_length <= IN_MEMORY_MAX;
        m->r->in_memory = fits && reserve_data(p, m);
        if (!m->r->in_memory) {
                commit_waiting(p);
                m->r->in_memory = fits && reserve_data(p, m);
        }
        struct err *e = p->dispatch(m->r);
        rates_charge(p->r->api->rates, m->rq.about.charge, m->rq.about.ncharge, m->left);
        ASSERT(e == NULL || m->r->take == NULL);
        struct err *refusal = e != NULL && m->r->may == 0 && m->r->grant == NULL
                                      ? err_new(e->code, "a PUT in the page is refused: %s",
                                                err_text(e, text, sizeof(text)))
                                      : NULL;
        if (m->r->take == NULL)
                api__core_finish(m->r, e);
        return refusal;
}

static void end_data(struct page *p)
{
        struct member *m = p->current;
        p->current = NULL;
        if (m->r->take != NULL && m->r->in_memory && m->r->put != NULL) {
                p->waiting[p->nwaiting++] = m;
                return;
        }
        end_handler(m, NULL);
        finish_member(p, m);
}

/* The data of a member that has failed is dropped. */
static void take_data(struct member *m, struct str *in)
{
        size_t n = (size_t)MIN(m->left, (uint64_t)in->n);
        struct err *e = n > 0 && m->r->take != NULL ? api__body_sink.take(m->r, in->p, n) : NULL;
        if (e != NULL)
                end_handler(m, e);
        m->left -= n;
        *in = str_skip(*in, n);
}

static struct err *take_page(void *page, const void *bytes, size_t n)
{
        struct page *p = page;
        for (struct str in = { bytes, n }; in.n > 0;) {
                if (p->current == NULL || p->current->r == NULL) {
                        TRY(take_head(p, &in));
                        if (p->current->r == NULL)
                                continue;
                        TRY(begin_member(p, p->current));
                }
                take_data(p->current, &in);
                if (p->current->left == 0)
                        end_data(p);
        }
        return NULL;
}

static void abandon(struct page *p, struct member *m)
{
        end_handler(m, err_new(ERR_CLOSED, "the page was not received to its end"));
        finish_member(p, m);
}

static struct err *end_page(struct api_req *r, void *page, struct err *e)
{
        struct page *p = page;
        (void)r;
        e = check_end(p, e);
        if (e == NULL)
                commit_waiting(p);
        for (unsigned i = 0; i < p->nwaiting; i++)
                abandon(p, p->waiting[i]);
        if (p->current != NULL && p->current->r != NULL) {
                abandon(p, p->current);
                p->current = NULL;
        }
        return respond(p, e);
}

/* Only a gateway sends a page to another node than the one that was located. */
static struct err *redirect_page(struct api_req *r, struct str id)
{
        const struct cluster_node *to = snapshot_node(r->snap, id);
        if (to == NULL || !to->target || !api__is_forwarded(r->rq) || api_param(r, "pid").p != NULL)
                return err_new(ERR_CONFLICT,
                               "the page is for target \"" STR_FMT "\", which is not this node",
                               STR_ARG(id));
        const struct redirect d = {
                .node = to, .target = to->id, .path = r->rq->path, .query = r->rq->query, .hops = 1
        };
        return api__redirect(r->api, r->snap, r->rq, r->rs, &d) ? NULL
                                                                : err_static(ERR_URI_TOO_LONG);
}

struct err *api__store_page(struct api_req *r, api_handler_fn *dispatch)
{
        struct page *p = NULL;
        struct str id = api_param(r, "tid");
        TRY(page_new(r, dispatch, FLOW_PAGE_MAX, &p));
        if (r->snap->target == NULL || !str_eq(id, str_of(r->snap->target->id)))
                return redirect_page(r, id);
        r->role_target = true;
        return api__body_take(r, take_page, end_page, p);
}
