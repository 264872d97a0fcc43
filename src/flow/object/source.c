/* flow/object/source.c: writing bytes that lie here (a content, a file, memory, a relay) as an object of whoever owns its key.
 *
 * The owner may change while bytes are on their way; what was refused for that was not done, and is tried again. */
#include "flow/crypt/data_key.h"
#include "flow/object/reuse.h"
#include "flow/object/write.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "os/clock.h"

static struct err *to_put(void *put, const void *p, size_t n)
{
        return flow_put_write(put, p, n);
}

static struct err *write_bytes(struct node *n, const struct bucket *b, struct str name, const struct flow_put_options *o,
                               const struct flow_source *s, struct arena *a, struct obj_meta *ret)
{
        struct flow_put *put;
        bool noop;
        TRY(flow_put_begin(n, b, name, o, &put));
        flow_put_set_origin(put, s->origin);
        struct err *e = flow__source_each(s, to_put, put);
        if (e == NULL)
                return flow_put_commit(put, a, ret, &noop);
        flow_put_abort(put);
        return e;
}

struct err *flow__write_here(struct node *n, const struct bucket *b, struct str name, const struct flow_put_options *o,
                             const struct flow_source *s, struct flow_written *ret)
{
        AUTO_ARENA struct arena a;
        struct obj_meta done;
        bool reused;
        arena_init(&a, 512, 0);
        TRY(flow_put_reusing(n, b, name, o, s->origin, &a, &done, &reused));
        if (!reused)
                TRY(write_bytes(n, b, name, o, s, &a, &done));
        if (ret != NULL)
                *ret = (struct flow_written){ done.size, done.stamp };
        return NULL;
}

/* A forwarded write cannot express the other conditions. */
static bool can_forward(const struct obj_cond *c)
{
        return c->kind == COND_NONE || c->kind == COND_ABSENT || c->kind == COND_STAMP || c->kind == COND_CKSUM;
}

/* NOT_OWNER: it is ours by now, or the other does not think that it is his. */
static struct err *write_away(struct node *n, const struct bucket *b, struct str name,
                              const struct flow_put_options *o, const struct flow_source *s, struct flow_written *ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(n->cluster);
        uint64_t digest = snapshot_digest(b, name);
        if (snapshot_owns(snap, digest))
                return err_static(ERR_NOT_OWNER);
        if (!can_forward(&o->cond))
                return err_new(ERR_UNAVAILABLE, "the object now belongs to another target, which cannot check this write's condition: begin again");
        const struct cluster_node *owner = snapshot_owner_of(snap, digest);
        const struct cluster_member *m = owner != NULL ? snapshot_member(snap, str_of(owner->member)) : NULL;
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        TRY(flow__check_fence(n, snap));
        if (s->origin != NULL) { /* first without the bytes, which the owner may have */
                struct err *e = flow__peer_write(n, m, b, name, o, &(struct flow_source){ .origin = s->origin }, ret);
                if (err_code(e) != ERR_UNSUPPORTED)
                        return e;
                err_free(e);
        }
        return flow__peer_write(n, m, b, name, o, s, ret);
}

struct err *flow__write_anywhere(struct node *n, const struct bucket *b, struct str name,
                                 const struct flow_put_options *o, const struct flow_source *source,
                                 struct flow_written *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = flow__check_owner(n, b, name);
                bool away = e != NULL;
                err_free(e);
                e = away ? write_away(n, b, name, o, source, ret) :
                           flow__again_if_unstored(flow__write_here(n, b, name, o, source, ret));
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}
