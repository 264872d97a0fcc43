/* api/s3/keys.h (inside api): access keys of S3. Made before the server starts; any thread. */
#ifndef ORLOP_API_S3_KEYS_H
#define ORLOP_API_S3_KEYS_H

#include "api/s3/request.h"
#include "s3/write.h"

/* Documents of the cluster's state: users, and keys by access key. */
#define S3_USER_DOC "user/"
#define S3_KEY_DOC "s3key/"
#define S3_USER_MAX 128

struct s3_keys;
struct s3_sig_keys;
struct master_keys;
struct json_w;
/* Keys of a file (null: none; a list of {user, display_name, access_key, secret_key}, mode 0600)
 * and one pair of the environment (empty: none). seal: by what secrets in the state are sealed,
 * borrowed for k's life. FORBIDDEN, MALFORMED, INVALID, IO. */
MUST_CHECK struct err *api__s3_keys_new(const char *file, struct str access, struct str secret, struct master_keys *seal, struct s3_keys **ret);
/* Wipes and frees. Null is fine. */
void api__s3_keys_free(struct s3_keys *k);
/* What a user is called in answers: the display name of the file or the state, else his own name.
 * Lives as long as k or the arena. */
struct str api__s3_keys_display(struct s3_keys *k, struct cluster *c, struct arena *a, struct str user);
/* A user as answers name him. */
struct s3_owner s3_named(const struct s3_req *q, struct str user);
/* Whether somebody of this name is a user, or has or had a key here or in the state. */
bool api__s3_keys_know(struct s3_keys *k, struct cluster *c, struct arena *a, struct str user);
/* The cache of signing keys. */
struct s3_sig_keys *api__s3_keys_cache(struct s3_keys *k);
/* Whether there is any key here, or was ever one in the cluster's state: then everybody is asked
 * who he is. */
bool api__s3_keys_exist(struct s3_keys *k, struct cluster *c, struct arena *a);
struct s3_key_found {
        struct str secret, user; /* live as long as the keys or the arena */
        bool bound;              /* its user's roles or its policy say what it permits; otherwise it owns buckets by name */
        int64_t expires_s;       /* 0: never */
        json_t *doc;             /* null: the key is this node's. The caller json_decref()s, also if the key is not found */
};
/* Looks a key up. False also if it has expired, or its user was removed. */
bool api__s3_keys_find(struct s3_keys *k, struct cluster *c, struct arena *a, struct str access, struct s3_key_found *ret);
/* Whether this name has a valid key that belongs to no user and has no policy. */
bool api__s3_keys_unbound(struct s3_keys *k, struct cluster *c, struct str user);
/* The keys of this node's file and environment: {USER: [ACCESS KEY…]}. The caller json_decref()s. */
json_t *api__s3_keys_by_user(const struct s3_keys *k);

/* Whether secrets in the state are to be sealed. */
bool api__s3_keys_sealed(const struct s3_keys *k);
/* Writes the secret of an access key into its document, sealed if there are keys for it. */
MUST_CHECK struct err *api__s3_keys_write_secret(const struct s3_keys *k, struct json_w *j, struct str access, struct str secret);

/* ---- key_routes.c: requests that change and show the keys of the state ---- */

/* INVALID: no stored key can have this user, ID or secret. */
MUST_CHECK struct err *api__s3_key_check(struct str user, struct str access, struct str secret);
/* See there. */
MUST_CHECK struct err *api__s3_key_add(struct api_req *r);
MUST_CHECK struct err *api__s3_key_request(struct api_req *r);
MUST_CHECK struct err *api__s3_key_disable(struct api_req *r, struct str access, bool disabled);
MUST_CHECK struct err *api__s3_key_list(struct api_req *r);
MUST_CHECK struct err *api__s3_key_remove(struct api_req *r, struct str access);

#endif
