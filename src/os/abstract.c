/* os/abstract.c: see abstract.h. */
#include "os/abstract.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int open_socket(const char *name, bool binds)
{
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        size_t n = strnlen(name, sizeof(address.sun_path) - 1);
        memcpy(address.sun_path + 1, name, n);
        socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + n);
        const struct sockaddr *to = (const struct sockaddr *)&address;
        int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | (binds ? SOCK_NONBLOCK : 0), 0);
        if (fd < 0 || (binds ? bind(fd, to, size) : connect(fd, to, size)) == 0)
                return fd;
        int cause = errno;
        close(fd);
        errno = cause;
        return -1;
}

int abstract_bind(const char *name)
{
        return open_socket(name, true);
}

int abstract_connect(const char *name)
{
        return open_socket(name, false);
}

bool abstract_peer_is_own(int fd)
{
        struct ucred peer;
        socklen_t size = sizeof(peer);
        return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == geteuid();
}
