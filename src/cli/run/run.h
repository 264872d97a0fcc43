/* cli/run/run.h: "orlop run" (docs/design/clients.md).
 *
 * Each task runs its program as a descendant. The first task on a host also starts the keeper, a process
 * that runs the gateway and the mounts while any task is connected to it. No process has threads. */
#ifndef ORLOP_CLI_RUN_RUN_H
#define ORLOP_CLI_RUN_RUN_H

#include "cli/priv.h"

#define RUN_MOUNTS_MAX 16
#define RUN_NAME_MAX 80
#define RUN_URL_MAX 64
#define RUN_WITNESS_WORD "__witness"

/* What the tasks share. */
struct run_plan {
        char name[RUN_NAME_MAX]; /* of the keeper's socket, and of its folder */
        const char *endpoint;
        const char *cache, *cache_size; /* null: not given */
        struct {
                const char *uri, *dir;
                bool is_read_only;
        } mounts[RUN_MOUNTS_MAX];
        unsigned mount_count;
};

/* The command. */
int cli__run_run(struct cli *c, const struct cli_args *a);

/* ---- names.c: the names of abstract sockets, which also serve as locks ---- */

/* The start of all names of this user on this host. */
void run_name_prefix(char ret[static RUN_NAME_MAX]);
/* The name for a key. With `has_mounts`, it differs between mount namespaces. */
void run_name_of(struct str key, bool has_mounts, char ret[static RUN_NAME_MAX]);

/* ---- folder.c: the keeper's folder and mount points ---- */

/* Removes the folders and mounts that this user's killed jobs have left on this host. */
void run_folders_sweep(const char *parent);
/* Creates a directory if it is missing, and checks that this user can write it. */
MUST_CHECK struct err *run_directory_make(const char *dir);
/* Creates a mount point, and reserves it until this process exits. *ret is its real path, on the heap. */
MUST_CHECK struct err *run_mount_point_take(const char *folder, unsigned index, const char *dir,
                                            char **ret);
/* Removes a folder, and those of its mounts that are dead and not reserved. Failures are warnings. */
void run_folder_remove(const char *folder);

/* ---- services.c: the gateway and the mounts ---- */

struct run_service {
        pid_t pid;  /* 0: not running */
        int output; /* its stdout and stderr */
        char *at;   /* of a mount; heap */
};
struct run_services {
        const struct run_plan *plan;
        char *folder; /* heap; null without a cache or a mount */
        char url[RUN_URL_MAX];
        struct run_service all[1 + RUN_MOUNTS_MAX]; /* the gateway is first */
};
/* Returns an exit code when all are ready, or one has failed. It has printed the cause. */
int run_services_start(struct run_services *s);
/* Call when a service's output is readable. Relays a line, or handles the service's exit. */
void run_services_attend(struct run_services *s, unsigned index);
/* Stops them and removes the folder, also after a failed start. */
void run_services_stop(struct run_services *s);

/* ---- keeper.c ---- */

/* Connects to the keeper, and starts it if necessary. Returns an exit code. */
int run_keeper_join(const struct run_plan *plan, int *ret_fd, char ret_url[static RUN_URL_MAX]);
/* Closes the connection. The last task waits here until everything is removed. */
void run_keeper_leave(int fd);

/* ---- hub.c ---- */

/* Whether the program's HF_ENDPOINT must name the gateway at `url`. It may print a warning. */
bool run_hub_is_redirected(const char *url, const char *const *argv);

/* ---- program.c ---- */

/* As fork(), but the child is killed when this process dies. */
pid_t run_fork(void);
/* Runs the program until it and its descendants have exited. *ret_status is that of waitpid(). Signals stay blocked. */
MUST_CHECK struct err *run_program(const char *const *argv, int keeper, int *ret_status);
/* The main function of the process that RUN_WITNESS_WORD starts. */
int run_witness(void);

#endif
