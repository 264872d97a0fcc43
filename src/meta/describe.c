/* meta/describe.c: descriptions of the keys in config_table.h and bucket_table.c.
 *
 * A key that is in both tables has one row. The first matching row wins, so exact names come before prefixes. */
#include "meta/describe.h"

#include <string.h>

#include "meta/bucket_priv.h"

struct row {
        const char *key; /* exact, or a prefix that ends in '.' */
        const char *text;
        bool no_effect;
};
#define USED(key, text) { key, text, false }
#define UNUSED_KEY(key, text) { key, text, true }
#define TUNING "Tunes a part of AIStore that Orlop does not have."
#define AT_START " Applies when a node starts; the --tls-* options of orlopd take precedence."

static const struct row bucket_rows[] = {
        UNUSED_KEY("lru.capacity_upd_time", "Only the configuration key of this name is used."),
};

static const struct row rows[] = {
        USED("access", "Bit mask of the operations that the bucket allows, in both APIs. The "
                       "default allows all. The orlop command also takes ro, rw, su, or names such as GET,PUT."),
        USED("auth.client_auth_required",
             "Require a token, signature or client certificate for every request."),
        USED("auth.oidc.allowed_iss",
             "OpenID Connect issuers (https URLs) whose tokens are accepted, as in AIStore. orlop "
             "issuer add has more settings."),
        USED("auth.oidc.issuer_ca_bundle",
             "File on every node with the CA certificates for those issuers."),
        USED("auth.oidc.jwks_cache.min_background_refresh",
             "How often an issuer's keys are fetched again; 0 means 15 minutes."),
        USED("auth.oidc.jwks_cache.min_rotation_refresh",
             "Minimum time between fetches caused by an unknown key ID; 0 means the built-in "
             "default."),
        USED("auth.required_claims.aud", "Audiences, one of which a token must name. Issuers of "
                                         "orlop issuer add have their own."),
        USED("auth.signature.key", "Key that verifies tokens: a secret or a public key."),
        USED("auth.signature.method", "Signature algorithm of tokens."),
        USED("auth.intra_cluster.nonce_window", "How long a signed redirect is valid, in whole "
                                                "seconds and at least 2. 0 means one minute."),
        USED("auth.intra_cluster.rotation_grace", "How long the previous key for redirects is "
                                                  "accepted after a rotation. 0 means one minute."),
        USED("auth.intra_cluster.ttl",
             "How long one key signs redirects before it is rotated. 0 means 24 hours."),
        UNUSED_KEY("auth.intra_cluster.", "Nodes always authenticate each other with mutual TLS."),
        USED("backend", "Cloud providers and attached clusters that the cluster may use, such as "
                        "{\"aws\": {}}."),
        USED("backend_bck", "Cloud bucket that is served under this bucket's name, such as "
                            "s3://NAME; none removes it."),
        USED("bid", "The bucket's unique ID."),
        USED("checksum.type", "Checksum that is stored with each object and returned to clients."),
        USED("checksum.skip_md5",
             "Give S3 uploads without Content-MD5 a random ETag instead of computing their MD5."),
        USED("checksum.validate_cold_get",
             "Compare an object fetched from a cloud with the cloud's MD5."),
        USED("checksum.enable_read_range",
             "Return the checksum of the range instead of the object for a range read."),
        USED("checksum.validate_warm_get",
             "Verify object data on every read, also if it was verified within the last minute and "
             "is still in the page cache."),
        UNUSED_KEY("checksum.validate_obj_move", "Orlop always verifies the data that it moves."),
        USED("chunks.objsize_limit", "Objects of at least this size are stored in chunks; 0 turns "
                                     "that off. A change starts the rechunk job."),
        USED("chunks.chunk_size", "Size of each chunk."),
        USED("chunks.max_monolithic_size",
             "Larger objects are stored in chunks even if chunks.objsize_limit is 0."),
        USED("chunks.single_disk", "Keep each copy or slice on one disk instead of spreading large "
                                   "ones over a node's disks. "
                                   "A change starts the rechunk job."),
        UNUSED_KEY("chunks.", TUNING),
        USED("config_version", "Number that grows with every change of the configuration."),
        USED("created", "When the bucket was created, in Unix nanoseconds."),
        USED("distributed_sort.default_max_mem_usage",
             "The memory at which a sort spills to disk, unless its request has max_mem_usage: a size, or a "
             "percentage of --memory. A sort never takes more than 25%."),
        USED("distributed_sort.duplicated_records",
             "What a sort does when two shards contain the same record."),
        USED("distributed_sort.missing_shards", "What a sort does when an input shard is missing."),
        USED("distributed_sort.ekm_malformed_line",
             "What a sort does with a malformed line in its key map."),
        USED("distributed_sort.ekm_missing_key",
             "What a sort does with a record that is not in its key map."),
        UNUSED_KEY("distributed_sort.", TUNING),
        USED("downloader.timeout",
             "The longest time that the download of an object waits for new data."),
        USED("redundancy", "Copies of each object on different targets, from 1 to 8, or D+P such "
                           "as 4+2 for erasure coding. A change starts a rebalance."),
        USED("durability", "durable (default): sync before acknowledging a write. fast: a power "
                           "cut can lose the writes of about the last 30 seconds, and leave an "
                           "overwritten object unreadable."),
        USED("ec.enabled", "Erasure-code objects across targets. This sets `redundancy` to D+P; "
                           "switching it off leaves two copies."),
        USED("ec.data_slices", "Number of data slices (D) per erasure-coded object."),
        USED("ec.parity_slices", "Number of parity slices (P): how many targets can be lost."),
        USED("ec.objsize_limit", "Objects up to this many bytes get P extra copies instead of "
                                 "slices; -1 means all objects."),
        UNUSED_KEY("ec.", TUNING),
        USED("extra.aws.cloud_region", "AWS region of this cloud bucket."),
        USED("extra.aws.endpoint", "S3 endpoint URL of this cloud bucket."),
        USED("extra.aws.profile", "AWS profile with the credentials for this cloud bucket."),
        USED("extra.aws.addressing_style",
             "Where requests to the cloud name this bucket: path (HOST/BUCKET) or virtual "
             "(BUCKET.HOST). By default, the AWS profile's addressing_style decides."),
        USED("extra.aws.encryption",
             "Encryption that each write requests from the cloud: AES256, aws:kms or aws:kms:dsse. "
             "Orlop's cached copies and the parts of uploads are not encrypted."),
        USED("extra.aws.kms_key_id",
             "ID or ARN of the cloud's KMS key for extra.aws.encryption. Orlop's cached copies and "
             "the parts of uploads are not encrypted with this key."),
        USED("extra.aws.max_pagesize",
             "Maximum number of names in one listing request to the cloud."),
        USED("extra.aws.multipart_size", "Part size of multipart uploads to the cloud."),
        USED("extra.gcp.application_creds",
             "Absolute path of the Google credentials file for this cloud bucket."),
        USED("extra.oci.region", "OCI region of this cloud bucket."),
        USED("extra.requester_pays", "Accept the charges for requests to this S3 or Google bucket, "
                                     "which its owner has set to requester pays."),
        USED("extra.cold_range", "What a range read of an uncached cloud object caches: object "
                                 "(the default) fetches the whole object in the "
                                 "background; pieces caches the 256 KiB pieces that are read; none "
                                 "fetches only the range and caches nothing."),
        USED("extra.direct_writes", "Other programs write to this cloud bucket directly. Appends, "
                                    "renames and conditional changes are then "
                                    "refused if the store cannot enforce their condition."),
        USED("extra.custom", "Free text for your own use."),
        USED("features",
             "AIStore feature flags, as a bit mask. docs/migrate/differences-from-aistore.md lists "
             "those that have an effect."),
        USED("fshc.enabled",
             "Test a disk after I/O errors, and take it out of service if it fails."),
        USED("fshc.io_err_limit",
             "Number of I/O errors within fshc.io_err_time that starts a disk test."),
        USED("fshc.io_err_time", "Time window for fshc.io_err_limit."),
        USED("fshc.test_files", "Number of files that a disk test uses."),
        USED("fshc.error_limit", "Number of errors at which a disk fails its test."),
        USED("get_batch.max_wait", "How long a get-batch waits for another target."),
        USED("get_batch.max_soft_errs",
             "Number of missing objects that a get-batch with continue-on-error tolerates."),
        USED("get_batch.max_gfn",
             "How often a get-batch retries a target whose transfer breaks off."),
        UNUSED_KEY("get_batch.", TUNING),
        USED("lastupdate_time", "When the configuration was last changed."),
        USED("lifecycle", "Whether the bucket has S3 lifecycle rules. Change them with `orlop "
                          "bucket settings` or through S3."),
        USED("log.level", "debug, info, warn or error, also per module (info,store=debug). "
                          "AIStore's numbers 4 and 5 mean debug."),
        USED("log.requests", "Which requests get a log line."),
        USED("log.slow_requests", "Log requests that take longer than this; 0 turns it off."),
        USED("log.max_size", "Size at which the log file in --log-dir is rotated."),
        USED("log.max_total", "Total size of the log files in --log-dir above which a rotation "
                              "deletes the oldest. At most 1,000 files are kept."),
        UNUSED_KEY("log.", "Log lines are written at once and always go to stderr. Statistics are "
                           "at /metrics."),
        USED("lru.enabled", "Evict least recently used objects above space.highwm. In an ais:// "
                            "bucket this deletes them permanently."),
        USED("lru.dont_evict_time", "Objects that were used within this time are not evicted."),
        USED("lru.capacity_upd_time", "Minimum time between automatic eviction runs."),
        UNUSED_KEY("lru.batch_size", TUNING),
        USED("mirror.enabled", "Keep copies on several disks of the same node. Does not protect "
                               "against the loss of the node."),
        USED("mirror.copies",
             "Number of copies when mirror.enabled is true. For a bucket, 1 turns mirroring off."),
        UNUSED_KEY("mirror.burst_buffer", TUNING),
        USED("net.http.use_https", "Serve only HTTPS to clients." AT_START),
        USED("net.http.server_crt",
             "File on every node with its PEM certificate chain, for use_https." AT_START),
        USED("net.http.server_key",
             "File on every node with that certificate's private key." AT_START),
        USED("net.http.client_ca_tls", "File on every node with the CAs of client certificates, if "
                                       "client_auth_tls is 3 or 4." AT_START),
        USED("net.http.pub.",
             "If pub.server_crt is set, replaces the key of the same name in net.http." AT_START),
        USED("net.http.cors_origins",
             "Web origins, separated by commas, that may call S3 for buckets without CORS rules of "
             "their own. One * in an origin matches any text."),
        USED("net.http.client_auth_tls",
             "Client certificates with HTTPS: 0 none, 1 requested, 2 required but not verified, 3 "
             "verified if sent, 4 required and verified." AT_START),
        UNUSED_KEY("net.http.skip_verify", "Nodes always verify each other's certificates."),
        UNUSED_KEY("net.http.alt_tls_dns_name",
                   "Nodes verify each other with the cluster's own CA."),
        UNUSED_KEY("net.l4.sndrcv_buf_size",
                   "The kernel sizes socket buffers, which is what -1 asks for."),
        UNUSED_KEY("net.", "Addresses are options of orlopd."),
        USED("object_lock", "S3 Object Lock state and default retention. Change it with `orlop "
                            "bucket settings` or through S3."),
        USED("provider",
             "Where the bucket is stored: ais (this cluster), aws, gcp, azure, oci or hf."),
        USED("proxy.primary_url", "URL of the primary."),
        USED("proxy.original_url", "URL of the cluster's first primary."),
        USED("proxy.non_electable", "This proxy is never a voter or the primary. Set it with "
                                    "--node, on a node that is not the primary."),
        UNUSED_KEY("proxy.", "Use --discover of orlopd."),
        USED("rate_limit.frontend.enabled",
             "Limit the rate of client requests to a bucket. Requests over the limit get 429."),
        USED("rate_limit.frontend.max_tokens", "Client requests allowed per interval."),
        USED("rate_limit.frontend.interval", "Interval for rate_limit.frontend.max_tokens."),
        USED("rate_limit.frontend.burst_size", "Client requests allowed in a burst."),
        USED("rate_limit.frontend.per_op_max_tokens",
             "Separate limits per operation, such as \"get:100 put:50\"."),
        USED("rate_limit.backend.enabled",
             "Limit the rate of requests to a bucket's cloud, across all targets."),
        USED("rate_limit.backend.max_tokens", "Cloud requests allowed per interval."),
        USED("rate_limit.backend.interval", "Interval for rate_limit.backend.max_tokens."),
        USED("rate_limit.backend.per_op_max_tokens",
             "Separate limits per operation, such as \"get:100 put:50\"."),
        USED("rate_limit.backend.num_retries", "How often a request that the cloud throttles is "
                                               "retried, if rate_limit.backend.enabled is true."),
        UNUSED_KEY("rate_limit.backend.on_demand",
                   "With rate_limit.backend.enabled, the limit applies at all times."),
        USED("rebalance.enabled",
             "Move and rebuild objects automatically after targets join, leave or fail."),
        UNUSED_KEY("rebalance.", TUNING),
        UNUSED_KEY("Renamed", "Always empty."),
        USED("hub.revalidate",
             "How long a branch of the Hugging Face hub, and a caller's permission, are used "
             "before they are checked again; 0 checks every request."),
        USED("hub.access_grace", "How long after hub.revalidate a token keeps its access to a "
                                 "gated or private repository while the hub is unavailable."),
        USED("hub.grants", "Gated or private repositories that all readers of the bucket get by "
                           "the nodes' HF_TOKEN, separated by commas, such as hf://models/acme/*."),
        USED("hub.pins", "Revisions whose cached files are never evicted, separated by commas, "
                         "such as hf://models/acme/bert@v1."),
        USED("hub.copies", "How many targets cache and serve each file of 1 MiB or more."),
        USED("hub.redirect", "Redirect downloads from /hf to a target that has the file. If false, "
                             "the node that was asked relays them."),
        USED("hub.allow_anonymous",
             "Serve /hf without an Orlop token, even if the cluster requires tokens. Such callers "
             "get only what the hub permits them."),
        USED("redundancy.copies",
             "The redundancy of new buckets: copies of each object on different targets."),
        USED("redundancy.erasure_coding",
             "D+P, such as 4+2: new `ais://` buckets get this redundancy instead of "
             "`redundancy.copies`. Empty: they get copies."),
        USED("redundancy.repair_delay",
             "How long a target may be down before its copies are replaced on other targets."),
        USED("resilver.enabled",
             "Move objects between a target's disks automatically after disks change."),
        USED("space.cleanupwm",
             "Disk usage in percent above which deleted data is removed without delay."),
        USED("space.lowwm", "Disk usage in percent at which LRU eviction stops, and most repairs while a failure domain is down."),
        USED("space.highwm",
             "Disk usage in percent at which LRU eviction starts and retained buckets are purged."),
        USED("space.out_of_space", "Disk usage in percent above which writes fail with 507."),
        USED("space.keep_removed",
             "How long a deleted bucket can be restored; 0 deletes it immediately."),
        USED("space.dont_cleanup_time", "The cleanup-store job leaves files that are younger than "
                                        "this, and empty objects that were used within this time."),
        UNUSED_KEY("space.batch_size", TUNING),
        USED("tracing.enabled", "Send traces of requests to an OpenTelemetry receiver."),
        USED("tracing.exporter_endpoint", "URL of the receiver for OTLP over HTTP, such as "
                                          "http://collector:4318. The default path is /v1/traces."),
        USED("tracing.exporter_auth.token_header",
             "Header that carries the token of --tracing-token-file; empty means Authorization."),
        USED("tracing.exporter_auth.token_file",
             "File with the receiver's token. Each node must allow it with --tracing-token-file, "
             "or name it in its --config file."),
        USED("tracing.service_name_prefix",
             "Start of the service name in traces; empty means orlop."),
        USED("tracing.attributes",
             "JSON object of strings that are added to the resource attributes of all spans."),
        USED("tracing.sampler_probability", "Share of the requests without a traceparent header "
                                            "that are traced, from 0 to 1; empty means 0.01."),
        USED("tracing.skip_verify", "Do not verify the receiver's certificate. For an endpoint "
                                    "without a scheme, use plain HTTP."),
        USED("uuid", "The cluster's unique ID."),
        USED("versioning.enabled", "Count overwrites in each object's version number. Old versions "
                                   "are NOT kept; enable S3 versioning for that."),
        USED("versioning.validate_warm_get",
             "On every read of a cached object, ask the cloud whether it has changed."),
        USED("versioning.synchronize", "The same as versioning.validate_warm_get. Both drop a "
                                       "cached object that the cloud no longer has."),
        USED("versions", "S3 versioning state: enabled or suspended. Change it with `orlop bucket "
                         "settings` or through S3."),
        UNUSED_KEY(
                "write_policy.",
                "Data and metadata are always written immediately. See the durability property, "
                "and the guide \"Checkpoints in the cloud\" for write-back."),
        UNUSED_KEY("keepalivetracker.", "Failure detection uses fixed times."),
        USED("timeout.max_host_busy",
             "How long the start of a job waits for each target, up to one hour."),
        USED("timeout.send_file_time", "A client that stops reading a response is disconnected "
                                       "after three times this duration."),
        UNUSED_KEY("timeout.", "Failure detection and other calls between nodes use fixed times."),
        UNUSED_KEY("memsys.", "Use --memory and --cache-size of orlopd."),
        UNUSED_KEY("client.", "Clients have their own timeouts, such as orlop --timeout."),
        UNUSED_KEY("arch.", TUNING),
        USED("disk.disk_util_high_wm", "Disk load in percent, judged by latency, from which "
                                       "requests are refused if their backlog exceeds 2 seconds."),
        USED("disk.disk_util_low_wm", "Disk load in percent, judged by latency, above which jobs "
                                      "pause in favor of clients."),
        USED("disk.disk_util_max_wm", "Disk load in percent, judged by latency, from which "
                                      "requests are refused if their backlog exceeds 0.5 seconds."),
        UNUSED_KEY("disk.", TUNING),
        UNUSED_KEY("lso.", TUNING),
        UNUSED_KEY("periodic.", TUNING),
        UNUSED_KEY("tcb.", TUNING),
        UNUSED_KEY("tco.", TUNING),
        UNUSED_KEY("transport.", TUNING),
};

static const struct row *row_find(const struct row *list, size_t n, struct str key)
{
        for (size_t i = 0; i < n; i++) {
                struct str name = str_of(list[i].key);
                if (str_ends(name, STR(".")) ? str_starts(key, name) : str_eq(key, name))
                        return &list[i];
        }
        return NULL;
}

bool describe_at(enum describe_table table, size_t i, struct description *ret)
{
        static const char *const types[] = {
                [CONFIG_BOOL] = "bool", [CONFIG_INT] = "integer",       [CONFIG_INTS] = "integer", [CONFIG_U64S] = "integer",
                [CONFIG_SIZE] = "size", [CONFIG_DURATION] = "duration", [CONFIG_STR] = "text",     [CONFIG_JSON] = "json",
        };
        bool bucket = table == DESCRIBE_BUCKET;
        if (i >= (bucket ? bucket__prop_count() : (size_t)CONFIG_OPTION_COUNT))
                return false;
        const struct option *o = bucket ? bucket__prop_option(bucket__prop(i)) : option__config((enum config_option)i);
        const struct row *row = bucket ? row_find(bucket_rows, ARRAY_LEN(bucket_rows), str_of(o->path)) : NULL;
        if (!row)
                row = row_find(rows, ARRAY_LEN(rows), str_of(o->path));
        *ret = (struct description){
                .key = o->path,
                .type = types[o->type],
                .initial = o->dflt,
                .text = row ? row->text : NULL,
                .no_effect = row && row->no_effect,
                .read_only = o->flags & (F_RO | F_OWN),
                .per_node = !bucket && !(o->flags & (F_C | F_RO | F_OWN)),
                .inherited = bucket && bucket__prop(i)->inherits >= 0,
        };
        option__range_text(o, ret->range, sizeof(ret->range));
        if (o->flags & F_OFF) {
                size_t n = strlen(ret->range);
                str_copy(ret->range + n, sizeof(ret->range) - n, STR(" or 0"));
        }
        return true;
}

bool describe_find(enum describe_table table, struct str key, struct description *ret)
{
        struct description d;
        for (size_t i = 0; describe_at(table, i, &d); i++)
                if (str_eq_nocase(key, str_of(d.key))) {
                        *ret = d;
                        return true;
                }
        return false;
}
