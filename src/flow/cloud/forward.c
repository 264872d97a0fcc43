/* flow/cloud/forward.c: see forward.h. */
#include "flow/cloud/forward.h"

#include "flow/object/write.h"
#include "os/date.h"

struct err *flow__cloud_forward(struct node *n, const struct bucket *b, struct str name,
                                struct flow_version *v, struct arena *a)
{
        if (!bck_is_remote(&b->bck))
                return err_static(ERR_NOT_OWNER);
        ASSERT(v->options != NULL && v->dated == NULL);
        struct flow_put_options o = *v->options;
        struct flow_written done = { .size = 0 };
        o.size = (int64_t)v->data.size;
        o.verify = o.streams = false;
        o.has_custom = true;
        o.key = NULL;
        TRY(flow__write_anywhere(n, b, name, &o, &v->data, &done));
        AUTO_ERR struct err *unknown = flow_head_anywhere(n, b, name, a, &v->meta);
        if (unknown != NULL || stamp_cmp(v->meta.stamp, done.stamp) != 0)
                v->meta = (struct obj_meta){ .stamp = done.stamp,
                                             .size = v->data.size,
                                             .mtime_ns = date_now_ns(),
                                             .copies = 1,
                                             .cksum_type = v->cksum_type,
                                             .cksum = str_arena(a, str_of(v->cksum)),
                                             .custom = str_arena(a, o.custom) };
        return NULL;
}
