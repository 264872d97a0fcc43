/* auth/authorize.h: the one decision whether a principal may perform an action on a resource. Both APIs and `orlop can`
 * call it. Pure; any thread; nothing blocks.
 *
 * The first of these that applies decides:
 *   1. The bucket's property `access` excludes the action: no.
 *   2. No credentials are required: yes.
 *   3. A Deny matches in the policy of the key or session, of the user, of a role or of the bucket: no.
 *   4. The key or session has a policy, and no Allow of it matches: no.
 *   5. The bucket's policy or an ACL allows it, a role or a policy of the principal allows it, or the principal owns the
 *      bucket: yes.
 *   6. No. */
#ifndef ORLOP_AUTH_AUTHORIZE_H
#define ORLOP_AUTH_AUTHORIZE_H

#include "auth/grant.h"
#include "s3/policy.h"

struct auth_principal {
        struct str name;                /* p null: anonymous */
        const struct auth_grant *grant; /* null: anonymous, or an access key that belongs to no user */
        uint64_t vouched;               /* rights that another node has checked; ACCESS_ALL: no credentials are required */
};
struct auth_action {
        uint64_t rights;  /* what a role must have for it (ACCESS_GET …); at least one */
        const char *name; /* in policies: "s3:GetObject"; null: policies cannot name it */
        enum s3_op op;    /* for ACLs; S3_OP_NONE: no ACL allows it */
        bool deny_only;   /* it does more than `name` says, so that a policy can deny it but not allow it */
};
struct auth_resource {
        const char *cluster;      /* UUID */
        const struct bck *bucket; /* null: the cluster */
        struct str key;           /* p null: the bucket itself */
        bool prefix;              /* all objects whose names start with key */
        bool shadowed;            /* in S3 this name means another bucket, so an Allow for the name does not count */
        uint64_t closed;          /* rights that the bucket gives to nobody */
        struct str owner;         /* n 0: every access key that belongs to no user */
        bool initiator;           /* the principal began this multipart upload */
        const struct s3_policy *policy; /* null: none */
        bool restricted;          /* the policy is public, and a public access block keeps strangers out */
        enum s3_acl acl;          /* of the bucket or of the object, whichever counts for the action */
        struct str grants;        /* the rest of that ACL (s3/grants.h) */
};
struct auth_context {
        int64_t now_ns;
        /* Values of condition keys, as in struct s3_ask; null: none. */
        bool (*value)(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret);
        void *arg;
        uint64_t unknown; /* as in struct s3_ask */
};

enum auth_reason {
        AUTH_VOUCHED,  /* no credentials are required, or another node has decided */
        AUTH_GRANTED,  /* by the rights of a token or role */
        AUTH_ALLOWED,  /* by a policy of the principal */
        AUTH_OWNER,
        AUTH_INVITED,  /* by the bucket's policy or an ACL */
        AUTH_NO_RIGHT,
        AUTH_BANNED,   /* by the bucket's policy */
        AUTH_DENIED,   /* by a policy of the principal */
        AUTH_NARROWED, /* the policy of the key or session does not allow it */
        AUTH_CLOSED,   /* by the bucket's property `access` */
};
struct auth_decision {
        enum auth_reason reason;
        const char *source; /* whose policy decided: "the bucket", "role readers"; null: none did. Borrowed from the grant */
        struct s3_statement_id statement;
};

/* Decides, and says why. */
struct auth_decision authorize(const struct auth_principal *who, const struct auth_action *action,
                               const struct auth_resource *what, const struct auth_context *context);
/* Whether that is a yes. */
static inline bool auth_is_yes(enum auth_reason r)
{
        return r < AUTH_NO_RIGHT;
}
/* Whether a Deny statement decided. */
static inline bool auth_is_denied(enum auth_reason r)
{
        return r == AUTH_BANNED || r == AUTH_DENIED;
}
/* "a role permits it" */
const char *auth_reason_text(enum auth_reason r);
/* The restriction of this grant that would stop applying if the bucket `from` were called `to`. AUTH_DENIED: a Deny
 * statement. AUTH_NO_RIGHT: a rule for the bucket that gives less than the rule for the cluster. A yes: there is none. */
struct auth_decision auth_restriction_lost(const struct auth_grant *g, const char *cluster, const struct bck *from, const struct bck *to);
/* Whether the grant gives some right on the bucket or on any of its objects, ignoring conditions. */
bool auth_concerns(const struct auth_grant *g, const char *cluster, const struct bck *bucket);
/* Whether a policy comes with this grant. Null is fine. */
bool auth_has_policies(const struct auth_grant *g);
/* Whether such a policy reads any of these condition keys (S3_C_BIT). Null is fine. */
bool auth_policies_read(const struct auth_grant *g, uint64_t keys);

#endif
