/* daemon/settings.h: how one process is started: flags over environment over a JSON file over defaults, all from one table.
 * Plain values; made once on the main thread before anything else runs. */
#ifndef ORLOP_DAEMON_SETTINGS_H
#define ORLOP_DAEMON_SETTINGS_H

#include <stdio.h>

#include "base/arena.h"
#include "base/json.h"

#define SETTINGS_DIRS_MAX 256

struct settings {
        struct arena arena; /* owns all texts */
        struct str config;  /* path of the JSON file, if any */
        struct str listen, public_url, s3_listen, authn_listen, authn_url, token_key, s3_keys, s3_seal_keys, s3_webhook, s3_webhook_token_file, s3_domain, s3_day, state,
                tls_cert, tls_key, tls_client_ca, tls_client_auth, log_level, log_format, log_dir, audit, tracing_token_file, provision, loops, memory, cache_size,
                cluster_listen, cluster_url, peers, role, join, feature_level, label, weight,
                local_config, daemon_id, ntargets, sandbox, download_from, etl,
                join_secret, discover, expect, cloud_identity, cloud_ca, allowed_hosts, trusted_proxies, cluster_tokens;
        struct str join_secret_text; /* what the file of join_secret has (finding.h) */
        struct str
                loopback; /* a further address of the native API that is not advertised (host_net.h) */
        bool all_addresses;
        json_t *warnings; /* their texts are the keys (ignored.h); null if there are none */
        struct str ui_client;
        struct str cache, join_file, s3_redirect, endpoint, ca_file;
        const char *cache_dirs[SETTINGS_DIRS_MAX]; /* of all --cache options; `cache` is the last of those */
        unsigned cache_dir_count;
        bool no_ui, attach_empty_disks, check, kernel_tls;
        bool insecure, s3_no_v2, s3_require_user, public_bucket_metrics, init, non_electable, skip_startup, openssl_alone, trusted_network, audit_required, help, version;
        struct str dirs[SETTINGS_DIRS_MAX];
        unsigned ndirs;
        json_t *cluster; /* "cluster": first values of the cluster's configuration (wire names); null if none */
};

/* Reads everything. ERR_INVALID names the flag, variable or file and what is wrong with it. *s must be zero; settings_fini() in any case. */
MUST_CHECK struct err *settings_read(struct settings *s, int argc, char **argv);
/* One more directory to store in; copied. ERR_INVALID when there are too many. */
MUST_CHECK struct err *settings_add_dir(struct settings *s, struct str dir);
/* Whether the role is that of a gateway. */
static inline bool settings_is_gateway(const struct settings *s)
{
        return str_eq(s->role, STR("gateway"));
}
/* Whether it is a gateway without secrets, and not a trusted one. */
static inline bool settings_is_forwarder(const struct settings *s)
{
        return s->endpoint.n > 0;
}
/* Frees. */
void settings_fini(struct settings *s);
/* Prints usage, made from the table. */
void settings_usage(FILE *f);
/* The environment variable with the first S3 access key, or with its secret. MinIO's are used if Orlop's are not set. */
const char *settings_key_variable(bool secret);

#endif
