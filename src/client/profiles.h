/* client/profiles.h: reads the profiles and saved logins in $XDG_CONFIG_HOME/orlop/profiles.json, for the library and for the
 * command, which writes them (docs/design/clients.md). Any thread. */
#ifndef ORLOP_CLIENT_PROFILES_H
#define ORLOP_CLIENT_PROFILES_H

#include <limits.h>

#include "base/json.h"

#define DEFAULT_ENDPOINT "http://127.0.0.1:8080"

struct profiles_place {
        char dir[PATH_MAX], path[PATH_MAX + 16];
};

/* The value of an environment variable, or null if it is unset or empty. */
const char *profiles_variable(const char *name);
/* The endpoint that the environment names, or null. */
const char *profiles_endpoint_variable(void);
/* "orlop run" copies its login into AIS_AUTHN_TOKEN for AIStore's SDK, and into this variable too.
 * While the two are equal, Orlop's clients ignore the copy, so that they follow a renewed token file. */
#define PROFILES_TOKEN_COPY "ORLOP_COPIED_TOKEN"
/* AIS_AUTHN_TOKEN, or null if it is unset or such a copy. */
const char *profiles_ais_token(void);
/* The name of the first variable that carries a token, or null. */
const char *profiles_token_variable(void);
/* The command has put the key of ORLOP_ACCESS_KEY into ORLOP_TOKEN if it applies. This variable keeps the library, also
 * in the programs that the command starts, from sending the key to a profile's cluster. */
#define PROFILES_KEY_IGNORED "ORLOP_IGNORE_KEY"
/* Whether the key of ORLOP_ACCESS_KEY is meant for this endpoint: the environment's, or else the default. Null is that one. */
bool profiles_key_applies(const char *endpoint);
/* False: neither XDG_CONFIG_HOME nor HOME is set. */
bool profiles_locate(struct profiles_place *ret);
/* *ret is an empty object if there is no file. The caller json_decref()s, also after an error. */
MUST_CHECK struct err *profiles_load(json_t **ret);
/* The profile of this name. Borrowed. INVALID: there is none. */
MUST_CHECK struct err *profiles_named(const json_t *doc, const char *name, json_t **ret);
/* The entry whose credentials belong to this endpoint, or null. Borrowed. */
const json_t *profiles_for_endpoint(const json_t *doc, const char *endpoint);

#endif
