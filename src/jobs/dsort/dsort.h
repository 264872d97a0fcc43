/* jobs/dsort/dsort.h (inside jobs): dsort: the members of many archives in another order, in new archives.
 *
 * Files of one shard whose names differ only behind the chosen dot are one record, and stay together. Each target reads
 * the shards that are its own (read.c) and keeps where each member's bytes are; one target, the same for all
 * of a set of targets, gathers the records, puts them in order and cuts them into output shards (plan.c); each
 * output shard is written by the target that owns its name, which has the bytes sent by those that hold them
 * (write.c). The lists of records and members are spilled to disk (spill.h), and streamed (peer.c).
 * Where bytes are is true for one life of a target's
 * part: one that has restarted has read its shards anew, so whoever asks says which life he means, and all parts
 * start over if it has ended. The wire's messages are in spec.c and info.c.
 *
 * Threads: the job's worker and its helpers; what they share is under `lock` (rank LEAF) or atomic. */
#ifndef ORLOP_JOBS_DSORT_DSORT_H
#define ORLOP_JOBS_DSORT_DSORT_H

#include "archive/archive.h"
#include "archive/sample_names.h"
#include "flow/crypt/scratch.h"
#include "jobs/core/ask.h"
#include "jobs/dsort/spill.h"
#include "meta/selection.h"
#include "os/thread.h"
#include "store/scratch.h"

/* ---- spec.c: what is asked for. Pure ---- */

enum dsort_order { DSORT_NAME, DSORT_MD5, DSORT_SHUFFLE, DSORT_CONTENT, DSORT_NONE };
enum dsort_key { DSORT_KEY_TEXT, DSORT_KEY_INT, DSORT_KEY_FLOAT };
enum dsort_reaction { DSORT_IGNORE, DSORT_WARN, DSORT_ABORT };

/* A request for a sort, decoded. Texts belong to the document. */
struct dsort_spec {
        struct bck in, out;             /* out: `in` unless given */
        json_t *names;                  /* of input shards; else: */
        struct str in_template;
        enum archive_format in_format;  /* of shards whose names do not say it; NONE: these are none */
        enum archive_format out_format;
        const char *in_ext, *out_ext;   /* for names from templates that have no extension */
        struct str out_template, description;
        uint64_t shard_size;            /* bytes of content for each output shard; 0: as many shards as the template has names */
        enum dsort_order order;
        bool decreasing, dry_run;
        bool allow_missing_end;         /* an input TAR may lack its end marker */
        enum archive_dot dot;           /* where the name of a record ends */
        uint64_t seed;
        bool has_seed;
        struct str key_ext;             /* DSORT_CONTENT: the member of a record that holds its key */
        enum dsort_key key;
        struct str ekm_url, ekm_separator;
        int64_t read_workers, write_workers; /* 0: chosen here */
        uint64_t max_memory;            /* max_mem_usage: bytes, */
        unsigned max_memory_pct;        /* or a part of the memory for requests */
        enum dsort_reaction duplicates, missing, malformed_line, missing_key;
};
/* Decodes and checks. MALFORMED, INVALID with a reason for people. */
MUST_CHECK struct err *dsort_spec_read(const json_t *doc, struct dsort_spec *ret);
/* Appends the name of a shard: the text, and `ext` unless the text ends with an archive's extension. */
void dsort_shard_name(struct str text, const char *ext, struct buf *b);

/* ---- record.c: members, records and keys as bytes. Pure ---- */

#define DSORT_KEY_MAX 4096u                      /* bytes of a key */
#define DSORT_MEMBER_MAX (ARCHIVE_NAME_MAX + 64u) /* bytes of an encoded member */

struct dsort_member {
        struct str name;
        uint64_t size;
        uint32_t source; /* at its target: which file */
        uint64_t offset; /* there */
        uint32_t mode;
        int64_t mtime_s;
};
/* The head of a record. Its encoded members follow. */
struct dsort_record {
        struct str key;     /* compared as bytes */
        struct str shard;   /* then these: */
        uint32_t seq;       /* its place in the shard */
        uint32_t n;         /* members */
        uint64_t size;      /* of all contents */
        uint64_t list_size; /* of the encoded members */
};
/* Appends a member. */
void dsort_member_add(struct buf *b, const struct dsort_member *m);
/* Cuts the next one off *members. CORRUPT. */
MUST_CHECK struct err *dsort_member_next(struct str *members, struct dsort_member *ret);
/* Appends the head of a record. */
void dsort_record_head_add(struct buf *b, const struct dsort_record *r);
/* Reads the head of a record. The caller checks r->bad. */
struct dsort_record dsort_record_head_read(struct buf_reader *r);
/* A key for a record whose first member has this name; of DSORT_CONTENT: for the text `content`. INVALID: it is no
 * number. Appended to b. */
MUST_CHECK struct err *dsort_key_make(const struct dsort_spec *s, struct str shard, struct str name, struct str content,
                                      struct buf *b);

/* ---- map.c: external key maps. Pure ---- */

/* A key map as clients write it, JSON or lines, as {template: [regex, …]}. INVALID, MALFORMED. */
MUST_CHECK struct err *dsort_map_read(const struct dsort_spec *s, struct str text, json_t **ret);
struct dsort_map;
/* Compiles a key map, which must outlive the result. INVALID. */
MUST_CHECK struct err *dsort_map_new(const json_t *ekm, struct dsort_map **ret);
/* The number of its templates. */
unsigned dsort_map_count(const struct dsort_map *m);
/* The names of the i-th template. */
const struct selection *dsort_map_names(const struct dsort_map *m, unsigned i);
/* Finds the template for a member's name. *ret_why_not is null only if exactly one expression matches. */
MUST_CHECK struct err *dsort_map_find(const struct dsort_map *m, struct str name, unsigned *ret_i, const char **ret_why_not);
/* Null is fine. */
void dsort_map_free(struct dsort_map *m);

/* ---- plan.c: the order of all records, and the output shards ---- */

struct dsort_plan_options {
        const struct dsort_spec *spec;
        const json_t *map; /* of external keys, or null */
        struct dsort_resources resources;
        unsigned ntargets;
        struct err *(*owner)(void *arg, struct str shard, unsigned *ret); /* the target that writes an output shard */
        void (*warn)(void *arg, const char *text);
        void *arg;
};
struct dsort_plan;
/* Begins a plan without records. */
MUST_CHECK struct err *dsort_plan_new(const struct dsort_plan_options *o, struct dsort_plan **ret);
/* Adds the records of a target, which may come in any order. CORRUPT. */
MUST_CHECK struct err *dsort_plan_add(struct dsort_plan *p, unsigned target, struct dsort_cursor *records);
/* Orders the records and cuts them into shards. `ratio` is the size of the compressed input over that of its data.
 * *ret has the work of one target after the other: the preamble, and then its shards. That of target i ends at ret_ends[i].
 * INVALID: there are no records, a template has too few names, or the key map lacks a record. */
MUST_CHECK struct err *dsort_plan_finish(struct dsort_plan *p, double ratio, struct str preamble, struct dsort_cursor *ret,
                                         uint64_t *ret_ends);
/* Null is fine. */
void dsort_plan_free(struct dsort_plan *p);

/* ---- the job, as one target runs it ---- */

enum dsort_phase { DSORT_READING, DSORT_ORDERING, DSORT_WRITING, DSORT_PHASES };
struct dsort;
/* What is told of a sort, while it runs and afterwards: the job's result. */
struct dsort_info {
        atomic_uint refs;
        struct dsort *live; /* the core's lock; null once it has ended */
        bool forgotten;     /* likewise: nothing is told any more */
        struct bck in, out;
        char description[256];
        struct mutex lock; /* rank LEAF */
        int64_t begin_ns[DSORT_PHASES], end_ns[DSORT_PHASES]; /* lock; wall, 0: not yet */
        struct buf warnings;                                  /* lock: each with a NUL */
        unsigned nwarnings;                                   /* lock */
        _Atomic uint64_t shards, shards_read, records, bytes, to_write, written;
};
/* Shared by the job and those who are being answered. */
struct dsort {
        atomic_uint refs;
        struct jobs *js;
        struct dsort_info *info; /* a reference */
        char id[40];
        json_t *doc, *map; /* map: of external keys, or null */
        struct dsort_spec spec;
        /* Those that take part, by name; the first one puts the records in order. Immutable. */
        char (*targets)[NODE_ID_MAX + 1];
        unsigned ntargets, self;
        char attempt[48]; /* "<epoch>.<round>": parts talk only within one attempt */
        uint64_t life;   /* of this part: random */
        uint64_t *lives; /* of all targets, as the work says; set before shards are written */
        /* Where the bytes of this target's records are: source 0 is what was unpacked, i is contents[i - 1]. */
        struct store_spill *scratch_file;
        int scratch; /* a descriptor of that file, which stays open if the disk leaves */
        struct scratch_key scratch_key;
        _Atomic uint64_t scratch_size;
        struct mutex lock;         /* rank LEAF */
        struct content **contents; /* lock */
        unsigned ncontents;        /* lock */
        unsigned held_max;
        atomic_uint runs;          /* that the sorters have spilled */
        struct dsort_output found; /* the records, until `read`; it belongs to the reader that has set `appending` */
        struct err *found_err;     /* likewise: why that list is incomplete, or null */
        bool appending;            /* lock */
        struct cond appended;
        uint64_t packed, plain;    /* lock, until `read`: bytes of the shards, and of what is in them */
        atomic_bool read, ordered;
        struct dsort_cursor records; /* once `read`; others read it with cursors of their own */
        struct dsort_cursor work;    /* likewise, once `ordered`: see dsort_plan_finish() */
        uint64_t *work_ends;
        bool *over;                /* lock: which targets have written theirs */
};
#define DSORT_HELD_MAX 512u /* contents that stay open; and at most a sixteenth of all descriptors */
/* The bytes that the sorters of this part may take together. */
size_t dsort__memory(const struct dsort *d);
/* Gives a reference back. */
void dsort__unref(struct dsort *d);
/* Makes the job's result; freed by dsort__info_free. */
MUST_CHECK struct err *dsort__info_new(const struct dsort_spec *s, struct dsort_info **ret);
/* For job__set_result: gives a reference back. */
void dsort__info_free(void *info);
/* Notes something worth telling that does not end the job. */
void dsort__warn(void *dsort, const char *text);
/* Begins and ends a phase. */
void dsort__phase(struct dsort *d, enum dsort_phase p, bool end);

/* read.c: reads one shard; a job_visit_fn, arg is the struct dsort. */
struct err *dsort__read_shard(struct job *j, const struct bucket *b, struct str name, void *arg);
/* Bytes that a record's members name. */
MUST_CHECK struct err *dsort__read_bytes(struct dsort *d, uint32_t source, uint64_t offset, void *p, size_t n);

/* write.c: writes the shards that are this target's, as the work's message says. */
MUST_CHECK struct err *dsort__write_shards(struct job *j, struct dsort *d, struct dsort_cursor *work);

/* ---- peer.c: what targets ask each other ---- */

/* What other targets ask of a sort. */
extern const struct job_route dsort__routes[];
/* "/jobs/dsort/info": "<id>", or nothing for all: answers an array of reports. "<id> NUL":
 * forgets it. */
struct err *dsort__peer_info(struct jobs *js, struct str message, struct buf *out);

struct dsort_totals {
        uint64_t life, packed, plain;
};
/* Fetches the records of a target, and the sizes of its shards, once it has read them all. UNAVAILABLE: not yet. */
MUST_CHECK struct err *dsort__ask_records(struct job *j, struct dsort *d, unsigned target, struct dsort_totals *ret_totals,
                                          struct dsort_cursor *ret);
/* Fetches the shards that this target is to write. UNAVAILABLE: not yet. */
MUST_CHECK struct err *dsort__ask_work(struct job *j, struct dsort *d, struct dsort_cursor *ret);
/* Tells that this target has written its shards. UNAVAILABLE: others still need what it has. */
MUST_CHECK struct err *dsort__ask_over(struct dsort *d);
struct dsort_piece {
        uint64_t offset, size;
        uint32_t source;
};
/* Opens a stream of pieces, one after the other, from another target. */
MUST_CHECK struct err *dsort__ask_pieces(struct dsort *d, unsigned target, const struct dsort_piece *list, size_t n,
                                         struct http_reply **ret);

#endif
