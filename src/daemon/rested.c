/* daemon/rested.c: see rested.h. */
#include "daemon/rested.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "net/rpc.h"
#include "os/clock.h"
#include "os/file.h"

#define NOTE "orlop-rested"
#define CALL_NS (5 * NS_PER_SEC)

static struct err *note_path(const char *state_dir, char ret[static PATH_MAX])
{
        return snprintf(ret, PATH_MAX, "%s/" NOTE, state_dir) < PATH_MAX ? NULL : err_new(ERR_INVALID, "%s: the path is too long", state_dir);
}

/* This process's node that is in maintenance, or null. */
static const struct cluster_node *resting(const struct snapshot *s)
{
        const struct cluster_node *nodes[] = { s->target, s->proxy };
        const struct cluster_member *m = snapshot_member(s, str_of(s->member_id));
        if (m == NULL)
                return NULL;
        const unsigned flags[] = { m->target_flags, m->proxy_flags }; /* the map also flags a target that is stopping */
        for (size_t i = 0; i < ARRAY_LEN(nodes); i++)
                if (nodes[i] != NULL && (flags[i] & (NODE_MAINTENANCE | NODE_DECOMMISSION)) == NODE_MAINTENANCE)
                        return nodes[i];
        return NULL;
}

struct err *rested_note(struct cluster *c, const char *state_dir)
{
        char path[PATH_MAX];
        err_free(cluster_sync(c, clock_mono_ns() + NS_PER_SEC)); /* it may have been ordered a moment ago */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        if (resting(s) == NULL)
                return NULL;
        TRY(note_path(state_dir, path));
        return file_replace(AT_FDCWD, path, STR_NONE, 0600);
}

/* At the primary. */
static struct err *stop_maintenance(struct cluster *c, const struct snapshot *s, const char *id)
{
        char body[128];
        const struct cluster_member *m = snapshot_member(s, str_of(s->primary->member));
        if (m == NULL)
                return err_static(ERR_UNAVAILABLE);
        const struct rpc_peer peer = cluster_peer_of(m);
        snprintf(body, sizeof(body), "{\"action\": \"stop-maintenance\", \"value\": {\"sid\": \"%s\"}}", id);
        const struct rpc_request rq = { .method = "PUT", .target = STR("/api/v1/cluster"), .head = STR("Orlop-Plain: 1\r\n"),
                                        .body = str_of(body), .deadline_ns = clock_mono_ns() + CALL_NS };
        return rpc_call_with(cluster_rpc(c), &peer, &rq, NULL);
}

struct err *rested_end(struct cluster *c, const char *state_dir)
{
        char path[PATH_MAX];
        TRY(note_path(state_dir, path));
        if (access(path, F_OK) != 0)
                return NULL;
        TRY(cluster_sync(c, clock_mono_ns() + CALL_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct cluster_node *n = resting(s);
        if (n != NULL)
                TRY_WRAP(stop_maintenance(c, s, n->id), "stop the maintenance of %s", n->id);
        return file_unlink(AT_FDCWD, path);
}
