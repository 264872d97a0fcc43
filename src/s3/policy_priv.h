/* s3/policy_priv.h (inside s3): a parsed policy. Immutable. */
#ifndef ORLOP_S3_POLICY_PRIV_H
#define ORLOP_S3_POLICY_PRIV_H

#include "s3/policy.h"

struct s3__list {
        struct str *items;
        unsigned n;
};
enum s3__kind { KIND_STRING, KIND_LIKE, KIND_NOCASE, KIND_NUMBER, KIND_DATE, KIND_BOOL, KIND_IP, KIND_NULL };
enum s3__compare { COMPARE_EQ, COMPARE_LT, COMPARE_LE, COMPARE_GT, COMPARE_GE };
enum s3__set { SET_NONE, SET_ANY, SET_ALL };
struct s3__condition {
        enum s3__kind kind;
        enum s3__compare compare;
        bool negated, if_exists;
        enum s3__set set;
        enum s3_condition key;
        struct str tag;
        struct s3__list values;
};
struct s3__statement {
        bool allow;
        bool not_principal, not_action, not_resource;
        bool everybody;        /* "*" */
        struct s3__list users; /* names */
        struct s3__list roles;
        struct str account;    /* a principal that names a whole account of AWS; n 0: none */
        struct str sid;
        struct s3__list actions, resources;
        struct s3__condition *conditions;
        unsigned nconditions;
};
struct s3_policy {
        struct s3__statement *statements;
        unsigned n;
        uint64_t keys; /* that its conditions and variables read (S3_C_BIT) */
};

#define S3__ARN "arn:aws:s3:::"
#define S3__VALUE_MAX 320 /* bytes of scratch space for the value of a key */

/* ---- policy_pattern.c ---- */

/* A value of a policy with its variables replaced. What a variable stands for is never a wildcard. */
#define S3__PATTERN_MAX 2048
enum { PATTERN_ANY = 256, PATTERN_ONE };
struct s3__pattern {
        size_t n;
        uint16_t c[S3__PATTERN_MAX]; /* bytes, and the two wildcards */
};
/* Whether every "${…}" of the text is a known variable. Adds their keys to *keys. */
bool s3__variables_valid(struct str text, uint64_t *keys);
/* wildcards: '*' and '?' of the text are such. False: a variable has no value, or the result is too long; then the text
 * matches nothing. */
bool s3__pattern_expand(struct str text, bool wildcards, const struct s3_ask *q, struct s3__pattern *ret);
/* Whether it matches the name. */
bool s3__pattern_matches(const struct s3__pattern *p, struct str name, bool nocase);
/* Whether it matches some name that goes on after `start`. */
bool s3__pattern_matches_some(const struct s3__pattern *p, struct str start);
/* Whether it surely matches all such names. */
bool s3__pattern_matches_all(const struct s3__pattern *p, struct str start);

/* ---- policy.c, policy_keys.c, policy_condition.c ---- */

/* Whether the statement's Principal or NotPrincipal applies to the user. */
bool s3__fits_principal(const struct s3__statement *s, const struct s3_ask *q);
/* Whether a pattern of actions matches; case does not matter. */
bool s3__action_matches(struct str pattern, struct str action);
/* Sets ret->key and ret->tag from the name of a condition key. False if unknown. */
bool s3__key_parse(struct str name, struct s3__condition *ret);
/* The i-th value of the key in this request. text is scratch space. */
bool s3__key_value(const struct s3_ask *q, const struct s3__condition *c, unsigned i, char text[static S3__VALUE_MAX],
                   struct str *ret);
/* The operator's parts from its name ("ForAnyValue:StringNotLikeIfExists"). False if unknown. */
bool s3__operator_parse(struct str name, struct s3__condition *ret);
/* Whether a value of a policy can be compared at all (a number, a network …). */
bool s3__operator_takes(const struct s3__condition *c, struct str value);
/* Whether a network is so large that who limits access to it limits nothing: below /8 of IPv4, below /32 of IPv6. */
bool s3__network_is_broad(struct str value);
/* Whether the request fits the condition. */
bool s3__condition_holds(const struct s3__condition *c, const struct s3_ask *q);

#endif
