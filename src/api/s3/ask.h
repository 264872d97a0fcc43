/* api/s3/ask.h (inside api): short calls to the member that has an object or an upload. Workers;
 * they wait for it. */
#ifndef ORLOP_API_S3_ASK_H
#define ORLOP_API_S3_ASK_H

#include "api/s3/request.h"
#include "meta/imported.h"
#include "net/rpc.h"

/* Finds out how to call this member. UNAVAILABLE. */
MUST_CHECK struct err *s3_find_peer(const struct s3_req *q, const struct cluster_member *m,
                                    struct rpc_client **ret, struct rpc_peer *ret_peer);
/* Appends header lines that say who asks, from where, and by which name he will hear of it. */
void s3_add_asker(const struct s3_req *q, struct buf *b);
/* One delete: what is asked for, and what came of it. */
struct s3_deletion {
        struct str key;
        struct str version; /* p null: none is named */
        /* entity tag, time and size that it must have; p null: any */
        struct str match, modified, size;
        bool bypass; /* retention of mode GOVERNANCE does not count */
        bool marker; /* out: a delete marker was put, or is what went */
        /* out: its version, or that of what went; "" where no versions are kept */
        char id[IMPORTED_ID_MAX + 1];
};
/* One delete at another member. */
MUST_CHECK struct err *s3_ask_delete(struct s3_req *q, const struct cluster_member *m,
                                     struct s3_deletion *d);
/* What an upload's target tells who judges its steps. */
struct s3_upload_told {
        struct str sealed; /* how our keys encrypt it (s3_sealed_by_us()) */
        struct str by;     /* the user who began the upload */
        struct str
                custom; /* the future object's metadata that conditions read */
};
#define S3_UPLOAD_BY "Orlop-S3-By" /* the header that does */
/* Adds `custom` to the response for the node that asks. */
MUST_CHECK struct err *s3_upload_tell(struct s3_req *q, struct str custom);
/* Of the upload that q names, a step of which q asks for. UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *s3_upload_ask(struct s3_req *q, struct s3_upload_told *ret);

#endif
