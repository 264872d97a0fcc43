/* etl/spec.h (inside etl): what a client asks for when it makes an ETL, checked against what the operator lets run. */
#ifndef ORLOP_ETL_SPEC_H
#define ORLOP_ETL_SPEC_H

#include "base/arena.h"
#include "etl/ready.h"
#include "etl/rules.h"

enum etl_way {
        ETL_PUSH,    /* the object goes there by PUT */
        ETL_PULL,    /* it is asked by GET, and fetches the object */
        ETL_SOCKET,  /* both as messages of a WebSocket */
        ETL_COMMAND, /* a program reads it from its standard input */
        ETL_FUNCTION, /* a shared library has a function for it (orlop_etl.h) */
};
#define ETL_WORKERS_MAX 96u /* a warden has room for 128 runs */
struct etl_spec {
        struct str name;
        enum etl_way way;
        int64_t init_ns, object_ns; /* patience */
        bool is_class;              /* a client's Python class: `command` starts one of its workers */
        unsigned workers;           /* objects that it works on at a time */
        bool workers_given;         /* else that number is a default */
        struct str client_env;      /* the part of start.env that the client has set */
        struct str probe;           /* path that answers when it is ready */
        uint16_t port;
        bool by_file;               /* it wants the path of a file with the object */
        struct str pod;             /* in YAML: Kubernetes runs it, and what follows `port` means nothing; empty: this node does */
        struct str results;         /* the bucket that keeps them; empty: none */
        struct str command;         /* the last two: words, a NUL behind each */
        const struct etl_ready *ready; /* one that comes with the package; null: none */
        struct etl_start start;     /* texts in the arena */
};
/* Reads a message of PUT /v1/etl. `url` is where it finds objects, behind host and port. INVALID, MALFORMED; FORBIDDEN:
 * the operator does not let it run. */
MUST_CHECK struct err *etl__spec_read(const struct etl_rules *rules, struct str message, struct str url, struct arena *a,
                                      struct etl_spec *ret);
/* FORBIDDEN if the ETL has an owner, and uses what the --etl file does not confine. */
MUST_CHECK struct err *etl__spec_check_owner(const struct etl_spec *s, struct str owner);

#endif
