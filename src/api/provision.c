/* api/provision.c: see provision.h.
 *
 * Each step is a request that is built in memory and handled as if another node had judged it and passed it on. An item
 * has one or more steps. A step that may succeed later is repeated; any other failure ends the item until the next start. */
#define LOG_FOLDER "provision"
#include "api/provision.h"

#include "api/dispatch.h"
#include "api/provision_file.h"
#include "api/s3/find.h"
#include "api/s3/keys.h"
#include "api/s3/ops.h"
#include "api/users/rights.h"
#include "base/log.h"
#include "cluster/document.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/random.h"
#include "os/secret.h"

#define FILE_MAX ((size_t)4 << 20)
#define SECRET_MAX ((size_t)4096)
#define POLL_NS NS_PER_SEC
#define TRIES 30u
#define STEPS_MAX 3u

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

static struct err *load(struct provision *p, const char *path)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(file_read_all(AT_FDCWD, path, FILE_MAX, &text));
        TRY(json_parse_file(buf_str(&text), FILE_MAX, &p->doc));
        TRY(provision_file_read(p->doc, &p->arena, &p->items, &p->n));
        for (struct provision_item *item = p->items; item < p->items + p->n; item++) {
                TRY_WRAP(read_secret(&p->arena, item->password_file, &item->password), "user %s", item->name.p);
                TRY_WRAP(read_secret(&p->arena, item->secret_key_file, &item->secret_key), "user %s", item->name.p);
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

static struct err *call(struct api *api, struct arena *a, struct str line, struct str body)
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
                e = str_starts(rq.path, STR("/s3/")) ? handle_s3(r) : api__dispatch(r);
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
        return call(api, a, line, str_of(text));
}

/* ---- the steps of each kind ---- */

static json_t *public_policy(const char *bucket)
{
        return json_pack("{s:s, s:[{s:s, s:s, s:s, s:s++}]}", "Version", "2012-10-17", "Statement", "Effect", "Allow", "Principal", "*",
                         "Action", "s3:GetObject", "Resource", "arn:aws:s3:::", bucket, "/*");
}

static struct err *bucket_step(struct api *api, struct arena *a, const struct provision_item *b, unsigned step)
{
        if (step == 0)
                return call_json(api, a, str_printf(a, "POST /v1/buckets/%s?provider=ais", b->name.p),
                                 json_pack("{s:s, s:O*}", "action", "create-bck", "value", b->props));
        if (step == 1 && b->versioning)
                return call(api, a, str_printf(a, "PUT /s3/%s?versioning", b->name.p),
                            STR("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"));
        if (step == 2 && (b->public_read || b->policy != NULL))
                return call_json(api, a, str_printf(a, "PUT /s3/%s?policy", b->name.p), b->public_read ? public_policy(b->name.p) : json_incref(b->policy));
        return NULL;
}

static struct err *role_step(struct api *api, struct arena *a, const struct provision_item *role, unsigned step)
{
        if (step > 0)
                return NULL;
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
        return call_json(api, a, STR("POST /v1/authn/users"),
                         json_pack("{s:s, s:s, s:O*, s:O*}", "id", user->name.p, "pass", user->password.n > 0 ? user->password.p : unknown,
                                   "roles", user->roles, "policy", user->policy));
}

/* ---- all items ---- */

static struct err *create(struct api *api, struct arena *a, const struct provision_item *item, struct progress *at)
{
        for (; at->step < STEPS_MAX; at->step++) {
                struct err *e = (item->kind == PROVISION_BUCKET ? bucket_step : item->kind == PROVISION_ROLE ? role_step : user_step)(api, a, item, at->step);
                bool exists = at->step == 0 && (err_code(e) == ERR_EXISTS || err_code(e) == ERR_BUCKET_EXISTS);
                if (exists) {
                        err_free(e);
                        log_info("%s %s exists and is left unchanged", provision_kind_names[item->kind], item->name.p);
                        at->step = STEPS_MAX;
                        return NULL;
                }
                TRY(e);
                if (at->step == STEPS_MAX - 1)
                        log_info("%s %s was created", provision_kind_names[item->kind], item->name.p);
        }
        return NULL;
}

/* NOT_PRIMARY: it is not done yet, and another node has to do it. */
static struct err *apply_item(struct api *api, const struct provision_item *item, struct progress *at)
{
        AUTO_ARENA struct arena a;
        struct cluster *c = api->node->cluster;
        struct str recorded;
        arena_init(&a, 4096, 0);
        struct str key = str_printf(&a, "provisioned/%s/%s", provision_kind_names[item->kind], item->name.p);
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

struct err *provision_start(struct provision *p, struct api *a)
{
        if (p == NULL)
                return NULL;
        p->api = a;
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
