/* os/machine.h: facts about this machine and process, as JSON, for `orlop doctor`. Reads files: never on a loop. */
#ifndef ORLOP_OS_MACHINE_H
#define ORLOP_OS_MACHINE_H

#include "base/json.h"

struct fs_usage;
/* The kernel's boot ID as a string, which is empty if the ID is hidden. The caller json_decref()s. */
json_t *machine_boot_id(void);
/* {host, kernel, boot_id, cpus, memory, open_files, time_ns, missing, dirs: []}. open_files is the hard limit, to which the
 * daemon raises its own. Null when out of memory. The caller json_decref()s. */
json_t *machine_facts(void);
/* Appends {path, type, file_system, size, available, inodes, inodes_free} to "dirs". Two directories with the same
 * file_system share their space. */
void machine_add_dir(json_t *facts, const char *path, const struct fs_usage *fs);
/* Whether the kernel says that the clock is not synchronized. Not for the daemon: its sandbox forbids the call. */
bool machine_clock_is_adrift(void);

#endif
