/* api/s3/key_routes.c: who may use S3, as documents of the cluster's state: what `orlop s3 key`
 * asks for.
 *
 *   GET    /v1/orlop/s3-keys           all keys, without their secrets
 *   POST   /v1/orlop  "add-s3-key"     name: the user; value: {access_key, secret_key, display_name, policy,
 *                                      expires_in}, each may be left out. ?unrestricted=true: see check_owner()
 *   POST   /v1/orlop  "rotate-s3-key"  name: the access key; value: {grace}, in nanoseconds
 *   POST   /v1/orlop  "disable-s3-key", "enable-s3-key"   name: the access key
 *   DELETE /v1/orlop/s3-keys/ACCESS    that key signs nothing any more
 *
 * Administrators manage all keys. Other users manage their own, with the token of a sign-in.
 *
 * The key of a user (users/docs.h) is a document of his, and worth what his roles permit.
 * A change is answered when every node knows of it. The secret is told once, by the answer that
 * made it. With --s3-seal-keys secrets are sealed in the state; those of earlier keys at the next
 * change. */
#define LOG_FOLDER "api"
#include "api/authn/authn.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/effects.h"
#include "api/request/policies.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/s3/keys.h"
#include "api/users/docs.h"
#include "api/users/external.h"
#include "api/users/last_use.h"
#include "api/users/people.h"
#include "api/users/s3_keys.h"
#include "base/json.h"
#include "base/log.h"
#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/removals.h"
#include "flow/site/followed.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "s3/sig.h"

#define ACCESS_CHARS 20
#define SECRET_CHARS 40
#define SECRET_LEAST 8
#define USER_MOST 64
#define OWN_KEYS_MAX 20u
#define EXTERNAL_LIFE_NS (NS_PER_SEC * 30 * 24 * 3600)
#define LIFE_MOST_NS (NS_PER_SEC * 100 * 365 * 24 * 3600)

struct wanted {
        struct str access, secret, display;
        json_t *policy;  /* null: none */
        int64_t life_ns; /* 0: it does not expire */
        json_t *external; /* the description of an issuer's user, or null */
};

/* ---- whose keys ---- */

static bool by_admin(struct api_req *r)
{
        return r->grant == NULL ? r->may == ACCESS_ALL : api_may(r, NULL, STR_NONE, ACCESS_ADMIN);
}

/* A key must not create keys, which would outlive it. */
static struct err *permit(struct api_req *r)
{
        const struct auth_grant *g = r->grant;
        if (g == NULL || by_admin(r))
                return api_permit(r, NULL, ACCESS_ADMIN);
        if ((g->is_user || g->external != NULL) && !g->by_key && g->limit == NULL)
                return NULL;
        return err_new(ERR_FORBIDDEN,
                       "user \"%s\" has no permission for access keys: that requires an "
                       "administrator, or a token from `orlop login`",
                       people_name(r->node->cluster, r->arena, str_of(g->user)));
}

static bool is_own(const struct api_req *r, const json_t *key)
{
        return r->grant != NULL &&
               str_eq(json_str(json_object_get(key, "user")), str_of(r->grant->user)) &&
               (json_object_get(key, "external") != NULL) == (r->grant->external != NULL);
}

struct stored {
        struct str key, body; /* of the document */
        json_t *doc;
};

static void stored_fini(struct stored *s)
{
        json_decref(s->doc);
}
#define AUTO_STORED __attribute__((cleanup(stored_fini)))

/* Finds a key that is to be changed. The key of another user is not found. */
static struct err *find(struct api_req *r, struct str access, struct stored *ret)
{
        static const char *const places[] = { S3_KEY_DOC, USERS_S3KEY_DOC };
        for (size_t i = 0; i < ARRAY_LEN(places) && ret->body.p == NULL; i++) {
                ret->key = str_printf(r->arena, "%s" STR_FMT, places[i], STR_ARG(access));
                if (ret->key.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(cluster_doc_get(r->node->cluster, ret->key, r->arena, &ret->body));
        }
        if (ret->body.p != NULL)
                TRY(json_parse(ret->body, SIZE_MAX, &ret->doc));
        if (ret->doc != NULL && (r->grant == NULL || is_own(r, ret->doc) || by_admin(r)))
                return flow_check_own_account(r->node->cluster, ret->key.p);
        return err_new(ERR_NOT_FOUND,
                       "access key " STR_FMT " does not exist in the cluster metadata",
                       STR_ARG(access));
}

static struct err *store(struct api_req *r, const struct stored *s)
{
        AUTO_FREE char *text = json_dumps(s->doc, JSON_COMPACT);
        return text != NULL ? cluster_doc_swap(r->node->cluster, s->key, s->body, str_of(text))
                            : err_static(ERR_NO_MEMORY);
}

static struct err *delete_key(struct api_req *r, const struct stored *s)
{
        TRY(flow_removal_record(r->node->cluster, s->key.p, s->doc));
        return cluster_doc_put(r->node->cluster, s->key, STR_NONE);
}

/* ---- new keys ---- */

/* Letters, digits and what is in `more`. */
static bool is_plain(struct str s, const char *more)
{
        for (size_t i = 0; i < s.n; i++) {
                char c = s.p[i];
                bool alnum = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
                if (!alnum && (c == '\0' || strchr(more, c) == NULL))
                        return false;
        }
        return s.n > 0;
}

static struct err *check(struct str user, const struct wanted *w)
{
        if (w->external == NULL && str_find(user, ':') >= 0)
                return err_new(ERR_INVALID, "only a user of an issuer has ':' in their name, and "
                                            "such users create their keys themselves");
        if (w->external == NULL && (user.n > USER_MOST || !is_plain(user, "+=,.@_-")))
                return err_new(ERR_INVALID, "a user's name has 1 to %d letters, digits and characters of +=,.@_-", USER_MOST);
        if (w->access.n > S3_ACCESS_KEY_MAX || !is_plain(w->access, "+.@_-"))
                return err_new(ERR_INVALID, "an access key has 1 to %d letters, digits and characters of +.@_-", S3_ACCESS_KEY_MAX);
        if (w->secret.n < SECRET_LEAST || w->secret.n > S3_SECRET_MAX)
                return err_new(ERR_INVALID, "a secret key has %d to %d characters", SECRET_LEAST, S3_SECRET_MAX);
        return w->display.n <= S3_USER_MAX ? NULL : err_new(ERR_INVALID, "a display name has at most %d characters", S3_USER_MAX);
}

struct err *api__s3_key_check(struct str user, struct str access, struct str secret)
{
        return check(user, &(struct wanted){ .access = access, .secret = secret });
}

/* What the document of a key says besides the secret. */
static void write_about(struct json_w *j, const json_t *doc)
{
        static const char *const members[] = { "user", "created", "expires", "policy", "disabled" };
        for (size_t i = 0; i < ARRAY_LEN(members); i++)
                if (json_object_get(doc, members[i]) != NULL)
                        jw_json(j, members[i], json_object_get(doc, members[i]));
}

static struct err *write_doc(struct api_req *r, struct str access, struct str secret, const json_t *about, struct buf *b)
{
        struct json_w j;
        jw_init(&j, b, false);
        jw_object(&j, NULL);
        TRY(api__s3_keys_write_secret(r->api->s3_keys, &j, access, secret));
        write_about(&j, about);
        if (json_object_get(about, "external") != NULL)
                jw_json(&j, "external", json_object_get(about, "external"));
        jw_object_end(&j);
        return buf_err(b);
}

/* Seals the secret of a document that an earlier state has as it is. Who changed the document
 * meanwhile has the last word. */
static struct err *seal_old(void *arg, struct str key, struct str body)
{
        struct api_req *r = arg;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        struct str secret = json_str(json_object_get(doc, "secret"));
        if (secret.n == 0)
                return NULL;
        TRY(write_doc(r, str_skip(key, sizeof(S3_KEY_DOC) - 1), secret, doc, &b));
        struct err *e = cluster_doc_replace(r->node->cluster, key, body, buf_str(&b));
        if (err_code(e) != ERR_CONFLICT)
                return e;
        err_free(e);
        return NULL;
}

/* A change of keys has been made: the others take the chance. Then all nodes hear of it. */
static void changed(struct api_req *r)
{
        if (api__s3_keys_sealed(r->api->s3_keys))
                log_err(LOG_WARN, LOG_FOLDER, cluster_doc_each(r->node->cluster, STR(S3_KEY_DOC), seal_old, r), "encrypt older S3 secret keys");
        api__buckets_spread(r);
}

/* *ret_bound: a user or a policy says what the key permits. */
static struct err *put_key(struct api_req *r, struct str user, const struct wanted *w, bool *ret_bound)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *his = NULL, *here = NULL, *doc = NULL;
        struct cluster *c = r->node->cluster;
        struct str key = str_printf(r->arena, S3_KEY_DOC STR_FMT, STR_ARG(w->access)), have, body;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_first(c, key, r->arena, &have, &body));
        TRY(users_get(c, USERS_S3KEY, w->access, &his));
        if (str_eq(have, key) || his != NULL)
                return err_new(ERR_CONFLICT, "access key " STR_FMT " exists", STR_ARG(w->access));
        int64_t now = date_now_ns();
        AUTO_JSON json_t *about =
                json_pack("{s:s%, s:I, s:O*, s:O*}", "user", user.p, user.n, "created",
                          (json_int_t)now, "policy", w->policy, "external", w->external);
        if (about == NULL || (w->life_ns != 0 && json_object_set_new(about, "expires", json_integer(now + w->life_ns)) != 0))
                return err_static(ERR_NO_MEMORY);
        TRY(write_doc(r, w->access, w->secret, about, &b));
        TRY(users_get(c, USERS_USER, user, &here));
        *ret_bound = here != NULL || w->policy != NULL || w->external != NULL;
        if (!*ret_bound && r->api->s3_require_user)
                return err_new(ERR_NOT_FOUND, "user " STR_FMT " does not exist, and the node runs with --s3-require-user: "
                                              "add the user first, or give the key a policy", STR_ARG(user));
        if (!*ret_bound)
                return cluster_doc_swap(c, key, STR_NONE, buf_str(&b));
        TRY(json_parse(buf_str(&b), SIZE_MAX, &doc));
        return users_swap(c, USERS_S3KEY, w->access, NULL, doc);
}

/* A user that is there keeps his display name, unless there is a new one. */
static struct err *put_user(struct api_req *r, struct str user, struct str display)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w j;
        struct str key = str_printf(r->arena, S3_USER_DOC STR_FMT, STR_ARG(user)), have, body;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_first(r->node->cluster, key, r->arena, &have, &body));
        if (str_eq(have, key) && display.n == 0)
                return NULL;
        TRY(flow_holders_check_user(r->node->cluster, user));
        jw_init(&j, &b, false);
        jw_object(&j, NULL);
        jw_str(&j, "display_name", display);
        jw_object_end(&j);
        TRY(buf_err(&b));
        return cluster_doc_swap(r->node->cluster, key, str_eq(have, key) ? body : STR_NONE, buf_str(&b));
}

/* Orlop learns of changed groups only when the user signs in again, so such a key expires. It has the roles of the
 * groups, and no rights from the token's own claims. */
static struct err *bind_to_issuer(struct api_req *r, struct wanted *w)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        char text[32];
        const struct issuer *issuer;
        TRY(external_find_issuer(r->node->cluster, w->external, &issuers, &issuer));
        int64_t most_ns = issuer->key_lifetime_ns != ISSUER_LIFETIME_UNSET ? issuer->key_lifetime_ns
                                                                           : EXTERNAL_LIFE_NS;
        if (most_ns == 0 || r->grant->by_key)
                return err_new(ERR_FORBIDDEN, "%s",
                               most_ns == 0 ? "users of this issuer cannot create access keys: use "
                                              "temporary keys"
                                            : "a key cannot renew itself: sign in at the issuer");
        if (json_object_get(w->external, "clusters") != NULL ||
            json_object_get(w->external, "buckets") != NULL ||
            json_object_get(w->external, AUTH_CLAIM_POLICIES) != NULL)
                return err_new(ERR_FORBIDDEN, "this token carries its own permissions, which end "
                                              "with it: use temporary keys");
        if (w->life_ns > most_ns)
                return err_new(ERR_INVALID, "keys of this issuer's users last at most %s",
                               str_duration_text(most_ns, text));
        w->life_ns = w->life_ns != 0 ? w->life_ns : most_ns;
        return people_record(r->node->cluster, w->external, PEOPLE_KEY);
}

static struct err *check_count(struct api_req *r, unsigned most)
{
        AUTO_JSON json_t *keys = NULL;
        const char *access;
        json_t *key;
        unsigned n = 0;
        if (r->grant == NULL || by_admin(r))
                return NULL;
        TRY(users_all(r->node->cluster, USERS_S3KEY, &keys));
        json_object_foreach (keys, access, key) {
                json_int_t expires = json_integer_value(json_object_get(key, "expires"));
                n += is_own(r, key) && (expires == 0 || expires > date_now_ns());
        }
        return n < most ? NULL
                        : err_new(ERR_INVALID,
                                  "a user can create at most %u access keys: delete one first",
                                  OWN_KEYS_MAX);
}

static struct err *create(struct api_req *r, struct str user, struct wanted w)
{
        bool bound = false;
        char access[ACCESS_CHARS + 1], secret[SECRET_CHARS + 1];
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w j;
        /* An administrator by the claim `admin` creates ordinary keys, for any name. */
        bool self = r->grant != NULL && str_eq(user, str_of(r->grant->user)) &&
                    !json_is_true(json_object_get(r->grant->external, "admin"));
        AUTO_JSON json_t *external = w.external = self ? json_deep_copy(r->grant->external) : NULL;
        if (self && r->grant->external != NULL)
                TRY(external != NULL ? bind_to_issuer(r, &w) : err_static(ERR_NO_MEMORY));
        random_id(access, ACCESS_CHARS);
        random_id(secret, SECRET_CHARS);
        if (w.access.n == 0)
                w.access = str_of(access);
        if (w.secret.n == 0)
                w.secret = str_of(secret);
        TRY(check(user, &w));
        if (w.policy != NULL)
                TRY(policies_check_identity(r, w.policy));
        if (w.life_ns < 0 || w.life_ns > LIFE_MOST_NS)
                return err_new(ERR_INVALID, "expires_in: expecting nanoseconds, at most 100 years");
        struct err *e;
        unsigned tries = 0;
        do {
                e = external == NULL ? put_user(r, user, w.display) : NULL;
                if (e == NULL)
                        e = put_key(r, user, &w, &bound);
        } while (cluster_doc_retry(r->node->cluster, &tries, &e));
        TRY(e);
        changed(r);
        api__json(r, &j, &b);
        jw_object(&j, NULL);
        jw_str(&j, "user", user);
        jw_str(&j, "access_key", w.access);
        jw_str(&j, "secret_key", w.secret);
        if (w.life_ns != 0)
                jw_int(&j, "expires", date_now_ns() + w.life_ns);
        if (!bound && users_any(r->node->cluster, USERS_USER))
                jw_strf(&j, "warning",
                        "there is no user " STR_FMT
                        ", so no role limits this key. It has full control of every bucket "
                        "that has no owner, which includes all that were created through the "
                        "native API",
                        STR_ARG(user));
        jw_object_end(&j);
        return api_reply_json(r, &b);
}

static struct str named_user(const struct api_req *r)
{
        return r->env.name.n == 0 && r->grant != NULL &&
                               (r->grant->is_user || r->grant->external != NULL)
                       ? str_of(r->grant->user)
                       : r->env.name;
}

/* A name that is no user may be a typing mistake, or may have been a removed user's. */
static struct err *check_owner(struct api_req *r, struct str name, const struct wanted *w)
{
        struct cluster *c = r->node->cluster;
        bool known, unrestricted;
        TRY(api_param_bool(r, "unrestricted", &unrestricted));
        TRY(users_has(c, USERS_USER, name, &known));
        if (known || str_find(name, ':') >= 0 || (r->grant != NULL && r->grant->external != NULL && str_eq(name, str_of(r->grant->user))))
                return NULL;
        TRY(flow_holders_check_user(c, name));
        TRY(authn_check_name_unused(r, name));
        if (w->policy != NULL || unrestricted || r->api->s3_require_user || !(users_any(c, USERS_USER) || users_any(c, USERS_GROUPS)))
                return NULL;
        return err_new(ERR_INVALID,
                       "user " STR_FMT " does not exist, so this key would have full control of every bucket that has no owner: "
                       "correct the name, add the user, give the key a policy, or ask for such a key with --yes (?unrestricted=true)",
                       STR_ARG(name));
}

struct err *api__s3_key_add(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct wanted, "access_key", JSON_F_STR, access),
                JSON_FIELD(struct wanted, "secret_key", JSON_F_STR, secret),
                JSON_FIELD(struct wanted, "display_name", JSON_F_STR, display),
                JSON_FIELD(struct wanted, "policy", JSON_F_OBJECT, policy),
                JSON_FIELD(struct wanted, "expires_in", JSON_F_INT, life_ns),
        };
        struct wanted w = { .access = STR_NONE };
        struct str user = named_user(r);
        if (r->nitems != 1)
                return api__bad_uri(r);
        if (user.n == 0)
                return err_new(
                        ERR_INVALID,
                        "give the user's name: this request is from no user who has logged in");
        if (r->grant != NULL &&
            str_eq(user, str_of(people_name(r->node->cluster, r->arena, str_of(r->grant->user)))))
                user = str_of(r->grant->user);
        if (r->env.value != NULL)
                TRY(api_value(r, fields, ARRAY_LEN(fields), "add-s3-key", &w));
        if (r->grant != NULL && !by_admin(r) &&
            (!str_eq(user, str_of(r->grant->user)) || w.access.n + w.secret.n + w.display.n > 0))
                return err_new(ERR_FORBIDDEN,
                               "user \"%s\" has no permission to create keys for others, or to "
                               "choose a key's ID, secret or display name",
                               people_name(r->node->cluster, r->arena, str_of(r->grant->user)));
        TRY(check_count(r, OWN_KEYS_MAX));
        TRY(check_owner(r, user, &w));
        return create(r, user, w);
}

/* ---- changes ---- */

/* The new key has the user, the policy and the lifetime of the old one. */
static struct err *rotate(struct api_req *r)
{
        AUTO_STORED struct stored old = { .doc = NULL };
        const json_t *grace = json_object_get(r->env.value, "grace");
        int64_t grace_ns = json_integer_value(grace);
        if ((grace != NULL && !json_is_integer(grace)) || grace_ns < 0 || grace_ns > LIFE_MOST_NS)
                return err_new(ERR_INVALID, "grace: expecting nanoseconds, at most 100 years");
        TRY(find(r, r->env.name, &old));
        if (json_object_get(old.doc, "external") != NULL && !is_own(r, old.doc))
                return err_new(ERR_FORBIDDEN, "users of an issuer rotate their keys themselves; "
                                              "you can disable or delete this key");
        if (json_object_get(old.doc, "rotated") != NULL)
                return err_new(
                        ERR_INVALID,
                        "this key has been rotated already: rotate the key that replaced it");
        TRY(check_count(r, OWN_KEYS_MAX + 1));
        int64_t expires = json_integer_value(json_object_get(old.doc, "expires")),
                end = date_now_ns() + grace_ns;
        const struct wanted w = { .policy = json_object_get(old.doc, "policy"),
                                  .life_ns = expires != 0
                                                     ? expires - json_integer_value(json_object_get(
                                                                         old.doc, "created"))
                                                     : 0 };
        TRY(create(r, json_str(json_object_get(old.doc, "user")), w));
        if (grace_ns == 0)
                return delete_key(r, &old);
        AUTO_STORED struct stored now = {
                .doc = NULL
        }; /* create() may have encrypted its secret */
        TRY(find(r, r->env.name, &now));
        json_object_set_new(now.doc, "expires",
                            json_integer(expires != 0 ? MIN(expires, end) : end));
        json_object_set_new(now.doc, "rotated", json_true());
        TRY(store(r, &now));
        return flow_removal_record(r->node->cluster, old.key.p, old.doc);
}

struct err *api__s3_key_disable(struct api_req *r, struct str access, bool disabled)
{
        AUTO_STORED struct stored s = { .doc = NULL };
        bool admin = r->grant == NULL || by_admin(r);
        TRY(find(r, access, &s));
        if (!admin && str_eq(json_str(json_object_get(s.doc, "disabled")), STR("administrator")))
                return err_new(ERR_FORBIDDEN, "an administrator has disabled this key");
        if (disabled) {
                json_object_set_new(s.doc, "disabled",
                                    json_string(admin ? "administrator" : "user"));
        } else {
                json_object_del(s.doc, "disabled");
        }
        TRY(store(r, &s));
        changed(r);
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *change(struct api_req *r)
{
        if (r->rq->method == HTTP_DELETE)
                return api__s3_key_remove(r, r->items[2]);
        if (str_eq(r->env.action, STR("add-s3-key")))
                return api__s3_key_add(r);
        if (!str_eq(r->env.action, STR("rotate-s3-key")))
                return api__s3_key_disable(r, r->env.name,
                                           str_eq(r->env.action, STR("disable-s3-key")));
        TRY(rotate(r));
        changed(r);
        return NULL;
}

struct err *api__s3_key_request(struct api_req *r)
{
        bool done = false;
        if (r->rq->method == HTTP_POST)
                effects_note_name(r,
                                  str_eq(r->env.action, STR("add-s3-key")) ? "iam:CreateAccessKey"
                                                                           : "iam:UpdateAccessKey",
                                  named_user(r));
        TRY(permit(r));
        if (!r->internal && str_eq(r->env.action, STR("add-s3-key")))
                TRY(api__check_first_account(r));
        TRY(api__relay_primary(r, &done));
        if (done)
                return NULL;
        /* The first node may require tokens although the primary does not. */
        if (r->internal && r->grant == NULL) {
                err_free(api__token_grant(r, &r->grant));
                r->may = r->grant != NULL ? 0 : r->may;
        }
        struct err *e = change(r);
        return err_code(e) == ERR_NOT_PRIMARY ? api__relay_again(r, e) : e;
}

/* ---- listing and deleting ---- */

struct listing {
        struct api_req *r;
        struct json_w *j;
        const json_t *times; /* null: without details */
};

static void describe(const struct listing *l, struct str access, const json_t *doc, bool unrestricted)
{
        struct json_w *j = l->j;
        jw_object(j, NULL);
        jw_str(j, "access_key", access);
        write_about(j, doc);
        if (unrestricted)
                jw_bool(j, "unrestricted", true);
        if (json_object_get(doc, "rotated") != NULL)
                jw_bool(j, "rotated", true);
        if (l->times != NULL && last_use_of(l->times, access) != 0)
                jw_int(j, "last_used", last_use_of(l->times, access));
        if (l->times != NULL && json_object_get(doc, "external") != NULL)
                jw_cstr(j, "login",
                        people_name(l->r->node->cluster, l->r->arena,
                                    json_str(json_object_get(doc, "user"))));
        jw_object_end(j);
}

static struct err *write_key(void *arg, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        describe(arg, str_skip(key, sizeof(S3_KEY_DOC) - 1), doc, true);
        return NULL;
}

struct err *api__s3_key_list(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *his = NULL;
        const char *access;
        json_t *doc;
        struct json_w j;
        bool all = by_admin(r);
        TRY(permit(r));
        TRY(users_all(r->node->cluster, USERS_S3KEY, &his));
        AUTO_JSON json_t *times = NULL;
        bool details;
        TRY(api_param_bool(r, "details", &details));
        if (details)
                TRY(authn_last_uses(r, &times));
        struct listing l = { r, &j, times };
        api__json(r, &j, &b);
        jw_object(&j, NULL);
        jw_array(&j, "keys");
        if (all)
                TRY(cluster_doc_each(r->node->cluster, STR(S3_KEY_DOC), write_key, &l));
        json_object_foreach (his, access, doc)
                if (all || is_own(r, doc))
                        describe(&l, str_of(access), doc, false);
        jw_array_end(&j);
        jw_object_end(&j);
        return api_reply_json(r, &b);
}

struct err *api__s3_key_remove(struct api_req *r, struct str access)
{
        AUTO_STORED struct stored s = { .doc = NULL };
        TRY(find(r, access, &s));
        TRY(delete_key(r, &s));
        changed(r);
        api_reply_empty(r, 200);
        return NULL;
}
