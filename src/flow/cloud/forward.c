/* flow/cloud/forward.c: see forward.h. */
#include "flow/cloud/forward.h"

#include "flow/own/begin.h"
#include "os/date.h"

struct err *flow__cloud_forward(struct node *n, const struct bucket *b, struct str name,
                                struct flow_put_options o, const struct flow_source *data,
                                struct arena *a, struct obj_meta *meta)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        struct flow_written done = { .size = 0 };
        struct obj_meta stored;
        ASSERT(bck_is_remote(&b->bck) && (o.cond.kind == COND_NONE || o.cond.kind == COND_ABSENT));
        o.size = (int64_t)data->size;
        o.verify = false;
        o.has_custom = true;
        o.key = NULL;
        meta->size = data->size;
        meta->custom = str_arena(a, o.custom);
        TRY(flow__owner_of(s, b, name, &owner));
        TRY(flow__peer_write(n, owner, b, name, &o, data, &done));
        meta->stamp = done.stamp;
        meta->mtime_ns = date_now_ns();
        AUTO_ERR struct err *unknown = flow__peer_stat(n, owner, b, name, a, &stored);
        if (unknown == NULL && stamp_cmp(stored.stamp, done.stamp) == 0)
                *meta = stored;
        return NULL;
}
