/* flow/cloud/forward.c: see forward.h. */
#include "flow/cloud/forward.h"

#include "flow/own/begin.h"
#include "os/date.h"

static struct err *send_once(struct node *n, const struct snapshot *s, const struct bucket *b,
                             struct str name, const struct flow_put_options *o,
                             const struct flow_source *data, struct arena *a, struct obj_meta *meta)
{
        const struct cluster_member *owner;
        struct flow_written done = { .size = 0 };
        struct obj_meta stored;
        TRY(flow__owner_of(s, b, name, &owner));
        TRY(flow__peer_write(n, owner, b, name, o, data, &done));
        meta->stamp = done.stamp;
        meta->mtime_ns = date_now_ns();
        AUTO_ERR struct err *unknown = flow__peer_stat(n, owner, b, name, a, &stored);
        if (unknown == NULL && stamp_cmp(stored.stamp, done.stamp) == 0)
                *meta = stored;
        return NULL;
}

struct err *flow__cloud_forward(struct node *n, const struct bucket *b, struct str name,
                                struct flow_put_options o, const struct flow_source *data,
                                struct arena *a, struct obj_meta *meta)
{
        if (!bck_is_remote(&b->bck) || (o.cond.kind != COND_NONE && o.cond.kind != COND_ABSENT))
                return err_static(ERR_NOT_OWNER);
        o.size = (int64_t)data->size;
        o.verify = false;
        o.has_custom = true;
        o.key = NULL;
        meta->size = data->size;
        meta->custom = str_arena(a, o.custom);
        for (int64_t deadline = 0;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                TRY(flow__check_fence(n, s));
                struct err *e = send_once(n, s, b, name, &o, data, a, meta);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}
