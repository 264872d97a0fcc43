/* cli/run/names.c: the socket names by which the tasks on one host find each other. */
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/run/run.h"

static uint64_t namespace_id(const char *path)
{
        struct stat st;
        return stat(path, &st) == 0 ? st.st_ino : 0;
}

/* Another network namespace counts as another host, because its sockets are invisible here. */
void run_name_prefix(char ret[static RUN_NAME_MAX])
{
        struct utsname host = { .nodename = "" };
        (void)uname(&host);
        snprintf(ret, RUN_NAME_MAX, "orlop-run-%u-%016" PRIx64 "-", geteuid(),
                 hash_xxh64(host.nodename, strlen(host.nodename),
                            namespace_id("/proc/self/ns/net")));
}

void run_name_of(struct str key, bool has_mounts, char ret[static RUN_NAME_MAX])
{
        run_name_prefix(ret);
        size_t used = strlen(ret);
        snprintf(ret + used, RUN_NAME_MAX - used, "%016" PRIx64,
                 hash_xxh64(key.p, key.n, has_mounts ? namespace_id("/proc/self/ns/mnt") : 0));
}
