/* api/admin/members.c: nodes that go into maintenance and come back, that end, or leave for good;
 * and the end of the whole cluster.
 *
 * Flags of a target are a new set of owners; the answer names the rebalance that follows. Ending
 * and leaving concern a process: of one that is proxy and target both go, and it waits until the
 * target is clean (leave.c). A set of owners never becomes empty: the last active target stays. */
#define LOG_FOLDER "api"
#include "api/admin/admin.h"
#include "api/admin/leave.h"
#include "api/request/capacity.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "base/log.h"
#include "flow/site/losses.h"
#include "jobs/kinds/kinds.h"

struct remove_args {
        struct str sid;
        json_t *sids;
        bool skip_rebalance, rm_user_data, keep_initial_config, no_shutdown;
};

static struct err *decode(struct api_req *r, struct remove_args *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct remove_args, "sid", JSON_F_STR, sid),
                JSON_FIELD(struct remove_args, "sids", JSON_F_ARRAY, sids),
                JSON_FIELD(struct remove_args, "skip_rebalance", JSON_F_BOOL, skip_rebalance),
                JSON_FIELD(struct remove_args, "rm_user_data", JSON_F_BOOL, rm_user_data),
                JSON_FIELD(struct remove_args, "keep_initial_config", JSON_F_BOOL, keep_initial_config),
                JSON_FIELD(struct remove_args, "no_shutdown", JSON_F_BOOL, no_shutdown),
        };
        return api_value(r, fields, ARRAY_LEN(fields), "membership change", ret);
}

/* ---- one node or several ---- */

enum member_action { START_MAINTENANCE, STOP_MAINTENANCE, SHUTDOWN_NODE, DECOMMISSION_NODE, REMOVE_UNSAFE };
static const char *const action_names[] = {
        [START_MAINTENANCE] = "start-maintenance",
        [STOP_MAINTENANCE] = "stop-maintenance",
        [SHUTDOWN_NODE] = "shutdown-node",
        [DECOMMISSION_NODE] = "decommission-node",
        [REMOVE_UNSAFE] = "rm-unsafe",
};

/* A node that a change is about. */
struct subject {
        const char *id;
        const struct cluster_member *member;
        const struct cluster_node *node; /* null: its member is down */
        bool target;
        bool whole; /* named by its member's ID, which stands for the target if there is one */
        unsigned flags;
};
struct change {
        enum member_action action;
        struct remove_args args;
        struct subject *list;
        unsigned n;
};

/* Whether it concerns the process rather than one of its nodes. */
static bool ends_process(enum member_action a)
{
        return a == SHUTDOWN_NODE || a == DECOMMISSION_NODE || a == REMOVE_UNSAFE;
}

static struct err *find_subject(struct api_req *r, struct str id, struct subject *ret)
{
        if (id.n < 8)
                return err_new(ERR_INVALID, "node ID \"" STR_FMT "\" is too short", STR_ARG(id));
        const struct cluster_member *m = snapshot_member(r->snap, id);
        if (m == NULL)
                return err_new(ERR_NODE_NOT_FOUND, "node " STR_FMT " not present in Smap v%lu", STR_ARG(id),
                               (unsigned long)r->snap->smap_version);
        bool target = m->target[0] != '\0' && !str_eq(id, str_of(m->proxy));
        *ret = (struct subject){ .member = m, .target = target, .id = target ? m->target : m->proxy };
        ret->whole = str_eq(id, str_of(m->id));
        ret->flags = target ? m->target_flags : m->proxy_flags;
        ret->node = snapshot_node(r->snap, str_of(ret->id));
        return NULL;
}

static struct err *check_subject(struct api_req *r, const struct change *c, const struct subject *s)
{
        char kind = s->target ? 't' : 'p';
        bool own = strcmp(s->member->id, r->snap->member_id) == 0;
        if (c->action != STOP_MAINTENANCE && own && (!s->target || ends_process(c->action)))
                return err_new(ERR_INVALID,
                               "%c[%s] is the current primary, cannot perform action \"%s\" on itself: make "
                               "another proxy the primary first (orlop cluster primary set NODE)",
                               kind, s->id, action_names[c->action]);
        if (c->action == REMOVE_UNSAFE && s->target && s->member->up && r->snap->earlier_count > 0)
                return err_new(ERR_CONFLICT, "t[%s] cannot be removed during a rebalance while it is up: "
                                             "decommission it, or wait", s->id);
        if (c->action == STOP_MAINTENANCE && (s->flags & NODE_DECOMMISSION))
                return err_new(ERR_INVALID, "%c[%s] is currently being decommissioned; \"orlop cluster decommission --cancel %s\" "
                                            "returns it to service", kind, s->id, s->id);
        if (c->action == START_MAINTENANCE && (s->flags & NODE_DECOMMISSION))
                return err_new(ERR_INVALID, "%c[%s] is currently being decommissioned", kind, s->id);
        return NULL;
}

static bool takes_target(const struct change *c, const char *id)
{
        for (unsigned i = 0; i < c->n; i++) {
                const struct subject *s = &c->list[i];
                const char *lost = s->target || ends_process(c->action) ? s->member->target : "";
                if (strcmp(lost, id) == 0)
                        return true;
        }
        return false;
}

/* Somebody must own the keys. */
static struct err *check_last(struct api_req *r, const struct change *c)
{
        const struct placement *p = &r->snap->placement;
        unsigned left = 0, taken = 0;
        const char *last = "";
        for (unsigned i = 0; i < p->n; i++) {
                bool takes = takes_target(c, p->ids[i]);
                left += !takes;
                taken += takes;
                last = takes ? p->ids[i] : last;
        }
        if (c->action == STOP_MAINTENANCE || taken == 0 || left > 0)
                return NULL;
        return err_new(ERR_INVALID, "t[%s] is the last active target, cannot perform action \"%s\" on it", last,
                       action_names[c->action]);
}

/* The default redundancy adapts to the size of the cluster, so it never stops a cluster from shrinking. */
static unsigned targets_required(const struct snapshot *s, const struct bucket *b)
{
        unsigned needed = bucket_width(&b->props);
        return b->props.ec.enabled || b->props.data_slices > 0 || needed > config_int(s->config, "redundancy.copies") ? needed : 1;
}

/* Slices do not move off a drained target unless another one lacks a slice, so D targets must stay in service. */
static struct err *check_readable(struct api_req *r, const struct change *c)
{
        const struct placement *p = &r->snap->placement;
        unsigned left = 0;
        char uri[192];
        if ((c->action != START_MAINTENANCE && c->action != SHUTDOWN_NODE) || c->args.skip_rebalance)
                return NULL;
        for (unsigned i = 0; i < p->n; i++)
                left += !takes_target(c, p->ids[i]);
        for (size_t i = 0; left < p->n && i < r->snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(r->snap, i);
                if (left < b->props.data_slices && !bck_is_removed(&b->bck))
                        return err_new(ERR_CONFLICT, "bucket %s requires %u targets in service to be readable, and this would leave %u: "
                                                     "start a node or return one to service first", bck_text(&b->bck, uri),
                                       (unsigned)b->props.data_slices, left);
        }
        return NULL;
}

/* Targets that are down or in maintenance count, since they are expected back. */
static struct err *check_redundancy(struct api_req *r, const struct change *c)
{
        unsigned left = 0, taken = 0;
        char uri[192];
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                if (m->target[0] != '\0' && !(m->target_flags & NODE_DECOMMISSION))
                        ++*(takes_target(c, m->target) ? &taken : &left);
        }
        for (size_t i = 0; c->action == DECOMMISSION_NODE && taken > 0 && i < r->snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(r->snap, i);
                unsigned needed = targets_required(r->snap, b);
                if (left < needed && bck_is_removed(&b->bck) && b->props.data_slices > 0)
                        return err_new(ERR_CONFLICT, "the decommission would leave %u targets, and the deleted bucket ais://%s, which is "
                                                     "retained, requires %u: add a node first, or run \"orlop bucket purge ais://%s\"",
                                       left, b->bck.name, needed, b->bck.name);
                if (left < needed && !bck_is_removed(&b->bck) && !bck_is_system(&b->bck))
                        return err_new(ERR_CONFLICT, "the decommission would leave %u targets, and the redundancy of bucket %s requires %u: "
                                                     "add a node first, or reduce the bucket's redundancy", left, bck_text(&b->bck, uri), needed);
        }
        return NULL;
}

static struct err *check_space(struct api_req *r, const struct change *c)
{
        const struct placement *p = &r->snap->placement;
        if (c->action == STOP_MAINTENANCE || c->action == REMOVE_UNSAFE || c->args.skip_rebalance)
                return NULL;
        bool *gone = arena_zalloc(r->arena, p->n + 1);
        if (gone == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->n; i++)
                gone[i] = takes_target(c, p->ids[i]);
        if (memchr(gone, true, p->n) == NULL || memchr(gone, false, p->n) == NULL) /* nothing moves */
                return NULL;
        return capacity_check_leave(r->node, r->snap, gone);
}

static bool is_subject(const void *change, const struct cluster_member *m)
{
        const struct change *c = change;
        for (unsigned i = 0; i < c->n; i++)
                if (c->list[i].member == m)
                        return true;
        return false;
}

static struct err *decode_change(struct api_req *r, struct change *ret)
{
        struct change c = { .action = START_MAINTENANCE };
        for (size_t i = 0; i < ARRAY_LEN(action_names); i++)
                if (str_eq(r->env.action, str_of(action_names[i])))
                        c.action = (enum member_action)i;
        TRY(decode(r, &c.args));
        size_t n = json_array_size(c.args.sids);
        if (c.args.sid.n == 0 && n == 0)
                return err_new(ERR_INVALID, "invalid membership-change operation: missing node IDs");
        if (c.args.sid.n > 0 && n > 0)
                return err_new(ERR_INVALID, "invalid membership-change operation: 'sid' and 'sids' exclude each other");
        c.list = arena_alloc(r->arena, (n + 1) * sizeof(*c.list));
        if (c.list == NULL)
                return err_static(ERR_NO_MEMORY);
        c.n = (unsigned)(n > 0 ? n : 1);
        for (unsigned i = 0; i < c.n; i++) {
                TRY(find_subject(r, n > 0 ? json_str(json_array_get(c.args.sids, i)) : c.args.sid, &c.list[i]));
                TRY(check_subject(r, &c, &c.list[i]));
        }
        TRY(check_last(r, &c));
        TRY(check_readable(r, &c));
        TRY(check_redundancy(r, &c));
        if (ends_process(c.action))
                TRY(api__leave_check_quorum(r, is_subject, &c));
        TRY(check_space(r, &c));
        *ret = c;
        return NULL;
}

static bool has_target(const struct change *c, const struct subject *s)
{
        return ends_process(c->action) ? s->member->target[0] != '\0' : s->target;
}

/* The node that the document of a departure names. */
static const char *leaver_of(const struct change *c, const struct subject *s)
{
        return has_target(c, s) ? s->member->target : s->member->proxy;
}

static struct leave_wish wish_of(const struct change *c)
{
        bool decommission = c->action == DECOMMISSION_NODE;
        if (c->action == START_MAINTENANCE)
                return (struct leave_wish){ .kind = LEAVE_MAINTENANCE };
        return (struct leave_wish){ .kind = decommission ? LEAVE_DECOMMISSION : LEAVE_SHUTDOWN,
                                    .rm_user_data = decommission && c->args.rm_user_data,
                                    .keep_initial_config = c->args.keep_initial_config,
                                    .no_shutdown = decommission && c->args.no_shutdown,
                                    .at_once = c->args.skip_rebalance };
}

/* The documents first: if this primary dies in between, nothing is flagged for ever without one who
 * looks after it. A node without content is done at once, so its flags come first. */
static struct err *leave(struct api_req *r, const struct change *c, const struct str *ids)
{
        const struct leave_wish w = wish_of(c);
        unsigned flag = c->action == DECOMMISSION_NODE ? NODE_DECOMMISSION : NODE_MAINTENANCE, tried = 0;
        struct err *e = NULL;
        for (; e == NULL && tried < c->n; tried++)
                if (has_target(c, &c->list[tried]))
                        e = api__leave_put(r->api, leaver_of(c, &c->list[tried]), &w);
        if (e == NULL)
                e = cluster_nodes_set_flags(r->node->cluster, ids, c->n, flag, 0);
        for (unsigned i = 0; e != NULL && i < tried; i++)
                if (has_target(c, &c->list[i]))
                        log_err(LOG_WARN, LOG_FOLDER, api__leave_drop(r->api, leaver_of(c, &c->list[i])), "undo a failed membership change");
        for (unsigned i = 0; e == NULL && ends_process(c->action) && i < c->n; i++)
                if (!has_target(c, &c->list[i]))
                        e = api__leave_put(r->api, leaver_of(c, &c->list[i]), &w);
        return e;
}

/* wire: a node that is in the requested state is skipped. */
static bool is_done(const struct change *c, const struct subject *s)
{
        if (c->action == STOP_MAINTENANCE)
                return !((s->flags | (s->whole ? s->member->proxy_flags : 0)) & NODE_MAINTENANCE);
        return c->action == START_MAINTENANCE && (s->flags & NODE_MAINTENANCE);
}

/* All nodes change with one map, because requests cannot follow several maps in quick succession. */
static struct err *apply(struct api_req *r, const struct change *c, const struct subject *list, unsigned n)
{
        struct change rest = { c->action, c->args, arena_alloc(r->arena, n * sizeof(*list)), 0 };
        struct str *ids = arena_alloc(r->arena, n * sizeof(*ids));
        if (rest.list == NULL || ids == NULL)
                return err_static(ERR_NO_MEMORY);
        for (const struct subject *s = list; s < list + n; s++) {
                if (is_done(c, s))
                        continue;
                /* Maintenance ends for both nodes of a process, which may have been shut down as a whole. */
                ids[rest.n] = str_of(c->action == START_MAINTENANCE ? s->id : s->member->id);
                rest.list[rest.n++] = *s;
        }
        if (rest.n == 0)
                return NULL;
        if (c->action == REMOVE_UNSAFE) {
                ASSERT(rest.n == 1);
                return flow_member_remove(r->node, ids[0], true);
        }
        if (c->action != STOP_MAINTENANCE)
                return leave(r, &rest, ids);
        for (unsigned i = 0; i < rest.n; i++)
                TRY(api__leave_drop(r->api, rest.list[i].id));
        return cluster_nodes_set_flags(r->node->cluster, ids, rest.n, 0, NODE_MAINTENANCE | NODE_POST_REBALANCE);
}

/* Without a rebalance if so wished: whatever epoch the change makes, nothing begins by
 * itself. */
static struct err *change_nodes(struct api_req *r, const struct change *c, const struct subject *list, unsigned n)
{
        AUTO_SNAPSHOT const struct snapshot *before = cluster_pin(r->node->cluster);
        uint64_t next = before->placement.epoch + 1;
        if (!c->args.skip_rebalance)
                return apply(r, c, list, n);
        TRY(jobs_rebalance_skip(r->api->jobs, next, false));
        struct err *e = apply(r, c, list, n);
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(r->node->cluster);
        if (after->placement.epoch < next)
                e = err_first(e, jobs_rebalance_skip(r->api->jobs, next, true));
        return e;
}

struct err *api__member_change(struct api_req *r)
{
        uint64_t before = r->snap->placement.epoch;
        struct change c = { .n = 0 };
        char id[40] = "";
        TRY(decode_change(r, &c));
        /* A node that does not wait for a rebalance may be removed before the next one's document is written. */
        bool singly = c.action == REMOVE_UNSAFE || (ends_process(c.action) && c.args.skip_rebalance);
        if (!singly)
                TRY(change_nodes(r, &c, c.list, c.n));
        for (unsigned i = 0; i < c.n; i++) {
                if (singly)
                        TRY(change_nodes(r, &c, &c.list[i], 1));
                log_info("%s of node %s%s", action_names[c.action], c.list[i].id,
                         c.args.skip_rebalance ? ", without a rebalance" : "");
        }
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(r->node->cluster);
        if (after->placement.epoch == before || c.args.skip_rebalance) {
                api_reply_empty(r, 200);
                return NULL;
        }
        /* The change is made, whatever becomes of the question. */
        log_err(LOG_WARN, LOG_FOLDER, jobs_rebalance_of_change(r->api->jobs, id), "rebalance after a change of members");
        if (id[0] != '\0')
                api_reply_text(r, 200, str_of(id));
        else
                api_reply_empty(r, 200);
        return NULL;
}

struct err *api__decommission_cancel(struct api_req *r)
{
        struct subject s = { .id = NULL };
        char id[40] = "";
        TRY(find_subject(r, r->env.name, &s));
        const struct cluster_member *m = s.member;
        if (!((m->proxy_flags | m->target_flags) & NODE_DECOMMISSION))
                return err_new(ERR_INVALID, "node %s is not being decommissioned", s.id);
        TRY(api__leave_cancel(r->api, m->target[0] != '\0' ? m->target : m->proxy));
        TRY(cluster_node_set_flags(r->node->cluster, str_of(m->id), 0, NODE_DECOMMISSION));
        log_info("decommission of node %s cancelled", s.id);
        if (m->target[0] != '\0')
                log_err(LOG_WARN, LOG_FOLDER, jobs_rebalance_of_change(r->api->jobs, id), "rebalance after a cancelled decommission");
        api_reply_text(r, 200, str_of(id));
        return NULL;
}

/* ---- all of them ---- */

/* Others first; the answer leaves before this process ends. */
static struct err *end_all(struct api_req *r, const struct leave_wish *w)
{
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                if (m->up && strcmp(m->id, r->snap->member_id) != 0)
                        log_err(LOG_WARN, LOG_FOLDER, api__leave_tell(r->api, m, w), "stop node %s", m->id);
        }
        http_resp_header(r->rs, "Connection", STR("close"));
        r->rs->close = true;
        api_reply_empty(r, 200);
        return api__leave_here(r->api, w);
}

struct err *api__cluster_shutdown(struct api_req *r)
{
        struct leave_wish w = { .kind = LEAVE_SHUTDOWN };
        log_info("shutdown is requested by %s", r->rq->peer);
        return end_all(r, &w);
}

/* With rm_user_data every bucket goes first. */
struct err *api__cluster_decommission(struct api_req *r)
{
        struct remove_args a = { .sid = STR_NONE };
        TRY(decode(r, &a));
        for (size_t i = 0; a.rm_user_data && i < r->snap->bucket_count; i++) {
                struct err *e = cluster_bucket_destroy(r->node->cluster, &snapshot_bucket_at(r->snap, i)->bck, NULL);
                /* destroyed by somebody else meanwhile */
                if (err_code(e) == ERR_BUCKET_NOT_FOUND) {
                        err_free(e);
                        continue;
                }
                TRY(e);
        }
        struct leave_wish w = { .kind = LEAVE_DECOMMISSION,
                                .rm_user_data = a.rm_user_data,
                                .keep_initial_config = a.keep_initial_config,
                                .no_shutdown = a.no_shutdown };
        log_info("decommission of the cluster is requested by %s", r->rq->peer);
        return end_all(r, &w);
}

struct err *api__primary_set(struct api_req *r)
{
        if (r->nitems != 3)
                return err_new(ERR_INVALID, "URL '" STR_FMT "' is too short: expected 4 items, got %u",
                               STR_ARG(str_skip(r->rq->path, 1)), r->nitems + 1);
        const struct cluster_node *n = snapshot_node(r->snap, r->items[2]);
        if (n == NULL)
                return err_new(ERR_NODE_NOT_FOUND, "set-primary failure: node " STR_FMT " not present in Smap v%lu",
                               STR_ARG(r->items[2]), (unsigned long)r->snap->smap_version);
        if (n->target)
                return err_new(ERR_INVALID, "t[%s] is a target, cannot become the primary proxy", n->id);
        TRY(cluster_set_primary(r->node->cluster, r->items[2]));
        api_reply_empty(r, 200);
        return NULL;
}
