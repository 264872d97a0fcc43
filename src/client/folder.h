/* client/folder.h: asks about a bucket for a user who may have only one of its folders.
 * liborlop does not export it. Any thread. */
#ifndef ORLOP_CLIENT_FOLDER_H
#define ORLOP_CLIENT_FOLDER_H

#include "client/orlop.h"

struct client_folder {
        bool cached;         /* the cluster has only copies of objects that others can write */
        bool keeps_versions; /* also if the user may not know */
        char redundancy[16]; /* "3" or "4+2"; empty if the bucket has no such setting */
};
/* Requires the right to list the prefix. INVALID: the node runs release 0.8.0. */
enum orlop_code client_folder_show(struct orlop *h, const struct orlop_bucket *b,
                                   const char *prefix, struct client_folder *ret,
                                   struct orlop_error *ret_error);
/* Finds out `cached` alone, with HEAD-BUCKET or with the right to list the prefix. */
enum orlop_code client_folder_is_cached(struct orlop *h, const struct orlop_bucket *b,
                                        const char *prefix, bool *ret,
                                        struct orlop_error *ret_error);

#endif
