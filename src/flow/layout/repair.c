/* flow/layout/repair.c: see repair.h. */
#include "flow/layout/repair.h"

#include "flow/layout/calls.h"
#include "flow/layout/patch.h"
#include "flow/layout/read.h"
#include "flow/layout/sizes.h"
#include "flow/layout/write.h"
#include "flow/own/claim.h"
#include "flow/replica/calls.h"
#include "flow/replica/sync.h"
#include "os/clock.h"

#define LOCK_WAIT_NS (10 * NS_PER_SEC)
#define REPAIR_WAIT_NS (3600 * NS_PER_SEC) /* for another thread's repair of the same name */

static const struct obj_meta *row_with(const struct name_state *state, uint64_t layout)
{
        for (size_t i = 0; i < state->n; i++)
                if (state->rows[i].meta.layout == layout)
                        return &state->rows[i].meta;
        return NULL;
}

static struct err *read_rows(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                             struct name_state *ret)
{
        return flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, a, ret);
}

/* Reads the name after all holders have confirmed it. */
static struct err *read_confirmed(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                  struct arena *a, struct name_state *ret)
{
        struct flow_claim claim;
        struct revision unused;
        TRY(flow__claim(n, b->bid, name, clock_mono_ns() + LOCK_WAIT_NS, &claim));
        struct err *e = flow__replica_sync_locked(n, s, b, name, &(struct sync_request){ .also = NULL }, &unused);
        if (e == NULL) /* always scanned: the snapshot may be older than the bucket's versioning */
                e = flow__local_rows(n, b->bid, name, false, a, ret);
        flow__unclaim(n, &claim);
        return e;
}

/* ---- missing slices ---- */

/* The size of the version with this layout, or 0 if the name has none. Without `certain`, an outdated
 * copy of the name may answer. */
static struct err *find_size(struct node *n, const struct snapshot *s, const struct bucket *b,
                             const struct layout_ref *ref, bool certain, uint64_t *ret)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        *ret = certain ? 0 : flow__sizes_find(n, ref->layout);
        if (*ret != 0)
                return NULL;
        TRY(read_rows(n, b, ref->name, &a, &state));
        if (certain || row_with(&state, ref->layout) == NULL)
                TRY(read_confirmed(n, s, b, ref->name, &a, &state));
        flow__sizes_remember(n, &state);
        const struct obj_meta *m = row_with(&state, ref->layout);
        *ret = m != NULL ? m->size : 0;
        return NULL;
}

static struct err *too_few(const struct snapshot *s, const struct slice_survey *survey, unsigned found, unsigned needed)
{
        const char *absent = survey->silent;
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up && s->members[i].target[0] != '\0')
                        absent = s->members[i].target;
        if (absent != NULL)
                return err_new(ERR_UNAVAILABLE, "%u of the %u slices that are required are available, and target %s is not",
                               found, needed, absent);
        return err_new(ERR_CORRUPT, "%u of the %u slices that are required are left", found, needed);
}

/* Strikes damaged slices off the survey. A target that cannot tell counts as silent. */
static void verify_slices(struct node *n, const struct snapshot *s, const struct obj_key *key, struct slice_survey *survey)
{
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (survey->has[i] == 0)
                        continue;
                AUTO_ERR struct err *e = flow__is_self(s, m->target) ? store_check(n->store, key)
                                                                     : flow__check_row(n, m, key->bid, key->name);
                if (err_code(e) == ERR_CORRUPT)
                        survey->has[i] = 0;
                else if (e != NULL)
                        survey->silent = m->target;
        }
}

struct err *flow__layout_diagnose(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  const struct layout_ref *ref, struct err *e)
{
        AUTO_ARENA struct arena a;
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(b->bid, ref, memory);
        struct slice_survey survey;
        unsigned needed = layout_data(ref->layout);
        arena_init(&a, 4096, 0);
        AUTO_ERR struct err *unknown = flow__slice_survey(n, s, b, ref, 1, SURVEY_ALL, &a, &survey);
        if (unknown != NULL || flow__slices_distinct(s, survey.has_some, NULL) < needed) /* the version may have been replaced */
                return e;
        verify_slices(n, s, &key, &survey);
        unsigned intact = flow__slices_distinct(s, survey.has, NULL);
        return intact < needed ? err_first(too_few(s, &survey, intact, needed), e) : e;
}

static struct err *rebuild(struct node *n, const struct snapshot *s, const struct bucket *b, const struct layout_ref *ref,
                           uint64_t size, const unsigned char *found)
{
        struct flow_source source;
        struct err *e = flow__slices_source(n, b->bid, ref, size, &source);
        if (e == NULL)
                e = flow__slices_fill(n, s, b, ref, &source, flow__slices_table(source.reader.arg), found, SPACE_FOR_REPAIR);
        flow_reader_close(source.reader);
        return err_code(e) == ERR_UNAVAILABLE ? flow__layout_diagnose(n, s, b, ref, e) : e;
}

static struct err *repair_locked(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 const struct layout_ref *ref, const struct cluster_member *damaged, bool *ret_complete)
{
        AUTO_ARENA struct arena a;
        struct slice_targets t = flow__slice_targets(s, &s->placement, snapshot_digest(b, ref->name), ref->layout);
        struct slice_survey survey;
        unsigned needed = layout_data(ref->layout);
        uint64_t size;
        arena_init(&a, 4096, 0);
        TRY(flow__slice_survey(n, s, b, ref, 1, SURVEY_PLACED, &a, &survey));
        if (flow__slices_distinct(s, survey.has, NULL) < needed)
                TRY(flow__slice_survey(n, s, b, ref, 1, SURVEY_ALL, &a, &survey));
        unsigned anywhere = flow__slices_distinct(s, survey.has_some, NULL);
        if (damaged != NULL)
                survey.has[damaged - s->members] = 0;
        flow__slices_patch(n, s, b->bid, ref, &t, damaged, &survey);
        if (flow__slices_distinct(s, survey.has, &t) < t.n) {
                TRY(find_size(n, s, b, ref, anywhere < needed, &size));
                if (size == 0)
                        return NULL;
                if (anywhere < needed)
                        return too_few(s, &survey, anywhere, needed);
                if (survey.silent != NULL) /* it may have a slice that a rebuilt one would replace */
                        return err_new(ERR_UNAVAILABLE, "target %s does not respond", survey.silent);
                TRY(rebuild(n, s, b, ref, size, survey.has));
        }
        *ret_complete = t.n == layout_width(ref->layout);
        return NULL;
}

struct err *flow__layout_repair(struct node *n, const struct snapshot *s, const struct bucket *b,
                                const struct layout_ref *ref, const struct cluster_member *damaged, bool *ret_complete)
{
        struct flow_claim claim;
        *ret_complete = false;
        if (flow__layout_leave_to_write(n, ref->layout)) /* its writer puts the slices in place under its last epoch */
                return NULL;
        TRY(flow__claim(n, b->bid | BID_MENDS | BID_LAYOUTS, ref->name, clock_mono_ns() + REPAIR_WAIT_NS, &claim));
        struct err *e = repair_locked(n, s, b, ref, damaged, ret_complete);
        flow__unclaim(n, &claim);
        return e;
}

/* ---- garbage ---- */

/* Clears the marks of the layouts that the name lists, and returns whether a mark is left. */
static bool unmark_listed(const struct name_state *state, const struct layout_ref *refs, unsigned count, bool *garbage)
{
        bool any = false;
        for (unsigned i = 0; i < count; i++) {
                garbage[i] = garbage[i] && row_with(state, refs[i].layout) == NULL;
                any |= garbage[i];
        }
        return any;
}

/* A write is closed only after its commit, so open writes are checked before the records. */
struct err *flow__layout_garbage(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 const struct layout_ref *refs, unsigned count, bool *ret_garbage)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        bool certain = snapshot_bucket_is_settled(s, b->bid) && !flow__is_doubtful(n);
        arena_init(&a, 4096, NAME_ARENA_MAX);
        for (unsigned i = 0; i < count; i++)
                ret_garbage[i] = certain && !flow__layout_is_open(n, refs[i].layout);
        TRY(read_rows(n, b, refs[0].name, &a, &state));
        if (!unmark_listed(&state, refs, count, ret_garbage))
                return NULL;
        TRY(read_confirmed(n, s, b, refs[0].name, &a, &state));
        if (flow__is_doubtful(n))
                return err_new(ERR_UNAVAILABLE, "a disk has just failed");
        (void)unmark_listed(&state, refs, count, ret_garbage);
        return NULL;
}
