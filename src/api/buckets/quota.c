/* api/buckets/quota.c: how much buckets and users may store, and how fast they may ask.
 *
 *   GET  /v1/orlop/quotas        all, with what they hold: [{bucket or user, bytes, objects, requests, traffic,
 *                                used: {bytes, objects}}]; without `used` where a target has not said its part
 *   POST /v1/orlop "set-quota"   value: {bucket: a bucket, or user: NAME; and of the numbers those that change; 0: no limit}
 *
 * A role or group may stand in place of the user. For administrators; with own=true others list the quotas that apply to them. */
#include "api/buckets/quota.h"

#include <stdio.h>

#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/bucket_find.h"
#include "api/request/reply.h"
#include "api/users/people.h"
#include "cluster/document.h"
#include "flow/own/limits.h"
#include "flow/own/teams.h"
#include "flow/site/followed.h"

#define USED "/v1/orlop/quota-used"

static const char *const numbers[] = { "bytes", "objects", "requests", "traffic" };

/* ---- the list ---- */

/* "quota/" is followed by this: {KEY: DOCUMENT}. */
static struct err *add(void *arg, struct str key, struct str body)
{
        json_t *doc;
        struct str of = str_skip(key, sizeof(LIMITS_DOC) - 1);
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn_new(arg, of.p, of.n, doc) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *all(struct api_req *r, json_t **ret)
{
        AUTO_JSON json_t *docs = json_object();
        TRY(cluster_doc_each(r->node->cluster, STR(LIMITS_DOC), add, docs));
        *ret = json_incref(docs);
        return NULL;
}

static json_t *amount(struct flow_amount a)
{
        return json_pack("{sIsI}", "bytes", (json_int_t)a.bytes, "objects", (json_int_t)a.objects);
}

/* {KEY: {bytes, objects}} of this node. */
static struct err *used_here(struct api_req *r, const json_t *docs, json_t **ret)
{
        AUTO_JSON json_t *used = json_object();
        const char *of;
        json_t *doc;
        json_object_foreach((json_t *)(uintptr_t)docs, of, doc) {
                struct flow_amount a;
                TRY(flow_limit_used(r->node, str_of(of), &a));
                json_object_set_new(used, of, amount(a));
        }
        *ret = json_incref(used);
        return NULL;
}

struct err *api__quota_used(struct api_req *r)
{
        AUTO_JSON json_t *docs = NULL, *used = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        TRY(all(r, &docs));
        TRY(used_here(r, docs, &used));
        api__json(r, &w, &b);
        jw_json(&w, NULL, used);
        return api_reply_json(r, &b);
}

/* Adds what another node has; one that does not know a quota yet has not said its part. */
static void add_used(json_t *sums, const json_t *more)
{
        const char *of;
        json_t *sum;
        void *next;
        json_object_foreach_safe(sums, next, of, sum) {
                const json_t *one = json_object_get(more, of);
                if (one == NULL) {
                        json_object_del(sums, of);
                        continue;
                }
                for (unsigned i = 0; i < 2; i++)
                        json_object_set_new(sum, numbers[i],
                                            json_integer(json_integer_value(json_object_get(sum, numbers[i])) +
                                                         json_integer_value(json_object_get(one, numbers[i]))));
        }
}

static struct err *used_everywhere(struct api_req *r, const json_t *docs, json_t **ret)
{
        AUTO_JSON json_t *sums = NULL;
        struct api_ask *list;
        unsigned n;
        TRY(used_here(r, docs, &sums));
        TRY(api__other_members(r, &list, &n));
        struct err *e = api__ask(r, "GET", STR(USED), STR_NONE, list, n);
        for (unsigned i = 0; i < n && e == NULL; i++) {
                AUTO_JSON json_t *more = NULL;
                e = json_parse(list[i].answer, SIZE_MAX, &more);
                if (e == NULL)
                        add_used(sums, more);
        }
        if (e != NULL)
                json_object_clear(sums);
        err_free(e);
        *ret = json_incref(sums);
        return NULL;
}

static const struct bucket *bucket_of(const struct snapshot *s, const char *of)
{
        uint64_t bid;
        return str_hex64(str_of(of), &bid) ? snapshot_bucket_by_id(s, bid) : NULL;
}

static struct err *keep_own(struct api_req *r, json_t *docs)
{
        AUTO_JSON json_t *teams = NULL;
        const char *of, *user = r->grant->user;
        json_t *doc;
        void *next;
        TRY(flow_teams_read(r->node->cluster, &teams));
        json_object_foreach_safe(docs, next, of, doc)
        {
                AUTO_JSON json_t *members =
                        flow_is_team(str_of(of)) ? flow_team_members(teams, of) : NULL;
                const struct bucket *b = bucket_of(r->snap, of);
                bool own = str_starts(str_of(of), STR(LIMITS_USER)) &&
                           strcmp(of + strlen(LIMITS_USER), user) == 0;
                if (!own && json_object_get(members, user) == NULL &&
                    (b == NULL || !api_sees_bucket(r, &b->bck)))
                        json_object_del(docs, of);
        }
        return NULL;
}

/* of: "user:NAME", "role:NAME" or "group:NAME" */
static void write_whose(struct api_req *r, struct json_w *w, const char *of)
{
        struct str name = str_of(of);
        char kind[8];
        str_copy(kind, sizeof(kind), str_cut(&name, ':'));
        jw_str(w, kind, name);
        if (!flow_is_team(str_of(of)) && str_find(name, ':') >= 0)
                jw_cstr(w, "login", people_name(r->node->cluster, r->arena, name));
}

struct err *api__quota_list(struct api_req *r)
{
        AUTO_JSON json_t *docs = NULL, *used = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        const char *of;
        json_t *doc;
        struct json_w w;
        bool own;
        TRY(api_param_bool(r, "own", &own));
        TRY(all(r, &docs));
        own = own && r->grant != NULL && !api_may(r, NULL, STR_NONE, ACCESS_ADMIN);
        TRY(own ? keep_own(r, docs) : api_permit(r, NULL, ACCESS_ADMIN));
        TRY(used_everywhere(r, docs, &used));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        json_object_foreach(docs, of, doc) {
                struct flow_limit l;
                struct str user;
                const struct bucket *bucket = bucket_of(r->snap, of);
                TRY(flow_limit_read(doc, &l, &user));
                const uint64_t values[] = { l.space.bytes, l.space.objects, l.requests, l.traffic };
                if ((values[0] | values[1] | values[2] | values[3]) == 0 ||
                    (bucket == NULL && !flow_is_team(str_of(of)) &&
                     !str_starts(str_of(of), STR(LIMITS_USER))))
                        continue;
                jw_object(&w, NULL);
                if (bucket != NULL)
                        bck_json(&w, "bucket", &bucket->bck);
                else
                        write_whose(r, &w, of);
                for (unsigned i = 0; i < ARRAY_LEN(numbers); i++)
                        jw_uint(&w, numbers[i], values[i]);
                if ((values[0] | values[1]) != 0 && json_object_get(used, of) != NULL)
                        jw_json(&w, "used", json_object_get(used, of));
                jw_object_end(&w);
        }
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

/* ---- changes ---- */

static struct err *key_of_team(struct api_req *r, const char *kind, char ret[static 300])
{
        struct str name = json_str(json_object_get(r->env.value, kind));
        bool exists = true;
        if (name.n == 0 || name.n > 200)
                return err_new(ERR_INVALID, "the name of a %s has 1 to 200 bytes", kind);
        if (json_integer_value(json_object_get(r->env.value, "requests")) != 0 ||
            json_integer_value(json_object_get(r->env.value, "traffic")) != 0)
                return err_new(ERR_INVALID,
                               "a %s has no rate limits: set them for its users or buckets", kind);
        if (strcmp(kind, "role") == 0)
                TRY(users_has(r->node->cluster, USERS_ROLE, name, &exists));
        snprintf(ret, 300, LIMITS_DOC "%s:" STR_FMT, kind, STR_ARG(name));
        return exists ? NULL
                      : err_new(ERR_NOT_FOUND, "role " STR_FMT " does not exist", STR_ARG(name));
}

/* The document that the message is about, with its bucket in r->bck. */
static struct err *key_of(struct api_req *r, char ret[static 300])
{
        struct str user = json_str(json_object_get(r->env.value, "user"));
        const json_t *bucket = json_object_get(r->env.value, "bucket");
        const struct bucket *b;
        bool role = json_object_get(r->env.value, "role") != NULL,
             group = json_object_get(r->env.value, "group") != NULL;
        if ((user.n > 0) + (bucket != NULL) + role + group != 1)
                return err_new(ERR_INVALID,
                               "a quota requires either a bucket or a user, role or group");
        if (role || group)
                return key_of_team(r, role ? "role" : "group", ret);
        if (user.n > 200 || (user.p != NULL && !str_is_utf8(user)))
                return err_new(ERR_INVALID, "a user name has at most 200 bytes");
        if (user.n > 0) {
                TRY(people_resolve(r->node->cluster, r->arena, &user));
                snprintf(ret, 300, LIMITS_DOC LIMITS_USER STR_FMT, STR_ARG(user));
                return NULL;
        }
        TRY(bck_from_json(bucket, &r->bck));
        TRY(api__find_named(r, &r->bck, &b));
        snprintf(ret, 300, LIMITS_DOC "%016llx", (unsigned long long)b->bid);
        return flow_check_own_setting(r->node->cluster, b->bid, "quota");
}

/* Applies the request's numbers to the document as it is now. */
static struct err *update(struct api_req *r, struct str key)
{
        AUTO_JSON json_t *doc = NULL;
        struct flow_limit unused;
        struct str user, old;
        const char *name;
        json_t *value;
        TRY(cluster_doc_get(r->node->cluster, key, r->arena, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &doc));
        json_object_foreach(r->env.value, name, value) {
                bool known = strcmp(name, "user") == 0 || strcmp(name, "bucket") == 0 ||
                             strcmp(name, "role") == 0 || strcmp(name, "group") == 0;
                for (unsigned i = 0; i < ARRAY_LEN(numbers); i++)
                        if (strcmp(name, numbers[i]) == 0) {
                                known = true;
                                if (json_is_integer(value) && json_integer_value(value) == 0)
                                        json_object_del(doc, name);
                                else
                                        json_object_set(doc, name, value);
                        }
                if (!known)
                        return err_new(ERR_UNKNOWN_FIELD, "set-quota: unknown field \"%s\"", name);
        }
        TRY(flow_limit_read(doc, &unused, &user));
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        return cluster_doc_swap(r->node->cluster, key, old, json_object_size(doc) > 0 ? str_of(text) : STR_NONE);
}

/* EXISTS: this document gives a bucket to the user. */
static struct err *find_owner(void *user, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        const json_t *owner = json_object_get(doc, str_starts(key, STR(LIMITS_DOC)) ? "user" : "owner");
        return str_eq(json_str(owner), *(struct str *)user) ? err_static(ERR_EXISTS) : NULL;
}

/* A user's quota for size and objects counts only the buckets that they own. */
static struct err *covers_nothing(struct api_req *r, struct str key, bool *ret)
{
        *ret = false;
        if (!str_starts(key, STR(LIMITS_DOC LIMITS_USER)) || (json_integer_value(json_object_get(r->env.value, "bytes")) == 0 &&
                                                              json_integer_value(json_object_get(r->env.value, "objects")) == 0))
                return NULL;
        struct str user = str_skip(key, strlen(LIMITS_DOC LIMITS_USER));
        struct err *e = cluster_doc_each(r->node->cluster, STR(LIMITS_DOC), find_owner, &user);
        if (e == NULL)
                e = cluster_doc_each(r->node->cluster, STR(BUCKET_CONFIG_DOC), find_owner, &user);
        *ret = e == NULL;
        if (err_code(e) != ERR_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

static struct err *reply_covers_nothing(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_cstr(&w, "warning", "the user owns no bucket, so the limit of size and objects covers nothing yet. To limit a shared "
                               "bucket, give that bucket a quota: orlop quota set ais://BUCKET");
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

struct err *api__quota_set(struct api_req *r)
{
        char key[300];
        unsigned tries = 0;
        struct err *e;
        if (!json_is_object(r->env.value))
                return err_new(ERR_MALFORMED, "set-quota: expecting an object");
        TRY(key_of(r, key));
        TRY(flow_check_own_account(r->node->cluster, key));
        do
                e = update(r, str_of(key));
        while (cluster_doc_retry(r->node->cluster, &tries, &e));
        TRY(e);
        api__buckets_spread(r);
        bool idle;
        TRY(covers_nothing(r, str_of(key), &idle));
        if (idle)
                return reply_covers_nothing(r);
        api_reply_empty(r, 200);
        return NULL;
}

/* The first S3 configuration of a bucket (api/s3/rules.c), or null. Heap. */
static char *first_config(struct str owner, const struct encryption *by)
{
        AUTO_JSON json_t *doc = json_pack("{s:s%,s:b,s:s}", "owner", owner.n > 0 ? owner.p : "", owner.n, "sealed", by != NULL,
                                          "kms", by != NULL ? by->name : "");
        return doc != NULL ? json_dumps(doc, JSON_COMPACT) : NULL;
}

struct err *api__quota_create_bucket(struct api_req *r, const struct bck *bck, const struct bucket_props *props, bool owned,
                                     const struct encryption *by)
{
        struct str user = api__asker(r);
        if (user.n == 0 && by == NULL)
                return cluster_bucket_create(r->node->cluster, bck, props, NULL);
        AUTO_JSON json_t *limits = json_pack("{s:s%}", "user", user.n > 0 ? user.p : "", user.n);
        AUTO_FREE char *charged = limits != NULL ? json_dumps(limits, JSON_COMPACT) : NULL;
        AUTO_FREE char *config = first_config(owned ? user : STR_NONE, by);
        if (charged == NULL || config == NULL)
                return err_static(ERR_NO_MEMORY);
        struct cluster_bucket_doc docs[2];
        unsigned n = 0;
        if (user.n > 0)
                docs[n++] = (struct cluster_bucket_doc){ LIMITS_DOC, str_of(charged) };
        if (owned || by != NULL)
                docs[n++] = (struct cluster_bucket_doc){ BUCKET_CONFIG_DOC, str_of(config) };
        return cluster_bucket_create_with(r->node->cluster, bck, props, docs, n, NULL);
}
