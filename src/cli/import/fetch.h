/* cli/import/fetch.h: reads one version from the source, and checks its data against its ETag. Workers.
 * Errors: NOT_FOUND and PRECONDITION mean that the version has changed since it was listed. */
#ifndef ORLOP_CLI_IMPORT_FETCH_H
#define ORLOP_CLI_IMPORT_FETCH_H

#include "base/digest.h"
#include "cli/import/import.h"

struct import_fetch {
        struct import_bucket *bucket;
        struct import_version *version;
        struct arena arena;
        struct http_reply *reply;
        struct buf pairs; /* packed: the headers that the cluster stores */
        uint64_t at;
        uint32_t crc32c;
        unsigned breaks; /* of the connection */
        bool hashes;     /* the ETag has the form of an MD5, or of one of `nparts` parts */
        bool doubtful;   /* it may be something else all the same */
        bool accept_gzip; /* the source has decompressed the object for a request without that */
        uint64_t *part_ends;
        unsigned nparts, part;
        struct digest md5, of_parts;
};
/* Starts to read, and completes the version's labels with strings in `a`. End it with import_fetch_close(), also after an error. */
MUST_CHECK struct err *import_fetch_open(struct import_fetch *f, struct import_bucket *b, struct import_version *v, struct arena *a);
/* Reads 1 to n bytes, of those that remain. It continues after a broken connection. */
MUST_CHECK struct err *import_fetch_read(struct import_fetch *f, void *p, size_t n, size_t *ret_n);
enum import_proof { IMPORT_PROVEN, IMPORT_UNPROVEN, IMPORT_MISMATCH };
/* What the ETag says about the data. Once, after the last byte. */
enum import_proof import_fetch_proof(struct import_fetch *f);
void import_fetch_close(struct import_fetch *f);
#define AUTO_FETCH __attribute__((cleanup(import_fetch_close)))

/* Completes the labels of a version without reading its data. */
MUST_CHECK struct err *import_fetch_labels(struct import_bucket *b, struct import_version *v, struct arena *a);
/* Lists the version's ACL as not carried if it grants anything to others than the owner. */
void import_fetch_report_acl(struct import_bucket *b, const struct import_version *v);
/* Whether the source has a version or delete marker with this name and ID. */
MUST_CHECK struct err *import_fetch_exists(struct import_bucket *b, const struct import_version *v, bool *ret);
/* Finds the object or delete marker "a" that makes MinIO leave a name such as "a/b" out of its listings. *ret points into
 * `name`, and is empty if there is none. */
MUST_CHECK struct err *import_fetch_hider(struct import_bucket *b, struct str name, struct str *ret);

#endif
