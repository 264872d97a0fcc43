/* flow/repair/count.c: see count.h. */
#include "flow/repair/count.h"

#include "flow/layout/calls.h"
#include "flow/own/begin.h"
#include "flow/repair/findings.h"
#include "flow/repair/readable.h"
#include "flow/repair/walk.h"
#include "flow/replica/mend.h"
#include "flow/replica/sync.h"
#include "flow/work.h"

#define RECENT_NS (5 * NS_PER_SEC)
#define NOT_COUNTED UINT32_MAX
#define INCOMPLETE (UINT32_MAX - 1) /* no copy has all data, but together they may */

struct counting {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        const char *without;
        int64_t deadline;
        replica_count_fn *fn;
        void *arg;
        uint64_t covered; /* see struct census */
        int64_t asked_ns; /* the cluster's time when the batch's holders were asked */
};

static bool is_sound_holder(const struct counting *c, struct str name,
                            const struct replica_report *r)
{
        return !r->doubtful && !r->placeholder &&
               flow__holds(&c->snap->placement, c->bucket, snapshot_digest(c->bucket, name),
                           r->target);
}

/* Whether a target that is down, or the one to be ignored, may have a newer revision than all others. */
static bool may_be_outdated(const struct counting *c, struct str name,
                            const struct replica_report *reports, unsigned n,
                            struct replica_report *scratch)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < n; i++)
                if (!flow_is_listed(c->without, reports[i].target))
                        scratch[kept++] = reports[i];
        /* A target may stop only if listings continue too, and they ignore which disk a target has lost. */
        for (unsigned i = 0; i < kept && c->without != NULL; i++)
                if (scratch[i].spared)
                        scratch[i].doubtful = scratch[i].disk_away = true;
        return flow__judge(c->snap, c->bucket, snapshot_digest(c->bucket, name), scratch, kept, 0)
                       .missing != NULL;
}

/* The digest of the older versions that most copies of this node's revision have. */
static uint64_t usual_rows(const struct replica_report *reports, unsigned n)
{
        uint64_t rows = 0;
        unsigned lead = 0;
        for (unsigned i = 0; i < n; i++) {
                if (revision_cmp(reports[i].revision, reports[0].revision) != 0)
                        continue;
                if (lead == 0)
                        rows = reports[i].rows;
                lead = rows == reports[i].rows ? lead + 1 : lead - 1;
        }
        return rows;
}

/* Of two targets with the same revision, whether `a` counts the name rather than `b`. The owner comes first, because it
 * also counts the name as unchecked if its time runs out. */
static bool counts_first(const struct counting *c, struct str name, const char *a, const char *b)
{
        const struct placement *p = &c->snap->placement;
        int order = strcmp(a, b);
        if (order == 0 || p->n == 0)
                return order < 0;
        const char *owner = p->ids[placement_owner(p, snapshot_digest(c->bucket, name))];
        return strcmp(a, owner) == 0 || (strcmp(b, owner) != 0 && order < 0);
}

/* One of the targets with the highest revision counts the name. Returns its
 * copies, NOT_COUNTED, or INCOMPLETE. */
static unsigned count_name(const struct counting *c, struct str name,
                           const struct replica_report *reports, unsigned n,
                           struct replica_report *scratch)
{
        const struct replica_report *own = &reports[0];
        uint64_t rows = usual_rows(reports, n);
        unsigned copies = 0;
        bool lost = false;
        if (own->tombstone || own->revision.stamp.hlc == 0)
                return NOT_COUNTED;
        /* The targets are read one after the other, so a write in progress looks like a missing copy. */
        bool being_written = own->revision.epoch == c->snap->placement.epoch &&
                             c->asked_ns - (int64_t)own->revision.stamp.hlc < RECENT_NS;
        for (unsigned i = 0; i < n; i++) {
                int order = revision_cmp(reports[i].revision, own->revision);
                if (order > 0 ||
                    (order == 0 && counts_first(c, name, reports[i].target, own->target)))
                        return NOT_COUNTED;
                lost |= order == 0 && reports[i].lost;
                if (!flow_is_listed(c->without, reports[i].target))
                        copies += !reports[i].deferred &&
                                  ((order == 0 && reports[i].rows == rows) ||
                                   (being_written && is_sound_holder(c, name, &reports[i])));
        }
        if ((lost && c->without == NULL) || may_be_outdated(c, name, reports, n, scratch))
                return 0;
        return copies == 0 && c->without == NULL ? INCOMPLETE : copies;
}

static unsigned count_found(const struct counting *c, const struct slice_survey *survey, unsigned i)
{
        unsigned char *found = flow__slices_found(survey, i);
        for (unsigned k = 0; c->without != NULL && k < c->snap->member_count; k++)
                if (found[k] != 0 && flow_is_listed(c->without, c->snap->members[k].target))
                        found[k] = 0;
        return flow__slices_distinct(c->snap, found, NULL);
}

/* For layouts with fewer than D slices in their placements. Slices on targets in maintenance add no safety, but readers use them. */
static struct err *search_everywhere(const struct counting *c, const struct layout_ref *refs,
                                     unsigned *const *copies, unsigned count)
{
        AUTO_ARENA struct arena a;
        struct slice_survey everywhere;
        arena_init(&a, 4096, 0);
        TRY(flow__slice_survey(c->node, c->snap, c->bucket, refs, count, SURVEY_ALL, &a,
                               &everywhere));
        for (unsigned i = 0; i < count; i++) {
                unsigned data = layout_data(refs[i].layout);
                bool readable = count_found(c, &everywhere, i) >= data;
                if (!readable && *copies[i] > 0 && c->without == NULL &&
                    flow__slices_distinct(c->snap,
                                          &everywhere.has_some[(size_t)i * everywhere.members],
                                          NULL) >= data)
                        TRY(flow__slices_are_readable(c->node, c->bucket, &refs[i], c->deadline,
                                                      &readable));
                *copies[i] = MIN(*copies[i], (unsigned)readable);
        }
        return NULL;
}

/* D + k slices are as safe as k + 1 copies. */
static struct err *limit_by_slices(const struct counting *c, const struct slice_finding *findings,
                                   unsigned *const *copies, unsigned count)
{
        struct layout_ref refs[LAYOUT_REFS_MAX];
        unsigned *of[LAYOUT_REFS_MAX], few = 0;
        for (unsigned i = 0; i < count; i++) {
                unsigned slices = slices_in(findings[i].anywhere),
                         data = layout_data(findings[i].ref.layout);
                if (slices >= data) {
                        *copies[i] = MIN(*copies[i], slices - data + 1);
                        continue;
                }
                refs[few] = findings[i].ref;
                of[few++] = copies[i];
                if (few == LAYOUT_REFS_MAX)
                        TRY(search_everywhere(c, refs, of, few));
                few %= LAYOUT_REFS_MAX;
        }
        return few > 0 ? search_everywhere(c, refs, of, few) : NULL;
}

/* Counts the slices of the versions from the offset *at in batch->sliced on, as many as a batch may have. */
static struct err *count_slices(const struct counting *c, const struct walk_batch *batch,
                                size_t *at, unsigned *copies)
{
        size_t most = MIN((batch->sliced.n - *at) / sizeof(struct walk_layout),
                          (size_t)SCATTER_ITEMS_MAX);
        AUTO_FREE struct slice_finding *findings = calloc(most, sizeof(*findings));
        AUTO_FREE unsigned **of = calloc(most, sizeof(*of));
        AUTO_SCATTER struct scatter scatter;
        unsigned count = 0;
        TRY(flow__scatter_init(&scatter, c->snap));
        if (findings == NULL || of == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < most; i++, *at += sizeof(struct walk_layout)) {
                struct walk_layout version;
                memcpy(&version, batch->sliced.p + *at, sizeof(version));
                if (copies[version.name] == NOT_COUNTED)
                        continue;
                findings[count].ref =
                        (struct layout_ref){ batch->names[version.name].name, version.layout };
                flow__finding_add(&scatter, c->bucket, &findings[count], count);
                of[count++] = &copies[version.name];
        }
        TRY(flow__findings_ask(c->node, &scatter, c->bucket, c->without, findings, count));
        return limit_by_slices(c, findings, of, count);
}

static struct err *count_batch(void *arg, const struct walk_batch *batch)
{
        struct counting *c = arg;
        AUTO_FREE unsigned *copies = calloc(batch->n + 1, sizeof(*copies));
        AUTO_FREE struct replica_report *scratch =
                calloc(c->snap->member_count + 1, sizeof(*scratch));
        if (copies == NULL || scratch == NULL)
                return err_static(ERR_NO_MEMORY);
        c->asked_ns = cluster_time_ns(c->node->cluster) - (clock_mono_ns() - batch->asked_ns);
        for (unsigned i = 0; i < batch->n; i++) {
                const struct walk_name *name = &batch->names[i];
                bool readable;
                copies[i] = count_name(c, name->name, name->reports, name->targets, scratch);
                if (copies[i] != INCOMPLETE)
                        continue;
                TRY(flow__copies_are_readable(c->node, c->bucket, name->name, c->deadline,
                                              &readable));
                copies[i] = readable;
        }
        for (size_t at = 0; at < batch->sliced.n;)
                TRY(count_slices(c, batch, &at, copies));
        unsigned wanted = flow_replicas_wanted(c->snap, c->bucket);
        for (unsigned i = 0; i < batch->n && c->without == NULL; i++)
                if (copies[i] > 0 && copies[i] < wanted)
                        flow__repair_soon(c->node, c->snap, c->bucket);
        for (unsigned i = 0; i < batch->n; i++)
                if (copies[i] != NOT_COUNTED)
                        c->fn(c->arg, batch->names[i].name, copies[i]);
        c->covered += batch->held;
        bool in_time = clock_mono_ns() <= c->deadline && !flow_census_must_end(c->node);
        return batch->next.n == 0 || in_time ? NULL : err_static(ERR_TIMEOUT);
}

struct err *flow_replica_count(struct node *n, const struct snapshot *s, const struct bucket *b,
                               const char *without, int64_t deadline, replica_count_fn *fn,
                               void *arg)
{
        struct counting c = { n, s, b, without, deadline, fn, arg, 0, 0 };
        AUTO_BUF struct buf position = BUF_INIT;
        return flow__replica_walk_from(n, s, b, &position, deadline, count_batch, &c);
}

unsigned flow_replicas_wanted(const struct snapshot *s, const struct bucket *b)
{
        return MIN(bucket_copies(&b->props), flow__expected_targets(s));
}

struct err *flow_replica_missing(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 struct roll_call *roll, char ret_target[static NODE_ID_MAX + 1])
{
        TRY(flow__roll_call(n, s, b, roll));
        const char *missing = flow__uncovered(s, b, roll->reports, roll->targets);
        str_copy(ret_target, NODE_ID_MAX + 1, str_of(missing != NULL ? missing : ""));
        return NULL;
}

bool flow_replica_is_latest(struct node *n, const struct snapshot *s, const struct bucket *b,
                            struct str name, struct stamp head)
{
        AUTO_ARENA struct arena a;
        const struct cluster_member *elsewhere = NULL;
        struct obj_meta now;
        arena_init(&a, 512, 0);
        AUTO_ERR struct err *e =
                flow__replica_take_over(n, s, b, name, clock_mono_ns() + FLOW_WAIT_NS, &elsewhere);
        if (e == NULL)
                e = flow__local_row(n, b->bid, name, &a, &now);
        return e == NULL && elsewhere == NULL && !now.unconfirmed &&
               stamp_cmp(now.stamp, head) == 0;
}

bool flow_is_at_owners(struct node *n, const struct snapshot *s, uint64_t bid)
{
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        char missing[NODE_ID_MAX + 1];
        bool replicated = b != NULL && flow__is_replicated(s, b);
        if (replicated && n->store != NULL && flow__is_doubtful(n))
                return false;
        if (!replicated || snapshot_bucket_is_settled(s, bid))
                return snapshot_bucket_is_settled(s, bid);
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].up && snapshot_is_pending(s, str_of(s->members[i].target)))
                        return false;
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        AUTO_ERR struct err *e = flow_replica_missing(n, s, b, &roll, missing);
        return e == NULL && missing[0] == '\0';
}

static void add_replicated(void *arg, struct str name, unsigned copies)
{
        const struct census_walk *w = arg;
        unsigned wanted = flow_replicas_wanted(w->snap, w->bucket);
        enum census_class class = copies == 0        ? CENSUS_UNAVAILABLE
                                  : wanted <= 1      ? CENSUS_UNPROTECTED
                                  : copies >= wanted ? CENSUS_HEALTHY
                                  : copies == 1      ? CENSUS_AT_RISK
                                                     : CENSUS_DEGRADED;
        flow__census_add(w->sum, name, class);
}

struct err *flow__replica_census(const struct census_walk *w)
{
        const struct census_options *o = w->options;
        struct counting c = { w->node,        w->snap,   w->bucket, o->without, o->deadline_ns,
                              add_replicated, (void *)w, 0,         0 };
        struct err *e = flow__replica_walk_from(w->node, w->snap, w->bucket, o->position,
                                                o->deadline_ns, count_batch, &c);
        w->sum->covered = c.covered;
        return e;
}
