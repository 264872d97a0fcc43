/* api/request/capacity.c: see capacity.h.
 *
 * The bytes that each target should store are computed from the sizes of the buckets, before and
 * after the change. The difference is compared with the room that the target reports. */
#include "api/request/capacity.h"

#include <stdio.h>

#include "meta/weights.h"
#include "net/rpc.h"
#include "os/clock.h"
#include "store/headroom.h"
#include "store/space.h"

#define CALL_NS (2 * NS_PER_SEC)
#define SHARE_MAX ((size_t)64 << 20)
#define SLICED_ABOVE (256 * 1024)
#define SHORTAGE_TEXT 256

/* By the number of targets per object: the bytes on a target that has a part of every object. */
struct load {
        double by_width[PLACEMENT_SPREAD_MAX + 1];
};
struct size {
        double bytes, objects;
};

/* ---- what the targets report ---- */

static const char *id_text(const struct bucket *b, char text[static 20])
{
        snprintf(text, 20, "%016llx", (unsigned long long)b->bid);
        return text;
}

json_t *capacity_share(struct node *n, const struct snapshot *s)
{
        json_t *owned = json_object();
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                struct store_held held;
                char id[20];
                store_held(n->store, b->bid, &held);
                if (held.bytes > 0)
                        json_object_set_new(owned, id_text(b, id),
                                            json_pack("[I, I]", (json_int_t)held.bytes,
                                                      (json_int_t)held.objects));
        }
        struct store_usage u;
        store_usage(n->store, &u);
        uint64_t room = store_room(n->store);
        room -= MIN(room, (u.used + u.avail) / 100 * STORE_HEADROOM_PCT);
        return json_pack("{s:I, s:I, s:o}", "room", (json_int_t)room, "used", (json_int_t)u.used,
                         "owned", owned);
}

static bool is_other_target(const struct snapshot *s, const struct cluster_member *m)
{
        return m->up && m->target[0] != '\0' && strcmp(m->id, s->member_id) != 0;
}

/* Ends the call. */
static json_t *take_share(struct rpc_fan *call)
{
        json_t *share = NULL;
        err_free(call->err != NULL ? call->err
                                   : json_parse(buf_str(&call->body), SHARE_MAX, &share));
        buf_fini(&call->body);
        return share;
}

static struct err *gather(struct node *n, const struct snapshot *s, json_t *shares)
{
        AUTO_FREE struct rpc_fan *calls = calloc((size_t)s->member_count + 1, sizeof(*calls));
        const struct rpc_request rq = { .method = "GET",
                                        .target = STR("/node/health"),
                                        .max = SHARE_MAX };
        size_t count = 0;
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->member_count; i++)
                if (is_other_target(s, &s->members[i]))
                        calls[count++] = (struct rpc_fan){ .peer = cluster_peer_of(&s->members[i]),
                                                           .rq = rq };
        if (count > 0)
                rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + CALL_NS);
        count = 0;
        for (unsigned i = 0; i < s->member_count; i++) {
                json_t *share = NULL;
                if (is_other_target(s, &s->members[i]))
                        share = take_share(&calls[count++]);
                else if (n->store != NULL && strcmp(s->members[i].id, s->member_id) == 0)
                        share = json_pack("{s:o}", "space", capacity_share(n, s));
                json_array_append_new(shares, share != NULL ? share : json_null());
        }
        return json_array_size(shares) == s->member_count ? NULL : err_static(ERR_NO_MEMORY);
}

static const json_t *reported(const json_t *shares, size_t member, const char *key)
{
        return json_object_get(json_object_get(json_array_get(shares, member), "space"), key);
}

static struct size size_of(const json_t *shares, const struct bucket *b)
{
        struct size size = { 0 };
        char id[20];
        id_text(b, id);
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *owned = json_object_get(reported(shares, i, "owned"), id);
                size.bytes += json_number_value(json_array_get(owned, 0));
                size.objects += json_number_value(json_array_get(owned, 1));
        }
        return size;
}

/* ---- the estimate ---- */

/* Small objects are stored as copies. The average size decides for the whole bucket. */
static void add_load(struct load *l, struct bucket_props p, struct size size)
{
        if (p.ec.enabled)
                bucket_redundancy_from_ec(&p);
        double limit = p.ec.enabled ? (double)p.ec.objsize_limit : SLICED_ABOVE;
        if (p.data_slices > 0 && size.bytes > size.objects * limit)
                l->by_width[bucket_width(&p)] += size.bytes / p.data_slices;
        else
                l->by_width[bucket_copies(&p)] +=
                        size.bytes * (p.mirror.enabled ? (double)p.mirror.copies : 1);
}

/* The sizes of buckets count shared files once for each copy and version. The data cannot be more than the disks
 * hold, so this reduces the load to that. Returns whether it did. */
static bool discount_shared(const struct snapshot *s, const json_t *shares, struct load *l)
{
        double counted = 0, used = 0;
        unsigned reports = 0;
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *bytes = reported(shares, i, "used");
                reports += bytes != NULL;
                used += json_number_value(bytes);
        }
        for (unsigned width = 1; width < ARRAY_LEN(l->by_width); width++)
                counted += l->by_width[width] * MIN(width, s->placement.n);
        if (reports < s->placement.n || snapshot_misses_target(s) || counted <= used)
                return false;
        for (unsigned width = 1; width < ARRAY_LEN(l->by_width); width++)
                l->by_width[width] *= used / counted;
        return true;
}

static struct load load_of_all(const struct snapshot *s, const json_t *shares)
{
        struct load l = { { 0 } };
        for (size_t i = 0; i < s->bucket_count; i++)
                add_load(&l, snapshot_bucket_at(s, i)->props,
                         size_of(shares, snapshot_bucket_at(s, i)));
        discount_shared(s, shares, &l);
        return l;
}

/* Adds `sign` times each target's bytes. */
static struct err *spread(const struct placement *p, const struct load *l, const bool *gone,
                          double sign, double *bytes)
{
        AUTO_FREE double *shares = calloc((size_t)p->n + 1, sizeof(*shares));
        for (unsigned width = 1; width < ARRAY_LEN(l->by_width); width++) {
                if (l->by_width[width] <= 0)
                        continue;
                if (shares == NULL ||
                    !weights_shares(p->weights, p->domains, gone, p->n, width, shares))
                        return err_static(ERR_NO_MEMORY);
                for (unsigned i = 0; i < p->n; i++)
                        bytes[i] += sign * shares[i] * l->by_width[width];
        }
        return NULL;
}

/* Describes the target that lacks the most. The text is empty if all have room. `next` has the same targets
 * as the current placement. */
static struct err *find_shortage(const struct snapshot *s, const json_t *shares,
                                 const struct load *before, const struct load *after,
                                 const struct placement *next, const bool *gone,
                                 char ret[static SHORTAGE_TEXT])
{
        const struct placement *p = &s->placement;
        AUTO_FREE double *growth = calloc((size_t)p->n + 1, sizeof(*growth));
        double worst = 1; /* less is a rounding error */
        ret[0] = '\0';
        if (growth == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(spread(next, after, gone, 1, growth));
        TRY(spread(p, before, NULL, -1, growth));
        for (unsigned i = 0; i < p->n; i++) {
                const struct cluster_member *m =
                        growth[i] > worst ? snapshot_member(s, str_of(p->ids[i])) : NULL;
                const json_t *room =
                        m != NULL ? reported(shares, (size_t)(m - s->members), "room") : NULL;
                char needs[32], has[32];
                if (room == NULL || growth[i] - json_number_value(room) <= worst)
                        continue;
                worst = growth[i] - json_number_value(room);
                snprintf(ret, SHORTAGE_TEXT,
                         "node %s would have to store about %s more, and has room for %s", m->id,
                         str_size_text((uint64_t)growth[i], needs),
                         str_size_text((uint64_t)json_integer_value(room), has));
        }
        return NULL;
}

/* ---- the checks ---- */

static bool stores_in_full(const struct bucket_props *p)
{
        return p->mirror.enabled || p->ec.enabled || p->data_slices > 0;
}

/* Whether objects that share files get their own. With chunks.single_disk, those on different disks do. */
static bool ends_sharing(const struct bucket_props *before, const struct bucket_props *after)
{
        return !stores_in_full(before) && (stores_in_full(after) || (after->chunks.single_disk &&
                                                                     !before->chunks.single_disk));
}

struct err *capacity_check_props(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 const struct bucket_props *after)
{
        const struct bucket_props *p = &b->props;
        if (p->redundancy == after->redundancy && p->data_slices == after->data_slices &&
            p->ec.enabled == after->ec.enabled && p->ec.objsize_limit == after->ec.objsize_limit &&
            p->mirror.enabled == after->mirror.enabled &&
            p->mirror.copies == after->mirror.copies && !ends_sharing(p, after))
                return NULL;
        AUTO_JSON json_t *shares = json_array();
        struct load old = { { 0 } }, new = { { 0 } };
        char shortage[SHORTAGE_TEXT], uri[192];
        TRY(gather(n, s, shares));
        add_load(&old, *p, size_of(shares, b));
        add_load(&new, *after, size_of(shares, b));
        bool unshares = ends_sharing(p, after) && discount_shared(s, shares, &old);
        TRY(find_shortage(s, shares, &old, &new, &s->placement, NULL, shortage));
        if (shortage[0] == '\0')
                return NULL;
        if (unshares)
                return err_new(ERR_NO_SPACE,
                               "%s may not fit if its copies and versions stop sharing files: %s; "
                               "free space, or skip this check with --force",
                               bck_text(&b->bck, uri), shortage);
        return err_new(
                ERR_NO_SPACE,
                "the new redundancy of %s does not fit: %s; delete objects, or add disks or nodes",
                bck_text(&b->bck, uri), shortage);
}

/* Describes the node that would overflow if all data moved to `next`; "" if there is none. */
static struct err *find_shortage_of_move(struct node *n, const struct snapshot *s,
                                         const struct placement *next, const bool *gone,
                                         char ret[static SHORTAGE_TEXT])
{
        AUTO_JSON json_t *shares = json_array();
        TRY(gather(n, s, shares));
        struct load all = load_of_all(s, shares);
        return find_shortage(s, shares, &all, &all, next, gone, ret);
}

struct err *capacity_check_leave(struct node *n, const struct snapshot *s, const bool *gone)
{
        char shortage[SHORTAGE_TEXT];
        TRY(find_shortage_of_move(n, s, &s->placement, gone, shortage));
        if (shortage[0] == '\0')
                return NULL;
        return err_new(ERR_NO_SPACE,
                       "the data does not fit on the remaining nodes: %s; delete objects, or add "
                       "disks or nodes",
                       shortage);
}

struct err *capacity_check_weights(struct node *n, const struct snapshot *s,
                                   const uint32_t *weights)
{
        struct placement next = s->placement;
        char shortage[SHORTAGE_TEXT];
        next.weights = weights_differ(weights, next.n) ? weights : NULL;
        TRY(find_shortage_of_move(n, s, &next, NULL, shortage));
        if (shortage[0] == '\0')
                return NULL;
        return err_new(ERR_NO_SPACE,
                       "the data does not fit with these weights: %s; give that node a lower "
                       "weight, or add disks to it",
                       shortage);
}

/* The nodes of a domain with one weight are alike. Two of them are tried, so that each is among the survivors once. */
static bool stands_for_domain(const struct placement *p, unsigned i)
{
        unsigned earlier = 0;
        for (unsigned k = 0; k < i; k++)
                earlier += (p->domains == NULL || p->domains[k] == p->domains[i]) &&
                           (p->weights == NULL || p->weights[k] == p->weights[i]);
        return earlier < 2;
}

struct err *capacity_warn(const struct snapshot *s, const json_t *shares, json_t *notes)
{
        const struct placement *p = &s->placement;
        AUTO_FREE bool *gone = calloc((size_t)p->n + 1, sizeof(*gone));
        struct load all = load_of_all(s, shares);
        char shortage[SHORTAGE_TEXT] = "";
        if (gone == NULL)
                return err_static(ERR_NO_MEMORY);
        all.by_width[1] = 0; /* nothing can repair these */
        for (unsigned i = 0; i < p->n && shortage[0] == '\0'; i++) {
                gone[i] = true;
                if (stands_for_domain(p, i))
                        TRY(find_shortage(s, shares, &all, &all, p, gone, shortage));
                gone[i] = false;
        }
        if (shortage[0] != '\0')
                json_array_append_new(notes,
                                      json_sprintf("the loss of a node could not be repaired: %s; "
                                                   "delete objects, or add disks or nodes",
                                                   shortage));
        return NULL;
}
