/* api/admin/leave.c: see leave.h.
 *
 * Happy path of a decommission: flags (a new epoch without the target), document; rebalance; the
 * target is clean; its process is told to end; the member is removed; the document goes. Each step
 * may be done twice: a primary that dies in between leaves the rest to the next. A process that can
 * not be told has ended already, or is removed all the same. */
#define LOG_FOLDER "api"
#include "api/admin/leave.h"

#include <stdio.h>

#include "api/admin/replaced.h"
#include "api/admin/unused_uploads.h"
#include "api/api.h"
#include "api/request/request.h"
#include "api/state.h"
#include "base/log.h"
#include "cluster/document.h"
#include "flow/object/direct.h"
#include "flow/site/losses.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "store/upload/list.h"

#define LOOK_NS (500 * NS_PER_MS)
#define TELL_NS (3 * NS_PER_SEC)
#define WISHES_MAX 64 /* looked after in one turn */
#define UPLOAD_IDLE_NS (3600 * NS_PER_SEC) /* an upload without a new part for that long is abandoned */
#define KEY_PREFIX "leave/"

static const char *const kind_names[] = {
        [LEAVE_MAINTENANCE] = "maintenance", [LEAVE_SHUTDOWN] = "shutdown", [LEAVE_DECOMMISSION] = "decommission"
};

/* ---- documents ---- */

static void wish_json(const struct leave_wish *w, struct buf *b)
{
        struct json_w j;
        jw_init(&j, b, false);
        jw_object(&j, NULL);
        jw_cstr(&j, "kind", kind_names[w->kind]);
        jw_bool(&j, "rm_user_data", w->rm_user_data);
        jw_bool(&j, "keep_initial_config", w->keep_initial_config);
        jw_bool(&j, "no_shutdown", w->no_shutdown);
        jw_bool(&j, "at_once", w->at_once);
        jw_bool(&j, "removed", w->removed);
        if (w->ending)
                jw_bool(&j, "ending", true);
        jw_object_end(&j);
}

static struct err *wish_parse(struct str text, struct leave_wish *ret)
{
        AUTO_JSON json_t *j = NULL;
        struct leave_wish w = { .kind = LEAVE_MAINTENANCE };
        TRY(json_parse(text, CONTROL_BODY_MAX, &j));
        struct str kind = json_str(json_object_get(j, "kind"));
        for (size_t i = 0; i < ARRAY_LEN(kind_names); i++)
                if (str_eq(kind, str_of(kind_names[i])))
                        w.kind = (enum leave_kind)i;
        w.rm_user_data = json_is_true(json_object_get(j, "rm_user_data"));
        w.keep_initial_config = json_is_true(json_object_get(j, "keep_initial_config"));
        w.no_shutdown = json_is_true(json_object_get(j, "no_shutdown"));
        w.at_once = json_is_true(json_object_get(j, "at_once"));
        w.removed = json_is_true(json_object_get(j, "removed"));
        w.ending = json_is_true(json_object_get(j, "ending"));
        *ret = w;
        return NULL;
}

static struct str key_of(const char *id, char buf[static NODE_ID_MAX + 16])
{
        snprintf(buf, NODE_ID_MAX + 16, KEY_PREFIX "%s", id);
        return str_of(buf);
}

struct err *api__leave_put(struct api *a, const char *id, const struct leave_wish *w)
{
        AUTO_BUF struct buf b = BUF_INIT;
        char key[NODE_ID_MAX + 16];
        wish_json(w, &b);
        TRY(buf_err(&b));
        return cluster_doc_put(a->node->cluster, key_of(id, key), buf_str(&b));
}

struct err *api__leave_drop(struct api *a, const char *id)
{
        char key[NODE_ID_MAX + 16];
        return cluster_doc_put(a->node->cluster, key_of(id, key), STR_NONE);
}

/* Cancelling a departure and beginning to end the node exclude each other: both swap the document. NOT_FOUND: there is none. */
static struct err *decide(struct api *a, const char *id, bool cancel)
{
        AUTO_ARENA struct arena arena;
        AUTO_BUF struct buf b = BUF_INIT;
        struct leave_wish w;
        struct str old;
        char key[NODE_ID_MAX + 16];
        arena_init(&arena, 0, 0);
        TRY(cluster_doc_get(a->node->cluster, key_of(id, key), &arena, &old));
        if (old.p == NULL)
                return err_static(ERR_NOT_FOUND);
        TRY(wish_parse(old, &w));
        if (cancel && w.ending)
                return err_new(ERR_CONFLICT, "node %s is already leaving the cluster: it is too late to cancel", id);
        w.ending = true;
        wish_json(&w, &b);
        TRY(buf_err(&b));
        return cluster_doc_replace(a->node->cluster, str_of(key), old, cancel ? STR_NONE : buf_str(&b));
}

struct err *api__leave_cancel(struct api *a, const char *id)
{
        unsigned tries = 0;
        struct err *e;
        do
                e = decide(a, id, true);
        while (cluster_doc_retry(a->node->cluster, &tries, &e));
        return e == err_static(ERR_NOT_FOUND) ? NULL : e;
}

/* ---- what keeps a node from leaving ---- */

static struct err *is_active(struct store *store, const struct bucket *b, const struct upload_info *u, bool *ret)
{
        AUTO_ARENA struct arena a;
        const struct obj_key key = { b->bid, u->name };
        int64_t since = date_earliest_ns() - UPLOAD_IDLE_NS;
        struct upload_part *parts;
        unsigned n = 0;
        arena_init(&a, 0, 0);
        *ret = u->created_ns > since;
        struct err *e = *ret ? NULL : store_upload_parts(store, &key, u->id, &a, &parts, &n);
        for (unsigned i = 0; e == NULL && i < n; i++)
                *ret = *ret || parts[i].mtime_ns > since;
        if (err_code(e) != ERR_UPLOAD_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct active_uploads {
        struct store *store;
        const struct bucket *bucket;
        unsigned count;
};

static struct err *count_if_active(void *arg, const struct upload_info *u)
{
        struct active_uploads *all = arg;
        bool active;
        TRY(is_active(all->store, all->bucket, u, &active));
        all->count += active;
        return NULL;
}

struct err *api__leave_uploads(struct api *a, const struct snapshot *s, unsigned *ret)
{
        struct active_uploads all = { .store = a->node->store };
        for (size_t i = 0; i < s->bucket_count; i++) {
                unsigned appends;
                all.bucket = snapshot_bucket_at(s, i);
                if (bck_is_removed(&all.bucket->bck))
                        continue;
                TRY(store_count_appends(all.store, all.bucket->bid,
                                        date_earliest_ns() - UPLOAD_IDLE_NS, &appends));
                all.count += appends;
                TRY(store_uploads_each(all.store, all.bucket->bid, count_if_active, &all));
        }
        *ret = all.count;
        return NULL;
}

bool api__leave_is_clean(const struct snapshot *s, const char *id)
{
        for (unsigned k = 0; k < s->placement.n; k++)
                if (strcmp(s->placement.ids[k], id) == 0)
                        return false;
        return !snapshot_is_pending(s, str_of(id));
}

const struct bucket *api__leave_needs_slices(const struct snapshot *s)
{
        bool moving = snapshot_is_moving(s);
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                bool sliced = b->props.data_slices > 0;
                bool converting = moving && snapshot_bucket_is_converting(s, b);
                if (converting || (sliced && (moving || s->placement.n < bucket_width(&b->props))))
                        return b;
        }
        return NULL;
}

/* A node that leaves gives up its vote first, so only the voters that are down count against those that stay. */
struct err *api__leave_check_quorum(struct api_req *r, bool (*leaves)(const void *arg, const struct cluster_member *m), const void *arg)
{
        const struct cluster_member *leaving = NULL, *absent = NULL;
        unsigned staying = 0, down = 0;
        for (const struct cluster_member *m = r->snap->members; m < r->snap->members + r->snap->member_count; m++) {
                if (!cluster_member_votes(r->node->cluster, m))
                        continue;
                if (!m->up) {
                        absent = m;
                        down++;
                } else if (leaves(arg, m)) {
                        leaving = m;
                } else {
                        staying += !(m->proxy_flags & NODE_DECOMMISSION);
                }
        }
        if (leaving == NULL || absent == NULL || staying > down)
                return NULL;
        return err_new(ERR_CONFLICT, "without node %s the voters would have no majority, and the cluster would stop: start node %s "
                                     "first, or remove it if it is lost", leaving->id, absent->id);
}

/* ---- the process that ends ---- */

struct err *api__leave_tell(struct api *a, const struct cluster_member *m, const struct leave_wish *w)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct rpc_client *c = cluster_rpc(a->node->cluster);
        const struct rpc_peer peer = cluster_peer_of(m);
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        wish_json(w, &b);
        TRY(buf_err(&b));
        return rpc_call(c, &peer, "POST", "/node/end", buf_str(&b), clock_mono_ns() + TELL_NS, 0, NULL);
}

struct err *api_left_note(const char *state_dir, const char *member, const char *proxy, const char *target)
{
        AUTO_BUF struct buf path = BUF_INIT, text = BUF_INIT;
        buf_printf(&path, "%s/" API_LEFT_NOTE, state_dir);
        buf_printf(&text, "%s %s %s\n", member, proxy[0] != '\0' ? proxy : "-", target[0] != '\0' ? target : "-");
        TRY(buf_err(&path));
        TRY(buf_err(&text));
        return file_replace(AT_FDCWD, buf_cstr(&path), buf_str(&text), 0600);
}

/* So that the next start knows that nobody waits for what lies here. */
static struct err *write_note(struct api *a, const struct snapshot *s)
{
        const struct cluster_member *m = snapshot_member(s, str_of(s->member_id));
        return m != NULL ? api_left_note(a->state_dir, m->id, m->proxy, m->target) : NULL;
}

struct err *api__leave_here(struct api *a, const struct leave_wish *w)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        log_info("this node was asked to leave the cluster: %s%s", kind_names[w->kind],
                 w->rm_user_data ? ", and to delete its data" : "");
        if (w->rm_user_data)
                TRY(flow_drop_all_data(a->node, s));
        if (w->removed && a->state_dir != NULL)
                TRY(write_note(a, s));
        if (!w->no_shutdown && a->shutdown != NULL)
                a->shutdown(a->shutdown_arg);
        return NULL;
}

struct err *api__leave_end(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        struct leave_wish w;
        struct str body;
        if (!atomic_load(&a->ready))
                return err_static(ERR_STARTING);
        TRY(http_req_read_all(rq->http, CONTROL_BODY_MAX, &body));
        TRY(wish_parse(body, &w));
        rq->resp->close = true;
        return api__leave_here(a, &w);
}

/* ---- the leader's duty ---- */

struct api_leave {
        struct api *api;
        struct task task;
        struct unused_uploads unused; /* the task's own */
};
struct wish {
        char id[NODE_ID_MAX + 1];
        struct leave_wish what;
};
struct wishes {
        struct wish list[WISHES_MAX];
        unsigned n;
};

static struct err *collect(void *arg, struct str key, struct str body)
{
        struct wishes *ws = arg;
        if (ws->n == WISHES_MAX)
                return NULL; /* the next turn's */
        struct wish *w = &ws->list[ws->n];
        struct err *e = wish_parse(body, &w->what);
        if (e != NULL) {
                log_err(LOG_WARN, LOG_FOLDER, e, "document " STR_FMT, STR_ARG(key));
                return NULL;
        }
        str_copy(w->id, sizeof(w->id), str_skip(key, sizeof(KEY_PREFIX) - 1));
        ws->n++;
        return NULL;
}

static void tell(struct api *a, const struct cluster_member *m, const struct leave_wish *w)
{
        struct err *e = api__leave_tell(a, m, w);
        if (e != NULL)
                log_info("node %s could not be told to stop: %s", m->id, e->msg);
        err_free(e);
}

/* The parts of an upload stay on the target where it began. */
static bool waits_for_uploads(struct api *a, const struct cluster_member *m, const struct leave_wish *w)
{
        AUTO_JSON json_t *share = NULL;
        const struct rpc_peer peer = cluster_peer_of(m);
        if (w->kind != LEAVE_DECOMMISSION || w->at_once || w->ending || !m->up || m->target[0] == '\0')
                return false;
        struct err *e = rpc_call_json(cluster_rpc(a->node->cluster), &peer, "GET", "/node/health", NULL, clock_mono_ns() + TELL_NS, &share);
        bool waits = e != NULL || json_integer_value(json_object_get(share, "uploads")) > 0;
        err_free(e);
        return waits;
}

static bool waits_for_slices(const struct snapshot *s, const struct cluster_member *m, const struct leave_wish *w)
{
        return w->kind == LEAVE_DECOMMISSION && !w->at_once && !w->ending && m->target[0] != '\0' && api__leave_needs_slices(s) != NULL;
}

static struct err *finish(struct api *a, const struct snapshot *s, const struct wish *w)
{
        struct cluster *c = a->node->cluster;
        const struct cluster_member *m = snapshot_member(s, str_of(w->id));
        const struct cluster_node *n = snapshot_node(s, str_of(w->id));
        if (m == NULL) /* gone already */
                return api__leave_drop(a, w->id);
        if (waits_for_slices(s, m, &w->what) || waits_for_uploads(a, m, &w->what))
                return NULL;
        struct err *e = w->what.kind == LEAVE_DECOMMISSION ? decide(a, w->id, false) : NULL;
        if (e != NULL) /* cancelled, unless the error is another */
                return e == err_static(ERR_NOT_FOUND) || e == err_static(ERR_CONFLICT) ? NULL : e;
        unsigned flags = n != NULL && strcmp(m->target, w->id) == 0 ? n->flags : 0;
        if ((flags & (NODE_MAINTENANCE | NODE_DECOMMISSION)) && !(flags & NODE_POST_REBALANCE))
                TRY(cluster_node_set_flags(c, str_of(w->id), NODE_POST_REBALANCE, 0));
        struct leave_wish last = w->what;
        last.removed = last.kind == LEAVE_DECOMMISSION;
        if (last.kind != LEAVE_MAINTENANCE && m->up)
                tell(a, m, &last);
        if (w->what.kind == LEAVE_DECOMMISSION) {
                TRY(flow_member_remove(a->node, str_of(m->id), w->what.at_once));
                log_info("node %s has left the cluster", m->id);
        }
        return api__leave_drop(a, w->id);
}

static struct err *look(struct api *a)
{
        AUTO_FREE struct wishes *ws = calloc(1, sizeof(*ws));
        if (ws == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_each(a->node->cluster, STR(KEY_PREFIX), collect, ws));
        struct err *first = NULL;
        for (unsigned i = 0; i < ws->n && cluster_is_leader(a->node->cluster); i++) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
                const struct wish *w = &ws->list[i];
                struct err *e = w->what.at_once || api__leave_is_clean(s, w->id) ? finish(a, s, w) : NULL;
                if (e != NULL)
                        first = err_first(first, err_wrap(e, "removal of node %s", w->id));
        }
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        return a->orchestrated ? err_first(first, api__replaced_remove(a, s)) : first;
}

static struct err *step(void *arg)
{
        struct api_leave *l = arg;
        if (!cluster_is_leader(l->api->node->cluster))
                return NULL;
        struct err *e = look(l->api);
        return err_first(e, api__unused_uploads_remove(l->api, &l->unused));
}

struct err *api__leave_start(struct api *a, struct api_leave **ret)
{
        struct api_leave *l = calloc(1, sizeof(*l));
        if (l == NULL)
                return err_static(ERR_NO_MEMORY);
        l->api = a;
        *ret = l;
        return task_start(&l->task, "leave", LOOK_NS, step, l);
}

void api__leave_stop(struct api_leave *l)
{
        if (l == NULL)
                return;
        task_stop(&l->task);
        free(l);
}
