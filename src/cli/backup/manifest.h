/* cli/backup/manifest.h: one backup: when, of which buckets, and the lists that say what they
 * had. docs/format/backup.md.
 *
 * The same text, under another name, says of a run that has not finished how far it is. A value;
 * one thread. */
#ifndef ORLOP_CLI_BACKUP_MANIFEST_H
#define ORLOP_CLI_BACKUP_MANIFEST_H

#include "base/json.h"
#include "cli/backup/frame.h"

#define BACKUP_ID_MAX 40

struct manifest_list {
        char hash[HASH_TEXT];
        struct str last; /* name in it, bytes; in the arena */
};
struct manifest_bucket {
        struct str uri;    /* "ais://NAME" */
        json_t *about;     /* properties and S3's rules, as the cluster says them; owned */
        int64_t moment_ns; /* the cluster's time when it was begun */
        bool versions;     /* all versions are here */
        uint64_t objects, bytes;
        struct manifest_list *lists; /* heap; in order of names */
        size_t n, cap;
};
struct manifest {
        struct arena arena;
        char id[BACKUP_ID_MAX];
        int64_t begun_ns, ended_ns;      /* this machine's clock */
        int64_t alive_ns;                /* of a run: when it was written last */
        bool partial; /* made without --all; earlier releases did not record that */
        bool forgets; /* a run that removes */
        uint64_t failed;                 /* objects that could not be read */
        json_t *state;                   /* of the cluster; owned; may be null */
        struct manifest_bucket *buckets; /* heap */
        unsigned n;
};

/* An empty one. */
void manifest_init(struct manifest *m);
/* Frees all. */
void manifest_fini(struct manifest *m);
#define AUTO_MANIFEST __attribute__((cleanup(manifest_fini)))
/* Adds a bucket; takes `about` over. The pointer is good until the next one is added. */
MUST_CHECK struct err *manifest_bucket(struct manifest *m, const char *uri, json_t *about,
                                       struct manifest_bucket **ret);
/* Adds the bucket's next list. */
MUST_CHECK struct err *manifest_list(struct manifest *m, struct manifest_bucket *b,
                                     const char *hash, struct str last);
/* Null: it has none of this URI. */
const struct manifest_bucket *manifest_find(const struct manifest *m, const char *uri);

/* Appends the text. */
MUST_CHECK struct err *manifest_write(const struct manifest *m, struct buf *text);
/* Reads that into an initialised manifest. MALFORMED. */
MUST_CHECK struct err *manifest_parse(struct str text, struct manifest *ret);

#endif
