/* cluster/state/files.h: identity, state and counters on disk. For this folder alone. */
#ifndef ORLOP_CLUSTER_STATE_FILES_H
#define ORLOP_CLUSTER_STATE_FILES_H

#include "cluster/state/state.h"
#include "cluster/state/instance.h"

/* In the control directory: the operator has made this proxy, which was no voter, the only voter from its next start on. */
#define PROMOTE_FILE "promote"

enum state_engine { STATE_FILE_ENGINE, STATE_FOLLOWED }; /* who wrote state.json */

/* Reads identity.json; NOT_FOUND at the first start. */
MUST_CHECK struct err *cluster__identity_read(int dir, struct identity *ret);
/* Writes it, once. */
MUST_CHECK struct err *cluster__identity_write(struct places *p, const struct identity *id);
/* Reads state.json into a table. uuid null: whatever it is. NOT_FOUND. A file of version 1 is turned into documents; what
 * it says of this process alone goes to *s (mountpaths), and *ret_old is set. */
MUST_CHECK struct err *cluster__state_read(int dir, const struct identity *id, struct docs *ret, uint64_t *ret_index,
                                           enum state_engine *ret_engine, struct state *s, bool *ret_old);
/* The index of the last command in state.json; 0: it is of version 1. Reads as much as it needs. NOT_FOUND, CORRUPT. */
MUST_CHECK struct err *cluster__state_index(int dir, uint64_t *ret);
/* Replaces state.json durably. */
MUST_CHECK struct err *cluster__state_write(struct places *p, const char *uuid, const struct docs *table, uint64_t index,
                                            enum state_engine engine);
/* Makes state.json durably hold this table, which follows c->table. A large file is appended to.
 * After an error it holds either, and the next call replaces it. publish is held. */
MUST_CHECK struct err *cluster__state_store(struct cluster *c, const struct docs *table, uint64_t index, enum state_engine engine);
/* The table that the lines of state.json lead to: the first has all documents, each other one a change. MALFORMED, CORRUPT. */
MUST_CHECK struct err *cluster__state_decode_lines(struct str lines, const char *uuid, struct docs *ret, uint64_t *ret_index,
                                                   enum state_engine *ret_engine);
/* Reads local.json: counters, and the mountpaths into *s. NOT_FOUND. */
MUST_CHECK struct err *cluster__local_read(int dir, const char *uuid, struct local *ret, struct state *s);
/* Replaces it. */
MUST_CHECK struct err *cluster__local_write(struct places *p, const char *uuid, const struct local *l, const struct state *s);
/* Decodes a list of mountpaths into s. MALFORMED, INVALID. */
MUST_CHECK struct err *cluster__mountpaths_decode(const json_t *j, struct state *s);
/* state/state_v1.c: the document of state.json, version 1. */
MUST_CHECK struct err *cluster__state_decode_v1(const json_t *j, const char *uuid, struct state *ret);
/* A framed file of another kind ("keys.json"): the document's text is appended to b. NOT_FOUND, CORRUPT, FORMAT. */
MUST_CHECK struct err *cluster__file_read(int dir, const char *name, struct buf *b);
/* Replaces a framed file. doc is used up. */
MUST_CHECK struct err *cluster__file_write(struct places *p, const char *name, struct buf *doc);
/* Removes what a crash left of unfinished writes. */
MUST_CHECK struct err *cluster__sweep(int dir);
/* "YYYY-MM-DD HH:MM:SS" in UTC. */
void cluster__time_text(int64_t ns, char *buf, size_t size);

/* ---- state/identity.c ---- */

/* A new identity; uuid null: that of a new cluster. INVALID. */
MUST_CHECK struct err *cluster__identity_new(const struct cluster_opts *o, const char *uuid, struct identity *ret);
/* Whether a process with this identity is what the options ask for: FOREIGN. */
MUST_CHECK struct err *cluster__identity_agrees(const struct cluster_opts *o, const struct identity *id);

#endif
