/* api/route.h (inside api): the rows by which dispatch.c finds the handler of a request, and what
 * it does before. */
#ifndef ORLOP_API_ROUTE_H
#define ORLOP_API_ROUTE_H

#include "api/request/request.h"

/* One row of the route table. Handlers return an error, or leave a complete response. */
enum api_needs {
        NEED_NONE = 0,
        NEED_ENVELOPE = 1,    /* body is an envelope; its action selects the row */
        NEED_BUCKET = 2,      /* path names a bucket that exists */
        NEED_BUCKET_NAME = 4, /* path names a bucket; it may not exist */
        NEED_OBJECT = 8,      /* path names an object, checked */
        NEED_ANY_ACTION = 16, /* row without action: takes messages with any action too */
        /* only the leader decides it: other nodes pass the request on to it (ask.c) */
        NEED_PRIMARY = 32,
        NEED_MEMBER = 64, /* not for clients: there is no such row for them */
        /* Where tokens are asked for. A row that says nothing about it is for administrators. */
        /* any good one: the handler asks for more by api_permit() or api_check_access() */
        NEED_TOKEN = 128,
        NEED_NO_TOKEN = 256,
        NEED_PUT_RIGHT = 512, /* the query says what it takes: api__object_put_permit() */
        NEED_ITSELF = 1024,   /* the bucket itself, and not the one behind it (backend_bck) */
        NEED_SELECTED = 2048, /* `access` is required only for the objects that the message selects (buckets/job_access.h) */
};
/* What a route can do to buckets and objects. A row without this column does not compile.
 * tests/s3/test_effects.py reads it, and requires that a Deny of each effect stops the route. */
enum api_effects {
        DOES_NO_DATA = 1, /* it concerns the cluster, jobs or users */
        DOES_READ = 2,
        DOES_WRITE = 4,
        DOES_DELETE = 8,
        DOES_LIST = 16,
        DOES_READ_VERSIONS = 32,
        DOES_DELETE_VERSIONS = 64,
        DOES_CONFIGURE = 128, /* a bucket, or the settings of an object */
        DOES_ADMINISTER =
                256, /* backups and the like, which require an administrator and ignore policies */
};
/* in the column `access`: a token must permit it, whatever the bucket allows */
#define ONLY_TOKEN(bits) ((uint64_t)(bits) << 32)
struct api_route {
        enum http_method method;
        const char *resource; /* "buckets", "cluster", … */
        const char *action;   /* null: no action, or none of the others */
        unsigned needs;
        /* bits of bucket_access that the bucket must allow, and a token permit */
        uint64_t access;
        api_handler_fn *fn;
        unsigned effects;
};
#pragma GCC diagnostic error "-Wmissing-field-initializers"
/* Tables, one per file of handlers; each ends with a row whose fn is null. */
extern const struct api_route api_routes_objects[], api_routes_buckets[], api_routes_cluster[],
        api_routes_daemon[], api_routes_reverse[], api_routes_download[], api_routes_sort[],
        api_routes_batch[], api_routes_tokens[], api_routes_own[], api_routes_backup[],
        api_routes_backup_objects[], api_routes_etl[], api_routes_authn[],
        api_routes_settings[], api_routes_replication[], api_routes_versions[], api_routes_pages[];

#endif
