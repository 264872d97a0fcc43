/* auth/grant.h: what a token lets its bearer do: the wire's claims `admin`, `clusters` and `buckets`, read once, asked often.
 *
 * Immutable, counted by references; any thread; nothing blocks. Bits are those of buckets (ACCESS_GET …, meta/bucket.h). */
#ifndef ORLOP_AUTH_GRANT_H
#define ORLOP_AUTH_GRANT_H

#include <stdatomic.h>

#include "base/arena.h"
#include "meta/bucket.h"

#define AUTH_USER_MAX 255
#define AUTH_RULES_MAX 16384 /* clusters and buckets that one grant names */

/* Orlop's own claims. */
#define AUTH_CLAIM_ROLES "orlop_roles"       /* [NAME…] */
#define AUTH_CLAIM_ROLE "orlop_role"         /* NAME of the role that was assumed */
#define AUTH_CLAIM_POLICIES "orlop_policies" /* {"role NAME": POLICY, …} */
#define AUTH_CLAIM_LIMIT "orlop_limit"       /* POLICY of a key or session, which only narrows the rest */
#define AUTH_CLAIM_KEY "orlop_key"           /* true: the proof was an access key */

/* Only in descriptions (api/users/credentials.h): the claims of an issuer's token. */
#define AUTH_CLAIM_JWT "orlop_jwt"

struct auth_rule {
        char cluster[NS_UUID_MAX + 1]; /* its UUID; of a cluster's rule "": any */
        struct bck bck;                /* of a bucket's rule */
        uint64_t perm;
};
struct s3_policy;
struct auth_policy {
        const char *source; /* "role readers" */
        const struct s3_policy *policy;
};
struct auth_grant {
        atomic_uint refs;
        bool admin, by_key;
        bool is_user;     /* the bearer is the cluster's user of this name, and not a namesake */
        json_t *external; /* the description of an issuer's user; null for all others */
        struct auth_grant *ceiling;    /* with an assumed role: the bearer's full grant, or null */
        int64_t expires_s;             /* of the wall clock, without leeway */
        char user[AUTH_USER_MAX + 1];  /* no control characters */
        /* A narrowed grant has only these two and no rights of its own, so that code which does not call authorize()
         * refuses. Both are null otherwise. */
        const struct s3_policy *limit;
        struct auth_grant *whole;
        uint64_t narrowing;            /* a digest of the limit and the assumed role; 0 without either */
        struct arena arena;            /* of what the pointers here lead to */
        struct str *roles, assumed;
        struct auth_policy *policies;
        unsigned nroles, npolicies;
        const struct auth_rule **sorted; /* the rules of buckets, for binary search */
        size_t size;                   /* bytes of memory, roughly */
        unsigned clusters, buckets;
        struct auth_rule rules[];      /* those of clusters, then those of buckets */
};

/* The grant of a token's claims. Null: they are not what they must be, or memory is short. */
struct auth_grant *auth_grant_new(const json_t *claims);
/* One more reference. */
struct auth_grant *auth_grant_ref(struct auth_grant *g);
/* One less; null is fine. */
void auth_grant_unref(struct auth_grant *g);
/* Whether all these bits (at least one) are granted in the cluster of this UUID; bucket null: for none in particular. The rule of a bucket overrules its cluster's,
 * but for what concerns the whole cluster; that of this cluster the one of any. A bucket's rule without DELETE-OBJECT also forbids
 * destroying and renaming it. Policies do not count here: see authorize.h. */
bool auth_allows(const struct auth_grant *g, const char *cluster, const struct bck *bucket, uint64_t bits);

#endif
