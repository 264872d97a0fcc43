/* flow/accounts/denials.h: keeps a policy's restrictions from missing a person whose issuer gets another name
 * (docs/design/access.md). Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_DENIALS_H
#define ORLOP_FLOW_ACCOUNTS_DENIALS_H

#include "cluster/control.h"
#include "flow/accounts/issuer.h"

/* An element of a list in a policy, or null past its end. A policy may have one value in place of a list. */
static inline json_t *policy_item(json_t *list, size_t i)
{
        return json_is_array(list) ? json_array_get(list, i) : i == 0 ? list : NULL;
}

struct policy_name {
        struct str name; /* empty for a role */
        json_t *list;    /* the values among which it stands */
        bool restricts;  /* the user would have more rights if the name did not match */
        struct str role;
        const json_t *statement;
};
typedef struct err *policy_name_fn(void *arg, const struct policy_name *n);
/* Calls fn for each user or role that a policy names as a principal or in a condition. */
MUST_CHECK struct err *flow_policy_each_name(const json_t *policy, policy_name_fn *fn, void *arg);
/* A Deny ignores the path before a user's name. */
struct str flow_denials_without_path(struct str name);

/* Takes the groups of the `ended` issuers (a set of accounts) out of a role, because "NAME:GROUP" would become a group of the
 * default issuer. A role that restricts its members gets them as URL#GROUP instead. Other documents stay as they are. */
MUST_CHECK struct err *flow_denials_release_groups(struct cluster *c, json_t *ended,
                                                   const char *key, json_t *doc, bool *ret_changed);
/* Before an issuer is removed: reserves its name (holders.h) if a policy restricts one of its people, or if an ACL
 * from before feature level 8 may name one. The default issuer also keeps the groups without a prefix. */
MUST_CHECK struct err *flow_denials_hold_issuer(struct cluster *c, const struct issuer *issuer);
/* Reserves the names of the issuers whose people an arriving setting or account restricts. Arguments as for flow_names_hold(). */
MUST_CHECK struct err *flow_denials_hold(struct cluster *c, json_t *theirs, struct str from,
                                         const json_t *doc);
/* EXISTS: a saved policy restricts a name that means another provider here. `own` and `saved` are as flow_names_of() gives them. */
MUST_CHECK struct err *flow_denials_check_restored(const json_t *own, const json_t *saved,
                                                   struct str policy);
/* EXISTS: a policy restricts people or groups of this new issuer only under a former name. */
MUST_CHECK struct err *flow_denials_check_issuer(struct cluster *c, const struct issuer *issuer);
/* Before the IDs of an issuer's people change. EXISTS: a policy restricts one of them. */
MUST_CHECK struct err *flow_denials_check_renaming(struct cluster *c, const struct issuer *issuer);

#endif
