/* etl/warden.h (inside etl): a transformer's first process, and how the daemon speaks with it.
 *
 * Both ends have one SOCK_SEQPACKET socket. The daemon asks by one message, and is answered by one: a letter, a text,
 * and descriptors. What runs in there may be hostile: its answers are checked, and never waited for longer than
 * a few seconds. When the socket closes, everything in there ends.
 * Threads: etl__warden_… from workers, any number at once. */
#ifndef ORLOP_ETL_WARDEN_H
#define ORLOP_ETL_WARDEN_H

#include "etl/launcher.h"

/* ---- the daemon's end ---- */

struct etl_warden;
/* Takes over the socket, and waits until the warden is ready: its own error, or UNAVAILABLE. */
MUST_CHECK struct err *etl__warden_new(int fd, struct etl_warden **ret);
/* Ends all that runs there; what is asked from now on fails. */
void etl__warden_kill(struct etl_warden *w);
/* The same, and frees it. Null is fine. */
void etl__warden_free(struct etl_warden *w);
/* What it prints (non-blocking), and a listener on its loopback: both stay w's. */
int etl__warden_log(const struct etl_warden *w);
int etl__warden_listener(const struct etl_warden *w);
/* Whether it has ended. */
bool etl__warden_is_gone(struct etl_warden *w);
/* A connection to a port on its loopback; non-blocking. */
MUST_CHECK struct err *etl__warden_connect(struct etl_warden *w, uint16_t port, int *ret_fd);
/* A new file that it can read, of this name in a directory of its own; *ret_path (in the arena of the caller: 4,096
 * bytes) is what it calls it. etl__warden_forget() removes it. */
MUST_CHECK struct err *etl__warden_file(struct etl_warden *w, struct str name, int *ret_fd, char ret_path[static 4096]);
void etl__warden_forget(struct etl_warden *w, const char *path);
/* Checks that it has a program with this absolute path, or with this name in its PATH. INVALID. */
MUST_CHECK struct err *etl__warden_find(struct etl_warden *w, struct str program);
/* Whether a run was killed for memory. */
enum etl_memory {
        ETL_MEMORY_FINE,
        ETL_MEMORY_SHARED, /* all runs together were above the limit, and it was the largest */
        ETL_MEMORY_OWN,    /* it was above the limit by itself */
};
#define ETL_LAST_OUTPUT 1000u
/* The last line of the log if the transformer has ended its sandbox on purpose. */
#define ETL_STOPPED_INSIDE "stopped from inside the sandbox (SIGTERM)"
struct etl_run {
        int in, out, err; /* pipes; the caller's ends */
        int tray;         /* memory that is shared with what calls functions; else -1 */
        /* At its end two bytes come: enum etl_memory and the exit status. For a worker, its last output follows. Closing it
         * kills the process. */
        int leash;
};
/* Runs a command, whose words end by a NUL each. OVERLOAD: too many at a time. */
MUST_CHECK struct err *etl__warden_run(struct etl_warden *w, struct str argv, struct etl_run *ret);
/* The same for the program that calls the function of a shared library (caller.h); words: its path, and what else it is
 * told. Nothing comes from ret->err. */
MUST_CHECK struct err *etl__warden_call(struct etl_warden *w, struct str words, struct etl_run *ret);
/* The same for the worker of a class; it has no tray. */
MUST_CHECK struct err *etl__warden_work(struct etl_warden *w, struct str argv, struct etl_run *ret);
/* Processor time so far, in seconds, and bytes of memory now. */
MUST_CHECK struct err *etl__warden_use(struct etl_warden *w, double *ret_cpu, uint64_t *ret_memory);

/* ---- the warden's end ---- */

/* Never returns. */
NORETURN void etl__warden_main(int fd, const struct etl_start *s);

#endif
