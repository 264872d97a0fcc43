/* flow/list/list.c: listing and counting a bucket.
 *
 * A listing is a merge of the parts of all targets that may hold records: those of the current placement, and those
 * that are not clean yet under an earlier one. Of a cluster of one that is a scan of its own store. Each part is the
 * state of one moment, at which its target held a lease and knew of no newer epoch than the one asked for: so no owner
 * that is not asked can have changed anything before. When the epoch moves on meanwhile the listing goes on from where
 * it is under the new one. When a target that counts does not answer, the listing fails: it is never short.
 *
 * A directory is skipped, not walked: after "dir/" it goes on at the first name that does not begin with it. While
 * everything is settled each target folds by itself; else only the merged listing knows what is live below. Each
 * target then sends a directory's rows up to its first live one, which usually decides that.
 *
 * In a large cluster, a page continues with the rows that the listing's previous page has left (cursors.h). */
#include <stdio.h>

#include "base/hash.h"
#include "flow/crypt/plaintext.h"
#include "flow/list/cursors.h"
#include "flow/list/scoped.h"
#include "flow/own/alias.h"
#include "flow/own/begin.h"
#include "flow/own/damage.h"
#include "flow/replica/calls.h"
#include "flow/work.h"
#include "os/backoff.h"
#include "os/clock.h"

#define CONFLICT_WAIT_NS (20 * NS_PER_MS)
#define CONFLICT_MAX_NS (15 * NS_PER_SEC) /* without one entry; targets hear of an epoch in milliseconds, or are down */
#define CALL_TIMEOUT_NS (10 * NS_PER_SEC)
#define CURSOR_ENTRIES_MIN 100 /* a smaller first page is usually a probe, and has no second one */
#define SEEK_WANT 64 /* rows read behind a directory at first: the next one may be near */

/* ---- entries out of rows ---- */

static void set_from(struct lister *l, struct str name, bool dir)
{
        l->from_n = flow__list_behind(name, dir, l->from);
}

void flow__list_start(struct lister *l, const struct flow_list_options *o,
                 void (*visit)(void *arg, const struct flow_list_entry *e), void *arg)
{
        l->o = o;
        l->visit = visit;
        l->arg = arg;
        l->count = 0;
        l->stopped = false;
        l->only = NULL;
        l->replicated = NULL;
        l->uncovered = false;
        l->name = STR_NONE;
        l->owned_epoch = 0;
        l->owned_since_ns = 0;
        l->owned_in = NULL;
        struct str after = { o->start_after.p, MIN(o->start_after.n, (size_t)OBJECT_KEY_MAX) };
        l->from_n = MIN(o->prefix.n, sizeof(l->from));
        if (l->from_n)
                memcpy(l->from, o->prefix.p, l->from_n);
        if (after.n && str_cmp(after, o->prefix) >= 0)
                set_from(l, after, o->no_recursion && flow__list_dir_length(after, o->prefix.n) == after.n);
}

/* Undoes set_from() for the entry that ended the page. */
struct str flow__list_last(struct lister *l)
{
        ASSERT(l->stopped);
        if (l->from[l->from_n - 1] == '\0')
                return (struct str){ l->from, l->from_n - 1 };
        l->from[l->from_n - 1] = '/';
        return (struct str){ l->from, l->from_n };
}

static void emit(struct lister *l, const struct flow_list_entry *e)
{
        l->visit(l->arg, e);
        l->count++;
        l->stopped = l->count == l->o->page_size || (l->o->stop && l->o->stop(l->arg));
}

/* A page that ended at "dir/" goes on after it: the directory itself is not repeated. */
static void emit_dir(struct lister *l, struct str dir)
{
        if (!l->o->no_dirs && str_cmp(dir, l->o->start_after) > 0)
                emit(l, &(struct flow_list_entry){ .name = dir, .dir = true });
}

/* One row; returns whether the merge must be led behind the directory in which it lies. */
static bool take_row(struct lister *l, const struct list_row *row, const char *target)
{
        size_t dir = l->o->no_recursion ? flow__list_dir_length(row->name, l->o->prefix.n) : 0;
        bool fold = row->kind != LIST_DIR && dir > 0;
        struct str name = { row->name.p, fold ? dir : row->name.n };
        set_from(l, name, dir > 0);
        if (l->only && strcmp(l->only, target) != 0)
                return fold;
        if (dir > 0)
                emit_dir(l, name);
        else
                emit(l, &(struct flow_list_entry){ .name = name, .meta = &row->meta, .target = target,
                                                   .mountpath = row->place.path, .disk = row->place.disk });
        return fold;
}

struct err *flow__list_run(struct lister *l, struct list_merge *m)
{
        while (!l->stopped) {
                const struct list_row *row;
                const char *target;
                TRY(flow__list_merge_next(m, l->o->page_size - l->count, &row, &target));
                if (!row)
                        return NULL;
                if (l->replicated) {
                        if (str_cmp(row->name, (struct str){ l->from, l->from_n }) < 0)
                                continue;
                        if (!str_starts(row->name, l->o->prefix))
                                return NULL;
                        target = l->placement->ids[placement_owner(l->placement, snapshot_digest(l->replicated, row->name))];
                }
                if (l->owned_in && !snapshot_owns(l->owned_in, snapshot_digest(l->bucket, row->name)))
                        continue; /* some of its holders may have left it out */
                if (take_row(l, row, target) && !l->stopped)
                        TRY(flow__list_merge_seek(m, (struct str){ l->from, l->from_n }, SEEK_WANT));
        }
        return NULL;
}

/* ---- whom to ask ---- */

/* The targets whose records count, under one snapshot. */
struct parts {
        const char *doubtful[64]; /* targets that have lost a disk or records */
        unsigned ndoubtful;
        struct str name; /* not null: only its holders count */
        struct list_part part;
        bool local; /* this process is one of them */
        unsigned n; /* others */
        const struct cluster_member **members; /* heap; while they are chosen, each has the index that it has in the snapshot */
        bool skips_down; /* the bucket is replicated, and other holders stand in for targets that are down */
        struct list_remotes *cursor; /* left by the listing's previous page, and owned; may be null */
};

static struct err *add_target(struct parts *p, const struct snapshot *s, const char *id)
{
        const struct cluster_member *m = snapshot_member(s, str_of(id));
        if (m && strcmp(m->id, s->member_id) == 0) {
                p->local = true;
                return NULL;
        }
        if ((!m || !m->up) && p->skips_down)
                return NULL;
        if (!m || !m->up)
                return err_new(ERR_UNAVAILABLE, "cannot list: t[%s] is down, and may hold objects of the bucket", id);
        p->members[m - s->members] = m;
        return NULL;
}

/* Adds the targets of a placement that may have rows: all, or the holders of `name` unless that is null. */
static struct err *add_placement(struct parts *p, const struct snapshot *s, const struct placement *of, const struct bucket *b,
                                 struct str name)
{
        struct holders h = name.p ? flow__holders(of, b, snapshot_digest(b, name)) : (struct holders){ .n = of->n };
        for (unsigned k = 0; k < h.n; k++) {
                unsigned i = name.p ? h.at[k] : k;
                if (of == &s->placement || of->pending[i])
                        TRY(add_target(p, s, of->ids[i]));
        }
        return NULL;
}

static struct err *add_placements(struct parts *p, const struct snapshot *s, const struct bucket *b, struct str name)
{
        TRY(add_placement(p, s, &s->placement, b, name));
        for (unsigned k = 0; k < s->earlier_count; k++)
                if (placement_concerns(&s->earlier[k], b->bid))
                        TRY(add_placement(p, s, &s->earlier[k], b, name));
        return NULL;
}

/* The part of a key that is an object's name. */
static struct str up_to_version(struct str key)
{
        const char *nul = key.n > 0 ? memchr(key.p, '\0', key.n) : NULL;
        return nul ? (struct str){ key.p, (size_t)(nul - key.p) } : key;
}

/* A target that is up but silent may only be waiting for the epoch to open, so the survey is worth repeating. */
static bool all_have_responded(const struct snapshot *s, const struct bucket *b, struct str name, const struct survey *census)
{
        AUTO_FREE bool *asked = name.p ? calloc(s->member_count + 1, sizeof(*asked)) : NULL;
        unsigned others = 0;
        if (asked)
                flow__mark_holders(s, b, snapshot_digest(b, name), asked);
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                others += m->up && m->target[0] != '\0' && strcmp(m->id, s->member_id) != 0 && (!asked || asked[m - s->members]);
        return census->targets == others + 1;
}

/* As flow__uncovered(), for the keys that are placed like one name. The name's own revision says nothing about the others. */
static const char *missing_for(const struct snapshot *s, const struct bucket *b, struct str name, const struct survey *census)
{
        for (struct replica_report *r = census->reports; r < census->reports + census->targets; r++)
                *r = (struct replica_report){ .target = r->target, .doubtful = r->doubtful, .disk_away = r->disk_away };
        return flow__judge(s, b, snapshot_digest(b, name), census->reports, census->targets, 0).missing;
}

static struct err *check_witnesses(struct node *n, const struct snapshot *s, const struct bucket *b, struct lister *l,
                                   struct parts *p, bool *ret_doubtful)
{
        AUTO_ARENA struct arena a;
        struct survey census;
        arena_init(&a, 4096, 0);
        TRY(flow__survey(n, s, b, p->name.p ? &p->name : &STR(""), 1, NULL, false, &a, &census));
        const char *missing = s->placement.n == 0 ? "any"
                              : p->name.p         ? missing_for(s, b, p->name, &census)
                                                  : flow__uncovered(s, b, census.reports, census.targets);
        if (missing) {
                l->uncovered = all_have_responded(s, b, p->name, &census);
                return err_new(ERR_UNAVAILABLE, "cannot list: target %s, or one of its disks, is unavailable, "
                                                "and some objects may have no other copy", missing);
        }
        for (unsigned i = 0; i < census.targets && p->ndoubtful < ARRAY_LEN(p->doubtful); i++)
                if (census.reports[i].doubtful)
                        p->doubtful[p->ndoubtful++] = census.reports[i].target;
        *ret_doubtful = census.doubtful;
        return NULL;
}

/* Has all holders list all that they have, if every name has a witness among those that are up. */
static struct err *list_by_revision(struct node *n, const struct snapshot *s, const struct bucket *b, struct lister *l,
                                    struct parts *p, bool *ret_doubtful)
{
        const struct list_part *before = p->cursor ? flow__list_remotes_part(p->cursor) : NULL;
        if (before && before->revisions) /* the pages of a cursor are read like one long page, after one survey */
                *ret_doubtful = !before->strict;
        else
                TRY(check_witnesses(n, s, b, l, p, ret_doubtful));
        p->skips_down = true;
        l->replicated = b;
        l->placement = &s->placement;
        return NULL;
}

/* `retry`: an attempt before has failed, perhaps because a target has lost a disk. */
static struct err *choose_parts(struct node *n, const struct snapshot *s, const struct bucket *b, struct lister *l,
                                bool retry, struct parts *p)
{
        const struct flow_list_options *o = l->o;
        bool unsettled = false;
        for (unsigned k = 0; k < s->earlier_count; k++)
                unsettled |= placement_concerns(&s->earlier[k], b->bid);
        p->members = calloc(s->member_count + 1, sizeof(*p->members));
        if (!p->members)
                return err_static(ERR_NO_MEMORY);
        l->only = NULL;
        TRY(flow__check_usable(b));
        bool replicated = flow__is_replicated(s, b), doubtful = false;
        l->replicated = NULL;
        p->name = s->placement.n > 0 && !flow__needs_old_slices(s, b) ? l->name : STR_NONE; /* any target can have those */
        if (replicated && !o->local && (unsettled || retry)) {
                TRY(list_by_revision(n, s, b, l, p, &doubtful));
                unsettled = true;
        }
        if (o->local) {
                p->local = true;
        } else if (o->target && !unsettled) { /* nobody else has anything under these names */
                TRY(add_target(p, s, o->target));
        } else if (l->name.p && !unsettled && s->placement.n > 0) {
                TRY(add_target(p, s, s->placement.ids[placement_owner(&s->placement, snapshot_digest(b, l->name))]));
        } else {
                TRY(add_placements(p, s, b, p->name));
                l->only = o->target;
        }
        for (unsigned i = 0; i < s->member_count; i++)
                if (p->members[i])
                        p->members[p->n++] = p->members[i];
        if (!p->local && p->n == 0)
                return err_new(ERR_UNAVAILABLE, "cannot list: the cluster has no targets");
        if (p->local && !n->store)
                return err_new(ERR_UNAVAILABLE, "cannot list: this node is not a target");
        bool alone = p->local && p->n == 0;
        p->part = (struct list_part){ .bid = b->bid, .epoch = s->placement.epoch, .prefix = o->prefix, .full = o->full,
                                      .versions = o->versions, .all = unsettled && !alone, .dirs = o->no_recursion && (!unsettled || alone) };
        p->part.owned = replicated && !l->replicated;
        p->part.strict = replicated && !o->local && !doubtful;
        if (l->replicated) {
                p->part.revisions = true;
                p->part.all = true; /* even a target that is alone must see its placeholders */
                p->part.dirs = false;
                p->part.prefix = up_to_version(o->prefix);
        }
        bool filters = !p->part.dirs;
        l->owned_in = filters && l->owned_epoch != 0 && l->owned_epoch == s->placement.epoch && s->target ? s : NULL;
        l->bucket = b;
        p->part.owner = l->owned_in ? s->target->digest : 0;
        p->part.since_ns = l->owned_in && !flow__is_doubtful(n) ? l->owned_since_ns : 0;
        p->part.thin = filters && o->no_recursion && !o->versions && !l->owned_in;
        return NULL;
}

/* ---- one attempt ---- */

static struct str first_position(const struct lister *l, const struct parts *p)
{
        struct str from = { l->from, l->from_n };
        return p->part.revisions && p->part.versions ? up_to_version(from) : from;
}

static struct list_remote_options remote_options(const struct lister *l, const struct parts *p)
{
        return (struct list_remote_options){ .part = &p->part, .from = first_position(l, p), .want = l->o->page_size - l->count,
                                             .targets = p->n + p->local, .timeout_ns = CALL_TIMEOUT_NS };
}

static struct err *merge_parts(struct lister *l, const struct parts *p, struct list_source *local,
                               struct list_remotes *remotes)
{
        unsigned n = p->n + (local ? 1 : 0);
        AUTO_FREE struct list_source **src = calloc(n + 1, sizeof(struct list_source *));
        if (!src)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->n; i++) {
                src[i] = flow__list_remote(remotes, i);
                for (unsigned k = 0; k < p->ndoubtful; k++)
                        src[i]->doubtful |= strcmp(src[i]->target, p->doubtful[k]) == 0;
        }
        if (local)
                src[p->n] = local;
        struct list_merge m;
        flow__list_merge_init(&m, src, n);
        m.by_revision = p->part.revisions;
        if (p->cursor)
                TRY(flow__list_merge_seek(&m, first_position(l, p), l->o->page_size - l->count));
        return flow__list_run(l, &m);
}

/* Null: every page is read afresh. */
static struct list_cursors *cursors_of(const struct node *n, const struct lister *l)
{
        return l->o->listing != 0 && n->work != NULL ? n->work->cursors : NULL;
}

static bool leaves_cursor(const struct node *n, const struct lister *l, const struct parts *p)
{
        return cursors_of(n, l) && l->stopped && p->n + p->local >= FLOW_LISTING_TARGETS_MIN &&
               (p->cursor || l->count >= CURSOR_ENTRIES_MIN);
}

/* Takes over p->cursor. */
static struct err *list_parts(struct node *n, struct lister *l, const struct parts *p)
{
        const struct list_remote_options o = remote_options(l, p);
        struct str from = o.from;
        struct list_remotes *remotes = p->cursor;
        struct list_source *local = NULL;
        struct list_part own = p->part;
        struct err *e = NULL;
        int64_t start = clock_mono_ns();
        if (p->n && !remotes)
                e = flow__list_remotes_open(cluster_rpc(n->cluster), p->members, p->n, &o, &remotes);
        own.since_ns = 0; /* the owner's own scan finds the names that have moved during the walk */
        if (!e && p->local)
                e = flow__list_local_open(n, &own, from, &local);
        if (!e)
                e = merge_parts(l, p, local, remotes);
        if (p->local)
                flow__list_count(n, p->part.bid, e, start);
        flow__list_local_close(local);
        if (!e && leaves_cursor(n, l, p))
                flow__list_cursors_put(cursors_of(n, l), l->o->listing, remotes);
        else
                flow__list_remotes_close(remotes);
        return e;
}

/* False: the listing has no cursor that fits, and *ret stays as it is. */
static bool resume_parts(struct node *n, const struct snapshot *s, const struct bucket *b, struct lister *l, struct parts *ret)
{
        struct list_cursors *cursors = cursors_of(n, l);
        if (cursors && !l->o->continues) /* a client may use an ID again */
                flow__list_cursors_drop(cursors, l->o->listing);
        struct parts p = { .cursor = cursors ? flow__list_cursors_take(cursors, l->o->listing) : NULL };
        if (!p.cursor || flow__list_remotes_part(p.cursor)->epoch != s->placement.epoch) {
                flow__list_remotes_close(p.cursor);
                return false;
        }
        AUTO_ERR struct err *e = choose_parts(n, s, b, l, false, &p);
        const struct list_remote_options o = remote_options(l, &p);
        if (!e && flow__list_remotes_resume(p.cursor, p.members, p.n, &o)) {
                *ret = p;
                return true;
        }
        flow__list_remotes_close(p.cursor);
        free(p.members);
        l->uncovered = false;
        return false;
}

/* CONFLICT: try again. In a replicated bucket that includes waiting for a target to be declared down. */
static struct err *attempt(struct node *n, const struct bucket *b, struct lister *l, bool retry)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct parts p = { .n = 0 };
        b = flow__bucket_now(s, b);
        struct err *e = !retry && resume_parts(n, s, b, l, &p) ? NULL : choose_parts(n, s, b, l, retry, &p);
        if (!e)
                e = list_parts(n, l, &p);
        free(p.members);
        if (!flow__is_replicated(s, b) || l->uncovered)
                return e;
        if (flow__is_damage(e)) /* that disk is about to be taken out of service */
                e = err_recode(e, ERR_UNAVAILABLE, "a disk is failing");
        return flow__await_failover(e);
}

/* Under the next epoch, when the one of the last attempt has ended; the position stays. */
static struct err *list_all(struct node *n, const struct bucket *b, struct lister *l)
{
        struct backoff pause = { .first_ns = CONFLICT_WAIT_NS };
        for (bool retry = false;; retry = true) {
                size_t before = l->count;
                struct err *e = attempt(n, b, l, retry);
                if (err_code(e) != ERR_CONFLICT)
                        return e;
                if (!retry || l->count > before)
                        pause.deadline_ns = clock_mono_ns() + CONFLICT_MAX_NS;
                if (!backoff_retry(&pause, &e))
                        return err_recode(e, ERR_UNAVAILABLE, "cannot list");
        }
}

static bool asks_the_cloud(const struct bucket *b, const struct flow_list_options *o)
{
        return bck_is_remote(&b->bck) && (!o->present || o->diff) && !o->local && o->target == NULL;
}

static struct err *list_page(struct node *n, const struct bucket *b, struct lister *l, struct arena *a, bool *ret_more,
                             struct str *ret_last)
{
        TRY(list_all(n, b, l));
        *ret_more = l->stopped;
        *ret_last = l->stopped ? str_arena(a, flow__list_last(l)) : STR_NONE;
        return NULL;
}

struct err *flow__list_unaliased(struct node *n, const struct bucket *b, const struct flow_list_options *o,
                                 void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more,
                                 struct str *ret_last)
{
        struct lister l;
        flow__list_start(&l, o, visit, arg);
        return list_page(n, b, &l, a, ret_more, ret_last);
}

struct err *flow_list_name(struct node *n, const struct bucket *b, struct str name, const struct flow_list_options *o,
                           void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more,
                           struct str *ret_last)
{
        struct lister l;
        ASSERT(o->page_size > 0 && o->listing == 0 && !o->target);
        if (name.n == 0 || bck_is_hub(&b->bck) || asks_the_cloud(b, o))
                return flow_list(n, b, o, visit, arg, a, ret_more, ret_last);
        flow__list_start(&l, o, visit, arg);
        l.name = name;
        return list_page(n, b, &l, a, ret_more, ret_last);
}

struct err *flow_list_owned(struct node *n, const struct snapshot *s, const struct bucket *b,
                            int64_t since_ns, const struct flow_list_options *o,
                            void (*visit)(void *arg, const struct flow_list_entry *e), void *arg,
                            struct arena *a, bool *ret_more, struct str *ret_last)
{
        struct flow_list_options page = *o;
        struct lister l;
        ASSERT(o->page_size > 0 && o->listing == 0 && !o->target);
        if (bck_is_hub(&b->bck) || asks_the_cloud(b, o))
                return flow_list(n, b, o, visit, arg, a, ret_more, ret_last);
        page.listing = hash_mix((uint64_t)since_ns ^ b->bid) | 1;
        page.continues = o->start_after.n > 0;
        flow__list_start(&l, &page, visit, arg);
        l.owned_since_ns = since_ns;
        l.owned_epoch = s->placement.epoch;
        return list_page(n, b, &l, a, ret_more, ret_last);
}

struct err *flow_list(struct node *n, const struct bucket *b, const struct flow_list_options *o,
                      void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a,
                      bool *ret_more, struct str *ret_last)
{
        ASSERT(o->page_size > 0);
        if (bck_is_hub(&b->bck) && !o->local)
                return flow__aliases(n)->list(n, b, o, true, visit, arg, a, ret_more, ret_last);
        if (asks_the_cloud(b, o))
                return flow__cloud_list(n, b, o, visit, arg, a, ret_more, ret_last);
        return flow__list_unaliased(n, b, o, visit, arg, a, ret_more, ret_last);
}

/* ---- counting ---- */

static void count_object(struct flow_summary *sum, uint64_t size)
{
        sum->objects++;
        sum->bytes += size;
        sum->min_size = MIN(sum->min_size, size);
        sum->max_size = MAX(sum->max_size, size);
}

static void count_entry(void *arg, const struct flow_list_entry *e)
{
        count_object(arg, flow_plain_size(e->meta));
}

struct share {
        const struct snapshot *snap; /* null: all names */
        const struct bucket *bucket;
        struct flow_summary *sum;
};

static void count_if_owned(void *arg, const struct flow_list_entry *e)
{
        const struct share *x = arg;
        if (x->snap == NULL || snapshot_owns(x->snap, snapshot_digest(x->bucket, e->name)))
                count_entry(x->sum, e);
}

struct err *flow_summary_by_list(struct node *n, const struct bucket *b, struct str prefix, const struct snapshot *owned_in,
                                 bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                                 struct flow_summary *ret)
{
        AUTO_BUF struct buf position = BUF_INIT;
        struct flow_summary sum = { .min_size = UINT64_MAX };
        int64_t began_ns = clock_mono_ns();
        for (bool more = true; more;) {
                AUTO_ARENA struct arena a;
                struct flow_list_options o = { .prefix = prefix, .start_after = buf_str(&position), .page_size = 4096 };
                struct str last;
                arena_init(&a, 0, 0);
                struct share share = { owned_in, b, &sum };
                TRY(owned_in ? flow_list_owned(n, owned_in, b, began_ns, &o, count_if_owned, &share,
                                               &a, &more, &last)
                             : flow_list(n, b, &o, count_if_owned, &share, &a, &more, &last));
                buf_clear(&position);
                buf_adds(&position, last);
                TRY(buf_err(&position));
                if (go_on != NULL && !go_on(arg, &sum))
                        return err_static(ERR_CANCELLED);
        }
        if (sum.objects == 0)
                sum.min_size = 0;
        *ret = sum;
        return NULL;
}

/* A revision's files are known only by its tree, so one target counts them all. */
static struct err *count_aliases(struct node *n, const struct snapshot *s, const struct bucket *b, struct str prefix, struct flow_summary *ret)
{
        AUTO_ARENA struct arena a;
        struct flow_list_options o = { .prefix = prefix, .page_size = SIZE_MAX, .present = true };
        struct flow_summary sum = { .min_size = UINT64_MAX };
        struct str last;
        bool more;
        arena_init(&a, 0, 0);
        if (snapshot_owns(s, snapshot_digest(b, prefix)))
                TRY(flow_list(n, b, &o, count_entry, &sum, &a, &more, &last));
        if (sum.objects == 0)
                sum.min_size = 0;
        *ret = sum;
        return NULL;
}

struct err *flow_summary(struct node *n, const struct bucket *b, struct str prefix,
                         bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                         struct flow_summary *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool replicated = flow__is_replicated(s, b);
        char stored[sizeof(HUB_FILES) + OBJECT_NAME_MAX];
        struct scan *scan;
        if (bck_is_hub(&b->bck) && !hub_prefix_is_whole(prefix))
                return count_aliases(n, s, b, prefix, ret);
        if (bck_is_hub(&b->bck)) { /* files are stored by repository */
                snprintf(stored, sizeof(stored), HUB_FILES STR_FMT, STR_ARG(prefix));
                prefix = str_of(stored);
        }
        TRY(store_scan_open(n->store, b->bid, prefix, STR_NONE, &scan));
        struct flow_summary sum = { .min_size = UINT64_MAX };
        struct str name;
        struct obj_meta meta;
        bool stopped = false;
        while (!stopped && store_scan_next(scan, false, &name, &meta)) {
                if (replicated && !snapshot_owns(s, snapshot_digest(b, name)))
                        continue;
                count_object(&sum, flow_plain_size(&meta));
                if (go_on != NULL && sum.objects % 4096 == 0)
                        stopped = !go_on(arg, &sum);
        }
        TRY(store_scan_close(scan));
        if (stopped)
                return err_static(ERR_CANCELLED);
        if (sum.objects == 0)
                sum.min_size = 0;
        *ret = sum;
        return NULL;
}
