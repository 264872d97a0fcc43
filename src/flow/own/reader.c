/* flow/own/reader.c: see reader.h. */
#include "flow/own/reader.h"

struct err *flow_reader_read(struct flow_reader r, uint64_t offset, void *p, size_t n)
{
        if (r.ops->read != NULL)
                return r.ops->read(r.arg, offset, p, n);
        for (size_t done = 0, got; done < n; done += got)
                TRY(r.ops->next(r.arg, offset + done, (char *)p + done, n - done, &got));
        return NULL;
}

void flow_reader_close(struct flow_reader r)
{
        if (r.ops != NULL && r.ops->close != NULL)
                r.ops->close(r.arg);
}

static struct err *read_content(void *content, uint64_t offset, void *p, size_t n)
{
        return content_read(content, offset, p, n);
}

struct flow_reader flow_content_reader(struct content *c)
{
        static const struct flow_reader_ops ops = { .read = read_content,
                                                    .close = content_release };
        return (struct flow_reader){ &ops, c };
}

struct err *flow__open_stamp(struct store *s, const struct obj_key *key, struct stamp stamp,
                             struct content **ret)
{
        struct content *c = NULL;
        struct err *e = s != NULL ? store_open_object(s, key, &c) : err_static(ERR_NOT_FOUND);
        if (e == NULL && stamp_cmp(content_meta(c)->stamp, stamp) == 0) {
                *ret = c;
                return NULL;
        }
        if (e == NULL)
                content_unref(c);
        else if (e->code != ERR_NOT_FOUND)
                return e;
        return err_first(err_new(ERR_CONFLICT,
                                 "the object has been replaced, or is no longer on this target"),
                         e);
}

struct err *flow_object_select(struct flow_object *o, uint64_t offset, uint64_t length)
{
        const struct flow_reader_ops *ops = flow_object_reader(o).ops;
        if (ops == NULL) /* a HEAD has only the metadata */
                return NULL;
        return length > 0 && ops->select != NULL ? ops->select(o, offset, length) : NULL;
}

struct err *flow_object_read(const struct flow_object *o, uint64_t offset, void *p, size_t n)
{
        return flow_reader_read(flow_object_reader(o), offset, p, n);
}

struct err *flow_object_next(const struct flow_object *o, uint64_t offset, void *p, size_t n,
                             size_t *ret_n)
{
        struct flow_reader r = flow_object_reader(o);
        *ret_n = n;
        return r.ops->read != NULL ? r.ops->read(r.arg, offset, p, n)
                                   : r.ops->next(r.arg, offset, p, n, ret_n);
}

int flow_object_file(const struct flow_object *o, uint64_t offset, uint64_t *ret_n)
{
        struct flow_reader r = flow_object_reader(o);
        return r.ops->file != NULL ? r.ops->file(r.arg, offset, ret_n) : -1;
}

void flow_object_close(struct flow_object *o)
{
        flow_reader_close(flow_object_reader(o));
        *o = (struct flow_object){ .content = NULL };
}
