/* api/users/index.h: a value that is computed from all documents with one prefix, and cached until one of them changes.
 * Workers. */
#ifndef ORLOP_API_USERS_INDEX_H
#define ORLOP_API_USERS_INDEX_H

#include "api/users/docs.h"

struct users_index {
        const char *prefix;
        /* Adds a document to the index, which is an object. The name has no prefix. */
        struct err *(*add)(json_t *index, struct str name, struct str body);

        /* Initially zero. */
        const struct cluster *cluster;
        uint64_t seq, digest;
        json_t *value;
};

/* The index of the present documents. The caller json_decref()s, and must not change it. */
MUST_CHECK struct err *users_index_get(struct cluster *c, struct users_index *index, json_t **ret);

#endif
