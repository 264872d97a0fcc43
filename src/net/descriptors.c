/* net/descriptors.c: keeps descriptors and connections free for writes and for calls between nodes.
 *
 * A reader that pauses holds its connection, and the files and connections from which its response is read.
 * Long responses to GET are therefore refused before they take the last of either. */
#include <fcntl.h>
#include <unistd.h>

#include "net/priv.h"
#include "os/limit.h"

#define LONG_BODY ((int64_t)128 << 10) /* a node takes a shorter body at once */
#define FREE_FOR_DOWNLOAD 8u           /* a download leaves this part of the descriptors free */
#define FREE_FOR_CLIENT 16u            /* the same for a client's new connection */
#define FILES_PER_FREE_DOWNLOAD 64u    /* a few downloads are admitted beside idle connections */

void net__descriptors_release(struct conn *c)
{
        if (c->long_body)
                atomic_fetch_sub(&c->lp->server->long_bodies, 1);
        c->long_body = false;
}

/* Returns the number of other long bodies. A body counts until its connection is used again or closed,
 * because it may wait in the kernel's buffers. */
static unsigned count(struct conn *c)
{
        c->long_body = true;
        return atomic_fetch_add(&c->lp->server->long_bodies, 1);
}

static void refuse(struct conn *c)
{
        net__descriptors_release(c);
        limit_reached(LIMIT_DOWNLOADS);
        net__refuse(c, ERR_OVERLOAD, "too many downloads are in progress", 0, false);
}

/* With fewer clients, no request pays for these checks. */
static bool has_many_clients(const struct http_server *s)
{
        return atomic_load_explicit(&s->open, memory_order_relaxed) >= s->files / FREE_FOR_CLIENT;
}

/* The kernel returns the lowest free descriptor, so all below it are in use. */
static bool is_less_free(const struct http_server *s, int any_fd, unsigned part)
{
        int lowest = fcntl(any_fd, F_DUPFD_CLOEXEC, 0);
        if (lowest < 0)
                return true;
        (void)close(lowest);
        return (uint64_t)lowest >= s->files - s->files / part;
}

bool net__descriptors_are_scarce(const struct http_server *s, int any_fd)
{
        return has_many_clients(s) && is_less_free(s, any_fd, FREE_FOR_CLIENT);
}

/* Near the limit, connections are not kept: the idle ones of one node would lock out the other nodes. */
static void admit_for_node(struct conn *c, bool is_long)
{
        struct http_server *s = c->lp->server;
        unsigned max = s->limits.max_connections;
        unsigned open = atomic_load_explicit(&s->open, memory_order_relaxed);
        if (is_long) {
                unsigned others = count(c);
                if (others >= max / 2 && open > max - max / 4)
                        refuse(c);
                else if (others > max / 4)
                        c->x->rs.close = true;
        }
        if (open > max - max / 8 && !c->reserved && c->x->rs.taker == NULL)
                c->x->rs.close = true;
}

static void admit_for_client(struct conn *c)
{
        struct http_server *s = c->lp->server;
        if (!has_many_clients(s))
                return;
        if (count(c) >= s->files / FILES_PER_FREE_DOWNLOAD &&
            is_less_free(s, c->w.fd, FREE_FOR_DOWNLOAD))
                refuse(c);
}

void net__descriptors_admit(struct conn *c)
{
        const struct http_resp *rs = &c->x->rs;
        bool is_long = c->x->rq.method == HTTP_GET && rs->length > LONG_BODY;
        net__descriptors_release(c);
        if (c->lp->server->listeners[c->listener].internal)
                admit_for_node(c, is_long);
        else if (is_long && rs->kind != BODY_MEM)
                admit_for_client(c);
}
