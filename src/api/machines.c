/* api/machines.c: see machines.h. The node that is asked collects the facts, so this works without a primary. */
#include "api/machines.h"

#include "api/admin/report_certificate.h"
#include "api/request/access.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/request/tracing.h"
#include "api/s3/keys.h"
#include "api/users/docs.h"
#include "api/users/s3_keys.h"
#include "cluster/unreachable.h"
#include "meta/unused.h"
#include "orlop_version.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/date.h"
#include "os/frames.h"
#include "os/machine.h"
#include "os/sock.h"
#include "os/tls_kernel.h"

#define CALL_NS (5 * NS_PER_SEC)
#define UNUSED_ROWS_MAX 100

/* ---- this node ---- */

static struct err *add_mountpaths(struct store *store, json_t *facts)
{
        AUTO_FREE struct mountpath_info *list = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*list));
        unsigned n;
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(store, list, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++)
                if (list[i].state == MOUNTPATH_ACTIVE)
                        machine_add_dir(facts, list[i].path, &list[i].fs);
        return NULL;
}

static void add_port(json_t *ports, const char *api, struct str address, bool credentials, bool tls)
{
        struct str host;
        uint16_t port;
        AUTO_ERR struct err *e = sock_split_address(address, &host, &port);
        if (e == NULL)
                json_array_append_new(ports, json_pack("{s:s, s:s%, s:b, s:b, s:b}", "api", api, "address", address.p, address.n, "loopback",
                                                       sock_is_loopback(host), "credentials", credentials, "tls", tls));
}

static json_t *ports_of(struct api *a, const struct snapshot *s, struct arena *arena)
{
        json_t *ports = json_array();
        char native[64];
        add_port(ports, "native", str_of(http_server_address(a->server, 0, native)), api__tokens_asked(a->tokens, s), a->tls != NULL);
        for (struct str rest = a->s3_listen; rest.n > 0;)
                add_port(ports, "S3", str_trim(str_cut(&rest, ',')),
                         api__s3_keys_exist(a->s3_keys, a->node->cluster, arena) ||
                                 api__tokens_s3_asked(a->tokens, s),
                         a->tls != NULL);
        return ports;
}

static struct err *note_stored_key(void *arg, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        (void)key;
        TRY(json_parse(body, SIZE_MAX, &doc));
        const char *user = json_string_value(json_object_get(doc, "user"));
        if (user != NULL && !users_key_unusable(doc))
                json_object_set_new(arg, user, json_true());
        return NULL;
}

/* The names under which this node accepts keys that neither a user nor a policy limits, as keys of an object. */
static struct err *add_unbound_keys(struct api *a, struct arena *arena, json_t *facts)
{
        json_t *names = json_object(), *keys;
        const char *user;
        if (json_object_set_new(facts, "keys_without_user", names) != 0)
                return err_static(ERR_NO_MEMORY);
        if (a->s3_require_user)
                return NULL;
        json_object_foreach(a->own_keys, user, keys) {
                for (size_t i = 0; i < json_array_size(keys); i++) {
                        struct s3_key_found key;
                        if (api__s3_keys_find(a->s3_keys, a->node->cluster, arena, json_str(json_array_get(keys, i)), &key) && !key.bound)
                                json_object_set_new(names, user, json_true());
                        json_decref(key.doc);
                }
        }
        return cluster_doc_each(a->node->cluster, STR(S3_KEY_DOC), note_stored_key, names);
}

static json_t *certificates_of(struct api *a)
{
        json_int_t clients = a->tls != NULL ? tls_ctx_ends_s(a->tls) : 0, nodes = cluster_certificate_ends_s(a->node->cluster);
        return json_pack("{s:I, s:I, s:b, s:o*}", "clients", clients, "nodes", nodes,
                         "reload_failed", a->tls != NULL && tls_server_stale(a->tls),
                         "missing_name", report_certificate_missing_name(a));
}

static json_t *age_of(int64_t mono_ns)
{
        return mono_ns != 0 ? json_integer(clock_mono_ns() - mono_ns) : json_null();
}

static void add_task(void *tasks, const struct task_status *s)
{
        AUTO_BUF struct buf subject = BUF_INIT, error = BUF_INIT;
        buf_add_text(&subject, str_of(s->subject != NULL ? s->subject : ""));
        buf_add_text(&error, str_of(s->error));
        json_array_append_new(tasks, json_pack("{s:s, s:s, s:I, s:o, s:o, s:o, s:s, s:o}", "name", s->name, "subject", buf_cstr(&subject),
                                               "runs", (json_int_t)s->runs, "last_run_age_ns", age_of(s->ran_ns),
                                               "running_ns", age_of(s->running_since_ns), "failing_ns", age_of(s->failing_since_ns),
                                               "error", buf_cstr(&error), "error_age_ns", age_of(s->failed_ns)));
}

static void add_unused(json_t *rows, const char *of, struct buf *names)
{
        if (names->n > 0)
                json_array_append_new(rows, json_pack("{s:s, s:s%}", "of", of, "names", names->p, names->n));
        buf_clear(names);
}

/* Each node reports its own configuration, and the primary also the buckets. */
static json_t *unused_settings(const struct snapshot *s)
{
        AUTO_BUF struct buf names = BUF_INIT;
        json_t *rows = json_array();
        bool primary = s->primary != NULL && strcmp(s->primary->member, s->member_id) == 0;
        char text[192];
        unused_config(NULL, s->config, &names);
        add_unused(rows, "the configuration", &names);
        for (size_t i = 0; primary && i < s->bucket_count && json_array_size(rows) < UNUSED_ROWS_MAX; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (!bck_is_system(&b->bck) && !bck_is_removed(&b->bck))
                        unused_props(NULL, &b->props, &names);
                add_unused(rows, bck_text(&b->bck, text), &names);
        }
        return rows;
}

static struct err *own_facts(struct api *a, struct arena *arena, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        AUTO_JSON json_t *facts = machine_facts();
        AUTO_BUF struct buf failure = BUF_INIT;
        char text[256];
        buf_add_text(&failure, str_of(tracing_failure(a->tracing, text)));
        if (json_object_update_new(facts, json_pack("{s:s, s:o, s:o, s:s%, s:[]}", "version", ORLOP_VERSION, "ports", ports_of(a, s, arena),
                                                    "certificates", certificates_of(a), "tracing_failure",
                                                    failure.n > 0 ? failure.p : "", failure.n, "tasks")) != 0)
                return err_static(ERR_NO_MEMORY);
        const char *no_kernel_tls = tls_kernel_problem();
        if (no_kernel_tls != NULL)
                json_object_set_new(facts, "kernel_tls_problem", json_string(no_kernel_tls));
        const struct str crash = crash_previous().report;
        json_object_set_new(facts, "build_id", json_string(frames_build_id()));
        json_object_set_new(facts, "crash", json_stringn(crash.p, crash.n));
        json_object_set_new(facts, "unused_settings", unused_settings(s));
        json_object_set_new(facts, "state_write_ns", json_integer(cluster_state_write_ns(a->node->cluster)));
        json_object_set_new(facts, "date_ns", json_integer(date_now_ns()));
        json_object_set_new(facts, "earliest_date_ns", json_integer(date_earliest_ns()));
        task_each(add_task, json_object_get(facts, "tasks"));
        if (a->node->store != NULL)
                TRY(add_mountpaths(a->node->store, facts));
        TRY(add_unbound_keys(a, arena, facts));
        *ret = json_incref(facts);
        return NULL;
}

struct err *machines_serve(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        json_t *facts;
        if (!atomic_load(&a->ready))
                return err_static(ERR_STARTING);
        TRY(own_facts(a, rq->http->arena, &facts));
        return rpc_reply_json(rq, facts);
}

/* ---- all nodes ---- */

static void write_node(struct json_w *w, const struct cluster_member *m, const json_t *facts, const struct err *e)
{
        char text[256];
        jw_object(w, NULL);
        jw_cstr(w, "id", m->id);
        jw_cstr(w, "proxy", m->proxy);
        jw_cstr(w, "target", m->target);
        jw_cstr(w, "label", m->label);
        jw_bool(w, "up", m->up);
        if (facts != NULL)
                jw_json(w, "machine", facts);
        else if (e != NULL)
                jw_cstr(w, "error", err_text(e, text, sizeof(text)));
        jw_object_end(w);
}

/* Ends the call. */
static void write_answer(struct json_w *w, const struct cluster_member *m, struct rpc_fan *call)
{
        AUTO_JSON json_t *facts = NULL;
        AUTO_ERR struct err *e = call->err != NULL ? call->err : json_parse(buf_str(&call->body), RPC_JSON_MAX, &facts);
        write_node(w, m, facts, e);
        buf_fini(&call->body);
}

struct err *machines_get(struct api_req *r)
{
        const struct snapshot *s = r->snap;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *own = NULL;
        struct json_w w;
        size_t n = 0;
        TRY(api_permit(r, NULL, ACCESS_ADMIN));
        struct rpc_fan *calls = arena_zalloc(r->arena, (s->member_count + 1) * sizeof(*calls));
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(own_facts(r->api, r->arena, &own));
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].up && strcmp(s->members[i].id, s->member_id) != 0)
                        calls[n++] = (struct rpc_fan){ .peer = cluster_peer_of(&s->members[i]), .rq = { .method = "GET", .target = STR("/node/machine") } };
        if (n > 0)
                rpc_fanout(cluster_rpc(r->node->cluster), calls, n, clock_mono_ns() + CALL_NS);
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_bool(&w, "has_users", users_any(r->node->cluster, USERS_USER));
        jw_array(&w, "nodes");
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++) {
                bool self = strcmp(m->id, s->member_id) == 0;
                if (self || !m->up)
                        write_node(&w, m, self ? own : NULL, NULL);
                else
                        write_answer(&w, m, calls++);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}
