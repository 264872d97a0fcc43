/* api/s3/logs.c: see logs.h. */
#define LOG_FOLDER "api"
#include "api/s3/logs.h"

#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "api/state.h"
#include "base/log.h"
#include "flow/flow.h"
#include "net/rpc.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "s3/log.h"
#include "s3/when.h"

#define EVERY_NS (60 * NS_PER_SEC)
#define LINES_MAX ((size_t)8 << 20) /* bytes of all batches */
#define BATCHES_MAX 64u
#define CALL_NS (30 * NS_PER_SEC)

/* Lines for one bucket and prefix, in objects of one day if that is given. */
struct batch {
        char bucket[BUCKET_NAME_MAX + 1], prefix[OBJECT_NAME_MAX + 1];
        uint64_t bid; /* of the bucket that was checked */
        bool by_day;
        int64_t day_ns;
        struct buf lines;
};
struct s3_logs {
        struct api *api;
        struct task task;
        struct mutex lock;
        struct batch *batches[BATCHES_MAX]; /* guarded by lock, as all below */
        unsigned n;
        size_t bytes;
        uint64_t dropped, misdirected;
};

/* ---- gathering ---- */

static struct batch *find(struct s3_logs *l, const struct s3_logging *to, uint64_t bid, struct str prefix,
                          int64_t day_ns)
{
        for (unsigned i = 0; i < l->n; i++)
                if (bid == l->batches[i]->bid &&
                    str_eq(prefix, str_of(l->batches[i]->prefix)) &&
                    day_ns == l->batches[i]->day_ns && s3_log_by_day(to) == l->batches[i]->by_day)
                        return l->batches[i];
        struct batch *b = l->n < BATCHES_MAX ? calloc(1, sizeof(*b)) : NULL;
        if (b == NULL || !str_copy(b->bucket, sizeof(b->bucket), to->bucket) ||
            !str_copy(b->prefix, sizeof(b->prefix), prefix)) {
                free(b);
                return NULL;
        }
        b->bid = bid;
        b->by_day = s3_log_by_day(to);
        b->day_ns = day_ns;
        l->batches[l->n++] = b;
        return b;
}

static const char *auth_name(const struct s3_req *q)
{
        return q->auth == S3_AUTH_HEADER  ? "AuthHeader"
               : q->auth == S3_AUTH_QUERY ? "QueryString"
                                          : "";
}

/* The target's name may be somebody else's by now. Logs go only to the bucket that was chosen, or to one of the same owner. */
static const struct bucket *find_target(struct s3_req *q)
{
        const struct bucket *to = snapshot_bucket_s3(q->r->snap, q->logging.bucket);
        struct s3_rules rules;
        int64_t created;
        if (to == NULL)
                return NULL;
        bool known = str_i64(q->logging.created, &created);
        if (known && created == to->created_ns)
                return to;
        struct err *e = s3_rules_of(q, to->bid, &rules);
        bool own = e == NULL && (rules.owner.n > 0 ? str_eq(rules.owner, q->logged_owner) : !known);
        err_free(e);
        return own ? to : NULL;
}

/* An address without the values that would make it a usable presigned link. */
static struct str redact(struct arena *a, struct str url)
{
        static const char *const secret[] = { "X-Amz-Signature", "Signature", "X-Amz-Security-Token" };
        AUTO_BUF struct buf b = BUF_INIT;
        if (str_find(url, '?') < 0)
                return url;
        buf_adds(&b, str_cut(&url, '?'));
        for (char separator = '?'; url.n > 0; separator = '&') {
                struct str item = str_cut(&url, '&'), value = item, name = str_cut(&value, '='), plain = name;
                err_free(str_percent_decode(a, name, true, &plain));
                bool hide = false;
                for (size_t i = 0; i < ARRAY_LEN(secret); i++)
                        hide = hide || str_eq_nocase(plain, str_of(secret[i]));
                buf_addc(&b, separator);
                buf_adds(&b, hide ? name : item);
                buf_adds(&b, hide ? STR("=XXXX") : STR(""));
        }
        return str_arena(a, buf_str(&b));
}

void s3_log(struct s3_req *q)
{
        struct s3_logs *l = q->r->api->s3_logs;
        const struct http_req *rq = q->r->rq;
        const struct http_resp *rs = q->r->rs;
        AUTO_BUF struct buf line = BUF_INIT;
        if (q->logging.bucket.n == 0 || l == NULL)
                return;
        struct str uri = rq->query.n > 0 ? str_printf(q->r->arena, STR_FMT "?" STR_FMT,
                                                      STR_ARG(rq->path), STR_ARG(rq->query))
                                         : rq->path;
        const struct s3_log_entry e = {
                .owner = q->logged_owner,
                .bucket = q->t.bucket,
                .address = s3_asker(q),
                .user = q->user,
                .id = str_of(q->id),
                .key = q->t.key,
                .method = str_of(http_method_name(rq->method)),
                .uri = redact(q->r->arena, uri),
                .referer = redact(q->r->arena, s3_header(q, "referer")),
                .agent = s3_header(q, "user-agent"),
                .version = s3_param(q, S3_P_VERSION_ID),
                .host = rq->head->host,
                .op = q->t.op,
                .when_ns = date_now_ns(),
                .sent = rs->kind == BODY_MEM ? (int64_t)rs->mem.n : rs->length,
                .took_ms = (clock_mono_ns() - rq->start_ns) / NS_PER_MS,
                .status = rs->status,
                .error = q->fault.code != S3_OK ? s3_code_name(q->fault.code) : "",
                .signature = auth_name(q)[0] == '\0' ? ""
                             : q->signed_s != 0      ? "SigV4"
                                                     : "SigV2",
                .auth = auth_name(q),
                .tls = rq->secure,
        };
        s3_log_line(&line, q->r->arena, &e);
        struct str prefix = q->logging.prefix;
        if (s3_log_by_day(&q->logging)) /* PREFIX OWNER/REGION/BUCKET/ */
                prefix =
                        str_printf(q->r->arena, STR_FMT STR_FMT "/us-east-1/" STR_FMT "/",
                                   STR_ARG(prefix), STR_ARG(q->logged_owner), STR_ARG(q->t.bucket));
        int64_t day_ns =
                s3_log_by_event(&q->logging) ? e.when_ns - e.when_ns % (S3_DAY_S * NS_PER_SEC) : 0;
        const struct bucket *target = find_target(q);
        LOCK_SCOPE(&l->lock);
        if (target == NULL) {
                if (l->misdirected++ % 10000 == 0)
                        log_warn("access log of " STR_FMT ": bucket " STR_FMT " is gone or is not the one that was configured: set the logging again",
                                 STR_ARG(q->t.bucket), STR_ARG(q->logging.bucket));
                return;
        }
        struct batch *b =
                l->bytes + line.n <= LINES_MAX ? find(l, &q->logging, target->bid, prefix, day_ns) : NULL;
        if (b == NULL || line.bad) {
                if (l->dropped++ % 10000 == 0)
                        log_warn("access logs: the queue is full, %lu lines dropped so far",
                                 (unsigned long)l->dropped);
                return;
        }
        buf_adds(&b->lines, buf_str(&line));
        l->bytes += line.n;
}

/* ---- storing ---- */

static struct err *put_here(struct node *n, const struct bucket *b, struct str key,
                            struct str lines, struct arena *a)
{
        const struct flow_put_options o = { .size = (int64_t)lines.n };
        struct flow_put *put;
        struct obj_meta m;
        bool noop;
        TRY(flow_put_begin(n, b, key, &o, &put));
        struct err *e = flow_put_write(put, lines.p, lines.n);
        if (e != NULL) {
                flow_put_abort(put);
                return e;
        }
        return flow_put_commit(put, a, &m, &noop);
}

static struct err *put_away(struct node *n, const struct cluster_member *m, const struct bucket *b,
                            struct str key, struct str lines, struct arena *a)
{
        struct rpc_client *c = cluster_rpc(n->cluster);
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        const struct rpc_peer peer = cluster_peer_of(m);
        struct str target = str_printf(a, "/s3/%s/" STR_FMT, b->bck.name,
                                       STR_ARG(str_percent_encode(a, key, true)));
        const struct rpc_request rq = { .method = "PUT",
                                        .target = target,
                                        .head = STR("Orlop-S3-Open: yes\r\n"),
                                        .body = lines,
                                        .deadline_ns = clock_mono_ns() + CALL_NS };
        return rpc_call_with(c, &peer, &rq, NULL);
}

static struct err *store(struct s3_logs *l, const struct batch *b)
{
        struct node *n = l->api->node;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(n->cluster);
        const struct bucket *to = snapshot_bucket_by_id(snap, b->bid);
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 1 << 20);
        struct str key = s3_log_name(&a, str_of(b->prefix), b->by_day,
                                     b->day_ns > 0 ? b->day_ns : date_now_ns(), random_u64());
        if (to == NULL || bck_is_removed(&to->bck) || key.p == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "there is no bucket %s", b->bucket);
        const struct cluster_node *owner = snapshot_owner_of(snap, snapshot_digest(to, key));
        const struct cluster_member *m =
                owner != NULL ? snapshot_member(snap, str_of(owner->member)) : NULL;
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no target");
        if (strcmp(m->id, snap->member_id) == 0)
                return put_here(n, to, key, buf_str(&b->lines), &a);
        return put_away(n, m, to, key, buf_str(&b->lines), &a);
}

static struct err *store_batches(void *arg)
{
        struct s3_logs *l = arg;
        struct batch *batches[BATCHES_MAX];
        struct err *first = NULL;
        mutex_lock(&l->lock);
        unsigned n = l->n;
        memcpy(batches, l->batches, sizeof(batches));
        l->n = 0;
        l->bytes = 0;
        mutex_unlock(&l->lock);
        for (unsigned i = 0; i < n; i++) {
                struct err *e = store(l, batches[i]);
                if (e != NULL && first == NULL)
                        first = err_wrap(e, "an access log for %s", batches[i]->bucket);
                else
                        log_err(LOG_WARN, LOG_FOLDER, e, "an access log for %s", batches[i]->bucket);
                buf_fini(&batches[i]->lines);
                free(batches[i]);
        }
        return first;
}

struct err *api__s3_logs_start(struct api *a, struct s3_logs **ret)
{
        struct s3_logs *l = calloc(1, sizeof(*l));
        if (l == NULL)
                return err_static(ERR_NO_MEMORY);
        l->api = a;
        mutex_init(&l->lock, "s3.logs", RANK_OS); /* warnings are logged while it is held */
        struct err *e = task_start(&l->task, "s3-logs", EVERY_NS, store_batches, l);
        if (e != NULL) {
                api__s3_logs_stop(l);
                return e;
        }
        *ret = l;
        return NULL;
}

void api__s3_logs_stop(struct s3_logs *l)
{
        if (l == NULL)
                return;
        task_stop(&l->task);
        log_err(LOG_WARN, LOG_FOLDER, store_batches(l), "shutdown");
        mutex_fini(&l->lock);
        free(l);
}
