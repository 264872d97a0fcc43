/* See congestion.h. */
#include "os/congestion.h"

#include <linux/pkt_sched.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/macros.h"

#define PROBE_NS (NS_PER_SEC / 2) /* between the kernel's own attempts */
#define HURRY_AFTER 4             /* of those attempts; from then on, each one halves the pause */
#define HALVINGS_MAX 7

static bool has_priority(int fd)
{
        int priority;
        socklen_t size = sizeof(priority);

        return getsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, &size) == 0 &&
               priority == TC_PRIO_INTERACTIVE;
}

int64_t congestion_retry(int fd)
{
        struct tcp_info info;
        socklen_t size = sizeof(info);
        int unsent = 0, on = 1;

        if (ioctl(fd, SIOCOUTQNSD, &unsent) != 0 || unsent == 0 ||
            getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
                return 0;
        int failed = has_priority(fd) ? HURRY_AFTER + HALVINGS_MAX : info.tcpi_probes;
        /* A peer that does not read still answers the probes, which resets their count. */
        if (info.tcpi_unacked > 0 || failed == 0)
                return CONGESTION_CHECK_NS;
        if (failed <= HURRY_AFTER)
                return PROBE_NS;
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on,
                         sizeof(on)); /* flushes, even if it is set already */
        return PROBE_NS >> MIN(failed - HURRY_AFTER, HALVINGS_MAX);
}

void congestion_prioritize(int fd)
{
        const int priority = TC_PRIO_INTERACTIVE;

        (void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
}
