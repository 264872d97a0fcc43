/* flow/own/addition.c: see addition.h. */
#include "flow/own/addition.h"

static struct err *read_new(void *extension, uint64_t offset, void *p, size_t n)
{
        return store_extension_read(extension, offset, p, n);
}

struct flow_source flow__addition_source(struct flow_addition *x)
{
        static const struct flow_reader_ops ops = { .read = read_new };
        return (struct flow_source){ .size = store_extension_size(&x->data),
                                     .reader = { &ops, &x->data },
                                     .addition = x };
}

static struct err *link_to(const struct flow_addition *x, struct content *old, struct put **ret)
{
        struct store_extension data = x->data;
        int order = stamp_cmp(content_meta(old)->stamp, x->origin.stamp);
        if (order > 0)
                return err_new(ERR_PRECONDITION, "the object has changed during the append");
        if (order < 0 || content_meta(old)->size != x->origin.size)
                return err_static(ERR_UNSUPPORTED);
        data.old = old;
        return store_put_extend(&data, ret);
}

struct err *flow__addition_link(struct node *n, const struct flow_addition *x, struct put **ret)
{
        struct content *old;
        if (x->data.keep == 0)
                return store_put_extend(&x->data, ret);
        TRY(err_recode(store_open_object(n->store, &x->origin.key, &old), ERR_UNSUPPORTED,
                       "cannot open the object to which data is appended"));
        struct err *e = link_to(x, old, ret);
        content_unref(old);
        return e;
}
