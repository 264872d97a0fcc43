/* api/provision.c: see provision.h.
 *
 * Each step is a request that is built in memory and handled as if another node had judged it and passed it on. An item
 * has one or more steps. A step that may succeed later is repeated; any other failure ends the item until the next start. */
#define LOG_FOLDER "provision"
#include "api/provision.h"

#include <limits.h>

#include "api/authn/authn.h"
#include "api/buckets/buckets.h"
#include "api/dispatch.h"
#include "api/provision_file.h"
#include "api/request/ask.h"
#include "api/request/policies.h"
#include "api/s3/find.h"
#include "api/s3/keys.h"
#include "api/s3/ops.h"
#include "api/s3/rules.h"
#include "api/users/people.h"
#include "api/users/rights.h"
#include "base/log.h"
#include "cluster/document.h"
#include "cluster/many_docs.h"
#include "flow/accounts/arrivals.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/random.h"
#include "os/secret.h"
#include "s3/policy.h"

#define FILE_MAX ((size_t)4 << 20)
#define SECRET_MAX ((size_t)4096)
#define POLL_NS NS_PER_SEC
#define TRIES 30u
#define STEPS_MAX 2u

struct progress {
        unsigned step, tries;
        bool ended;
};
struct provision {
        /* owned by whoever applies: first the starting thread, then `task` */
        struct api *api;
        struct arena arena;
        json_t *doc;
        struct provision_item *items;
        struct progress *progress;
        unsigned n;

        struct task task;
};

/* ---- the file ---- */

static struct err *read_secret(struct arena *a, struct str path, struct str *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        if (path.n == 0)
                return NULL;
        TRY(secret_read(path.p, SECRET_MAX, &text));
        struct str rest = buf_str(&text), line = str_cut(&rest, '\n');
        if (line.n == 0 || rest.n > 0 || !str_is_utf8(line))
                return err_new(ERR_INVALID, "%s must have exactly one line of text", path.p);
        *ret = str_arena(a, line);
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static json_t *public_policy(const char *bucket)
{
        return json_pack("{s:s, s:[{s:s, s:s, s:s, s:s++}]}", "Version", "2012-10-17", "Statement", "Effect", "Allow", "Principal", "*",
                         "Action", "s3:GetObject", "Resource", "arn:aws:s3:::", bucket, "/*");
}

/* The first rules of a bucket, in the arena, checked as PutBucketPolicy does. */
static struct err *read_rules(struct arena *a, const struct provision_item *b, struct s3_rules *ret)
{
        AUTO_JSON json_t *policy = b->public_read ? public_policy(b->name.p) : json_incref(b->policy);
        AUTO_FREE char *dumped = json_dumps(policy, JSON_COMPACT);
        struct str text = str_arena(a, str_of(dumped)), judged;
        struct s3_fault fault = { .code = S3_OK };
        const struct s3_policy *parsed;
        if (dumped == NULL || text.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (text.n > S3_POLICY_MAX)
                return err_new(ERR_INVALID, "its policy has %zu bytes; the limit is %zu", text.n, (size_t)S3_POLICY_MAX);
        TRY(s3_policy_of_users(a, text, &judged));
        if (judged.n > 0 && (s3_policy_parse(a, judged, &parsed, &fault) != S3_OK || s3_policy_check(parsed, b->name, &fault) != S3_OK))
                return err_new(ERR_INVALID, "invalid policy: %s", fault.text);
        *ret = (struct s3_rules){ .policy = judged, .policy_sent = judged.p != text.p ? text : STR_NONE };
        return NULL;
}

static bool has_policy(const struct provision_item *item)
{
        return item->public_read || item->policy != NULL;
}

static struct err *check_bucket(struct arena *a, const struct provision_item *b)
{
        struct bucket_props props;
        struct s3_rules rules;
        struct bck bck;
        TRY(bck_make(b->name, STR("ais"), STR_NONE, &bck));
        struct config *defaults = config_new();
        if (defaults == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = bucket_props_new(defaults, PROVIDER_AIS, b->props, UINT_MAX, UINT_MAX, &props);
        config_free(defaults);
        TRY(e);
        return has_policy(b) ? read_rules(a, b, &rules) : NULL;
}

/* Everything that does not depend on the cluster. */
static struct err *check_item(const struct provision_item *item)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        if (item->kind == PROVISION_BUCKET)
                return check_bucket(&a, item);
        TRY(item->kind == PROVISION_ROLE ? authn_check_name("role", item->name) : authn_check_user_name(item->name));
        if (item->kind == PROVISION_ROLE && str_eq(item->name, STR(USERS_ADMIN_ROLE)))
                return err_new(ERR_INVALID, "that role is built in, and its users may do "
                                            "everything: choose another name");
        for (size_t i = 0; i < json_array_size(item->roles); i++)
                TRY(authn_check_name("role", json_str(json_array_get(item->roles, i))));
        if (item->access_key.n > 0)
                TRY(api__s3_key_check(item->name, item->access_key, item->secret_key));
        return item->policy != NULL ? policies_check_identity(&(struct api_req){ .arena = &a }, item->policy) : NULL;
}

static struct err *load(struct provision *p, const char *path)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(file_read_all(AT_FDCWD, path, FILE_MAX, &text));
        TRY(json_parse_file(buf_str(&text), FILE_MAX, &p->doc));
        TRY(provision_file_read(p->doc, &p->arena, &p->items, &p->n));
        for (struct provision_item *item = p->items; item < p->items + p->n; item++) {
                TRY_WRAP(read_secret(&p->arena, item->password_file, &item->password), "user %s", item->name.p);
                TRY_WRAP(read_secret(&p->arena, item->secret_key_file, &item->secret_key), "user %s", item->name.p);
                TRY_WRAP(check_item(item), "%s %s", provision_kind_names[item->kind], item->name.p);
        }
        p->progress = arena_zalloc(&p->arena, (p->n + 1) * sizeof(*p->progress));
        return p->progress != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *provision_open(const char *path, struct provision **ret)
{
        struct provision *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&p->arena, 4096, 0);
        struct err *e = load(p, path);
        if (e != NULL) {
                provision_free(p);
                return err_wrap(e, "--provision %s", path);
        }
        *ret = p;
        return NULL;
}

bool provision_has_users(const struct provision *p, bool admins)
{
        for (unsigned i = 0; p != NULL && i < p->n; i++) {
                const struct provision_item *item = &p->items[i];
                AUTO_JSON json_t *user = json_pack("{s:O*}", "roles", item->roles);
                if (item->kind == PROVISION_USER && (!admins || users_is_admin(user)))
                        return true;
        }
        return false;
}

/* ---- one request ---- */

static struct err *handle_s3(struct api_req *r)
{
        static const struct s3_target_rules rules = { .mount = { "/s3", 3 } };
        struct s3_req *q = arena_new(r->arena, struct s3_req);
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        q->r = r;
        q->passed_on = true;
        q->whole_body = r->rq->body_mem;
        struct err *e = s3_judge(q, s3_target_parse(&rules, r->rq->head, r->arena, &q->t, &q->fault));
        if (e == NULL)
                e = s3_find_bucket(q);
        if (e == NULL)
                e = s3_handle(q);
        if (e == NULL || q->fault.code == S3_OK)
                return e;
        err_free(e);
        return err_new(s3_code_status(q->fault.code) == 503 ? ERR_UNAVAILABLE : ERR_INVALID, "%s: %s", s3_code_name(q->fault.code), q->fault.text);
}

/* The bucket and its policy appear in one change of the cluster metadata. */
static struct err *create_with_policy(struct api_req *r, const struct provision_item *b)
{
        struct s3_req *q = arena_new(r->arena, struct s3_req);
        struct bucket_props props;
        struct s3_rules rules;
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        q->r = r;
        q->open = true; /* the bucket gets no owner */
        r->may = ACCESS_ALL;
        TRY(bck_make(b->name, STR("ais"), STR_NONE, &r->bck));
        if (snapshot_bucket(r->snap, &r->bck) != NULL)
                return err_static(ERR_BUCKET_EXISTS);
        TRY(read_rules(r->arena, b, &rules));
        if (rules.policy.n > 0)
                TRY(people_check_policy(r->node->cluster, rules.policy));
        TRY(api__bucket_new(r, b->props, &props));
        TRY(api__check_behind(r, &props));
        TRY(s3_rules_create(q, &props, &rules));
        api__buckets_spread(r);
        return NULL;
}

/* bucket: the request creates this bucket with its policy; null: the ordinary handler gets it. */
static struct err *call(struct api *api, struct arena *a, struct str line, struct str body, const struct provision_item *bucket)
{
        struct http_head *head = arena_new(a, struct http_head);
        struct str text = str_printf(a, STR_FMT " HTTP/1.1\r\nHost: localhost\r\n\r\n", STR_ARG(line));
        size_t resume = 0, length;
        enum err_code code;
        const char *why;
        if (head == NULL || line.p == NULL || text.p == NULL || body.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (http_parse_request(text, &resume, head, &length, &code, &why) != HTTP_PARSE_OK)
                return err_new(ERR_INTERNAL, "cannot build the request " STR_FMT, STR_ARG(line));
        struct http_req rq = { .head = head, .method = head->method, .path = head->path, .query = head->query, .arena = a, .peer = "provision",
                               .peer_id = "", .peer_org = "", .start_ns = clock_mono_ns(), .body_length = (int64_t)body.n, .body_mem = body };
        struct http_resp rs = { .status = 0 };
        const struct snapshot *snap = cluster_pin(api->node->cluster);
        struct api_req *r = api__request_new(api, &rq, &rs, snap);
        struct err *e = err_static(ERR_NO_MEMORY);
        if (r != NULL) {
                r->internal = r->at_once = true;
                e = bucket != NULL ? create_with_policy(r, bucket) : str_starts(rq.path, STR("/s3/")) ? handle_s3(r) : api__dispatch(r);
                api__request_end(r);
        } else {
                cluster_unpin(snap);
        }
        http_resp_reset(&rs);
        buf_fini(&rs.head);
        return e;
}

/* Takes j. */
static struct err *call_json(struct api *api, struct arena *a, struct str line, json_t *j)
{
        AUTO_FREE char *text = json_dumps(j, JSON_COMPACT);
        json_decref(j);
        return call(api, a, line, str_of(text), NULL);
}

/* ---- the steps of each kind ---- */

/* A new bucket that asks for AIStore's property, which it would have anyway, is meant to keep versions. */
static struct err *check_versioning(struct api *api, const struct provision_item *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(api->node->cluster);
        bool asks = json_is_true(json_get_nocase(json_get_nocase(b->props, "versioning"), "enabled"));
        if (!asks || b->versioning || snapshot_bucket_ais(s, b->name) != NULL ||
            !config_bool_at(s->config, CONFIG_O_VERSIONING_ENABLED))
                return NULL;
        return err_new(ERR_INVALID, "the property versioning.enabled only counts overwrites, and keeps no versions: "
                                    "remove it from \"props\", and write \"versioning\": true beside the bucket's name to keep versions");
}

static struct err *bucket_step(struct api *api, struct arena *a, const struct provision_item *b, unsigned step)
{
        if (step == 0)
                TRY(check_versioning(api, b));
        struct str line = str_printf(a, "POST /v1/buckets/%s?provider=ais", b->name.p);
        if (step == 0 && has_policy(b))
                return call(api, a, line, STR(""), b);
        if (step == 0)
                return call_json(api, a, line, json_pack("{s:s, s:O*}", "action", "create-bck", "value", b->props));
        if (b->versioning)
                return call(api, a, str_printf(a, "PUT /s3/%s?versioning", b->name.p),
                            STR("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"), NULL);
        return NULL;
}

static struct err *role_step(struct api *api, struct arena *a, const struct provision_item *role, unsigned step)
{
        bool exists;
        if (step > 0)
                return NULL;
        TRY(users_has(api->node->cluster, USERS_ROLE, role->name, &exists));
        struct err *reserved = exists ? NULL : flow_arrivals_check_role(api->node->cluster, role->name);
        if (reserved != NULL)
                return err_recode(reserved, ERR_INVALID, "the next start tries again");
        return call_json(api, a, STR("POST /v1/authn/roles"), json_pack("{s:s, s:O}", "name", role->name.p, "policy", role->policy));
}

/* The handlers would drop an unknown role, and could replace another user's key. */
static struct err *check_user(struct api *api, struct arena *a, const struct provision_item *user)
{
        AUTO_JSON json_t *existing = NULL;
        struct s3_key_found key = { .doc = NULL };
        TRY(users_get(api->node->cluster, USERS_USER, user->name, &existing));
        if (existing != NULL)
                return err_static(ERR_EXISTS);
        for (size_t i = 0; i < json_array_size(user->roles); i++) {
                AUTO_JSON json_t *role = NULL;
                struct str name = json_str(json_array_get(user->roles, i));
                TRY(users_role(api->node->cluster, name, &role));
                if (role == NULL)
                        return err_new(ERR_NOT_FOUND, "role " STR_FMT " does not exist", STR_ARG(name));
        }
        bool taken = user->access_key.n > 0 && api__s3_keys_find(api->s3_keys, api->node->cluster, a, user->access_key, &key);
        json_decref(key.doc);
        return taken ? err_new(ERR_INVALID, "the access key " STR_FMT " is in use", STR_ARG(user->access_key)) : NULL;
}

static struct err *user_step(struct api *api, struct arena *a, const struct provision_item *user, unsigned step)
{
        char unknown[41]; /* the password of a user who is to have only a key */
        if (step == 1 && user->access_key.n > 0)
                return call_json(api, a, STR("POST /v1/orlop"),
                                 json_pack("{s:s, s:s, s:{s:s, s:s}}", "action", "add-s3-key", "name", user->name.p, "value", "access_key",
                                           user->access_key.p, "secret_key", user->secret_key.p));
        if (step > 0)
                return NULL;
        TRY(check_user(api, a, user));
        random_id(unknown, sizeof(unknown) - 1);
        struct err *e = call_json(api, a, STR("POST /v1/authn/users"),
                                  json_pack("{s:s, s:s, s:O*, s:O*}", "id", user->name.p, "pass",
                                            user->password.n > 0 ? user->password.p : unknown,
                                            "roles", user->roles, "policy", user->policy));
        /* The name is reserved. The next start tries again, because it may have been released. */
        return err_code(e) == ERR_EXISTS ? err_recode(e, ERR_INVALID, "the next start tries again")
                                         : e;
}

/* ---- all items ---- */

static struct err *create(struct api *api, struct arena *a, const struct provision_item *item, struct progress *at)
{
        for (; at->step < STEPS_MAX; at->step++) {
                struct err *e = (item->kind == PROVISION_BUCKET ? bucket_step : item->kind == PROVISION_ROLE ? role_step : user_step)(api, a, item, at->step);
                bool exists = at->step == 0 && (err_code(e) == ERR_EXISTS || err_code(e) == ERR_BUCKET_EXISTS);
                if (exists) {
                        char cause[512];
                        log_info("%s %s is not created: %s", provision_kind_names[item->kind], item->name.p,
                                 err_text(e, cause, sizeof(cause)));
                        err_free(e);
                        at->step = STEPS_MAX;
                        return NULL;
                }
                TRY(e);
                if (at->step == STEPS_MAX - 1)
                        log_info("%s %s was created", provision_kind_names[item->kind], item->name.p);
        }
        return NULL;
}

/* The document that says that the item has been created. */
static struct str key_of(struct arena *a, const struct provision_item *item)
{
        return str_printf(a, "provisioned/%s/%s", provision_kind_names[item->kind], item->name.p);
}

/* NOT_PRIMARY: it is not done yet, and another node has to do it. */
static struct err *apply_item(struct api *api, const struct provision_item *item, struct progress *at)
{
        AUTO_ARENA struct arena a;
        struct cluster *c = api->node->cluster;
        struct str recorded;
        arena_init(&a, 4096, 0);
        struct str key = key_of(&a, item);
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(c, key, &a, &recorded));
        if (recorded.p != NULL)
                return NULL;
        if (!cluster_is_leader(c))
                return err_static(ERR_NOT_PRIMARY);
        TRY(create(api, &a, item, at));
        return cluster_doc_put(c, key, STR("{}"));
}

/* Whether all items have ended. Later items wait for earlier ones, because users need their roles. */
static bool apply(struct provision *p)
{
        for (unsigned i = 0; i < p->n && !task_is_stopping(&p->task); i++) {
                struct progress *at = &p->progress[i];
                struct err *e = at->ended ? NULL : apply_item(p->api, &p->items[i], at);
                if (err_code(e) == ERR_NOT_PRIMARY || (e != NULL && err_code_retry(err_code(e)) && ++at->tries < TRIES)) {
                        err_free(e);
                        return false;
                }
                log_err(LOG_ERROR, LOG_FOLDER, e, at->step > 0 ? "%s %s was created incompletely" : "%s %s was not created",
                        provision_kind_names[p->items[i].kind], p->items[i].name.p);
                at->ended = true;
        }
        return true;
}

static struct err *apply_rest(void *arg)
{
        struct provision *p = arg;
        if (apply(p))
                task_cancel(&p->task);
        return NULL;
}

/* Only the primary is sure which buckets exist. A node that becomes the primary later logs the same error. */
static struct err *check_new_buckets(struct provision *p)
{
        struct cluster *c = p->api->node->cluster;
        for (unsigned i = 0; i < p->n && cluster_is_leader(c); i++) {
                const struct provision_item *item = &p->items[i];
                if (item->kind == PROVISION_BUCKET && !cluster_doc_exists(c, key_of(&p->arena, item)))
                        TRY_WRAP(check_versioning(p->api, item), "--provision: bucket %s", item->name.p);
        }
        return NULL;
}

struct err *provision_start(struct provision *p, struct api *a)
{
        if (p == NULL)
                return NULL;
        p->api = a;
        TRY(check_new_buckets(p));
        return apply(p) ? NULL : task_start(&p->task, "provision", POLL_NS, apply_rest, p);
}

void provision_free(struct provision *p)
{
        if (p == NULL)
                return;
        task_stop(&p->task);
        json_decref(p->doc);
        arena_fini(&p->arena);
        free(p);
}
