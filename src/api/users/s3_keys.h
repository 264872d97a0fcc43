/* api/users/s3_keys.h (inside api): S3 keys of users: documents of their own, which programs that know no users pass
 * over. Such a key is worth what its user may do; one of "s3key/" is as good as its bucket's owner. Workers. */
#ifndef ORLOP_API_USERS_S3_KEYS_H
#define ORLOP_API_USERS_S3_KEYS_H

#include "api/users/docs.h"
#include "api/users/credentials.h"
#include "flow/crypt/master_keys.h"
#include "auth/grant.h"

/* Makes the keys that were somebody's of this name before he became a user here his. */
MUST_CHECK struct err *users_take_s3_keys(struct cluster *c, struct str name);
/* Removes all keys of a user, before he goes. */
MUST_CHECK struct err *users_drop_s3_keys(struct cluster *c, struct str name);

/* The secret in the document of a key, decrypted, in the arena. CORRUPT. */
MUST_CHECK struct err *users_key_secret(struct master_keys *seal, const json_t *doc, struct str access, struct arena *a, struct str *ret);
/* What "ACCESS-KEY:SECRET" grants as a bearer token; the caller unrefs it. UNAUTHORIZED. */
MUST_CHECK struct err *users_key_grant(struct cluster *c, struct master_keys *seal, struct str pair, struct auth_grant **ret);

#endif
