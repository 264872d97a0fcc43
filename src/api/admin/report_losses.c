/* api/admin/report_losses.c: the part of the health report about losses that have not happened yet. */
#include "api/admin/report.h"
#include "api/admin/report_metadata.h"
#include "cluster/handover.h"
#include "meta/placement.h"

#define WIDTHS 32u /* more than the slices of any layout */

static bool mark(const struct snapshot *s, struct str name, bool *lost)
{
        const struct cluster_member *named = snapshot_member(s, name);
        bool found = false;
        for (unsigned i = 0; i < s->member_count && name.n > 0; i++)
                if (named != NULL ? named == &s->members[i]
                                  : str_eq(name, str_of(s->members[i].label)))
                        found = lost[i] = true;
        return found;
}

struct err *report_read_without(struct api_req *r, struct str list, struct report_options *o)
{
        const struct snapshot *s = r->snap;
        AUTO_BUF struct buf targets = BUF_INIT;
        unsigned count = 0;
        bool *lost = arena_zalloc(r->arena, s->member_count);
        if (lost == NULL)
                return err_static(ERR_NO_MEMORY);
        while (list.n > 0 && !mark(s, list, lost)) { /* a label may contain commas */
                struct str name = str_cut(&list, ',');
                if (!mark(s, name, lost))
                        return err_new(ERR_NODE_NOT_FOUND,
                                       "node \"" STR_FMT
                                       "\" does not exist, and no node has that label",
                                       STR_ARG(name));
        }
        /* The loss of a proxy, or of a target that is down already, changes no count. */
        for (unsigned i = 0; i < s->member_count; i++)
                if (lost[i] && s->members[i].up && s->members[i].target[0] != '\0')
                        buf_printf(&targets, "%s%s", count++ > 0 ? "," : "", s->members[i].target);
        TRY(buf_err(&targets));
        o->lost = lost;
        o->without = count > 0 ? str_arena(r->arena, buf_str(&targets)).p : NULL;
        return count == 0 || o->without != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* The primary's list comes first, because a voter that was removed still has its old one. */
bool report_is_voter(struct cluster *c, const json_t *listed, const struct cluster_member *m)
{
        return listed != NULL ? json_object_get(listed, m->id) != NULL : cluster_member_votes(c, m);
}

static unsigned count_votes(struct cluster *c, const struct snapshot *s, const json_t *shares,
                            const bool *lost, unsigned *ret_voters)
{
        const json_t *listed = report_voters(shares);
        unsigned voters = 0, left = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                if (report_is_voter(c, listed, &s->members[i])) {
                        voters++;
                        left += !(lost != NULL && lost[i]) && report_can_vote(s, shares, i);
                }
        *ret_voters = voters;
        return left;
}

json_t *report_majority(struct cluster *c, const struct snapshot *s, const json_t *shares,
                        const bool *lost)
{
        unsigned voters, left = count_votes(c, s, shares, lost, &voters);
        return voters == 0 ? json_null() : json_boolean(2 * left > voters);
}

bool report_majority_is_bare(struct cluster *c, const struct snapshot *s, const json_t *shares)
{
        unsigned voters, left = count_votes(c, s, shares, NULL, &voters), missing = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                missing += s->members[i].proxy[0] != '\0' &&
                           !json_is_object(json_array_get(shares, i));
        return (missing > 0 || left < voters) && left == voters / 2 + 1;
}

static bool responds(const struct snapshot *s, const json_t *report, unsigned i)
{
        const json_t *node = json_array_get(json_object_get(report, "nodes"), i);
        return str_eq(json_str(json_object_get(node, "state")), STR("up")) &&
               !member_is_stopping(&s->members[i]);
}

/* A node that was emptied and shut down for maintenance is not missing. */
static bool is_missing(const struct snapshot *s, const json_t *report, unsigned i)
{
        const struct cluster_member *m = &s->members[i];
        return !responds(s, report, i) &&
               (m->up || !((m->proxy_flags | m->target_flags) & NODE_MAINTENANCE));
}

/* Nothing is down and nothing is being repaired, so no later moment would be safer. */
static bool is_whole(const struct snapshot *s, const json_t *report)
{
        const json_t *nodes = json_object_get(report, "nodes");
        for (unsigned i = 0; i < s->member_count; i++)
                if (is_missing(s, report, i) ||
                    json_is_true(json_object_get(json_array_get(nodes, i), "rebalance_due")))
                        return false;
        return s->earlier_count == 0 && json_array_size(json_object_get(report, "disks_down")) == 0;
}

/* Whether a running proxy that is to stay cannot vote. */
static bool lacks_a_vote(const struct snapshot *s, const bool *lost, const json_t *report)
{
        const json_t *nodes = json_object_get(report, "nodes");
        for (unsigned i = 0; i < s->member_count; i++)
                if (!lost[i] && s->members[i].proxy[0] != '\0' && responds(s, report, i) &&
                    json_is_false(json_object_get(json_array_get(nodes, i), "can_vote")))
                        return true;
        return false;
}

/* The report's majority also counts voters that are stopping. */
static bool leaves_a_majority(const struct snapshot *s, const json_t *report)
{
        const json_t *majority = json_object_get(report, "majority");
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (m->proxy[0] != '\0' && is_missing(s, report, i) &&
                    (m->up || json_is_null(majority)))
                        return false;
        }
        return !json_is_false(majority);
}

static bool leaves_all_objects(const json_t *report)
{
        const json_t *totals = json_object_get(report, "objects"),
                     *buckets = json_object_get(report, "buckets");
        for (size_t i = 0; i < json_array_size(buckets); i++)
                if (json_is_true(json_object_get(json_array_get(buckets, i), "incomplete")))
                        return false;
        return json_integer_value(
                       json_object_get(totals, report_class_names[CENSUS_UNAVAILABLE])) == 0 &&
               json_integer_value(json_object_get(totals, report_class_names[CENSUS_UNCHECKED])) ==
                       0;
}

bool report_may_stop(const struct snapshot *s, const bool *lost, const json_t *report)
{
        unsigned count = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                count += lost[i];
        if (!json_is_true(json_object_get(report, "serving")))
                return false;
        if (lacks_a_vote(s, lost, report) && !json_is_true(json_object_get(report, "majority")))
                return false;
        return (count == 1 && is_whole(s, report)) ||
               (leaves_a_majority(s, report) && leaves_all_objects(report));
}

static void check_voters(const struct snapshot *s, const char *label, const bool *votes,
                         json_t *notes)
{
        unsigned voters = 0, inside = 0;
        for (unsigned i = 0; i < s->member_count; i++) {
                voters += votes[i];
                inside += votes[i] && strcmp(s->members[i].label, label) == 0;
        }
        if (inside > 0 && 2 * inside >= voters)
                json_array_append_new(notes, json_sprintf("%s has %u of %u voters, so its loss "
                                                          "would stop the cluster: run proxies in "
                                                          "three failure domains",
                                                          label, inside, voters));
}

/* Names the first such bucket only. */
static void check_slices(const struct snapshot *s, const char *label, json_t *notes)
{
        const struct placement *p = &s->placement;
        AUTO_FREE bool *inside = calloc((size_t)p->n + 1, sizeof(*inside));
        unsigned most[WIDTHS] = { 0 }, targets = 0;
        char uri[192];
        for (unsigned i = 0; inside != NULL && i < p->n; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(p->ids[i]));
                inside[i] = m != NULL && strcmp(m->label, label) == 0;
                targets += inside[i];
        }
        for (size_t i = 0; targets > 1 && i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                unsigned width = bucket_width(&b->props),
                         parity = width - (unsigned)b->props.data_slices;
                if (b->props.data_slices == 0 || width >= WIDTHS || width > p->n ||
                    bck_is_removed(&b->bck))
                        continue;
                if (most[width] == 0)
                        most[width] = placement_spread_lost(p->domains, inside, p->n, width);
                if (most[width] <= parity)
                        continue;
                json_array_append_new(notes, json_sprintf("%s holds up to %u slices of an object "
                                                          "of %s, which survives the loss of %u: "
                                                          "add failure domains or parity slices",
                                                          label, most[width],
                                                          bck_text(&b->bck, uri), parity));
                return;
        }
}

/* A cluster within one failure domain is not meant to survive its loss. */
void report_domains(struct cluster *c, const struct snapshot *s, json_t *notes)
{
        AUTO_JSON json_t *labels = json_object();
        AUTO_FREE bool *votes = calloc((size_t)s->member_count + 1, sizeof(*votes));
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].label[0] != '\0')
                        json_object_set_new(labels, s->members[i].label, json_true());
        if (votes == NULL || json_object_size(labels) < 2)
                return;
        for (unsigned i = 0; i < s->member_count; i++)
                votes[i] = cluster_member_votes(c, &s->members[i]);
        for (void *at = json_object_iter(labels); at != NULL;
             at = json_object_iter_next(labels, at)) {
                check_voters(s, json_object_iter_key(at), votes, notes);
                check_slices(s, json_object_iter_key(at), notes);
        }
}
