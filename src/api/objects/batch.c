/* api/objects/batch.c: GET /v1/ml/moss[/BUCKET]: many objects, members of archives and ranges in
 * one answer.
 *
 * Happy path: read the message; find the buckets, each of which must allow reads; choose the target
 * that is to put the batch together, and send the client there (307: the message goes along),
 * unless it is this one; find all items, here and at their owners (flow/batch/batch.h); answer with
 * an archive.
 *
 * Which target: without a hint any, so that the work spreads; with one that which owns most of the
 * items. A redirect names it (tid), and who is named stays it. A message that does not care is
 * passed on unread: the target judges it. Where tokens are asked for the redirect also has the
 * digest of the message (sum): that is what was permitted. */
#include "api/objects/batch.h"

#include "api/objects/slices.h"
#include "api/request/access.h"
#include "api/request/author.h"
#include "api/request/bucket_find.h"
#include "api/request/effects.h"
#include "api/request/rate.h"
#include "api/request/redirect.h"
#include "api/request/relay.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "archive/archive.h"
#include "base/digest.h"
#include "flow/own/limits.h"
#include "net/raw.h"
#include "os/clock.h"
#include "os/random.h"

#define NEWS_WAIT_NS NS_PER_SEC

/* ---- buckets ---- */

static struct err *name_bucket(const struct api_req *r, const struct batch_in *in, struct bck *ret)
{
        struct str object;
        if (in->uname.n > 0)
                return uname_parse(in->uname, ret, &object);
        if (in->bucket.n > 0)
                return bck_make(in->bucket, in->provider, STR(""), ret);
        if (r->bck.name[0] == '\0')
                return err_new(ERR_INVALID, "missing bucket specification for object \"" STR_FMT "\"",
                               STR_ARG(in->objname));
        *ret = r->front != NULL ? r->front->name : r->bck;
        return NULL;
}

static bool same_place(const struct batch_in *a, const struct batch_in *b)
{
        return str_eq(a->bucket, b->bucket) && str_eq(a->provider, b->provider) && str_eq(a->uname, b->uname);
}

/* Gives each item its bucket. A reader who may not read all of a bucket is asked about each object.
 * *ret_last is the name that was looked up last, also after an error. */
static struct err *find_buckets(struct api_req *r, struct batch_msg *m, struct bck *ret_last)
{
        bool whole = false;
        if (r->nitems > 2) {
                TRY(bck_make(r->items[2], api_param(r, "provider"), api_param(r, "namespace"), &r->bck));
                api__resolve_alias(r, &r->bck);
                *ret_last = r->bck;
                TRY(api_find_bucket(r, &r->bck, &r->bucket));
        }
        for (unsigned i = 0; i < m->n; i++) {
                bool same = i > 0 && same_place(&m->in[i], &m->in[i - 1]);
                if (same) {
                        m->items[i].bucket = m->items[i - 1].bucket;
                } else {
                        TRY(name_bucket(r, &m->in[i], ret_last));
                        api__resolve_alias(r, ret_last);
                        TRY(api_find_bucket(r, ret_last, &m->items[i].bucket));
                        whole = api_may(r, &m->items[i].bucket->bck, STR_NONE, ACCESS_GET);
                }
                if (whole && r->api->audit != NULL)
                        effects_note(r, &(struct effect){ .action = "s3:GetObject",
                                                          .bck = &m->items[i].bucket->bck,
                                                          .name = m->items[i].name,
                                                          .allowed = true });
                if (same && whole)
                        continue;
                TRY(api_permit_object(r, &m->items[i].bucket->bck, m->items[i].name, ACCESS_GET));
                TRY(api__bucket_allows(r, m->items[i].bucket, ACCESS_GET));
        }
        return NULL;
}

/* A cloud bucket may be new to the cluster, and another node may have made a bucket a moment ago. */
static struct err *find_buckets_anew(struct api_req *r, struct batch_msg *m)
{
        struct bck last = { .name = "" };
        struct err *e = find_buckets(r, m, &last);
        while (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND &&
               snapshot_bucket(r->snap, &last) == NULL && api__cloud_reaches(r, &last)) {
                err_free(e);
                TRY(api_permit(r, &last, ACCESS_GET));
                TRY(api__cloud_adopt(r, &last));
                e = find_buckets(r, m, &last);
        }
        if (err_code(e) != ERR_BUCKET_NOT_FOUND || r->snap->member_count < 2)
                return e;
        err_free(e);
        TRY(cluster_sync(r->node->cluster, clock_mono_ns() + NEWS_WAIT_NS));
        api__repin(r);
        return find_buckets(r, m, &last);
}

/* ---- which target ---- */

static int owner_of_most(const struct snapshot *s, const struct batch_msg *m, struct arena *a)
{
        unsigned *counts = arena_zalloc(a, s->placement.n * sizeof(*counts));
        int best = 0;
        for (unsigned i = 0; counts && i < m->n; i++) {
                int k = placement_owner(&s->placement, snapshot_digest(m->items[i].bucket, m->items[i].name));
                if (++counts[k] > counts[best])
                        best = k;
        }
        return best;
}

static const struct cluster_node *choose_target(struct api_req *r, const struct batch_msg *m, int64_t colocation)
{
        const struct snapshot *s = r->snap;
        const struct cluster_node *named = snapshot_node(s, api_param(r, "tid"));
        if (named && named->target)
                return named;
        if (s->placement.n == 0)
                return NULL;
        int i = m && colocation > 0 ? owner_of_most(s, m, r->arena) : (int)(random_u64() % s->placement.n);
        return snapshot_node(s, str_of(s->placement.ids[i]));
}

static void message_sum(const struct api_req *r, char ret[static 2 * DIGEST_MAX + 1])
{
        unsigned char digest[DIGEST_MAX];
        digest_of(DIGEST_SHA256, r->body.p, r->body.n, digest);
        str_to_hex(digest, digest_size(DIGEST_SHA256), ret);
}

/* A redirect permits this message and no other one; who has a token is asked about each bucket. */
static void check_sum(struct api_req *r)
{
        char sum[2 * DIGEST_MAX + 1];
        if (r->may == ACCESS_ALL || r->may == 0)
                return;
        message_sum(r, sum);
        if (!str_eq(api_param(r, "sum"), str_of(sum)))
                r->may = 0;
}

/* Sends the client to the target. */
static struct err *redirect(struct api_req *r, const struct cluster_node *to, unsigned hops)
{
        AUTO_BUF struct buf query = BUF_INIT;
        struct str rest = r->rq->query;
        while (rest.n > 0) {
                struct str item = str_cut(&rest, '&');
                if (item.n > 0 && !str_starts(item, STR("tid=")) && !str_starts(item, STR("sum="))) {
                        buf_adds(&query, item);
                        buf_addc(&query, '&');
                }
        }
        buf_printf(&query, "tid=%s", to->id);
        if (api__route_may(r) != 0) {
                char sum[2 * DIGEST_MAX + 1];
                message_sum(r, sum);
                buf_printf(&query, "&sum=%s", sum);
        }
        TRY(buf_err(&query));
        struct redirect d = { .node = to,
                              .target = to->id,
                              .path = r->rq->path,
                              .query = buf_str(&query),
                              .hops = hops + 1,
                              .may = api__route_may(r),
                              .user = api__asker(r),
                              .with_body = true };
        if (!api__redirect(r->api, r->snap, r->rq, r->rs, &d))
                return err_new(ERR_URI_TOO_LONG, "path and query are too long to be redirected");
        return NULL;
}

/* Whether any target will do, as far as one can tell without understanding the message. */
static bool goes_anywhere(const struct api_req *r)
{
        if (r->relay != RELAY_NEVER || r->relayed)
                return false;
        /* Requests are counted where they arrive, which requires knowing their buckets. */
        const struct bucket *b = r->nitems > 2 ? snapshot_bucket_ais(r->snap, r->items[2]) : NULL;
        if (flow_has_rate_limits(r->node, r->snap) ||
            (b != NULL && b->props.rate_limit.frontend.enabled))
                return false;
        return r->may == ACCESS_ALL && api_param(r, "coloc").p == NULL &&
               str_find_str(r->body, STR("coloc")) < 0;
}

/* A node that relays assembles the batch itself. Only targets run ETLs. */
static struct err *relay(struct api_req *r, const struct batch_msg *m, const struct cluster_node *to, bool *ret_done)
{
        *ret_done = r->node->store == NULL && (m->etl.n > 0 || m->etl_pipeline.n > 0);
        if (!*ret_done)
                return NULL;
        return api__relay_to(r, to, str_printf(r->arena, STR_FMT "?" STR_FMT, STR_ARG(r->rq->path), STR_ARG(r->rq->query)));
}

/* m null: any target will do. *ret_done: the client is on its way to another one. */
static struct err *route(struct api_req *r, const struct batch_msg *m, bool *ret_done)
{
        int64_t asked = m ? m->colocation : 0;
        uint64_t hint = 0;
        struct str coloc = api_param(r, "coloc");
        if ((coloc.n > 0 && !str_u64(coloc, &hint)) || hint > 2 || asked < 0 || asked > 2)
                return err_new(ERR_INVALID, "invalid coloc (expecting 0, 1, or 2)");
        const struct cluster_node *to = choose_target(r, m, MAX((int64_t)hint, asked));
        struct route w;
        if (!to)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        if (m != NULL && (r->relay != RELAY_NEVER || r->relayed))
                return r->relayed ? NULL : relay(r, m, to, ret_done);
        api__route(r->api, r->snap, r->rq, 0, to, &w);
        *ret_done = w.kind == ROUTE_AWAY;
        switch (w.kind) {
        case ROUTE_AWAY:
                return redirect(r, to, w.hops);
        case ROUTE_HERE:
                return NULL;
        case ROUTE_LOST: /* sent around too often: any target will do */
                return r->node->store ? NULL : err_new(ERR_UNAVAILABLE, "the cluster's targets are changing");
        case ROUTE_RETRY:
                return err_new(ERR_UNAVAILABLE, SIGN_RETRY_TEXT);
        case ROUTE_UNMARKED:
        case ROUTE_FORBIDDEN:
                break;
        }
        return err_new(ERR_DIRECT_ACCESS, "direct target access denied");
}

/* ---- the request ---- */

/* Whether the items leave unchanged in a plain TAR, and all are in the bucket of the path. */
static bool is_plain(const struct api_req *r, const struct batch_msg *m)
{
        for (unsigned i = 0; i < m->n; i++)
                if (m->items[i].bucket != r->bucket)
                        return false;
        return m->form == BATCH_ARCHIVE && m->streaming && m->etl.n == 0 && m->etl_pipeline.n == 0 &&
               (m->mime.n == 0 || archive_format_of_mime(m->mime) == ARCHIVE_TAR);
}

static struct err *answer(struct api_req *r, struct batch_msg *m)
{
        const struct config *c = r->snap->config;
        struct flow_batch_options o = { .wait_ns = config_int_at(c, CONFIG_O_GET_BATCH_MAX_WAIT),
                                        .again = (unsigned)MAX(config_int_at(c, CONFIG_O_GET_BATCH_MAX_GFN), 0) };
        struct flow_batch *b;
        m->form = api__batch_form(r, m);
        o.describe = m->form == BATCH_DESCRIPTION;
        o.copies = r->internal || !http_req_can_sendfile(r->rq);
        o.omit_from = is_plain(r, m) ? api__batch_omits_from(r) : 0;
        TRY(flow_batch_open(r->node, m->items, m->n, &o, &b));
        struct err *e = api__batch_transform(r, m, b);
        if (!e)
                return api__batch_reply(r, m, b);
        flow_batch_close(b);
        return e;
}

/* Fills m as far as it is needed; its doc is the caller's. */
static struct err *serve(struct api_req *r, struct batch_msg *m)
{
        bool away = false;
        TRY(api__batch_receive(r));
        bool anywhere = goes_anywhere(r);
        if (anywhere)
                TRY(route(r, NULL, &away));
        if (away)
                return NULL;
        TRY(api__batch_read(r, m));
        check_sum(r);
        TRY(find_buckets_anew(r, m));
        if (r->bucket != NULL)
                TRY(api__rate_check(r));
        TRY(api__limit_check(r));
        if (!anywhere)
                TRY(route(r, m, &away));
        if (away)
                return NULL;
        r->role_target = true;
        return answer(r, m);
}

static struct err *get_batch(struct api_req *r)
{
        struct batch_msg m = { .doc = NULL };
        if (r->nitems < 2 || r->nitems > 3 || !str_eq(r->items[1], STR("moss")))
                return api__bad_uri(r);
        struct err *e = serve(r, &m);
        json_decref(m.doc);
        if (e)
                stat_add(&r->node->stats, STAT_ERR_GETBATCH_N, 1);
        return e;
}

const struct api_route api_routes_batch[] = {
        { HTTP_GET, "ml", NULL, NEED_TOKEN, 0, get_batch, DOES_READ },
        { .fn = NULL },
};
