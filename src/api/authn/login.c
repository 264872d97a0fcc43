/* api/authn/login.c: a password becomes a token.
 *
 * A wrong password costs more than a right one: so many tries have each user and address together, then they come
 * slowly. Whether a user exists shows neither in the answer nor in its time. Passwords take much CPU and memory:
 * few are tried at a time, and few wait. */
#define LOG_FOLDER "api"
#include <stdlib.h>

#include "api/authn/authn.h"
#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/rate.h"
#include "api/users/credentials.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/password.h"
#include "os/random.h"

#define AT_ONCE 2u
#define WAITING 16u
#define WAIT_NS (10 * NS_PER_SEC)
#define SLOTS 1024u
#define TRIES 10.0       /* wrong ones in a row */
#define TRIES_PER_S (1 / 60.0) /* afterwards */

struct tries {
        uint64_t who; /* user and address; 0: free */
        struct rate_tokens left;
};
struct authn {
        struct str name, password; /* of the first user */
        struct mutex lock;         /* guards the rest */
        struct cond changed;
        unsigned busy, waiting;
        struct tries tries[SLOTS];
};

struct err *authn_new(struct str name, struct str password, struct authn **ret)
{
        struct authn *a = calloc(1, sizeof(*a));
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        a->name = name.n > 0 ? name : STR("admin");
        if (password.n > 0 && (a->password = (struct str){ str_dup(password), password.n }).p == NULL) {
                free(a);
                return err_static(ERR_NO_MEMORY);
        }
        mutex_init(&a->lock, "api.authn", RANK_LEAF);
        cond_init(&a->changed);
        *ret = a;
        return NULL;
}

void authn_free(struct authn *a)
{
        if (a == NULL)
                return;
        if (a->password.n > 0)
                explicit_bzero((char *)(uintptr_t)a->password.p, a->password.n);
        free((char *)(uintptr_t)a->password.p);
        cond_fini(&a->changed);
        mutex_fini(&a->lock);
        free(a);
}

/* ---- tries ---- */

static uint64_t who_tries(const struct api_req *r, struct str name)
{
        struct str address = api__asker_address(r);
        return hash_xxh64(name.p, name.n, hash_xxh64(address.p, address.n, 1)) | 1;
}

static bool has_try_locked(const struct authn *a, uint64_t who)
{
        struct tries t = a->tries[who % SLOTS];
        return t.who != who || rate_take(&t.left, TRIES_PER_S, TRIES, clock_mono_ns());
}

static struct err *too_many_tries(void)
{
        return err_new(ERR_RATE_LIMIT, "too many wrong passwords: try again in a minute");
}

/* Takes a place among those that work. RATE_LIMIT, OVERLOAD. */
static struct err *try_begin(struct authn *a, uint64_t who)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&a->lock);
        if (!has_try_locked(a, who))
                return too_many_tries();
        if (a->busy == AT_ONCE && a->waiting == WAITING)
                return err_new(ERR_OVERLOAD, "too many logins are in progress: try again");
        a->waiting++;
        bool free = true;
        while (a->busy == AT_ONCE && free)
                free = cond_wait_until(&a->changed, &a->lock, now + WAIT_NS);
        a->waiting--;
        if (a->busy == AT_ONCE)
                return err_new(ERR_OVERLOAD, "too many logins are in progress: try again");
        a->busy++;
        return NULL;
}

/* Counts a wrong password. If concurrent guesses have used up the tries, the result stays secret. RATE_LIMIT. */
static struct err *try_end(struct authn *a, uint64_t who, bool right)
{
        LOCK_SCOPE(&a->lock);
        a->busy--;
        cond_broadcast(&a->changed);
        if (!has_try_locked(a, who))
                return too_many_tries();
        struct tries *t = &a->tries[who % SLOTS];
        if (!right) {
                if (t->who != who)
                        *t = (struct tries){ .who = who };
                (void)rate_take(&t->left, TRIES_PER_S, TRIES, clock_mono_ns());
        } else if (t->who == who) {
                t->who = 0;
        }
        return NULL;
}

static struct err *check_password(struct api_req *r, struct str name, struct str password, const json_t *user)
{
        struct authn *a = r->api->authn;
        uint64_t who = who_tries(r, name);
        TRY(password_require_support());
        TRY(try_begin(a, who));
        bool right = password_check(password, json_str(json_object_get(user, "password")));
        TRY(try_end(a, who, right));
        return right ? NULL : err_new(ERR_UNAUTHORIZED, "invalid credentials");
}

/* ---- the token ---- */

/* "expires_in": none: the usual life; 0: the longest. */
static struct err *read_life(struct api_req *r, int64_t *ret)
{
        const json_t *j = json_get_nocase(r->env.doc, "expires_in");
        json_int_t ns = json_integer_value(j);
        *ret = j == NULL ? authn_usual_life(r->node->cluster) : ns == 0 ? AUTHN_LONGEST_NS : ns;
        if (j != NULL && (!json_is_integer(j) || *ret < AUTHN_LEAST_NS || *ret > AUTHN_LONGEST_NS))
                return err_new(ERR_INVALID, "invalid requested expiry date: must be 0 or 1m to 2160h, in nanoseconds");
        return NULL;
}

struct err *authn_make_token(struct api_req *r, struct str name, const json_t *user, int64_t life_ns, struct buf *ret)
{
        AUTO_JSON json_t *claims = json_pack("{s:s, s:s%}", "iss", r->api->authn_url, "sub", name.p, name.n);
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        if (user != NULL)
                credentials_bind(claims, user);
        else
                json_object_update_new(claims, json_pack("{s:b, s:n}", "admin", 1, "clusters"));
        TRY(credentials_add_rights(r->node->cluster, claims, TOKEN_RIGHTS_MAX));
        char id[13]; /* so that a logout ends only one of two logins in the same second */
        random_id(id, sizeof(id) - 1);
        json_object_set_new(claims, "jti", json_string(id));
        json_object_set_new(claims, "iat", json_integer(now_s));
        json_object_set_new(claims, "exp", json_integer(now_s + life_ns / NS_PER_SEC));
        return token_keys_sign(r->api->token_keys, r->node->cluster, claims, ret);
}

/* Asks the leader, as another node would. */
static struct err *ask_for_first(struct api_req *r)
{
        const struct authn *a = r->api->authn;
        const struct cluster_member *m = cluster_leader(r->snap);
        struct api_ask ask = { .node = m != NULL ? snapshot_node(r->snap, str_of(m->proxy)) : NULL };
        json_t *doc = json_pack("{s:s%, s:s%, s:[s]}", "id", a->name.p, a->name.n, "pass", a->password.p, a->password.n,
                                "roles", USERS_ADMIN_ROLE);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        json_decref(doc);
        if (ask.node == NULL || text == NULL)
                return err_new(ERR_UNAVAILABLE, "the primary does not respond");
        return api__ask(r, "POST", STR("/v1/authn/users"), str_of(text), &ask, 1);
}

bool authn_makes_first_user(const struct authn *a, struct cluster *c)
{
        return a->password.n > 0 && !users_any(c, USERS_USER);
}

/* While nobody can log in, the first who does may be the one of the environment. */
static struct err *make_first(struct api_req *r)
{
        const struct authn *a = r->api->authn;
        struct cluster *c = r->node->cluster;
        if (!authn_makes_first_user(a, c))
                return NULL;
        TRY(cluster_is_leader(c) ? authn_make_user(r->api->token_keys, c, a->name, a->password, json_pack("[s]", USERS_ADMIN_ROLE)) :
                                   ask_for_first(r));
        log_info("user " STR_FMT " was created as the first user, from AIS_AUTHN_SU_PASS", STR_ARG(a->name));
        api__buckets_spread(r);
        return NULL;
}

struct err *authn_login(struct api_req *r)
{
        AUTO_JSON json_t *user = NULL;
        AUTO_BUF struct buf token = BUF_INIT;
        struct str name = r->items[2];
        int64_t life;
        TRY(authn_body(r));
        struct str password = json_str(json_get_nocase(r->env.doc, "password"));
        if (password.n == 0)
                return err_new(ERR_UNAUTHORIZED, "empty password");
        TRY(read_life(r, &life));
        TRY(make_first(r));
        TRY(users_get(r->node->cluster, USERS_USER, name, &user));
        TRY(check_password(r, name, password, user));
        TRY(authn_make_token(r, name, user, life, &token));
        return authn_reply(r, json_pack("{s:s%}", "token", token.p, token.n));
}
