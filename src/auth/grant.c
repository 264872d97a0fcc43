/* auth/grant.c: see grant.h. A claim of another form than the wire's makes the whole token worthless: what an issuer meant by it is not guessed. */
#include "auth/grant.h"

#include <stdlib.h>

#include "base/hash.h"
#include "s3/policy.h"

/* Permissions are texts of digits (wire: 64 bits do not fit a JSON number). */
static bool read_perm(const json_t *rule, uint64_t *ret)
{
        const json_t *perm = json_object_get(rule, "perm");
        *ret = 0;
        return perm == NULL || (json_is_string(perm) && str_u64(json_str(perm), ret));
}

static bool read_cluster(const json_t *j, struct auth_rule *ret)
{
        const json_t *id = json_object_get(j, "id");
        return json_is_object(j) && (id == NULL || json_is_string(id)) && str_copy(ret->cluster, sizeof(ret->cluster), json_str(id)) && read_perm(j, &ret->perm);
}

/* Buckets are named from outside: their namespace says in which cluster they are. */
static bool read_bucket(const json_t *j, struct auth_rule *ret)
{
        struct err *e = json_is_object(j) ? bck_from_json(json_object_get(j, "bck"), &ret->bck) : err_static(ERR_MALFORMED);
        bool ok = e == NULL && ret->bck.name[0] != '\0' && read_perm(j, &ret->perm);
        err_free(e);
        memcpy(ret->cluster, ret->bck.ns_uuid, sizeof(ret->cluster));
        ret->bck.ns_uuid[0] = '\0';
        return ok;
}

static bool is_list(const json_t *j)
{
        return j == NULL || json_is_null(j) || json_is_array(j);
}

/* It goes into logs and header lines. */
static bool read_user(const json_t *claims, char ret[static AUTH_USER_MAX + 1])
{
        struct str sub = json_str(json_object_get(claims, "sub"));
        for (size_t i = 0; i < sub.n; i++)
                if ((unsigned char)sub.p[i] < 0x20 || sub.p[i] == 0x7f)
                        return false;
        return sub.n > 0 && str_copy(ret, AUTH_USER_MAX + 1, sub);
}

static bool read_grant(const json_t *claims, const json_t *clusters, const json_t *buckets, struct auth_grant *g)
{
        const json_t *admin = json_object_get(claims, "admin");
        if (!read_user(claims, g->user) || (admin != NULL && !json_is_boolean(admin)))
                return false;
        g->admin = json_is_true(admin);
        for (unsigned i = 0; i < g->clusters; i++)
                if (!read_cluster(json_array_get(clusters, i), &g->rules[i]))
                        return false;
        for (unsigned i = 0; i < g->buckets; i++)
                if (!read_bucket(json_array_get(buckets, i), &g->rules[g->clusters + i]))
                        return false;
        return true;
}

/* ---- roles and policies ---- */

static bool read_policy(struct auth_grant *g, const json_t *j, const struct s3_policy **ret)
{
        struct s3_fault unused;
        AUTO_FREE char *text = json_dumps(j, JSON_COMPACT);
        g->size += 2 * str_of(text).n;
        return text != NULL && s3_policy_parse_identity(&g->arena, str_of(text), ret, &unused) == S3_OK;
}

static bool read_extras(const json_t *claims, struct auth_grant *g)
{
        json_t *roles = json_object_get(claims, AUTH_CLAIM_ROLES), *policies = json_object_get(claims, AUTH_CLAIM_POLICIES), *one;
        const char *source;
        size_t i;
        if (roles == NULL && policies == NULL)
                return true;
        g->roles = arena_alloc(&g->arena, (json_array_size(roles) + 1) * sizeof(*g->roles));
        g->policies = arena_alloc(&g->arena, (json_object_size(policies) + 1) * sizeof(*g->policies));
        if (g->roles == NULL || g->policies == NULL || !is_list(roles) || (policies != NULL && !json_is_object(policies)))
                return false;
        g->assumed = str_arena(&g->arena, json_str(json_object_get(claims, AUTH_CLAIM_ROLE)));
        json_array_foreach(roles, i, one)
                if ((g->roles[g->nroles++] = str_arena(&g->arena, json_str(one))).n == 0)
                        return false;
        json_object_foreach(policies, source, one) {
                struct auth_policy *p = &g->policies[g->npolicies++];
                p->source = str_arena(&g->arena, str_of(source)).p;
                if (p->source == NULL || !read_policy(g, one, &p->policy))
                        return false;
        }
        return true;
}

/* Rules of the same name stay in their order: the first one counts. */
static int by_name(const void *a, const void *b)
{
        const struct auth_rule *x = *(const struct auth_rule *const *)a, *y = *(const struct auth_rule *const *)b;
        int c = strcmp(x->bck.name, y->bck.name);
        return c != 0 ? c : (x > y) - (x < y);
}

static bool sort_rules(struct auth_grant *g)
{
        if (g->buckets == 0)
                return true;
        g->sorted = arena_alloc(&g->arena, g->buckets * sizeof(*g->sorted));
        if (g->sorted == NULL)
                return false;
        for (unsigned i = 0; i < g->buckets; i++)
                g->sorted[i] = &g->rules[g->clusters + i];
        qsort(g->sorted, g->buckets, sizeof(*g->sorted), by_name);
        return true;
}

/* ---- life ---- */

static struct auth_grant *empty_grant(const json_t *claims, size_t rules)
{
        size_t size = sizeof(struct auth_grant) + rules * sizeof(struct auth_rule);
        struct auth_grant *g = calloc(1, size);
        if (g == NULL)
                return NULL;
        atomic_init(&g->refs, 1);
        arena_init(&g->arena, 512, 0);
        g->size = size;
        g->by_key = json_is_true(json_object_get(claims, AUTH_CLAIM_KEY));
        return g;
}

/* Takes the reference to whole. */
static struct auth_grant *narrow(const json_t *claims, struct auth_grant *whole)
{
        struct auth_grant *g = empty_grant(claims, 0);
        if (g == NULL) {
                auth_grant_unref(whole);
                return NULL;
        }
        g->whole = whole;
        g->narrowing = whole->narrowing;
        g->size += whole->size;
        memcpy(g->user, whole->user, sizeof(g->user));
        if (read_policy(g, json_object_get(claims, AUTH_CLAIM_LIMIT), &g->limit))
                return g;
        auth_grant_unref(g);
        return NULL;
}

/* The digest is cryptographic, because the bearer of a session chooses its limit. */
static bool read_narrowing(const json_t *claims, uint64_t *ret)
{
        const json_t *limit = json_object_get(claims, AUTH_CLAIM_LIMIT);
        struct str role = json_str(json_object_get(claims, AUTH_CLAIM_ROLE));
        unsigned char digest[HASH_SHA256_BYTES];
        if (limit == NULL && role.n == 0)
                return true;
        AUTO_FREE char *text = limit != NULL ? json_dumps(limit, JSON_COMPACT) : strdup("");
        if (text == NULL)
                return false;
        hash_hmac_sha256(role.n > 0 ? role.p : "", role.n, text, strlen(text), digest);
        memcpy(ret, digest, sizeof(*ret));
        return true;
}

struct auth_grant *auth_grant_new(const json_t *claims)
{
        const json_t *clusters = json_object_get(claims, "clusters"), *buckets = json_object_get(claims, "buckets");
        size_t nc = json_array_size(clusters), nb = json_array_size(buckets);
        if (!is_list(clusters) || !is_list(buckets) || nc + nb > AUTH_RULES_MAX)
                return NULL;
        struct auth_grant *g = empty_grant(claims, nc + nb);
        if (g == NULL)
                return NULL;
        g->clusters = (unsigned)nc;
        g->buckets = (unsigned)nb;
        if (read_grant(claims, clusters, buckets, g) && read_extras(claims, g) && sort_rules(g) &&
            read_narrowing(claims, &g->narrowing))
                return json_object_get(claims, AUTH_CLAIM_LIMIT) != NULL ? narrow(claims, g) : g;
        auth_grant_unref(g);
        return NULL;
}

struct auth_grant *auth_grant_ref(struct auth_grant *g)
{
        atomic_fetch_add_explicit(&g->refs, 1, memory_order_relaxed);
        return g;
}

void auth_grant_unref(struct auth_grant *g)
{
        while (g != NULL && atomic_fetch_sub_explicit(&g->refs, 1, memory_order_acq_rel) == 1) {
                struct auth_grant *whole = g->whole;
                auth_grant_unref(g->ceiling);
                json_decref(g->external);
                arena_fini(&g->arena);
                free(g);
                g = whole;
        }
}

/* ---- questions ---- */

static uint64_t of_cluster(const struct auth_grant *g, const char *cluster)
{
        uint64_t any = 0;
        for (unsigned i = 0; i < g->clusters; i++) {
                if (strcmp(g->rules[i].cluster, cluster) == 0)
                        return g->rules[i].perm;
                if (g->rules[i].cluster[0] == '\0')
                        any = g->rules[i].perm;
        }
        return any;
}

static bool of_bucket(const struct auth_grant *g, const char *cluster, const struct bck *bucket, uint64_t *ret)
{
        unsigned first = 0;
        for (unsigned end = g->buckets; first < end;) {
                unsigned middle = first + (end - first) / 2;
                if (strcmp(g->sorted[middle]->bck.name, bucket->name) < 0)
                        first = middle + 1;
                else
                        end = middle;
        }
        for (unsigned i = first; i < g->buckets && strcmp(g->sorted[i]->bck.name, bucket->name) == 0; i++)
                if (strcmp(g->sorted[i]->cluster, cluster) == 0 && bck_eq(&g->sorted[i]->bck, bucket)) {
                        *ret = g->sorted[i]->perm;
                        return true;
                }
        return false;
}

bool auth_allows(const struct auth_grant *g, const char *cluster, const struct bck *bucket, uint64_t bits)
{
        if (g->ceiling != NULL && !auth_allows(g->ceiling, cluster, bucket, bits))
                return false;
        if (g->admin || bits == 0)
                return g->admin;
        uint64_t whole = bits & ACCESS_CLUSTER, rest = bits & ~ACCESS_CLUSTER, all = of_cluster(g, cluster), one = all;
        bool has_rule = bucket != NULL && of_bucket(g, cluster, bucket, &one);
        if (has_rule && (bits & (ACCESS_DESTROY | ACCESS_MOVE_BCK)) != 0 && (one & ACCESS_DELETE_OBJ) == 0)
                return false;
        return (all & whole) == whole && (rest == 0 || (bucket != NULL && (one & rest) == rest));
}
