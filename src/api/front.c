/* api/front.c: the life of the front. */
#define LOG_FOLDER "api"
#include <stdio.h>

#include "api/admin/leave.h"
#include "api/admin/gateway_list.h"
#include "api/admin/report.h"
#include "api/api.h"
#include "api/authn/authn.h"
#include "api/buckets/job_rights.h"
#include "api/dispatch.h"
#include "api/forwarded.h"
#include "api/gateway_routes.h"
#include "api/hot.h"
#include "api/provision.h"
#include "api/request/ask.h"
#include "api/request/audit.h"
#include "api/request/browser.h"
#include "api/request/policies.h"
#include "api/request/rate.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/request/tracing.h"
#include "api/request/traffic.h"
#include "api/request/waiting.h"
#include "api/s3/events.h"
#include "api/s3/logs.h"
#include "api/s3/front.h"
#include "api/s3/keys.h"
#include "api/s3/route.h"
#include "api/users/last_use.h"
#include "flow/crypt/master_keys.h"
#include "api/state.h"
#include "api/users/certificates.h"
#include "base/log.h"
#include "flow/site/sites.h"
#include "flow/write/held_body.h"
#include "jobs/removed.h"
#include "os/clock.h"
#include "os/memory_shares.h"
#include "os/sock.h"

#define MD5_PART 4u /* of the buffers for held bodies */
#define UPLOADS_DEFAULT 1024u
#define RESERVE_DEFAULT ((size_t)256 << 20) /* a list of names of the largest size can be taken */

/* ---- waiting for a state ---- */

static void on_snapshot(void *arg, const struct snapshot *before, const struct snapshot *after)
{
        struct api *a = arg;
        api__tokens_follow_accounts(a->tokens, a->node->cluster);
        if (before->config != after->config) {
                api__tokens_follow(a->tokens, after->config);
                traffic_follow(a->traffic, after->config);
                tracing_follow(a->tracing, after);
        }
        LOCK_SCOPE(&a->lock);
        a->index = after->index;
        cond_broadcast(&a->changed);
}

/* ---- life ---- */

static struct err *take_domains(struct api *a, struct str list)
{
        while (list.n > 0) {
                struct str one = str_trim(str_cut(&list, ','));
                if (one.n == 0 || a->s3_ndomains == API_S3_DOMAINS_MAX)
                        return err_new(ERR_INVALID, "--s3-domain: expecting 1 to %d names, joined by commas", API_S3_DOMAINS_MAX);
                a->s3_domains[a->s3_ndomains++] = one;
        }
        return NULL;
}

struct err *api_new(const struct api_options *o, struct api **ret)
{
        struct api *a = calloc(1, sizeof(*a));
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        a->node = o->node;
        a->pool = o->pool;
        a->log = o->log;
        a->tls = o->tls;
        a->s3_listen = o->s3_listen;
        a->s3_no_v2 = o->s3_no_v2;
        a->s3_require_user = o->s3_require_user;
        a->public_bucket_metrics = o->public_bucket_metrics;
        a->no_ui = o->no_ui;
        a->ui_client = o->ui_client.n > 0 ? o->ui_client : STR("orlop");
        a->state_dir = o->state_dir;
        a->orchestrated = o->orchestrated;
        a->is_gateway = o->is_gateway;
        a->s3_redirect = o->s3_redirect;
        a->subnets = o->subnets;
        a->all_addresses = o->all_addresses;
        a->log_dir = o->log_dir;
        a->shutdown = o->shutdown;
        a->shutdown_arg = o->shutdown_arg;
        a->start_mono_ns = clock_mono_ns();
        atomic_store(&a->node->memory.max, o->memory ? o->memory : RESERVE_DEFAULT);
        a->uploads_max = o->uploads ? o->uploads : UPLOADS_DEFAULT;
        mutex_init(&a->lock, "api.changed", RANK_LEAF);
        cond_init(&a->changed);
        s3_sums_init(&a->s3_sums, flow_held_buffers(),
                     (unsigned)(memory_share(MEMORY_HELD_BODIES) / MD5_PART / LARGE_IO_SIZE));
        struct err *e = take_domains(a, o->s3_domains);
        a->allowed_hosts = o->allowed_hosts;
        if (e == NULL)
                e = browser_hosts_check(o->allowed_hosts);
        if (e == NULL)
                e = api__s3_keys_new(o->s3_keys, o->s3_access, o->s3_secret, a->node->master_keys, &a->s3_keys);
        if (e == NULL)
                a->own_keys = api__s3_keys_by_user(a->s3_keys);
        if (e == NULL)
                e = api__tokens_new(o->token_key, o->token_secret, &a->tokens);
        if (e == NULL)
                e = token_keys_new(a->node->master_keys, &a->token_keys);
        if (e == NULL)
                e = certificates_new(&a->certificates);
        if (e == NULL)
                e = authn_new(o->first_user, o->first_password, &a->authn);
        if (e == NULL)
                e = rates_new(&a->rates);
        if (e == NULL && o->audit != NULL)
                e = audit_open(o->audit, o->audit_required, &a->audit);
        if (e == NULL)
                e = traffic_start(a->audit, &a->traffic);
        if (e == NULL)
                e = tracing_new(o->tracing_token_file, &a->tracing);
        if (e == NULL && o->provision != NULL)
                e = provision_open(o->provision, &a->provision);
        if (e == NULL)
                e = api__tokens_set_own(a->tokens, o, json_object_size(a->own_keys) > 0 || provision_has_users(a->provision, false));
        if (e == NULL)
                e = api__s3_events_new(o->s3_webhooks, o->s3_webhook_tokens, &a->s3_events);
        if (e == NULL)
                e = api__waiters_new(&a->waiters);
        if (e == NULL && (a->gateways = gateway_list_new()) == NULL)
                e = err_static(ERR_NO_MEMORY);
        if (e == NULL && o->rpc != NULL)
                e = rpc_server_add(o->rpc, api_calls_of_gateways, a);
        if (e == NULL && o->rpc != NULL)
                e = api__relay_routes(a, o->rpc);
        if (e == NULL && o->rpc != NULL)
                e = s3_pass_routes(a, o->rpc);
        if (e != NULL) {
                api_free(a);
                return e;
        }
        *ret = a;
        return NULL;
}

void api_reload_keys(struct api *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        api__tokens_follow(a->tokens, s->config);
        log_err(LOG_ERROR, LOG_FOLDER, flow_master_keys_reload(a->node->master_keys), "(the previous ones stay in use)");
}

struct err *api_rotate_audit(struct api *a)
{
        return a->audit != NULL ? audit_rotate(a->audit) : NULL;
}

void api_free(struct api *a)
{
        if (a == NULL)
                return;
        api_stop(a);
        report_monitor_free(a->monitor);
        report_counts_free(a->counts);
        api__s3_keys_free(a->s3_keys);
        json_decref(a->own_keys);
        gateway_list_free(a->gateways);
        rates_free(a->rates);
        traffic_stop(a->traffic);
        tracing_free(a->tracing);
        audit_close(a->audit);
        api__tokens_free(a->tokens);
        token_keys_free(a->token_keys);
        certificates_free(a->certificates);
        authn_free(a->authn);
        api__s3_events_free(a->s3_events);
        api__waiters_free(a->waiters);
        s3_sums_fini(&a->s3_sums);
        cond_fini(&a->changed);
        mutex_fini(&a->lock);
        free(a);
}

struct err *api_provision(struct api *a)
{
        return provision_start(a->provision, a);
}

void api_warn_without_admin(struct api *a)
{
        struct cluster *c = a->node->cluster;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        bool has_admin = provision_has_users(a->provision, true) || users_any(c, USERS_ISSUER) || authn_makes_first_user(a->authn, c);
        if (has_admin || config_bool_at(s->config, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED) || !api__tokens_depend_on_accounts(a->tokens, s))
                return;
        AUTO_ERR struct err *e = authn_has_local_admin(c, &has_admin);
        if (e == NULL && !has_admin)
                log_warn("this node has keys or users, so both APIs require credentials, but nobody is an administrator: "
                         "restart it with --token-key FILE, and create a token with `orlop token make --key FILE --admin`");
}

void api_stop(struct api *a)
{
        provision_free(a->provision);
        a->provision = NULL;
        if (a->s3_events != NULL)
                api__s3_events_stop(a->s3_events);
        flow_sites_stop(a->node);
        api__s3_logs_stop(a->s3_logs);
        a->s3_logs = NULL;
        task_stop(&a->gateway_reports);
        if (a->gateways != NULL)
                task_stop(&gateway_list_load(a->gateways)->task);
        task_stop(&a->job_rights);
        task_stop(&a->orphans.task);
        if (a->audit != NULL)
                audit_name_people(a->audit, NULL);
        if (a->tokens != NULL)
                last_use_stop(api__tokens_uses(a->tokens));
        removed_care_stop(a->removed);
        a->removed = NULL;
        report_monitor_stop(a->monitor);
        api__leave_stop(a->leave);
        a->leave = NULL;
}

static const char *id_of(const struct cluster_node *n)
{
        return n != NULL ? n->id : "none";
}

void api_s3_at(struct api *a, const char *url)
{
        str_copy(a->s3_url, sizeof(a->s3_url), str_of(url));
}

bool api_serves_console(struct api *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        return !a->no_ui && s->proxy != NULL;
}

void api_authn_at(struct api *a, const char *url)
{
        str_copy(a->authn_url, sizeof(a->authn_url), str_of(url));
}

static struct err *start_member_tasks(struct api *a)
{
        if (cluster_rpc(a->node->cluster) != NULL)
                TRY(api__leave_start(a, &a->leave));
        TRY(api__s3_events_start(a->s3_events, a));
        TRY(flow_sites_start(a->node));
        TRY(removed_care_start(a->node, &a->removed));
        TRY(job_rights_start(a));
        TRY(flow_orphans_start(a->node, &a->orphans));
        TRY(report_counts_new(a->node->cluster, &a->counts));
        return report_monitor_start(a);
}

struct err *api_ready(struct api *a, struct jobs *jobs, const char *url, struct http_server *s)
{
        struct str rest = str_of(url), host;
        uint16_t port;
        str_copy(a->public_url, sizeof(a->public_url), rest);
        if (a->s3_url[0] == '\0')
                snprintf(a->s3_url, sizeof(a->s3_url), "%.124s/s3", a->public_url);
        if (a->authn_url[0] == '\0')
                snprintf(a->authn_url, sizeof(a->authn_url), "%.124s/v1/authn", a->public_url);
        rest = str_skip(rest, (size_t)str_find_str(rest, STR("://")) + 3);
        TRY(sock_split_address(rest, &host, &port));
        str_copy(a->host, sizeof(a->host), host);
        snprintf(a->port, sizeof(a->port), "%u", (unsigned)port);
        a->jobs = jobs;
        a->server = s;
        if (a->node->store != NULL)
                store_set_batch_hook(a->node->store, api__hot_flush, a);
        cluster_watch(a->node->cluster, on_snapshot, a);
        api__tokens_follow_accounts(a->tokens, a->node->cluster);
        TRY(api__s3_logs_start(a, &a->s3_logs));
        if (a->audit != NULL)
                audit_name_people(a->audit, a->node->cluster);
        TRY(last_use_start(api__tokens_uses(a->tokens), a->node->cluster));
        TRY(a->is_gateway ? api__gateway_reports_start(a) : start_member_tasks(a));
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(a->node->cluster);
        api__tokens_follow(a->tokens, snap->config);
        traffic_follow(a->traffic, snap->config);
        tracing_follow(a->tracing, snap);
        atomic_store(&a->ready, true);
        if (a->is_gateway)
                log_info("serving %s: cluster %s, gateway %s, %zu buckets", url, snap->uuid, snap->member_id, snap->bucket_count);
        else
                log_info("serving %s: cluster %s, proxy %s, target %s, %zu buckets", url, snap->uuid, id_of(snap->proxy),
                         id_of(snap->target), snap->bucket_count);
        return NULL;
}

void api_s3_app(struct api *a, struct http_app *ret)
{
        s3_app(a, ret);
        ret->loop_init = api__hot_loop_init;
        ret->loop_fini = api__hot_loop_fini;
}

void api_app(struct api *a, struct http_app *ret)
{
        *ret = (struct http_app){
                .ctx = a,
                .on_sent = api__core_sent,
                .loop_init = api__hot_loop_init,
                .loop_fini = api__hot_loop_fini,
        };
        api__native_port(ret);
}
