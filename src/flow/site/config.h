/* flow/site/config.h: what a bucket is replicated to, and what it is a replica of (docs/design/recovery.md).
 * Threads: workers. Changes are made at the primary. */
#ifndef ORLOP_FLOW_SITE_CONFIG_H
#define ORLOP_FLOW_SITE_CONFIG_H

#include "base/json.h"
#include "flow/flow.h"
#include "s3/replication.h"

#define SITE_BUCKETS_MAX 256u                  /* replicated buckets of a cluster; each has a thread on every target */
#define SITE_LAST_MAX 16u                      /* patterns of commit markers */
#define SITE_MESSAGE_MAX ((size_t)8 << 20)
#define SITE_BACKLOG_DEFAULT UINT64_C(500000) /* below the size of the log at which webhooks drop events */

/* Headers between a source and its replica. */
#define SITE_SOURCE "x-orlop-source"         /* request: "CLUSTER/BUCKET-ID" */
#define SITE_CLAIM "x-orlop-claim"           /* request: the bucket is to become the replica of that source */
#define SITE_MESSAGE "x-orlop-message" /* request: the body is a message of this kind (message.h) */
#define SITE_READ_ONLY "x-orlop-read-only"   /* request: it only lists, so any bucket accepts it */
#define SITE_LEVEL "x-orlop-level"           /* response: the cluster's feature level */
#define SITE_TIME "x-orlop-time"             /* response: the cluster's clock, in nanoseconds */
#define SITE_VERSIONING "x-orlop-versioning" /* response: "true" if the bucket keeps versions */
#define SITE_LOCK "x-orlop-object-lock"      /* response: "true" if it has Object Lock */

/* The requirements of the destination's store. The members are as the bucket properties extra.aws.*, and may be empty. */
struct site_store {
        struct str addressing, encryption, kms_key;
};
/* Checks the values. INVALID. */
MUST_CHECK struct err *flow_site_check_store(const struct site_store *store);
/* Writes the members that are not empty. */
void flow__site_write_store(struct json_w *w, const struct site_store *store);

/* Strings are in an arena. */
struct site_config {
        struct str xml; /* the ReplicationConfiguration; p null: the bucket is not replicated */
        struct s3_replication rules;
        struct site_store store;
        uint64_t bandwidth;   /* bytes per second; 0: no limit */
        uint64_t max_backlog; /* entries of one target */
        bool to_orlop;        /* else to another S3 service */
        int64_t since_ns;     /* versions that are older count as existing objects */
        int64_t changed_ns;
        bool settings, users; /* these follow too */
        struct str last[SITE_LAST_MAX];
        unsigned nlast;
};
/* Sets `last` from an array of patterns, which may be null. INVALID. */
MUST_CHECK struct err *flow_site_read_last(const json_t *patterns, struct arena *a,
                                           struct site_config *c);
/* Writes the member "last". */
void flow__site_write_last(struct json_w *w, const struct site_config *c);
/* 0 for an ordinary name. For a commit marker, 1 plus the index of its first pattern. A name is
 * sent after the earlier writes of all lower ranks. */
unsigned flow__site_rank(const struct site_config *c, struct str name);
/* Reads the stored form. */
MUST_CHECK struct err *flow__site_config_parse(const json_t *doc, struct arena *a,
                                               struct site_config *ret);
/* Whether the rules replicate every version and every delete. */
bool flow__site_is_mirror(const struct site_config *c);
/* Reads it. A bucket that is not replicated gets the defaults. */
MUST_CHECK struct err *flow_site_config(struct node *n, uint64_t bid, struct arena *a, struct site_config *ret);
/* Stores xml, bandwidth and max_backlog, once the destination has accepted the bucket, and starts a comparison.
 * approved: it may destroy what the source lacks. */
MUST_CHECK struct err *flow__site_config_store(struct node *n, uint64_t bid, const struct site_config *c, bool approved);
/* Removes it. */
MUST_CHECK struct err *flow__site_config_remove(struct node *n, uint64_t bid);
/* Whether the rules select this version of a name. */
bool flow__site_selects(const struct site_config *c, struct str name, uint64_t born, bool marker, struct str pairs);

/* The value of SITE_SOURCE for a bucket of this cluster, in buf. */
struct str flow_site_source(const struct snapshot *s, uint64_t bid, char buf[static 64]);
/* Whether a replica takes changes from this source. With `claim`, an empty or demoted bucket becomes its replica. ACCESS. */
MUST_CHECK struct err *flow_replica_admit(struct node *n, const struct bucket *b, struct str source, bool claim);
/* Makes a replica writable, and shuts its source out. INVALID: it is no replica. */
MUST_CHECK struct err *flow_replica_promote(struct node *n, const struct bucket *b);
/* Makes a bucket a read-only replica, which the next source may claim. */
MUST_CHECK struct err *flow_replica_demote(struct node *n, const struct bucket *b);
/* {"source": ID} of a replica, in which an empty ID means none yet; {"promoted": true}; or null. The caller json_decref()s. */
MUST_CHECK struct err *flow_replica_state(struct node *n, uint64_t bid, json_t **ret);

/* What a bucket knows about the other site (docs/format/transfer.md).
 * The caller json_decref()s. */
MUST_CHECK struct err *flow__site_history(struct node *n, uint64_t bid, json_t **ret);
/* Sets members of that, or removes those that are JSON null. Takes `members`. */
MUST_CHECK struct err *flow__site_remember(struct node *n, uint64_t bid, json_t *members);
/* Makes a bucket writable, without any record of having been a replica. */
MUST_CHECK struct err *flow__replica_end(struct node *n, const struct bucket *b);
/* Stores a bucket's document unless it is unchanged. Null removes it. */
MUST_CHECK struct err *flow__site_doc_put(struct node *n, const char *prefix, uint64_t bid,
                                          const json_t *doc);
/* Appends {kind, name, error} to a list of differences. */
void flow__site_report(json_t *differences, const char *kind, struct str name, const char *why);

static inline int64_t site_number(const json_t *j, const char *key)
{
        return json_integer_value(json_object_get(j, key));
}
static inline bool site_flag(const json_t *j, const char *key)
{
        return json_is_true(json_object_get(j, key));
}
static inline struct str site_text(const json_t *j, const char *key)
{
        return json_str(json_object_get(j, key));
}

/* A number that changes whenever a node of this cluster starts (checkpoint.h). */
int64_t flow__site_starts(struct node *n);
/* Whether a node of a replica has started since the last checkpoint. */
static inline bool site_has_restarted(const json_t *history, int64_t starts)
{
        return site_number(history, "checkpoint") != 0 && site_number(history, "starts") != starts;
}

#endif
