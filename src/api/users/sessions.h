/* api/users/sessions.h (inside api): temporary keys for S3: a pair of access key and secret with a session token, which
 * says whose they are and until when. Nothing is kept of them: token and secret are made out of the cluster's keys for
 * tokens (docs/format/control.md), so that every node knows them again.
 *
 * A session token is no bearer token: without the secret it is worth nothing. Workers. */
#ifndef ORLOP_API_USERS_SESSIONS_H
#define ORLOP_API_USERS_SESSIONS_H

#include "api/users/credentials.h"
#include "api/users/token_keys.h"

#define SESSION_ACCESS_CHARS 20
#define SESSION_SECRET_CHARS 43
#define SESSION_LEAST_S 900       /* the shortest life that can be asked for */
#define SESSION_MOST_S (12 * 3600)

struct session {
        char access[SESSION_ACCESS_CHARS + 1], secret[SESSION_SECRET_CHARS + 1];
        struct str token; /* in the arena */
};
/* Makes one for this description (credentials.h). NOT_FOUND: the cluster has no key for tokens yet. TOO_LARGE. */
MUST_CHECK struct err *session_make(struct token_keys *k, struct cluster *c, struct arena *a, const json_t *description,
                                    int64_t expires_s, struct session *ret);
/* Checks a session token that was sent with this access key, and tells its secret and its description, which the caller
 * json_decref()s. UNAUTHORIZED: it is none of this cluster's, is another key's, or has expired. */
MUST_CHECK struct err *session_open(struct token_keys *k, struct cluster *c, struct str token, struct str access, int64_t now_s,
                                    char ret_secret[static SESSION_SECRET_CHARS + 1], json_t **ret);

#endif
