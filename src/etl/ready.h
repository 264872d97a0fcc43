/* etl/ready.h (inside etl): transformers that come with the package. Clients name them like programs: "@image 224x224". */
#ifndef ORLOP_ETL_READY_H
#define ORLOP_ETL_READY_H

#include "base/buf.h"
#include "base/json.h"

struct etl_ready {
        const char *name, *usage;
        const char *expects;          /* its words, each on a line, as a regular expression */
        const char *program, *package; /* that it stands on */
        const char *script;           /* of sh(1); its words are $1 and so on. Null: it is a function of caller_main.c */
};
/* Null: there is none of this name. */
const struct etl_ready *etl__ready_find(struct str name);
/* Adds what is to be run, a NUL behind each word. command: what the client has said. INVALID: that is wrong. */
MUST_CHECK struct err *etl__ready_expand(const struct etl_ready *r, const json_t *command, struct buf *b);
/* Whether this machine has what it stands on: UNSUPPORTED, with the package's name. */
MUST_CHECK struct err *etl__ready_check(const struct etl_ready *r);

#endif
