/* api/orlop_routes.c: /v1/orlop: what the wire has no words for: members and placements as they
 * are, forgetting a member; who may use S3 (s3/key_routes.c); removed buckets (buckets/removed.c). */
#include "api/admin/admin.h"
#include "api/admin/leave.h"
#include "api/admin/report.h"
#include "api/admin/shares.h"
#include "api/admin/weights.h"
#include "api/authn/authn.h"
#include "api/backup/backup.h"
#include "api/buckets/quota.h"
#include "api/buckets/removed.h"
#include "api/machines.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/placement.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/route.h"
#include "api/s3/can.h"
#include "api/s3/keys.h"
#include "api/s3/kms.h"
#include "cluster/member_url.h"
#include "flow/site/losses.h"
#include "os/clock.h"

static void write_member(struct api_req *r, struct json_w *w, const struct cluster_member *m)
{
        const struct snapshot *s = r->snap;
        const struct cluster_member *leader = cluster_leader(s);
        jw_object(w, NULL);
        jw_cstr(w, "id", m->id);
        jw_cstr(w, "proxy", m->proxy);
        jw_cstr(w, "target", m->target);
        jw_cstr(w, "host", m->host);
        jw_uint(w, "port", m->port);
        jw_cstr(w, "url", snapshot_member_url(s, m));
        jw_bool(w, "up", m->up);
        jw_bool(w, "voter", m->voter);
        jw_bool(w, "votes", cluster_member_votes(r->node->cluster, m));
        jw_bool(w, "primary", leader == m);
        jw_uint(w, "proxy_flags", m->proxy_flags);
        jw_uint(w, "target_flags", m->target_flags);
        jw_int(w, "joined", m->joined_ns);
        jw_int(w, "down", m->down_ns);
        jw_cstr(w, "label", m->label);
        jw_u64s(w, "weight", m->weight);
        jw_object_end(w);
}

/* Members of an object: epoch, targets; of an earlier one also which of them are pending. */
static void write_placement(struct json_w *w, const struct placement *p, bool earlier)
{
        jw_u64s(w, "epoch", p->epoch);
        jw_array(w, "targets");
        for (unsigned i = 0; i < p->n; i++)
                jw_cstr(w, NULL, p->ids[i]);
        jw_array_end(w);
        if (p->weights != NULL) {
                jw_array(w, "weights");
                for (unsigned i = 0; i < p->n; i++)
                        jw_uint(w, NULL, p->weights[i]);
                jw_array_end(w);
        }
        if (!earlier)
                return;
        jw_array(w, "pending");
        for (unsigned i = 0; i < p->n; i++)
                if (p->pending[i])
                        jw_cstr(w, NULL, p->ids[i]);
        jw_array_end(w);
}

/* Buckets whose objects lie where another name puts them: clients that ask owners directly want to know. */
static void write_renamed(struct json_w *w, const struct snapshot *s)
{
        char now[192], origin[192];
        jw_object(w, "renamed");
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (!bck_eq(&b->bck, &b->origin) && snapshot_bucket(s, &b->bck) == b)
                        jw_cstr(w, bck_uname(&b->bck, now), bck_uname(&b->origin, origin));
        }
        jw_object_end(w);
}

static struct err *get_cluster(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct snapshot *s = r->snap;
        AUTO_JSON json_t *shares = NULL;
        struct json_w w;
        bool with_shares;
        TRY(api_param_bool(r, "shares", &with_shares));
        if (with_shares)
                TRY(shares_describe(s, &shares));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_cstr(&w, "uuid", s->uuid);
        jw_u64s(&w, "index", s->index);
        jw_cstr(&w, "member", s->member_id);
        jw_array(&w, "members");
        for (unsigned i = 0; i < s->member_count; i++)
                write_member(r, &w, &s->members[i]);
        jw_array_end(&w);
        jw_object(&w, "placement");
        write_placement(&w, &s->placement, false);
        jw_object_end(&w);
        jw_bool(&w, "by_size", s->by_size);
        if (shares != NULL)
                jw_json(&w, "shares", shares);
        write_renamed(&w, s);
        jw_u64s(&w, "open_epoch", cluster_open_epoch(r->node->cluster));
        jw_array(&w, "earlier");
        for (unsigned i = 0; i < s->earlier_count; i++) {
                jw_object(&w, NULL);
                write_placement(&w, &s->earlier[i], true);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_bool(&w, "settled", s->earlier_count == 0);
        /* Without a majority no node holds a lease, and what stands above is how things were. */
        jw_bool(&w, "leased", cluster_has_lease(r->node->cluster, clock_mono_ns()));
        jw_cstr(&w, "s3", r->by_gateway || api__is_forwarded(r->rq) ? "" : r->api->s3_url); /* its clients should not bypass it */
        jw_cstr(&w, "tokens", api__tokens_source(r->api->tokens, s));
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get(struct api_req *r)
{
        if (r->nitems == 2 && str_eq(r->items[1], STR("s3-keys")))
                return api__s3_key_list(r);
        TRY(api_permit(r, NULL, ACCESS_SHOW_CLUSTER));
        if (r->nitems == 2 && str_eq(r->items[1], STR("s3-kms-keys"))) {
                TRY(api_permit(r, NULL, ACCESS_ADMIN));
                return api__s3_kms_list(r);
        }
        if (r->nitems == 2 && str_eq(r->items[1], STR("removed-buckets")))
                return api__removed_list(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("removed-sizes")) && r->internal)
                return api__removed_sizes(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("quotas")))
                return api__quota_list(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("quota-used")) && r->internal)
                return api__quota_used(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("health")))
                return report_get(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("machines")))
                return machines_get(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("upgrade")))
                return api__upgrade_get(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("can")))
                return api__can(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("busy"))) {
                TRY(api_permit(r, NULL, ACCESS_ADMIN));
                return api__busy(r);
        }
        if (r->nitems == 2 && str_eq(r->items[1], STR("state"))) {
                TRY(api_permit(r, NULL, ACCESS_ADMIN));
                return api__backup_state_get(r);
        }
        return r->nitems == 2 && str_eq(r->items[1], STR("cluster")) ? get_cluster(r) : api__bad_uri(r);
}

/* cluster_member_remove() refuses a target that is not clean. */
static struct err *check_slices(const struct snapshot *s, struct str id)
{
        const struct cluster_member *m = snapshot_member(s, id);
        const struct bucket *b = api__leave_needs_slices(s);
        char uri[192];
        if (m == NULL || m->target[0] == '\0' || b == NULL || !api__leave_is_clean(s, m->target))
                return NULL;
        return err_new(ERR_CONFLICT, "target %s may still store slices of %s: wait until %u targets are in service and the "
                                     "rebalance is complete, or declare the slices lost", m->target, bck_text(&b->bck, uri),
                       bucket_width(&b->props));
}

static bool is_member(const void *member, const struct cluster_member *m)
{
        return m == member;
}

/* A member: with lost=true what only it holds is given up. */
static struct err *delete_member(struct api_req *r)
{
        bool lost;
        if (r->nitems != 3 || !str_eq(r->items[1], STR("members")))
                return api__bad_uri(r);
        TRY(api_param_bool(r, "lost", &lost));
        if (!lost)
                TRY(check_slices(r->snap, r->items[2]));
        TRY(api__leave_check_quorum(r, is_member, snapshot_member(r->snap, r->items[2])));
        TRY(flow_member_remove(r->node, r->items[2], lost));
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *delete_any(struct api_req *r)
{
        bool done = false;
        if (r->nitems == 3 && str_eq(r->items[1], STR("s3-keys")))
                return api__s3_key_request(r);
        TRY(api_permit(r, NULL, ACCESS_ADMIN));
        TRY(api__relay_primary(r, &done));
        struct err *e = done ? NULL : delete_member(r);
        return err_code(e) == ERR_NOT_PRIMARY ? api__relay_again(r, e) : e;
}

/* Value: whether to begin a change of the authority of nodes' certificates, if none is under way. */
static struct err *change_authority(struct api_req *r)
{
        AUTO_BUF struct buf waits = BUF_INIT, b = BUF_INIT;
        struct json_w w;
        bool changing;
        if (!json_is_boolean(r->env.value))
                return err_new(ERR_MALFORMED, "expecting the value true (start the rotation) or false (show its progress)");
        TRY(cluster_authority_change(r->node->cluster, json_is_true(r->env.value), &changing, &waits));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_bool(&w, "changing", changing);
        jw_array(&w, "waits_for");
        for (struct str rest = buf_str(&waits); rest.n > 0;)
                jw_str(&w, NULL, str_cut(&rest, ' '));
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* Users of another cluster want a key for their tokens here. */
static struct err *restore_state(struct api_req *r)
{
        struct cluster *c = r->node->cluster;
        TRY(api__backup_state_put(r));
        return users_any(c, USERS_USER) && !users_any(c, USERS_KEY) ? authn_make_key(r->api->token_keys, c) : NULL;
}

const struct api_route api_routes_own[] = {
        { HTTP_GET, "orlop", NULL, NEED_TOKEN, 0, get, DOES_NO_DATA },
        { HTTP_DELETE, "orlop", NULL, NEED_TOKEN, 0, delete_any, DOES_NO_DATA },
        { HTTP_POST, "orlop", "add-s3-key", NEED_ENVELOPE | NEED_TOKEN, 0, api__s3_key_request, DOES_NO_DATA },
        { HTTP_POST, "orlop", "rotate-s3-key", NEED_ENVELOPE | NEED_TOKEN, 0, api__s3_key_request, DOES_NO_DATA },
        { HTTP_POST, "orlop", "disable-s3-key", NEED_ENVELOPE | NEED_TOKEN, 0, api__s3_key_request, DOES_NO_DATA },
        { HTTP_POST, "orlop", "enable-s3-key", NEED_ENVELOPE | NEED_TOKEN, 0, api__s3_key_request, DOES_NO_DATA },
        { HTTP_POST, "orlop", "add-s3-kms-key", NEED_ENVELOPE | NEED_PRIMARY, 0, api__s3_kms_add, DOES_NO_DATA },
        { HTTP_POST, "orlop", "restore-bucket", NEED_ENVELOPE | NEED_PRIMARY,
          ONLY_TOKEN(ACCESS_DESTROY), api__removed_restore, DOES_CONFIGURE },
        { HTTP_POST, "orlop", "purge-bucket", NEED_ENVELOPE | NEED_PRIMARY,
          ONLY_TOKEN(ACCESS_DESTROY), api__removed_purge, DOES_DELETE | DOES_DELETE_VERSIONS },
        { HTTP_POST, "orlop", "change-authority", NEED_ENVELOPE | NEED_PRIMARY, 0, change_authority, DOES_NO_DATA },
        { HTTP_POST, "orlop", "restore-state", NEED_ENVELOPE | NEED_PRIMARY, 0, restore_state, DOES_NO_DATA },
        { HTTP_POST, "orlop", "cancel-decommission", NEED_ENVELOPE | NEED_PRIMARY, 0, api__decommission_cancel,
          DOES_NO_DATA },
        { HTTP_POST, "orlop", "finish-upgrade", NEED_ENVELOPE, 0, api__upgrade_finish,
          DOES_NO_DATA },
        { HTTP_POST, "orlop", "weigh-disks", NEED_ENVELOPE, 0, api__weigh_disks, DOES_NO_DATA },
        { HTTP_POST, "orlop", "set-quota", NEED_ENVELOPE | NEED_PRIMARY, 0, api__quota_set, DOES_NO_DATA },
        { .fn = NULL },
};
