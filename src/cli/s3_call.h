/* cli/s3_call.h: requests to the cluster's own S3 API, for what the native API lacks. The functions that return an exit code
 * print their failures. Strings live in the arena. */
#ifndef ORLOP_CLI_S3_CALL_H
#define ORLOP_CLI_S3_CALL_H

#include "base/xml.h"
#include "cli/priv.h"

struct cli_s3_key {
        struct str access, secret, session; /* `access` is empty if there is no key */
};
/* The key in ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY, or else in AWS's variables. */
struct cli_s3_key cli_s3_key_of_environment(void);
/* Whether the bucket's name means this bucket in S3, which knows no providers and namespaces. */
bool cli_s3_reaches(const struct cli *c, const struct orlop_bucket *b);
/* Whether no other bucket has this name, so that S3 cannot take it for another even if this one is destroyed. */
bool cli_s3_is_unique(const struct cli *c, const struct orlop_bucket *b);
/* "/s3/BUCKET/OBJECT", encoded. */
struct str cli_s3_path(struct arena *a, const struct orlop_bucket *b, struct str object);
/* Adds a signature to the call's query, unless the key is empty. */
int cli_s3_presign(const struct cli *c, struct arena *a, const struct cli_s3_key *key,
                   int64_t life_s, struct orlop_call *call);
/* The same for another endpoint of the cluster. */
int cli_s3_presign_for(const char *endpoint, struct arena *a, const struct cli_s3_key *key,
                       int64_t life_s, struct orlop_call *call);
/* Sends a request and parses its response, unless `ret` is null. CLI_NOT_FOUND is not printed. */
int cli_s3_call(const struct cli *c, struct arena *a, const struct orlop_call *call,
                const struct xml_node **ret);
/* Calls fn with the name, the ID (as version), the start time and the stored bytes of each unfinished multipart upload below a prefix.
 * `selects`, unless it is null, can skip an upload before its parts are listed for the size. */
int cli_s3_each_upload(const struct cli *c, const struct cli_uri *u,
                       bool (*selects)(void *arg, const struct orlop_entry *e),
                       bool (*fn)(void *arg, const struct orlop_entry *e), void *arg);
/* The same for unflushed appends. */
int cli_s3_each_append(const struct cli *c, const struct cli_uri *u,
                       bool (*selects)(void *arg, const struct orlop_entry *e),
                       bool (*fn)(void *arg, const struct orlop_entry *e), void *arg);
/* Aborts one of these uploads or appends. CLI_NOT_FOUND is not printed. */
int cli_s3_abort_upload(const struct cli *c, const struct orlop_bucket *b,
                        const struct orlop_entry *upload);

#endif
