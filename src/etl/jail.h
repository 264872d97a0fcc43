/* etl/jail.h (inside etl): what a transformer may see and use.
 *
 * For a process of one thread that nobody else lives in: a child of the launcher. */
#ifndef ORLOP_ETL_JAIL_H
#define ORLOP_ETL_JAIL_H

#include "base/err.h"
#include "base/str.h"

#define ETL_NOBODY 65534u
/* The namespaces of its own that a transformer gets, as clone(2) names them. */
int etl__jail_namespaces(bool network);
/* Gives a child in a user namespace of its own the users that it needs. By its parent. */
MUST_CHECK struct err *etl__jail_users(int pid);

struct etl_jail {
        struct str see;   /* paths that it may read, a NUL behind each, besides the system's programs and libraries */
        uint64_t scratch; /* bytes of /tmp */
        uint64_t memory;  /* bytes that one of its processes may have for itself */
        unsigned processes, cpus; /* cpus 0: all */
        struct str devices; /* patterns of device files that it may use, a NUL behind each */
        bool network;       /* it has the node's network */
};
/* In a child with the namespaces above: a network with nothing but loopback, unless j->network; a file system of
 * what is in j->see, read-only, with an empty /tmp; no rights. */
MUST_CHECK struct err *etl__jail_enter(const struct etl_jail *j);
/* For a child without namespaces: gives up the rights of root, and takes the limits that bind a
 * single process. */
MUST_CHECK struct err *etl__jail_without(const struct etl_jail *j);
/* Erases the daemon's command line and environment, which a forked process still has and /proc shows. */
MUST_CHECK struct err *etl__jail_forget_daemon(void);
/* UNSUPPORTED: this kernel cannot do the following. */
MUST_CHECK struct err *etl__jail_can_confine(void);
/* For a program without namespaces that runs as the daemon's user: from now on it reads only the system's programs and the
 * paths of `see`, and writes only in `scratch`. It cannot trace other processes. */
MUST_CHECK struct err *etl__jail_confine(struct str see, struct str devices, const char *scratch);

#endif
