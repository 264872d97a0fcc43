/* api/users/certificates.c: see certificates.h. */
#define LOG_FOLDER "api"
#include "api/users/certificates.h"

#include <stdlib.h>

#include "api/users/credentials.h"
#include "api/users/external.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/thread.h"
#include "os/tls.h"

#define PLACES 256u
#define LIFE_S 3600
#define LEAST_S 60 /* a token that ends sooner is made anew */

struct known {
        unsigned char digest[32]; /* of the certificate */
        uint64_t seq;             /* the state of the cluster in which the rights were these */
        int64_t expires_s;        /* 0: empty */
        char *rights;             /* claims without their times, as text */
        char *bearer;             /* "Bearer TOKEN" */
};
struct certificates {
        struct mutex lock; /* guards the rest */
        struct known list[PLACES];
};

struct err *certificates_new(struct certificates **ret)
{
        struct certificates *k = calloc(1, sizeof(*k));
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&k->lock, "api.certificates", RANK_LEAF);
        *ret = k;
        return NULL;
}

void certificates_free(struct certificates *k)
{
        if (k == NULL)
                return;
        for (unsigned i = 0; i < PLACES; i++) {
                free(k->list[i].rights);
                free(k->list[i].bearer);
        }
        mutex_fini(&k->lock);
        free(k);
}

/* ---- one request ---- */

static bool says_by_itself(const struct http_req *rq)
{
        bool form = rq->method == HTTP_POST && str_starts(http_req_header(rq, STR("Content-Type")), STR("multipart/form-data"));
        return form || http_req_header(rq, STR("Authorization")).p != NULL ||
               http_req_header(rq, STR("X-Amz-Security-Token")).p != NULL || str_find_str(rq->query, STR("Signature=")) >= 0;
}

static struct known *place_of(struct certificates *k, const unsigned char *digest)
{
        return &k->list[digest[0] % PLACES];
}

/* The token that was made for these rights (null: for this state), if there is one; in the request's arena. */
static struct str find(struct certificates *k, uint64_t seq, const char *rights, int64_t now_s, const struct http_req *rq)
{
        LOCK_SCOPE(&k->lock);
        struct known *x = place_of(k, rq->client->digest);
        if (now_s + LEAST_S > x->expires_s || memcmp(x->digest, rq->client->digest, sizeof(x->digest)) != 0 ||
            (rights != NULL ? strcmp(rights, x->rights) != 0 : seq != x->seq))
                return STR_NONE;
        x->seq = seq;
        return str_arena(rq->arena, str_of(x->bearer));
}

static void keep(struct certificates *k, const struct known *fresh)
{
        LOCK_SCOPE(&k->lock);
        struct known *x = place_of(k, fresh->digest);
        free(x->rights);
        free(x->bearer);
        *x = *fresh;
}

/* Of a user of the cluster his own rights; and those of the groups. */
static struct err *claims_of(struct cluster *c, const struct tls_client *who, json_t **ret)
{
        AUTO_JSON json_t *user = NULL, *roles = NULL, *claims = json_pack("{s:s, s:[]}", "sub", who->name, "groups");
        if (claims == NULL)
                return err_new(ERR_INVALID, "the name in the client certificate is not valid text");
        TRY(users_get(c, USERS_USER, str_of(who->name), &user));
        if (user != NULL)
                credentials_bind(claims, user);
        for (unsigned i = 0; i < TLS_GROUPS_MAX && who->groups[i][0] != '\0'; i++)
                json_array_append_new(json_object_get(claims, "groups"), json_string(who->groups[i]));
        TRY(external_roles_of_groups(c, claims, &roles));
        json_object_del(claims, "groups");
        json_object_set(claims, AUTH_CLAIM_ROLES, roles);
        TRY(credentials_add_rights(c, claims, TOKEN_RIGHTS_MAX));
        json_object_del(claims, "aud");
        *ret = json_incref(claims);
        return NULL;
}

/* Takes rights. */
static struct err *make(struct certificates *k, uint64_t seq, const struct http_req *rq, struct cluster *c, struct token_keys *keys,
                        json_t *claims, char *rights, struct str *ret)
{
        AUTO_BUF struct buf bearer = BUF_INIT;
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        struct known fresh = { .seq = seq, .expires_s = MIN(now_s + LIFE_S, rq->client->ends_s), .rights = rights };
        memcpy(fresh.digest, rq->client->digest, sizeof(fresh.digest));
        json_object_set_new(claims, "iat", json_integer(now_s));
        json_object_set_new(claims, "exp", json_integer(fresh.expires_s));
        buf_adds(&bearer, STR("Bearer "));
        struct err *e = token_keys_sign(keys, c, claims, &bearer);
        fresh.bearer = e == NULL ? str_dup(buf_str(&bearer)) : NULL;
        if (fresh.bearer == NULL) {
                free(rights);
                return e != NULL ? e : err_static(ERR_NO_MEMORY);
        }
        *ret = str_arena(rq->arena, buf_str(&bearer));
        keep(k, &fresh);
        return NULL;
}

static struct err *find_or_make(struct certificates *k, uint64_t seq, const struct http_req *rq, struct cluster *c,
                                struct token_keys *keys, struct str *ret)
{
        AUTO_JSON json_t *claims = NULL;
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        if (now_s >= rq->client->ends_s)
                return err_new(ERR_UNAUTHORIZED, "the client certificate has expired: %s", rq->client->name);
        *ret = find(k, seq, NULL, now_s, rq);
        if (ret->p != NULL)
                return NULL;
        TRY(claims_of(c, rq->client, &claims));
        char *rights = json_dumps(claims, JSON_COMPACT | JSON_SORT_KEYS);
        if (rights == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = find(k, seq, rights, now_s, rq);
        if (ret->p == NULL)
                return make(k, seq, rq, c, keys, claims, rights, ret);
        free(rights);
        return NULL;
}

static void give(struct http_req *rq, struct str bearer)
{
        if (bearer.p != NULL && !http_req_add_header(rq, STR("Authorization"), bearer))
                log_debug("a request with a client certificate has too many headers");
}

void certificates_recall(struct certificates *k, uint64_t seq, struct http_req *rq)
{
        if (rq->client != NULL && !says_by_itself(rq))
                give(rq, find(k, seq, NULL, date_now_ns() / NS_PER_SEC, rq));
}

void certificates_identify(struct certificates *k, uint64_t seq, struct http_req *rq, struct cluster *c, struct token_keys *keys)
{
        struct str bearer = STR_NONE;
        if (rq->client == NULL || says_by_itself(rq))
                return;
        log_err(LOG_DEBUG, LOG_FOLDER, find_or_make(k, seq, rq, c, keys, &bearer), "a client's certificate");
        give(rq, bearer);
}
