/* cli/account_options.h: the options of the commands for tokens, users, roles, issuers and keys.
 * Only command.c includes it. */
#ifndef ORLOP_CLI_ACCOUNT_OPTIONS_H
#define ORLOP_CLI_ACCOUNT_OPTIONS_H

#include "cli/object_options.h"

// clang-format off
static const struct cli_option token_make_options[] = {
        { 0, "key", "FILE", "signing key that matches orlopd --token-key: a secret or a PEM private key (mode 0600)", CLI_FILE },
        { 0, "method", "NAME", "signature algorithm, such as HS256 or RS512 (default: from the key type, with SHA-256)", CLI_NOTHING },
        { 'u', "user", "NAME", "user name in the token", CLI_NOTHING },
        { 0, "admin", NULL, "grant all permissions", CLI_NOTHING },
        { 0, "bucket", "NAME=ACCESS", "permissions on a bucket: ro, rw, su, or a list such as GET,PUT; may be repeated", CLI_NOTHING },
        { 0, "all", "ACCESS", "permissions on all other buckets", CLI_NOTHING },
        { 0, "cluster", "UUID", "cluster that the token is valid for (default: the endpoint's)", CLI_NOTHING },
        { 0, "audience", "NAME", "audience claim, needed if auth.required_claims.aud is set", CLI_NOTHING },
        { 0, "expires", "DURATION", "token lifetime (default 24h)", CLI_NOTHING },
        { 0 },
};
#define OPT_PASSWORD { 0, "password-file", "FILE", "read the password from FILE (- for stdin)", CLI_FILE }
static const struct cli_option login_options[] = {
        OPT_PASSWORD,
        { 0, "expires", "DURATION", "token lifetime (default 24h, or 12h through an issuer)", CLI_NOTHING },
        { 0, "issuer", "NAME|URL", "the OpenID Connect issuer, if the cluster has several", CLI_NOTHING },
        { 0, "client", "ID", "OAuth client ID (default: ask the cluster); a secret is read from ORLOP_CLIENT_SECRET", CLI_NOTHING },
        { 0, "scope", "TEXT", "scopes to request (default \"openid profile email\", plus \"groups\" if supported)", CLI_NOTHING },
        { 0, "save", NULL, "remember the login for later commands, and do not print the token", CLI_NOTHING },
        { 0 },
};
#define OPT_POLICY \
        { 0, "policy", "FILE", "JSON policy in the language of AWS IAM", CLI_FILE }, \
        { 0, "prefix", "BUCKET/PREFIX=ro|rw", "allow the objects in this folder, by a generated policy; may be repeated", CLI_NOTHING }
static const struct cli_option user_options[] = {
        OPT_PASSWORD,
        { 0, "no-password", NULL, "give the user no password, as FIPS mode requires", CLI_NOTHING },
        { 0, "role", "NAME", "give the user this role; may be repeated", CLI_NOTHING },
        { 0, "admin", NULL, "make the user an administrator", CLI_NOTHING },
        OPT_POLICY,
        { 0 },
};
static const struct cli_option user_set_options[] = {
        OPT_PASSWORD,
        { 0, "role", "NAME", "give the user this role; may be repeated", CLI_NOTHING },
        { 0, "admin", NULL, "make the user an administrator", CLI_NOTHING },
        OPT_POLICY,
        { 0, "no-roles", NULL, "remove all of the user's roles", CLI_NOTHING },
        { 0, "no-policy", NULL, "remove the user's policy", CLI_NOTHING },
        { 0 },
};
#define OPT_ROLE \
        { 0, "bucket", "NAME[,NAME…]=ACCESS", "permissions on these buckets: ro, rw, su, or a list such as GET,PUT; may be repeated", CLI_NOTHING }, \
        { 0, "all", "ACCESS", "permissions on all other buckets and on the cluster, such as CREATE-BUCKET", CLI_NOTHING }, \
        { 0, "cluster", "UUID", "cluster that the role applies to (default: the endpoint's)", CLI_NOTHING }, \
        { 0, "group", "NAME", "give the role to members of this group, as ISSUER:GROUP; may be repeated", CLI_NOTHING }, \
        { 0, "etl", NULL, "members can define ETLs that the nodes' --etl file allows, and manage their own", CLI_NOTHING }, \
        { 0, "desc", "TEXT", "description of the role", CLI_NOTHING }, \
        OPT_POLICY
#define OPT_SEES { 0, "sees", "own|all", "which buckets the members see in lists (default on a new cluster: own)", CLI_NOTHING }
static const struct cli_option user_disable_options[] = {
        { 0, "unseen", NULL, "accept the name of a person who has never signed in", CLI_NOTHING },
        { 0 },
};
static const struct cli_option role_options[] = { OPT_ROLE, OPT_SEES, { 0 } };
static const struct cli_option role_set_options[] = {
        OPT_ROLE,
        OPT_SEES,
        { 0, "no-policy", NULL, "remove the role's policy", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option can_options[] = {
        { 0, "from", "ADDRESS", "the client's IP address, for conditions on aws:SourceIp", CLI_NOTHING },
        { 0, "tls", "true|false", "whether the client uses TLS, for conditions on aws:SecureTransport", CLI_NOTHING },
        { 0 },
};
static const struct cli_option issuer_options[] = {
        { 0, "audience", "ID", "accept tokens for this audience, usually Orlop's client ID; may be repeated", CLI_NOTHING },
        { 0, "name-claim", "CLAIM", "claim with the user's name (default: sub)", CLI_NOTHING },
        { 0, "groups-claim", "CLAIM", "claim with the groups, such as realm_access.roles; may be repeated", CLI_NOTHING },
        { 0, "admin-group", "NAME", "members of this group are administrators", CLI_NOTHING },
        { 0, "client", "ID", "client ID for sign-in (default: the first audience); \"\" offers no sign-in", CLI_NOTHING },
        { 0, "issuer-ca", "FILE", "trust only these CA certificates for the issuer; the cluster stores them", CLI_FILE },
        { 0, "key-lifetime", "DURATION", "longest lifetime of its users' new access keys (default 720h); 0 allows none", CLI_NOTHING },
        { 0, "login-lifetime", "DURATION", "how long a sign-in lasts (default 12h); 0: as long as the ID token", CLI_NOTHING },
        { 0, "scope", "TEXT", "scopes that the console and \"orlop login\" request", CLI_NOTHING },
        { 0, "public-secret", "TEXT", "client secret for an issuer that requires one of public clients; anybody can read it", CLI_NOTHING },
        { 0, "keys-file", "FILE", "the issuer's public keys (JWKS), if nodes cannot fetch them; the cluster stores them", CLI_FILE },
        { 0 },
};
#define OPT_KEY_FORMAT { 0, "format", "env|token", "print the key as exports of AWS's variables, or as a token for --token-file", CLI_NOTHING }
static const struct cli_option rotate_key_options[] = {
        OPT_KEY_FORMAT,
        { 0, "grace", "DURATION", "let the old key work for this long (default: delete it at once)", CLI_NOTHING },
        { 0 },
};
static const struct cli_option s3_key_options[] = {
        OPT_KEY_FORMAT,
        { 0, "yes", NULL, "create a key that has neither a user nor a policy, although the cluster has users", CLI_NOTHING },
        { 0, "access-key", "KEY", "use this access key instead of a random one", CLI_NOTHING },
        { 0, "secret-file", "FILE", "read the secret key from FILE (- for stdin) instead of generating it", CLI_FILE },
        { 0, "display-name", "TEXT", "display name in S3 responses", CLI_NOTHING },
        { 0, "expires", "DURATION", "key lifetime (default: unlimited)", CLI_NOTHING },
        OPT_POLICY,
        { 0 },
};
// clang-format on

#endif
