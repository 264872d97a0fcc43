/* flow/object/extension.c: see extension.h.
 *
 * Linking only saves work. If it fails before the commit, as when the owner changes, the data is copied after all. */
#define LOG_FOLDER "flow"
#include "flow/object/extension.h"

#include "base/log.h"
#include "flow/crypt/data_key.h"
#include "flow/object/append.h"
#include "flow/object/reuse.h"
#include "flow/object/upload_finished.h"
#include "flow/write/writer.h"
#include "flow/own/limits.h"

struct flow_extension {
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        struct flow_put_options options;
        struct flow_put *put; /* if the data is copied */
        /* Otherwise: */
        struct upload_record upload;
        struct flow_append append;
        struct content *old;
        bool writing; /* the append's piece has not ended */
};

struct copying {
        struct flow_put *put; /* these two may be null */
        sink_fn *see;
        void *arg;
};

static struct err *copy(void *copying, const void *p, size_t n)
{
        const struct copying *c = copying;
        if (c->see != NULL)
                TRY(c->see(c->arg, p, n));
        return c->put != NULL ? flow_put_write(c->put, p, n) : NULL;
}

static void remove_upload(struct flow_extension *x)
{
        if (x->upload.uploads != NULL)
                log_err(LOG_WARN, LOG_FOLDER, flow__upload_finished(&x->upload),
                        "the pieces of an append are left for the sweep");
        flow__upload_close(&x->upload);
        x->upload = (struct upload_record){ .node = NULL };
}

static bool begin_linked(struct flow_extension *x, const struct flow_object *old)
{
        if (old == NULL || old->content == NULL || old->meta.size < REUSE_MIN ||
            flow_key_exists(x->options.key))
                return false;
        AUTO_ERR struct err *e =
                flow__room_check(x->node, x->bucket, x->name, (uint64_t)x->options.size);
        if (e == NULL)
                e = flow__append_link(x->node, x->bucket, x->name, old, &x->upload, &x->append);
        if (e != NULL) {
                remove_upload(x);
                return false;
        }
        x->old = content_ref(old->content);
        x->writing = true;
        return true;
}

static struct err *begin(struct flow_extension *x, const struct flow_object *old, sink_fn *see,
                         void *arg)
{
        if (!begin_linked(x, old))
                TRY(flow_put_begin(x->node, x->bucket, x->name, &x->options, &x->put));
        if (old == NULL || (x->put == NULL && see == NULL))
                return NULL;
        const struct flow_source data = flow__source_of(old);
        return flow__source_each(&data, copy, &(struct copying){ x->put, see, arg });
}

struct err *flow_extension_begin(struct node *n, const struct bucket *b, struct str name,
                                 const struct flow_put_options *o, const struct flow_object *old,
                                 sink_fn *see, void *arg, struct flow_extension **ret)
{
        struct flow_extension *x = malloc(sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        *x = (struct flow_extension){ .node = n, .bucket = b, .name = name, .options = *o };
        struct err *e = begin(x, old, see, arg);
        x->options.key = NULL;
        if (e != NULL)
                flow_extension_abort(x);
        else
                *ret = x;
        return e;
}

struct err *flow_extension_write(struct flow_extension *x, const void *p, size_t n)
{
        return x->put != NULL ? flow_put_write(x->put, p, n) : flow_append_write(&x->append, p, n);
}

static struct err *commit_put(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        bool same;
        TRY(flow_put_set_custom(x->put, x->options.custom));
        struct flow_put *put = x->put;
        x->put = NULL;
        return flow_put_commit(put, a, ret, &same);
}

static struct err *read_both(void *sources, uint64_t offset, void *p, size_t n)
{
        const struct flow_source *old = sources, *added = old + 1;
        size_t first = offset < old->size ? (size_t)MIN((uint64_t)n, old->size - offset) : 0;
        TRY(flow__source_read(old, offset, p, first));
        return flow__source_read(added, offset + first - old->size, (char *)p + first, n - first);
}

static struct err *send_both(struct flow_extension *x, const struct flow_object *piece,
                             struct arena *a, struct obj_meta *ret)
{
        static const struct flow_reader_ops ops = { .read = read_both };
        struct flow_source sources[] = { flow__content_source(x->old), flow__source_of(piece) };
        const struct flow_source data = { .size = sources[0].size + sources[1].size,
                                          .reader = { &ops, sources } };
        const struct obj_key object = { x->bucket->bid, x->name };
        struct write_record r = { .cksum_type = x->bucket->props.checksum.type,
                                  .options = x->options };
        char cksum[CKSUM_HEX_MAX];
        if (!flow_can_resend(x->bucket, data.size))
                return err_new(ERR_UNAVAILABLE, "the bucket has changed: repeat the append");
        TRY(flow__source_cksum(&data, r.cksum_type, cksum));
        r.cksum = str_of(cksum);
        TRY(flow__writer_take_over(x->node, &object, &data, &r, a));
        *ret = r.meta;
        return NULL;
}

static struct err *copy_instead(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        struct flow_object piece;
        struct err *e = flow_open(x->node, x->upload.uploads, str_of(x->append.piece.name),
                                  FLOW_OPEN(.stored = true, .anywhere = true), a, &piece);
        TRY(err_recode(e, ERR_UNAVAILABLE, "cannot read the appended data: repeat the append"));
        e = send_both(x, &piece, a, ret);
        flow_object_close(&piece);
        return e;
}

static struct err *commit_linked(struct flow_extension *x, struct arena *a, struct obj_meta *ret)
{
        x->writing = false;
        struct err *e = flow_append_end(&x->append);
        if (err_code(e) == ERR_NOT_FOUND) /* that is the upload, which the client does not know */
                return err_recode(e, ERR_UNAVAILABLE, "the append was discarded: repeat it");
        TRY(e);
        e = flow__append_commit(x->node, x->bucket, x->name, str_of(x->append.handle), &x->options,
                                a, ret);
        if (err_code(e) != ERR_NOT_OWNER && err_code(e) != ERR_UNSUPPORTED)
                return e;
        err_free(e);
        return copy_instead(x, a, ret);
}

struct err *flow_extension_commit(struct flow_extension *x, struct str custom, struct arena *a,
                                  struct obj_meta *ret)
{
        x->options.custom = custom;
        x->options.has_custom = true;
        struct err *e = (x->put != NULL ? commit_put : commit_linked)(x, a, ret);
        flow_extension_abort(x);
        return e;
}

void flow_extension_abort(struct flow_extension *x)
{
        if (x == NULL)
                return;
        flow_put_abort(x->put);
        if (x->writing)
                flow_append_abort(&x->append);
        remove_upload(x);
        if (x->old != NULL)
                content_unref(x->old);
        free(x);
}
