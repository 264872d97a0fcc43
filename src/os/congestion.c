/* See congestion.h. */
#include "os/congestion.h"

#include <linux/pkt_sched.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

enum congestion congestion_retry(int fd)
{
        struct tcp_info info;
        socklen_t size = sizeof(info);
        int unsent = 0, on = 1;

        if (ioctl(fd, SIOCOUTQNSD, &unsent) != 0 || unsent == 0 ||
            getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
                return CONGESTION_NONE;
        /* A peer that does not read still answers the probes, which resets their count. */
        if (info.tcpi_unacked > 0 || info.tcpi_probes == 0)
                return CONGESTION_SENDING;
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* flushes, even if it is set already */
        return CONGESTION_STARVED;
}

void congestion_prioritize(int fd)
{
        const int priority = TC_PRIO_INTERACTIVE;

        (void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
}
