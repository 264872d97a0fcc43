/* flow/replica/sources.c: see sources.h. */
#include "flow/replica/sources.h"

#include "flow/own/ask.h"
#include "flow/replica/choice.h"
#include "flow/replica/specs.h"
#include "store/chunks.h"

#define LOOKUP_WAIT_NS (2 * NS_PER_SEC)
#define SOURCE_TRIES 8u
#define REPAIR_WAIT_NS (600 * NS_PER_SEC)

static bool is_other_target(const struct snapshot *s, const struct cluster_member *m)
{
        return m->target[0] != '\0' && !flow__is_self(s, m->target);
}

/* Finds the target's row of a version. The head is read twice, because the version may change places
 * between the calls. NOT_FOUND. */
static struct err *locate(struct node *n, const struct cluster_member *at, const struct parcel *row,
                          struct arena *a, struct parcel *ret)
{
        char memory[OBJECT_KEY_MAX];
        struct str name = object_name_of(row->name);
        const struct str keys[] = { name, object_version_key(name, row->meta.born, memory), name };
        for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
                TRY(flow__peer_record(n, at, row->bid, keys[i], 0, clock_mono_ns() + LOOKUP_WAIT_NS,
                                      a, ret));
                if (!ret->absent && flow__is_same_data(&ret->meta, &row->meta))
                        return NULL;
        }
        return err_static(ERR_NOT_FOUND);
}

static struct err *try_source(struct node *n, const struct cluster_member *at,
                              const struct parcel *row, use_source_fn *fn, void *arg)
{
        AUTO_ARENA struct arena a;
        struct parcel there, now;
        arena_init(&a, 4096, 0);
        TRY(locate(n, at, row, &a, &there));
        for (unsigned tries = 1;; tries++, there = now) {
                struct err *e = fn(arg, at, &there);
                if ((err_code(e) != ERR_CONFLICT && err_code(e) != ERR_NOT_FOUND) ||
                    tries == SOURCE_TRIES)
                        return e;
                AUTO_ERR struct err *gone = locate(n, at, row, &a, &now);
                if (gone != NULL || (str_eq(now.name, there.name) &&
                                     stamp_cmp(now.meta.stamp, there.meta.stamp) == 0))
                        return e;
                err_free(e); /* a write has changed the version's stamp or key, but not its data */
        }
}

struct err *flow__try_sources(struct node *n, const struct parcel *row, use_source_fn *fn,
                              void *arg)
{
        bool unreachable;
        return flow__search_sources(n, row, fn, arg, &unreachable);
}

struct err *flow__search_sources(struct node *n, const struct parcel *row, use_source_fn *fn,
                                 void *arg, bool *ret_unreachable)
{
        bool unreachable = false;
        *ret_unreachable = false;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, row->bid);
        AUTO_FREE bool *holds = calloc(s->member_count, sizeof(*holds));
        if (holds == NULL)
                return err_static(ERR_NO_MEMORY);
        if (b != NULL)
                flow__mark_holders(s, b, snapshot_digest(b, row->name), holds);
        for (unsigned i = 0; i < s->member_count; i++) /* it comes after the other holders */
                holds[i] = holds[i] && !flow__is_avoided(n, &s->members[i]);
        for (unsigned round = 0; round < 2; round++) {
                for (unsigned i = 0; i < s->member_count; i++) {
                        const struct cluster_member *m = &s->members[i];
                        unreachable |= !m->up && is_other_target(s, m);
                        if (holds[i] != (round == 0) || !m->up || !is_other_target(s, m))
                                continue;
                        struct err *e = try_source(n, m, row, fn, arg);
                        if (e == NULL || e->code == ERR_NO_SPACE)
                                return e;
                        unreachable |= e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT;
                        err_free(e);
                }
        }
        *ret_unreachable = unreachable && b != NULL && bucket_copies(&b->props) > 1;
        return err_new(ERR_UNAVAILABLE, "no target that responds has the data of this version");
}

static struct err *verify(struct node *node, const struct cluster_member *at,
                          const struct parcel *there)
{
        AUTO_ARENA struct arena a;
        struct parcel after;
        arena_init(&a, 4096, 0);
        AUTO_ERR struct err *e = flow__check_row(node, at, there->bid, there->name);
        TRY(locate(node, at, there, &a, &after));
        bool lacks = err_code(e) == ERR_CORRUPT || err_code(e) == ERR_NOT_FOUND;
        return lacks && str_eq(after.name, there->name) ? err_static(ERR_NOT_FOUND) : NULL;
}

bool flow__data_is_lost(struct node *n, const struct parcel *row)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct survey census;
        arena_init(&a, 4096, 0);
        const struct bucket *b = snapshot_bucket_by_id(s, row->bid);
        if (b == NULL || b->coding.id != 0) /* the old slices may still have the data */
                return false;
        AUTO_ERR struct err *unknown = flow__survey(n, s, b, &STR(""), 1, NULL, false, &a, &census);
        for (unsigned i = 0; i < s->member_count && unknown == NULL; i++) {
                const struct cluster_member *m = &s->members[i];
                const struct replica_report *r = flow__report_from(&census, 0, m->target);
                if (m->target[0] != '\0' && (r == NULL || r->disk_away))
                        return false;
                if (!is_other_target(s, m))
                        continue;
                struct parcel there;
                AUTO_ERR struct err *e = locate(n, m, row, &a, &there);
                if (e == NULL)
                        e = verify(n, m, &there);
                if (err_code(e) != ERR_NOT_FOUND)
                        return false;
        }
        return unknown == NULL;
}

bool flow__is_losing_copies(const struct snapshot *s, const struct bucket *b)
{
        unsigned now = MIN(bucket_copies(&b->props), s->placement.n);
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (MIN(bucket_copies_at(b, s->earlier[i].epoch), s->earlier[i].n) > now)
                        return true;
        return false;
}

static struct err *ask_repair(struct node *n, const struct snapshot *s,
                              const struct cluster_member *at, const struct parcel *there)
{
        const struct epoch_key q = { { there->bid, there->name }, s->placement.epoch };
        const struct rpc_request rq = { .idle_timeout_ns = REPAIR_WAIT_NS };
        return flow__peer_err(flow__call(n, at, RPC_ARGS(&flow__copy_repair_spec, &q), rq, NULL),
                              at->target);
}

struct err *flow__verify_holder(struct node *n, const struct snapshot *s,
                                const struct cluster_member *at, const struct parcel *row)
{
        AUTO_ARENA struct arena a;
        struct parcel there;
        arena_init(&a, 4096, 0);
        struct err *e = locate(n, at, row, &a, &there);
        if (err_code(e) == ERR_NOT_FOUND) { /* the version was deleted, or converted to slices */
                err_free(e);
                return NULL;
        }
        TRY(e);
        e = flow__check_row(n, at, there.bid, there.name);
        if (e == NULL)
                return NULL;
        err_free(e);
        TRY(ask_repair(n, s, at, &there));
        return flow__check_row(n, at, there.bid, there.name);
}

struct err *flow__verify_holders(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 struct str name)
{
        AUTO_ARENA struct arena a;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct name_state here;
        unsigned count = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, &a,
                             &here));
        for (const struct parcel *row = here.rows; row < here.rows + here.n; row++) {
                struct err *e = NULL;
                if (!flow__row_has_data(&row->meta) || row->meta.deferred)
                        continue;
                for (unsigned i = 0; i < count; i++)
                        e = err_first(e, flow__verify_holder(n, s, holders[i], row));
                if (e == NULL)
                        continue;
                AUTO_ERR struct err *own =
                        store_check(n->store, &(struct obj_key){ b->bid, row->name });
                /* An incomplete copy may have the chunks that the holders lack. */
                if (err_code(own) != ERR_CORRUPT ||
                    (row->meta.chunks > 0 &&
                     store_lacks_chunks(n->store, &(struct obj_key){ b->bid, row->name })))
                        return err_wrap(e, "verify the copies that stay");
                err_free(e);
        }
        return NULL;
}
