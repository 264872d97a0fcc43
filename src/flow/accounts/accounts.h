/* flow/accounts/accounts.h: users, roles and keys as documents that another cluster can take, for
 * replication and backups. Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_ACCOUNTS_H
#define ORLOP_FLOW_ACCOUNTS_ACCOUNTS_H

#include "base/json.h"
#include "flow/flow.h"
#include "flow/own/teams.h"

enum accounts_form {
        ACCOUNTS_STORED, /* secrets stay encrypted; includes the named encryption keys */
        ACCOUNTS_PLAIN,  /* secrets are decrypted, for a cluster with other master keys */
        ACCOUNTS_ACCESS, /* only users, roles, issuers and access keys, as they are stored */
};
/* Adds {document key: document} to an object. */
MUST_CHECK struct err *flow_accounts_get(struct node *n, enum accounts_form form, json_t *into);
/* The same without the documents for which `omits` is true. They are not parsed. */
typedef bool account_filter_fn(void *arg, struct str key, struct str body);
MUST_CHECK struct err *flow_accounts_get_except(struct node *n, enum accounts_form form,
                                                account_filter_fn *omits, void *arg, json_t *into);
/* Whether this is such a document, its name is not reserved for another (holders.h), and this
 * cluster can decrypt it. JSON null is a removal. */
MUST_CHECK struct err *flow_account_check(struct node *n, enum accounts_form form, const char *key,
                                          const json_t *doc);
/* Stores or removes a document. */
MUST_CHECK struct err *flow_account_put(struct node *n, const char *key, const json_t *doc);
/* Stores those of the documents that do not exist, with few commits. None may be an issuer. */
MUST_CHECK struct err *flow_accounts_add(struct node *n, json_t *docs);
/* "user alice", "access key AKIA…"; any other key as it is. Returns buf. */
const char *flow_account_text(const char *key, char buf[static 256]);
/* Whether the document refers to a user or role whose document key is a member of `keys`. */
bool flow_account_depends(const char *key, const json_t *doc, const json_t *keys);
/* Whether the document is a user, role, issuer or access key. */
bool flow_account_gives_access(const char *key);
/* Whether it is a person's record. Every site updates these, and flow_account_put() merges them. */
bool flow_account_is_person(const char *key);

#endif
