/* cli/import/version.h: versions as the source lists them, and the decision of what to do with those of one name. Pure. */
#ifndef ORLOP_CLI_IMPORT_VERSION_H
#define ORLOP_CLI_IMPORT_VERSION_H

#include "base/json.h"
#include "base/xml.h"
#include "s3/read.h"

/* What can change in a version after it was written. */
struct import_labels {
        struct str tags; /* as the header x-amz-tagging has them, sorted */
        struct s3_retention retention;
        bool hold;
};

/* A version at the source or in the cluster. Its strings are in an arena, and end in NUL. */
struct import_version {
        struct str name;
        struct str id; /* at the source, or "null". In the cluster it is empty unless the version was imported */
        struct str etag;
        struct str storage_class; /* at the source; may be empty */
        uint64_t size;
        int64_t mtime_ns;
        bool marker;
        bool labeled; /* `labels` is known */
        struct import_labels labels;
        /* In the cluster: */
        uint64_t born; /* also set by import_plan() for the source's */
        uint64_t stamp; /* when the cluster last changed its record; 0: unknown */
        bool has_id, encrypted;
        struct str source; /* of an imported version: "HOST:PORT/BUCKET" */
        bool foreign;      /* that is not this run's source. import_plan() clears it if this source has the same version */
        struct str pairs;  /* packed, except those of the labels and of encryption */
        /* Set by import_plan(): */
        enum import_step {
                IMPORT_KEEP,     /* the source's: the cluster has it, as `twin`. The cluster's: it stays */
                IMPORT_COPY,     /* the source's is missing, or `twin` is an outdated version with its ID */
                IMPORT_CONFLICT, /* the source's would replace one that was written in the cluster, or is foreign */
                IMPORT_EXTRA,    /* the cluster's was imported from this source, which no longer lists it */
        } step;
        struct import_version *twin; /* of an extra version: the source's, if the cluster has that twice */
        /* Of the source's, while it is imported: */
        bool confirmed;    /* the source hides none of its labels, or that was reported */
        bool given_up;     /* it was counted or reported as not imported */
        uint64_t outdated; /* the birth of the version that this one replaces; 0: none */
};

struct import_page {
        struct import_version *versions; /* by name, the newest first */
        size_t n;
        bool more;
        struct str next, next_id; /* the key marker or continuation token, and the version marker */
};
/* Reads the result of ListObjectVersions or ListObjectsV2, with what MinIO adds for "metadata=true". MALFORMED. */
MUST_CHECK struct err *import_page_read(const struct xml_node *root, struct arena *a, struct import_page *ret);
/* Reads an entry of the cluster's "backup-list". MALFORMED. */
MUST_CHECK struct err *import_record_read(const json_t *record, struct arena *a, struct import_version *ret);
/* A copy whose strings are in another arena. */
MUST_CHECK struct err *import_version_copy(const struct import_version *v, struct arena *a, struct import_version *ret);

/* An ETag without its quotes. */
struct str import_etag(struct str text);
/* Appends the labels as packed pairs. */
void import_labels_pack(const struct import_labels *labels, struct buf *pairs);
/* Tags in the form of a query, encoded and ordered in one way. MALFORMED. */
MUST_CHECK struct err *import_tags_normalize(struct str query, struct arena *a, struct str *ret);
/* The same for the result of GetObjectTagging. */
MUST_CHECK struct err *import_tags_read(const struct xml_node *root, struct arena *a, struct str *ret);
/* Describes the grants in the result of GetObjectAcl, except those to the owner. Appends nothing if there are none. */
void import_grants_describe(const struct xml_node *root, struct buf *text);
/* Takes the value of a header if it is one of Object Lock's, and ignores other headers. MALFORMED. */
MUST_CHECK struct err *import_lock_read(struct str header, struct str value, struct import_labels *labels);
/* Whether both protect the version equally from now on. */
bool import_retention_same(struct s3_retention a, struct s3_retention b, int64_t now_ns);

/* Compares the versions of one name, each list with the newest first, and sets `step`, `twin` and `born`. Births follow the
 * source's order, also where its dates do not. */
void import_plan(struct import_version *source, size_t nsource, struct import_version *have, size_t nhave, int64_t now_ns);

#endif
