/* etl/launcher.h: the process that starts transformers, since the daemon itself gives up the right to run programs.
 *
 * It is forked before that, lives as long as the daemon, and does nothing but start wardens (warden.h): a transformer's
 * first process, which ends it all when the daemon lets go of it, or dies.
 * Threads: etl_launcher_start() before there are any; etl__launch() from workers. */
#ifndef ORLOP_ETL_LAUNCHER_H
#define ORLOP_ETL_LAUNCHER_H

#include "base/err.h"
#include "base/str.h"

struct etl_launcher;
/* Forks it. */
MUST_CHECK struct err *etl_launcher_start(struct etl_launcher **ret);
/* Ends it, once all that it has started has ended. Null is fine. */
void etl_launcher_stop(struct etl_launcher *l);

struct etl_start {
        struct str dir;  /* where it runs; empty: /tmp */
        struct str argv; /* a NUL behind each word; empty: no process of its own, commands are run on demand */
        struct str env;  /* NAME=VALUE, a NUL behind each */
        struct str see;  /* as etl_jail.see */
        struct str devices; /* as etl_jail.devices */
        uint64_t memory, scratch; /* bytes, of all its processes together */
        unsigned processes, cpus;
        bool network;    /* it shares the node's network */
        bool open;       /* without namespaces */
};
struct etl_warden;
/* Starts a warden. UNSUPPORTED: the kernel, or who has started the daemon, forbids namespaces. INVALID: what it is to
 * see or use is not there. */
MUST_CHECK struct err *etl__launch(struct etl_launcher *l, const struct etl_start *s, struct etl_warden **ret);

#endif
