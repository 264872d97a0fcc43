/* api/api.h: the native API and S3 of a node. The daemon makes one front and gives its http_app
 * to the server. Threads: as net/server.h says for an app. */
#ifndef ORLOP_API_API_H
#define ORLOP_API_API_H

#include "flow/flow.h"
#include "jobs/core/jobs.h"
#include "net/server.h"
#include "os/logfile.h"

struct api;
struct rpc_server;
/* A file in the state directory of a node that was told to leave for good: "MEMBER PROXY TARGET",
 * "-" for a role that it had not (daemon/left.h). */
#define API_LEFT_NOTE "orlop-left"
/* Writes it; proxy, target: "" for a role that it had not. */
MUST_CHECK struct err *api_left_note(const char *state_dir, const char *member, const char *proxy, const char *target);

struct api_options {
        struct node *node;
        /* of the cluster port: gets the routes for other nodes; null: none */
        struct rpc_server *rpc;
        struct pool *pool;
        struct logfile *log;
        struct tls_ctx *tls;           /* of the public listener; null: plain */
        /* told to clients; log_dir null: none. Borrowed for the life of the front */
        const char *state_dir, *log_dir;
        /* Who may sign S3 requests, beside the keys of the cluster's state: a file (null: none) and
         * one pair (empty: none). While there is no key at all, nobody is asked. */
        const char *s3_keys;
        struct str s3_access, s3_secret;
        /* file of a key for bearer tokens, which everybody is asked for then; null: the
         * configuration decides */
        struct str token_secret; /* of the environment, for a configuration that asks for tokens and has no key */
        const char *token_key;
        /* the first user of the AuthN wire, made at the first log-in; password empty: none. The
         * name is borrowed for the life of the front */
        struct str first_user, first_password;
        struct str s3_webhooks;        /* "NAME=URL,NAME=URL": who may hear of events */
        struct str s3_webhook_tokens;  /* "NAME=FILE,NAME=FILE" */
        /* "NAME,NAME": their sub-domains are buckets, at the S3 port. Borrowed for the life of the
         * front */
        bool s3_no_v2; /* refuse requests that are signed by version 2 */
        struct str s3_domains;
        bool insecure;                 /* keys and users do not close the native API */
        bool s3_require_user, public_bucket_metrics; /* see state.h */
        struct str allowed_hosts;      /* "NAME,*.NAME": see request/browser.h. Borrowed for the life of the front */
        bool no_ui;                    /* the web console is not served */
        struct str ui_client;          /* its OpenID Connect client; empty: "orlop". Borrowed for the life of the front */
        bool orchestrated;             /* nodes join by a secret: a lost one is replaced at its address, and nobody is asked */
        bool is_gateway;
        uint64_t s3_redirect;          /* see state.h */
        struct str subnets;            /* see state.h; borrowed */
        bool all_addresses;
        void (*shutdown)(void *arg);   /* asks the daemon to end; after the answer has left */
        void *shutdown_arg;
        /* bytes that requests in progress may hold together; 0: 256 MiB */
        size_t memory;
        unsigned uploads;              /* contents that may be received at once; 0: 1,024 */
        const char *audit;             /* file or URL for what clients do; null: none */
        struct str s3_listen;          /* address of the S3 port, if there is one; borrowed */
        const char *provision;         /* file of buckets, roles and users to create; null: none */
        const char *tracing_token_file; /* the token for the receiver of traces; null: none */
        bool audit_required;           /* refuse what can not be recorded */
};
/* A front over the node. Errors of the keys' file: FORBIDDEN, MALFORMED, INVALID, IO. */
MUST_CHECK struct err *api_new(const struct api_options *o, struct api **ret);
/* After the server stopped. */
void api_free(struct api *a);
/* Fills the server's app. */
void api_app(struct api *a, struct http_app *ret);
/* Fills the app of a listener that speaks S3 alone. */
void api_s3_app(struct api *a, struct http_app *ret);
/* Fills the app of a listener that speaks the AuthN wire. */
void api_authn_app(struct api *a, struct http_app *ret);
/* Reads the file of the key for tokens again. */
void api_reload_keys(struct api *a);
/* The fingerprints of the new and the old key of --token-key; 0: none. Any thread. */
void api_token_fingerprints(const struct api *a, uint64_t ret[static 2]);
/* A hash of the names of the access keys in this process's file and environment; 0: it has none. Any thread. */
uint64_t api_s3_keys_fingerprint(const struct api *a);
/* Begins a new file of the audit, if there is one. */
MUST_CHECK struct err *api_rotate_audit(struct api *a);
/* Creates what api_options.provision lists, now or when this node becomes the primary. After the cluster was started. */
MUST_CHECK struct err *api_provision(struct api *a);
/* Whether the native API asks everybody for a token. After the cluster was opened. */
bool api_asks_tokens(struct api *a);
/* Whether keys or users have closed the native API. */
bool api_closed_by_credentials(const struct api *a);
/* Logs a warning if keys or users have closed the native API, and nobody is an administrator. After api_provision(). */
void api_warn_without_admin(struct api *a);
/* Whether S3 asks who somebody is: there is any key to sign its requests with, here or in the
 * cluster's state, or tokens are asked for. After the cluster was opened. */
bool api_s3_has_keys(struct api *a);
/* From now on the native port, the S3 port or both require credentials whatever the configuration
 * becomes. For ports beyond loopback; after the cluster was opened, before the server starts. */
void api_always_ask(struct api *a, bool native, bool s3);
/* Whether the native port serves the web console. After the cluster was opened. */
bool api_serves_console(struct api *a);
/* Ends what it does by itself, before the cluster closes. */
void api_stop(struct api *a);
/* Where S3 has a port of its own ("http://127.0.0.1:9000"), before api_ready; else it is told at /s3
 * of the native one. */
void api_s3_at(struct api *a, const char *url);
/* What makes tokens, as others are told ("https://auth.example:52001"), before api_ready; else it is
 * the native API's "/v1/authn". */
void api_authn_at(struct api *a, const char *url);
/* Hands over what exists only after the server is bound and the store open, before the server and
 * the cluster (cluster_start) start. url: "http://127.0.0.1:8080". */
MUST_CHECK struct err *api_ready(struct api *a, struct jobs *jobs, const char *url, struct http_server *s);
/* Renders the ready-made header lines of an object's GET answer (store_options.render); none when
 * its content is encrypted. */
void api_render_object(const struct obj_key *key, const struct obj_meta *meta, struct buf *out);

#endif
