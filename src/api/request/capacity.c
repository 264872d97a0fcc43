/* api/request/capacity.c: see capacity.h.
 *
 * The bytes that each target should store are computed from the sizes of the buckets, before and
 * after the change. The difference is compared with the room that the target reports.
 * The usable space is the reverse: the bytes of new objects with which a target's room is used up. */
#include "api/request/capacity.h"

#include <stdio.h>

#include "flow/own/limits.h"
#include "meta/weights.h"
#include "net/rpc.h"
#include "os/clock.h"
#include "os/machine.h"
#include "store/headroom.h"
#include "store/space.h"

#define CALL_NS (2 * NS_PER_SEC)
#define SHARE_MAX ((size_t)64 << 20)
#define SLICED_ABOVE (256 * 1024)
#define SHORTAGE_TEXT 256
#define OVERHEAD 1.03 /* metadata and partly used blocks: 1.01 for copies of 1 MiB, 1.04 for 4+2 */
#define UNLIMITED 0x1p62 /* bytes; larger figures are cut to this */

/* By the number of targets per object: the bytes on a target that has a part of every object. */
struct load {
        double by_width[PLACEMENT_SPREAD_MAX + 1];
};
struct size {
        double bytes, objects;
};

/* ---- what the targets report ---- */

static const char *id_text(uint64_t bid, char text[static 20])
{
        snprintf(text, 20, "%016llx", (unsigned long long)bid);
        return text;
}

/* A text that is equal on targets which use the same file systems. Null if that cannot be known. */
static json_t *name_of_disks(const struct store_forecast *f)
{
        AUTO_JSON json_t *boot = machine_boot_id();
        if (json_string_length(boot) == 0)
                return NULL;
        return json_sprintf("%s/%016llx", json_string_value(boot),
                            (unsigned long long)f->file_systems);
}

json_t *capacity_share(struct node *n, const struct snapshot *s, bool measure)
{
        json_t *owned = json_object();
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                struct store_held held;
                char id[20];
                store_held(n->store, b->bid, &held);
                if (held.bytes > 0)
                        json_object_set_new(owned, id_text(b->bid, id),
                                            json_pack("[I, I]", (json_int_t)held.bytes,
                                                      (json_int_t)held.objects));
        }
        struct store_forecast f = store_forecast(n->store, measure);
        struct store_usage u;
        store_usage(n->store, &u);
        uint64_t room = f.room - MIN(f.room, (u.used + u.avail) / 100 * STORE_HEADROOM_PCT);
        return json_pack("{s:I, s:I, s:o, s:I, s:I, s:o*}", "room", (json_int_t)room, "used",
                         (json_int_t)u.used, "owned", owned, "usable", (json_int_t)f.room,
                         "below_high", (json_int_t)f.room_below_high, "disks", name_of_disks(&f));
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
                                        .target = STR("/node/health?measure=1"),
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
                        share = json_pack("{s:o}", "space", capacity_share(n, s, true));
                json_array_append_new(shares, share != NULL ? share : json_null());
        }
        return json_array_size(shares) == s->member_count ? NULL : err_static(ERR_NO_MEMORY);
}

static const json_t *reported(const json_t *shares, size_t member, const char *key)
{
        return json_object_get(json_object_get(json_array_get(shares, member), "space"), key);
}

static struct size size_of(const json_t *shares, uint64_t bid)
{
        struct size size = { 0 };
        char id[20];
        id_text(bid, id);
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *owned = json_object_get(reported(shares, i, "owned"), id);
                size.bytes += json_number_value(json_array_get(owned, 0));
                size.objects += json_number_value(json_array_get(owned, 1));
        }
        return size;
}

/* ---- the estimate ---- */

static struct bucket_props with_real_redundancy(struct bucket_props p)
{
        if (p.ec.enabled)
                bucket_redundancy_from_ec(&p);
        return p;
}

/* Small objects are stored as copies. The average size decides for the whole bucket. */
static void add_load(struct load *l, struct bucket_props p, struct size size)
{
        p = with_real_redundancy(p);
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
                         size_of(shares, snapshot_bucket_at(s, i)->bid));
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

/* ---- the usable space ---- */

/* Bytes of new objects, judged by the targets that have reported. */
struct usable {
        double bytes, below_high;
        bool any, all; /* targets have reported */
};

/* Each target's bytes for one byte of large objects, indexed like the placement. */
static struct err *cost_per_target(const struct placement *p, struct bucket_props props,
                                   double *ret)
{
        struct load l = { { 0 } };
        unsigned parity = bucket_copies(&props) - 1;
        /* A cluster that lacks targets writes fewer data slices, or copies. */
        if (props.data_slices > 0 && bucket_width(&props) > p->n)
                props.data_slices = p->n >= parity + 2 ? p->n - parity : 0;
        add_load(&l, props, (struct size){ .bytes = OVERHEAD, .objects = 0 });
        return p->n > 0 ? spread(p, &l, NULL, 1, ret) : NULL;
}

static const json_t *space_of_target(const struct snapshot *s, const json_t *shares, unsigned i)
{
        const struct cluster_member *m = snapshot_member(s, str_of(s->placement.ids[i]));
        return m != NULL
                       ? json_object_get(json_array_get(shares, (size_t)(m - s->members)), "space")
                       : NULL;
}

static struct err *find_usable(const struct snapshot *s, const json_t *shares,
                               const struct bucket_props *props, struct usable *ret)
{
        AUTO_FREE double *cost = calloc((size_t)s->placement.n + 1, sizeof(*cost));
        AUTO_JSON json_t *cost_by_disks = json_object();
        struct usable u = { UNLIMITED, UNLIMITED, .all = !snapshot_misses_target(s) };
        if (cost == NULL || cost_by_disks == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cost_per_target(&s->placement, *props, cost));
        for (unsigned i = 0; i < s->placement.n; i++) {
                const json_t *space = space_of_target(s, shares, i);
                const json_t *room = json_object_get(space, "usable");
                const char *disks = json_string_value(json_object_get(space, "disks"));
                u.all = u.all && room != NULL;
                if (room == NULL || cost[i] <= 0)
                        continue;
                /* Targets on the same disks fill them together. The last of them has the sum. */
                if (disks != NULL) {
                        cost[i] += json_number_value(json_object_get(cost_by_disks, disks));
                        if (json_object_set_new(cost_by_disks, disks, json_real(cost[i])) != 0)
                                return err_static(ERR_NO_MEMORY);
                }
                double below_high = json_number_value(json_object_get(space, "below_high"));
                u.bytes = MIN(u.bytes, json_number_value(room) / cost[i]);
                u.below_high = MIN(u.below_high, below_high / cost[i]);
                u.any = true;
        }
        u.all = u.all && u.any;
        *ret = u;
        return NULL;
}

static json_t *figure(bool known, double value)
{
        return known ? json_integer((json_int_t)value) : json_null();
}

/* The members of a row that name its redundancy. */
static json_t *new_row(struct bucket_props props)
{
        char text[24];
        props = with_real_redundancy(props);
        return json_pack("{s:s, s:I}", "redundancy", bucket_redundancy_text(&props, text), "mirror",
                         (json_int_t)(props.mirror.enabled ? props.mirror.copies : 1));
}

static void set_figures(json_t *row, const struct usable *u)
{
        json_object_set_new(row, "bytes", figure(u->all, u->bytes));
        json_object_set_new(row, "bytes_below_highwm", figure(u->all, u->below_high));
}

/* Adds a row, unless `rows` has that redundancy. `seen` has the rows without their figures. */
static struct err *add_row(const struct snapshot *s, const json_t *shares,
                           const struct bucket_props *props, json_t *seen, json_t *rows)
{
        AUTO_JSON json_t *row = new_row(*props);
        struct usable u;
        for (size_t i = 0; i < json_array_size(seen); i++)
                if (json_equal(json_array_get(seen, i), row))
                        return NULL;
        TRY(find_usable(s, shares, props, &u));
        if (json_array_append_new(seen, json_copy(row)) != 0 || json_array_append(rows, row) != 0)
                return err_static(ERR_NO_MEMORY);
        set_figures(row, &u);
        return NULL;
}

struct err *capacity_usable(const struct snapshot *s, const json_t *shares, json_t **ret)
{
        AUTO_JSON json_t *rows = json_array(), *seen = json_array();
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (!bck_is_system(&b->bck) && !bck_is_removed(&b->bck))
                        TRY(add_row(s, shares, &b->props, seen, rows));
        }
        if (json_array_size(rows) == 0) {
                struct bucket_props usual = { .redundancy = (unsigned)config_int(
                                                      s->config, "redundancy.copies") };
                (void)bucket_slices_parse(
                        str_of(config_str_at(s->config, CONFIG_O_REDUNDANCY_ERASURE_CODING)),
                        &usual);
                TRY(add_row(s, shares, &usual, seen, rows));
        }
        *ret = json_incref(rows);
        return NULL;
}

static struct flow_amount stored_of(const void *shares, uint64_t bid)
{
        struct size size = size_of(shares, bid);
        return (struct flow_amount){ (uint64_t)size.bytes, (uint64_t)size.objects };
}

struct err *capacity_usable_of(struct node *n, const struct snapshot *s, const struct bucket *b,
                               json_t **ret)
{
        AUTO_JSON json_t *shares = json_array(), *row = new_row(b->props);
        struct flow_amount quota;
        struct usable u;
        if (row == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(gather(n, s, shares));
        TRY(find_usable(s, shares, &b->props, &u));
        TRY(flow_quota_left(n, b->bid, stored_of, shares, &quota));
        bool has_quota = quota.bytes != UINT64_MAX;
        json_object_set_new(row, "limited_by_quota",
                            json_boolean(has_quota && (double)quota.bytes < u.bytes));
        u.bytes = MIN(u.bytes, (double)quota.bytes);
        u.below_high = MIN(u.below_high, (double)quota.bytes);
        set_figures(row, &u);
        json_object_set_new(row, "reported_bytes_below_highwm",
                            figure(u.any || has_quota, u.below_high));
        json_object_set_new(
                row, "objects",
                figure(quota.objects != UINT64_MAX, MIN((double)quota.objects, UNLIMITED)));
        *ret = json_incref(row);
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
        add_load(&old, *p, size_of(shares, b->bid));
        add_load(&new, *after, size_of(shares, b->bid));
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
