/* os/inherited.c: see inherited.h. */
#include "os/inherited.h"

#include "os/sock.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define FIRST_FD 3
#define SOCKETS_MAX 64

static bool taken[SOCKETS_MAX];

static int count_sockets(void)
{
        uint64_t pid, count;
        bool are_ours = str_u64(str_of(getenv("LISTEN_PID")), &pid) && pid == (uint64_t)getpid();
        if (!are_ours || !str_u64(str_of(getenv("LISTEN_FDS")), &count))
                return 0;
        return (int)MIN(count, (uint64_t)SOCKETS_MAX);
}

int inherited_listener(struct str address)
{
        char wanted[64], bound[64];
        unsigned found = 0;
        if (count_sockets() > 0)
                err_free(sock_resolve(address, 1, &wanted, &found));
        for (int i = 0; found > 0 && i < count_sockets(); i++) {
                if (strcmp(sock_local_text(FIRST_FD + i, bound), wanted) != 0 ||
                    fcntl(FIRST_FD + i, F_SETFL, O_NONBLOCK) != 0)
                        continue;
                taken[i] = true;
                return fcntl(FIRST_FD + i, F_DUPFD_CLOEXEC, 0);
        }
        return -1;
}

struct err *inherited_check_taken(void)
{
        char bound[64];
        for (int i = 0; i < count_sockets(); i++)
                if (!taken[i])
                        return err_new(ERR_INVALID,
                                       "the socket unit listens on %s: give the same address to "
                                       "--listen or --s3-listen",
                                       sock_local_text(FIRST_FD + i, bound));
        return NULL;
}
