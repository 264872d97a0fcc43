/* api/admin/report.c: the health report, from the shares of all nodes.
 *
 *   GET /v1/orlop/health[?without=NODES][&scan_time=DURATION]  the report, for administrators
 *   GET /v1/orlop/health?objects=false                         the report without buckets
 *
 * The node that is asked builds it, so that there is a report when there is no primary. */
#include "api/admin/report.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/admin/gateway_list.h"
#include "api/admin/leave.h"
#include "api/admin/report_certificate.h"
#include "api/admin/report_crash.h"
#include "api/admin/report_metadata.h"
#include "api/admin/report_time.h"
#include "api/admin/shares.h"
#include "api/admin/unused_uploads.h"
#include "api/request/access.h"
#include "api/request/capacity.h"
#include "api/request/reply.h"
#include "api/state.h"
#include "cluster/handover.h"
#include "flow/cloud/cache.h"
#include "flow/repair/count.h"
#include "flow/repair/policy.h"
#include "flow/replica/spare.h"
#include "flow/site/sites.h"
#include "os/clock.h"
#include "store/faults.h"
#include "store/only_copy.h"

#define SCAN_NS (10 * NS_PER_SEC)
#define REPLICATION_GRACE_S 60 /* of lag, before a failing replication is a problem */
#define SCAN_MAX_NS (3600 * NS_PER_SEC)

struct report {
        struct api *api;
        const struct snapshot *snap;
        const struct report_options *options;
        const json_t *shares;
        const json_t *down_shares; /* of report_gather_down(), or null */
        json_t *nodes, *disks, *buckets, *problems, *blockers, *warnings, *notes; /* arrays */
        json_t *recalled; /* by member: the last known counts of a target that gave no share; null if there are none */
        uint64_t totals[CENSUS_CLASSES];
        unsigned targets_lost; /* down, not responding or with a disk down, and with objects that may be nowhere else */
        bool has_bounds, has_estimates; /* among the numbers of unavailable objects */
        bool repairing;
        bool waits_for_space; /* a node takes no more repairs */
        bool named_awaited_disks;
        bool serving; /* this node has a lease */
        int64_t delay_ns; /* until the copies of a target that is down are replaced */
        double rate; /* objects per second */
};

static PRINTF_LIKE(2, 3) void say(json_t *list, const char *fmt, ...)
{
        va_list ap;
        va_start(ap, fmt);
        json_array_append_new(list, json_vsprintf(fmt, ap));
        va_end(ap);
}

static uint64_t number(const json_t *j, const char *key)
{
        return (uint64_t)json_integer_value(json_object_get(j, key));
}

static const char *text(const json_t *j, const char *key)
{
        const char *s = json_string_value(json_object_get(j, key));
        return s != NULL ? s : "";
}

static bool may_store(const struct snapshot *s, const struct cluster_member *m)
{
        return m->target[0] != '\0' && !api__leave_is_clean(s, m->target);
}

/* ---- nodes ---- */

/* Finds the bucket whose ID a share names, or returns null. */
static const struct bucket *bucket_of(const struct report *r, const char *id)
{
        uint64_t bid;
        return str_hex64(str_of(id), &bid) ? snapshot_bucket_by_id(r->snap, bid) : NULL;
}

static unsigned count_away(const json_t *share)
{
        const json_t *disks = json_object_get(share, "disks");
        unsigned away = 0;
        for (size_t i = 0; i < json_array_size(disks); i++)
                away += json_is_true(json_object_get(json_array_get(disks, i), "away"));
        return away;
}

/* A report without a scan requires no administrator, so it names no bucket. */
static void add_disk_blocker(struct report *r, const struct cluster_member *m, const json_t *share, const json_t *d)
{
        const char *path = text(d, "path");
        const struct bucket *single = flow_any_unreplicated(r->snap), *needs = bucket_of(r, text(share, "needs_away"));
        char uri[192] = "a bucket";
        if (single != NULL && r->options->scan_ns > 0)
                bck_text(needs != NULL ? &needs->bck : &single->bck, uri);
        bool away = json_is_true(json_object_get(d, "away"));
        if (away && single != NULL && needs == NULL && json_object_get(share, "needs_away") != NULL)
                say(r->blockers,
                    "mountpath %s of node %s is out of service, and mirrors have its objects: bring it back, or declare it lost with "
                    "\"orlop mountpath detach %s --node %s --give-up\", which drops its unfinished uploads",
                    path, m->id, path, m->target);
        else if (away && single == NULL && snapshot_is_pending(r->snap, str_of(m->target)))
                say(r->blockers,
                    "the repair of mountpath %s of node %s is not complete. It needs no action if "
                    "other targets have all of "
                    "its objects. Otherwise it " MAY_HAVE_ONLY_COPY ": bring it back, or declare it lost with \"orlop "
                    "mountpath detach %s --node %s --give-up\"",
                    path, m->id, path, m->target);
        else if (away && single != NULL)
                say(r->blockers,
                    "mountpath %s of node %s " MAY_HAVE_ONLY_COPY " of %s: bring it "
                    "back, or declare it lost with "
                    "\"orlop mountpath detach %s --node %s --give-up\"; \"orlop fsck --rebuild\" "
                    "repairs damaged metadata",
                    path, m->id, uri, path, m->target);
        else if (m->up && strcmp(text(d, "state"), store_fault_text(DISK_DAMAGED)) == 0)
                say(r->blockers, "mountpath %s of node %s stays in service while %s needs it: stop the node and run \"orlop fsck --rebuild\"",
                    path, m->id, uri);
}

static bool is_listed(const json_t *list, const json_t *value)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_equal(json_array_get(list, i), value))
                        return true;
        return false;
}

static void add_disks(struct report *r, const struct cluster_member *m, const json_t *share)
{
        const json_t *disks = json_object_get(share, "disks"), *disabled = json_object_get(share, "disabled");
        for (size_t i = 0; i < json_array_size(disks); i++) {
                const json_t *d = json_array_get(disks, i);
                json_array_append_new(r->disks, json_pack("{s:s, s:s, s:s, s:b}", "node", m->id, "path", text(d, "path"), "state", text(d, "state"),
                                                          "away", json_is_true(json_object_get(d, "away"))));
                say(r->problems, "mountpath %s of node %s: %s", text(d, "path"), m->id, text(d, "state"));
                add_disk_blocker(r, m, share, d);
        }
        for (size_t i = 0; i < json_array_size(disabled); i++) {
                struct str path = json_str(json_array_get(disabled, i));
                bool rebuilt = is_listed(json_object_get(share, "rebuilt"), json_array_get(disabled, i));
                say(r->warnings,
                    "mountpath " STR_FMT " of node %s %s: enable or "
                    "detach it, or if its disk was "
                    "replaced, run \"orlop mountpath attach --anew " STR_FMT
                    " --node %s\". A disk that was taken out for a hang returns by itself",
                    STR_ARG(path), m->id, rebuilt ? "is missing, and its objects have been rebuilt" : "is disabled and is not used",
                    STR_ARG(path), m->target);
        }
}

static void add_resilver(struct report *r, const struct cluster_member *m, const json_t *resilver)
{
        const char *state = text(resilver, "state");
        if (strcmp(state, "running") == 0)
                say(r->notes, "node %s is resilvering its disks", m->id);
        else if (strcmp(state, "waiting") == 0)
                say(r->warnings, "a resilver is due on node %s, and starts when the jobs that walk buckets have paused or ended", m->id);
        else if (strcmp(state, "disabled") == 0)
                say(r->warnings, "a resilver is due on node %s, but resilver.enabled is false: set it to true, or run "
                                 "\"orlop job start resilver --node %s\"", m->id, m->target);
        else if (strcmp(state, "skipped") == 0)
                say(r->notes, "the disks of node %s have changed, and may keep the data of deleted objects until you run "
                              "\"orlop job start resilver --node %s\"", m->id, m->target);
        else if (strcmp(state, "full") == 0)
                say(r->problems, "a resilver is due on node %s, and waits for free space: delete objects, or add disks", m->id);
        else if (strcmp(state, "failed") == 0)
                say(r->problems, "a resilver is due on node %s, and starts again after this error: %s", m->id, text(resilver, "error"));
}

static void add_due_mirrors(struct report *r, const struct cluster_member *m, json_t *due)
{
        for (void *it = json_object_iter(due); it != NULL; it = json_object_iter_next(due, it)) {
                const struct bucket *b = bucket_of(r, json_object_iter_key(it));
                char uri[192] = "BUCKET";
                if (b == NULL)
                        continue;
                bool names = r->options->scan_ns > 0;
                if (names)
                        bck_text(&b->bck, uri);
                say(r->problems, "objects of %s may lack mirror copies on node %s: if no mirror job or resilver is running, run "
                                 "\"orlop job start mirror %s\"", names ? uri : "a bucket", m->id, uri);
                if (!names)
                        return;
        }
}

static void add_mirrors(struct report *r, const struct cluster_member *m, const json_t *share)
{
        unsigned long long copies = number(share, "mirror_copies"),
                           disks = number(share, "disks_in_service");
        if (json_is_true(json_object_get(share, "mirror_waits")))
                say(r->problems,
                    "node %s has no room for missing mirror copies: delete objects, or add disks",
                    m->id);
        if (json_is_true(json_object_get(share, "mirror_is_degraded")))
                say(r->problems,
                    "node %s has lost a disk, and the repair of its mirrored buckets is not "
                    "complete",
                    m->id);
        else
                add_due_mirrors(r, m, json_object_get(share, "mirrors_due"));
        if (copies > disks)
                say(r->problems,
                    "node %s has too few disks (%llu) for a bucket with mirror.copies=%llu, and "
                    "refuses its writes: attach a disk, or %s",
                    m->id, disks, copies,
                    count_away(share) > 0 ? "bring the missing disk back. Lower that property only after the missing disk was declared lost"
                                          : "lower that property");
}

static void add_links(struct report *r, const struct cluster_member *m, const json_t *bad)
{
        for (size_t i = 0; i < json_array_size(bad); i++)
                say(r->problems, "writes from node %s to node " STR_FMT " fail: check the disks of the latter, and the network", m->id,
                    STR_ARG(json_str(json_array_get(bad, i))));
}

static void add_silent_node(struct report *r, const struct cluster_member *m)
{
        bool stores = may_store(r->snap, m);
        r->targets_lost += stores;
        /* A node that was emptied and then shut down is not a fault. */
        if (!stores && !m->up && ((m->proxy_flags | m->target_flags) & NODE_MAINTENANCE))
                say(r->notes, "node %s is in maintenance and has been shut down", m->id);
        else
                say(r->problems, "node %s %s", m->id, m->up ? "does not respond" : "is down");
        const json_t *share = json_object_get(r->down_shares, m->id);
        add_disks(r, m, share);
        if (text(share, "state_hangs")[0] != '\0')
                say(r->blockers, "node %s has left service, because the disk of its state directory %s does not respond: repair "
                                 "that disk, and the node returns by itself", m->id, text(share, "state_hangs"));
        else if (stores && json_array_size(json_object_get(share, "disks")) > 0)
                say(r->blockers, "node %s has left service and has a faulty disk: repair that, or declare the node lost with \"orlop cluster "
                                 "remove %s --lost\"", m->id, m->id);
        else if (stores && !m->up)
                say(r->blockers, "node %s is down: start it, or declare it lost with \"orlop cluster remove %s --lost\"", m->id, m->id);
}

static void add_space_blocker(struct report *r, const struct cluster_member *m, const json_t *share)
{
        bool full = json_is_true(json_object_get(share, "full"));
        bool moves = r->snap->earlier_count > 0 || json_is_true(json_object_get(share, "rebalance_due"));
        const char *domain = json_is_true(json_object_get(share, "limits_repairs")) ? flow_domain_down(r->snap) : NULL;
        if (domain != NULL)
                say(r->blockers, "node %s has reached space.lowwm while the failure domain %s is down, so only last copies are "
                                 "repaired there: start that domain's nodes, declare them lost, or raise space.lowwm", m->id, domain);
        bool refuses = moves && (full || json_is_true(json_object_get(share, "refuses_moves")));
        r->waits_for_space |= domain != NULL || refuses;
        if (!refuses)
                return;
        say(r->blockers, "node %s %s: %sdelete objects, or add disks or nodes%s", m->id,
            full ? "is out of space" : "has no room for repaired or moved data",
            json_array_size(json_object_get(share, "disks")) > 0 ? "replace its failed disk, " : "",
            r->snap->by_size ? "" : "; if other nodes are larger, run \"orlop cluster placement set size\"");
}

/* Another disk may be at the path of the lost one by now, so the advice names no path. */
static void add_lost_chunks(struct report *r, const struct cluster_member *m, const json_t *share)
{
        if (!json_is_true(json_object_get(share, "lost_chunks")))
                return;
        if (count_away(share) > 0)
                say(r->notes, "node %s keeps chunks for a disk that is out of service, because that disk needs them when it returns", m->id);
        else
                say(r->notes, "node %s keeps chunks for a disk that was declared lost. \"orlop job start cleanup-store --lost-disks\" "
                              "frees their space, but the large objects of that disk cannot be recovered afterwards", m->id);
}

static void add_responding_node(struct report *r, const struct cluster_member *m, const json_t *share)
{
        const json_t *disks = json_object_get(share, "disks"), *rebalance = json_object_get(share, "rebalance");
        bool running = json_is_true(json_object_get(rebalance, "running"));
        add_disks(r, m, share);
        if (member_is_stopping(m))
                say(r->problems, "node %s is stopping", m->id);
        add_resilver(r, m, json_object_get(share, "resilver"));
        add_mirrors(r, m, share);
        add_links(r, m, json_object_get(share, "bad_links"));
        report_metadata_judge(r->snap, r->shares, (unsigned)(m - r->snap->members), r->problems, r->warnings);
        long long unrepaired = json_integer_value(json_object_get(share, "unrepaired"));
        if (unrepaired > 0)
                say(r->problems, "a scrub could not repair %lld corrupt objects on node %s, whose log names them: overwrite or "
                                 "delete them, and run \"orlop job start scrub\"", unrepaired, m->id);
        else if (json_is_true(json_object_get(share, "lost")))
                say(r->problems,
                    "node %s has objects without an intact copy: restore, overwrite or delete them",
                    m->id);
        if (json_is_true(json_object_get(share, "lost")) && snapshot_is_pending(r->snap, str_of(m->target)))
                say(r->blockers,
                    "the rebalance cannot move the corrupt objects of node %s, whose log names "
                    "them: restore, overwrite or delete them; delete a noncurrent version by the "
                    "ID that the log shows",
                    m->id);
        long long postponed = json_integer_value(json_object_get(share, "postponed"));
        if (postponed > 0)
                say(r->problems, "%lld corrupt objects on node %s wait for their repair, and other nodes may have intact copies: run "
                                 "\"orlop job start scrub\" when all nodes are up and have space", postponed, m->id);
        if (json_is_true(json_object_get(share, "lacks_key")))
                say(r->problems, "node %s could not decrypt an object in the last minute: compare its --s3-seal-keys with those of the "
                                 "other nodes", m->id);
        r->targets_lost += json_array_size(disks) > 0;
        r->repairing = r->repairing || running;
        r->rate += json_number_value(json_object_get(rebalance, "rate"));
        if (json_is_true(json_object_get(share, "full")))
                say(r->problems, "node %s is out of %s and refuses writes", m->id,
                    json_is_true(json_object_get(share, "lacks_inodes")) ? "inodes" : "space");
        add_lost_chunks(r, m, share);
        add_space_blocker(r, m, share);
        if (!running && text(rebalance, "error")[0] != '\0' && snapshot_is_pending(r->snap, str_of(m->target)))
                say(r->blockers, "the rebalance has stopped on node %s (%s): restart it with \"orlop cluster rebalance start\"", m->id,
                    text(rebalance, "error"));
        if (text(rebalance, "stuck")[0] != '\0')
                say(r->blockers, "node %s cannot repair or move some objects of %s, so the repair of no bucket is complete: its log "
                                 "names them and the cause", m->id, text(rebalance, "stuck"));
        if (number(share, "uploads") > 0)
                say(r->blockers, "the decommission of node %s waits for %llu appends or multipart uploads in progress: complete or abort them", m->id,
                    (unsigned long long)number(share, "uploads"));
}

/* Whether the node is being decommissioned and stays for its slices. */
static bool add_slice_blocker(struct report *r, const struct cluster_member *m, const struct bucket *needs)
{
        char uri[192];
        if (needs == NULL || m->target[0] == '\0' || !(m->target_flags & NODE_DECOMMISSION))
                return false;
        if (r->snap->placement.n < bucket_width(&needs->props) && needs->props.data_slices > 0)
                say(r->blockers, "the decommission of node %s waits for %u targets in service, which the slices of %s require", m->id,
                    bucket_width(&needs->props), bck_text(&needs->bck, uri));
        return true;
}

static bool has_replicas_in(const struct snapshot *s, const struct placement *p)
{
        for (size_t i = 0; i < s->bucket_count; i++)
                if (placement_concerns(p, snapshot_bucket_at(s, i)->bid) && bucket_copies_at(snapshot_bucket_at(s, i), p->epoch) > 1)
                        return true;
        return false;
}

/* No other target can tell what has changed while this one was alone. */
static void add_only_witness(struct report *r)
{
        const struct snapshot *s = r->snap;
        for (const struct placement *p = s->earlier; p < s->earlier + s->earlier_count && s->placement.n > 1; p++) {
                const struct cluster_member *m = p->n == 1 && p->pending[0] ? snapshot_member(s, str_of(p->ids[0])) : NULL;
                if (m != NULL && m->up && has_replicas_in(s, p)) {
                        say(r->problems, "node %s was the only target for a while: replicated buckets are unavailable if it stops "
                                         "before its rebalance is complete", m->id);
                        return;
                }
        }
}

static void add_nodes(struct report *r)
{
        const struct bucket *needs = api__leave_needs_slices(r->snap);
        const json_t *voters = report_voters(r->shares);
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                const json_t *share = json_array_get(r->shares, i);
                const char *state = json_is_object(share) ? "up" : m->up ? "unreachable" : "down";
                json_array_append_new(r->nodes, json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:I, s:b, s:b}", "id", m->id, "proxy", m->proxy, "target", m->target,
                                                          "state", state, "down_since_ns", (json_int_t)m->down_ns, "version", text(share, "version"),
                                                          "uploads", (json_int_t)number(share, "uploads"),
                                                          "rebalance_due", json_is_true(json_object_get(share, "rebalance_due")),
                                                          "slices", add_slice_blocker(r, m, needs)));
                json_object_set_new(json_array_get(r->nodes, i), "can_vote", json_boolean(report_can_vote(r->snap, r->shares, i)));
                json_object_set_new(json_array_get(r->nodes, i), "voter", json_boolean(report_is_voter(r->api->node->cluster, voters, m)));
                json_object_set_new(json_array_get(r->nodes, i), "mirror_copies", json_integer((json_int_t)number(share, "mirror_copies")));
                if (json_object_get(share, "load") != NULL)
                        json_object_set(json_array_get(r->nodes, i), "load",
                                        json_object_get(share, "load"));
                if (json_array_size(json_object_get(share, "rebuilt")) > 0)
                        json_object_set(json_array_get(r->nodes, i), "rebuilt_disks", json_object_get(share, "rebuilt"));
                if (m->host[0] != '\0')
                        json_object_set_new(json_array_get(r->nodes, i), "address",
                                            json_sprintf(str_find(str_of(m->host), ':') >= 0 ? "[%s]:%u" : "%s:%u", m->host, m->port));
                json_t *known = !json_is_object(share) && may_store(r->snap, m) ? report_recall(r->api->counts, m->target) : NULL;
                json_array_append_new(r->recalled, known != NULL ? known : json_null());
                if (json_is_object(share))
                        add_responding_node(r, m, share);
                else
                        add_silent_node(r, m);
        }
        add_only_witness(r);
        r->serving = cluster_has_lease(r->api->node->cluster, clock_mono_ns());
        if (!r->serving)
                say(r->problems, "this node has no contact with a primary and serves no requests: start the proxies that are down");
        if (r->snap->earlier_count >= CLUSTER_EARLIER_MAX)
                say(r->blockers, "the rebalance of %u membership changes is not complete: a node that has been started can stay down "
                                 "until it is, or until a waiting time has passed", r->snap->earlier_count);
        if (r->snap->earlier_count > 0 && !config_bool(r->snap->config, "rebalance.enabled"))
                say(r->blockers, "the rebalance is disabled: enable it with \"orlop config set rebalance.enabled=true\"");
}

/* ---- buckets ---- */

struct tally {
        uint64_t objects[CENSUS_CLASSES];
        bool estimated;
        bool at_most; /* a share's number of unavailable objects is an upper bound */
        bool stale; /* the only copies are on a target or disk that did not report, so recent writes are not counted */
};

/* Whether this target was an owner at some time in the bucket's life that is not settled yet. */
static bool may_store_bucket(const struct snapshot *s, const struct cluster_member *m, const struct bucket *b)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                for (unsigned k = 0; k < s->earlier[i].n && placement_concerns(&s->earlier[i], b->bid); k++)
                        if (s->earlier[i].pending[k] && strcmp(s->earlier[i].ids[k], m->target) == 0)
                                return true;
        return m->up && may_store(s, m);
}

/* The objects of targets that gave no share: their last known count or, since keys are spread evenly, that of an average target. */
static void add_missing_shares(const struct report *r, const struct bucket *b, const char *id, uint64_t average, struct tally *t)
{
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                const json_t *share = json_array_get(r->shares, i), *known = json_array_get(r->recalled, i);
                if (json_object_size(share) > 0 || !may_store_bucket(r->snap, m, b))
                        continue;
                uint64_t n = json_is_object(known) ? number(known, id) : average;
                bool gone = !json_is_object(share) || flow_is_listed(r->options->without, m->target);
                t->stale = t->stale || (gone && flow_census_is_unprotected(b));
                if (flow_census_is_unprotected(b))
                        t->objects[gone ? CENSUS_UNAVAILABLE : CENSUS_UNPROTECTED] += n;
                else if (m->up) /* otherwise the next owners have counted them */
                        t->objects[CENSUS_UNCHECKED] += n;
                else
                        continue;
                t->estimated = t->estimated || n > 0;
        }
}

/* Whether the target lacks enough disks to have lost every copy of an object that no other target stores. */
static bool lacks_disks_of(const json_t *share, const struct bucket *b, const char *id)
{
        const json_t *copies = json_object_get(json_object_get(share, "mirrors"), id); /* release 0.8.0 reports none */
        bool lacks = copies != NULL ? json_integer_value(copies) == 0
                                    : count_away(share) >= (b->props.mirror.enabled ? b->props.mirror.copies : 1);
        return flow_census_is_unprotected(b) && lacks;
}

static void add_shares(const struct report *r, const struct bucket *b, const char *uri, struct tally *t, json_t *names)
{
        const char *error = "";
        uint64_t held = 0, targets = 0;
        char id[20];
        snprintf(id, sizeof(id), "%016llx", (unsigned long long)b->bid);
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const json_t *share = json_array_get(r->shares, i), *counts = json_object_get(json_object_get(share, "buckets"), id);
                for (unsigned k = 0; k < CENSUS_CLASSES; k++)
                        t->objects[k] += number(counts, report_class_names[k]);
                t->estimated = t->estimated || json_is_true(json_object_get(counts, "estimated"));
                t->at_most = t->at_most || json_is_true(json_object_get(counts, "at_most"));
                t->stale = t->stale || lacks_disks_of(share, b, id);
                json_array_extend(names, json_object_get(counts, "names"));
                error = error[0] != '\0' ? error : text(counts, "error");
                held += number(json_object_get(share, "held"), id);
                targets += json_object_get(share, "buckets") != NULL;
        }
        if (error[0] != '\0')
                say(r->problems, "%s could not be checked completely: %s", uri, error);
        add_missing_shares(r, b, id, held / MAX(targets, 1), t);
}

/* The fewest mirror copies that an object may have on a target that has reported them; -1 if there is no such target. */
static json_int_t mirror_in_effect(const struct report *r, const struct bucket *b)
{
        json_int_t least = -1;
        char id[20];
        snprintf(id, sizeof(id), "%016llx", (unsigned long long)b->bid);
        for (unsigned i = 0; i < r->snap->member_count && b->props.mirror.enabled; i++) {
                const json_t *copies = json_object_get(json_object_get(json_array_get(r->shares, i), "mirrors"), id);
                if (copies != NULL && (least < 0 || json_integer_value(copies) < least))
                        least = json_integer_value(copies);
        }
        return least;
}

static json_t *redundancy_of(const struct snapshot *s, const struct bucket *b, json_int_t mirror)
{
        if ((bck_is_remote(&b->bck) && b->props.redundancy <= 1) || b->props.backend_bck.name[0] != '\0')
                return json_string("cloud");
        if (b->props.ec.enabled && !bucket_awaits_conversion(b))
                return json_sprintf("ec %u+%u", MIN((unsigned)b->props.ec.data_slices, BUCKET_DATA_SLICES_MAX), b->props.redundancy - 1);
        if (b->props.data_slices > 0)
                return json_string(bucket_redundancy_text(&b->props, (char[24]){ 0 }));
        unsigned copies = flow_replicas_wanted(s, b);
        long long wanted = b->props.mirror.copies;
        if (copies <= 1 && mirror >= 0 && wanted > 1)
                return mirror >= wanted ? json_sprintf("mirror %lld", wanted) : json_sprintf("mirror %lld/%lld", (long long)mirror, wanted);
        return copies > 1 ? json_sprintf("%u copies", copies) : json_string("1 copy");
}

/* Disks that fail in a settled cluster begin no epoch, so add_disk_blocker() has not named them. */
static void add_awaited_disks(struct report *r)
{
        if (r->named_awaited_disks || flow_any_unreplicated(r->snap) != NULL)
                return;
        r->named_awaited_disks = true;
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                const json_t *disks = json_object_get(json_array_get(r->shares, i), "disks");
                for (size_t k = 0; k < json_array_size(disks); k++) {
                        const json_t *d = json_array_get(disks, k);
                        if (json_is_true(json_object_get(d, "away")) &&
                            !snapshot_is_pending(r->snap, str_of(m->target)))
                                say(r->blockers,
                                    "mountpath %s of node %s " MAY_HAVE_ONLY_COPY ": "
                                    "bring it back, or declare it lost with "
                                    "\"orlop mountpath detach %s --node %s --give-up\"",
                                    text(d, "path"), m->id, text(d, "path"), m->target);
                }
        }
}

/* Whether objects may have left no trace on the targets that are up, so that nobody counts them. */
static bool may_hide_losses(struct report *r, const struct bucket *b, const char *uri,
                            struct roll_call *roll)
{
        char missing[NODE_ID_MAX + 1] = "", why[256];
        if (b->props.redundancy <= 1 || r->targets_lost == 0 || flow_is_cache(b))
                return false;
        if (r->snap->placement.n <= 1 && r->snap->earlier_count == 0 && r->options->without == NULL && mirror_in_effect(r, b) > 0)
                return false;
        AUTO_ERR struct err *e = flow_replica_missing(r->api->node, r->snap, b, roll, missing);
        if (e != NULL)
                say(r->problems, "%s could not be checked for missing objects: %s", uri, err_text(e, why, sizeof(why)));
        else if (missing[0] != '\0') {
                say(r->problems, "objects of %s may have all their copies on targets that are down or lack a disk, such as %s", uri, missing);
                add_awaited_disks(r);
        }
        return e != NULL || missing[0] != '\0';
}

static void add_row(struct report *r, const struct bucket *b, const char *uri, const struct tally *t, json_t *names, bool incomplete)
{
        uint64_t all = 0;
        for (unsigned k = 0; k < CENSUS_CLASSES; k++) {
                r->totals[k] += t->objects[k];
                all += t->objects[k];
        }
        r->has_bounds |= t->at_most;
        r->has_estimates |= t->estimated;
        if (all == 0 && !incomplete && r->options->brief)
                return;
        json_int_t mirror = mirror_in_effect(r, b);
        json_t *row = json_pack("{s:s, s:o}", "bucket", uri, "redundancy", redundancy_of(r->snap, b, mirror));
        if (mirror >= 0)
                json_object_set_new(row, "mirror", json_pack("{s:I, s:I}", "copies", (json_int_t)b->props.mirror.copies, "in_effect", mirror));
        for (unsigned k = 0; k < CENSUS_CLASSES; k++)
                json_object_set_new(row, report_class_names[k], json_integer((json_int_t)t->objects[k]));
        json_object_set_new(row, "estimated", json_boolean(t->estimated || t->at_most));
        json_object_set_new(row, "at_most", json_boolean(t->at_most && !t->estimated));
        json_object_set_new(row, "incomplete", json_boolean(incomplete));
        json_object_set(row, "unavailable_names", names);
        if (r->options->brief)
                json_object_set_new(row, "id", json_integer((json_int_t)b->bid));
        json_array_append_new(r->buckets, row);
}

static void add_conversion(struct report *r, const struct bucket *b, const char *uri)
{
        if (bucket_awaits_conversion(b))
                say(r->warnings, "%s has ec.enabled, but keeps one copy until all targets are up and the rebalance is complete", uri);
        else if (b->coding.id != 0)
                say(r->notes, "%s is being converted from the erasure coding of earlier releases", uri);
        if (b->props.ec.enabled && b->props.ec.parity_slices >= BUCKET_COPIES_MAX)
                say(r->warnings, "%s asks for %lld parity slices and gets %u, which is the limit", uri,
                    (long long)b->props.ec.parity_slices, BUCKET_COPIES_MAX - 1);
}

static void add_bucket(struct report *r, const struct bucket *b, struct roll_call *roll)
{
        struct tally t = { .estimated = false };
        AUTO_JSON json_t *names = json_array();
        unsigned needed = b->props.ec.enabled || b->props.data_slices > 0 ? bucket_width(&b->props) : flow_replicas_wanted(r->snap, b);
        char uri[192];
        bck_text(&b->bck, uri);
        add_conversion(r, b, uri);
        add_shares(r, b, uri, &t, names);
        bool incomplete = may_hide_losses(r, b, uri, roll);
        add_row(r, b, uri, &t, names, incomplete || t.stale);
        if (needed > 1 && r->snap->placement.n < needed)
                say(r->blockers, "%s requires %u targets and %u are in service: start or add a node%s", uri, needed, r->snap->placement.n,
                    api__uploads_are_unused(r->snap, b) ? ", or finish the uploads and appends that began with this redundancy" : "");
        if (b->props.redundancy > 1 && t.objects[CENSUS_DEGRADED] + t.objects[CENSUS_AT_RISK] > 0)
                r->delay_ns = MAX(r->delay_ns, flow_repair_begins_in(r->api->node, r->snap, b));
        if (incomplete)
                say(r->notes, "more targets have failed than %s tolerates: objects of which nothing is left are not counted", uri);
        if (t.stale)
                say(r->problems, "more objects of %s may be unavailable than are counted: it has one copy, and a target or disk did not report", uri);
}

static void add_buckets(struct report *r)
{
        static const struct {
                enum census_class class;
                const char *text;
        } bad[] = { { CENSUS_UNAVAILABLE, "unavailable" }, { CENSUS_AT_RISK, "at risk" }, { CENSUS_DEGRADED, "degraded" } };
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        for (size_t i = 0; i < r->snap->bucket_count; i++)
                if (!bck_is_removed(&snapshot_bucket_at(r->snap, i)->bck))
                        add_bucket(r, snapshot_bucket_at(r->snap, i), &roll);
        for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
                const char *bound = bad[i].class == CENSUS_UNAVAILABLE && r->has_bounds && !r->has_estimates ? "at most " : "";
                if (r->totals[bad[i].class] == 1)
                        say(r->problems, "%s1 object %s %s", bound,
                            r->options->without != NULL ? "would be" : "is", bad[i].text);
                else if (r->totals[bad[i].class] > 0)
                        say(r->problems, "%s%llu objects %s %s", bound, (unsigned long long)r->totals[bad[i].class],
                            r->options->without != NULL ? "would be" : "are", bad[i].text);
        }
        if (r->delay_ns > 0)
                say(r->blockers, "copies are replaced in %lld s unless the node returns (redundancy.repair_delay)",
                    (long long)((r->delay_ns + NS_PER_SEC - 1) / NS_PER_SEC));
        if (r->totals[CENSUS_UNCHECKED] > 0)
                say(r->notes,
                    "%llu %s not checked; the next report begins there, and a longer "
                    "--scan-time checks more",
                    (unsigned long long)r->totals[CENSUS_UNCHECKED],
                    r->totals[CENSUS_UNCHECKED] == 1 ? "object was" : "objects were");
}

static void add_refusals(const json_t *row, json_t *warnings)
{
        const json_t *d;
        size_t i;
        json_array_foreach (json_object_get(row, "refused_there"), i, d)
                say(warnings, "%s: the destination has refused %s: %s", text(row, "bucket"),
                    text(d, "name"), text(d, "error"));
        json_array_foreach (json_object_get(row, "refused_here"), i, d)
                say(warnings, "%s: this site has refused its source's %s: %s", text(row, "bucket"),
                    text(d, "name"), text(d, "error"));
}

static struct err *add_replication(struct report *r, json_t *warnings, json_t **ret)
{
        TRY(flow_sites_report(r->api->node, false, ret));
        for (size_t i = 0; i < json_array_size(*ret); i++) {
                const json_t *row = json_array_get(*ret, i);
                bool lasting = number(row, "lag_seconds") >= REPLICATION_GRACE_S || number(row, "failed") > 0;
                if (text(row, "error")[0] != '\0')
                        say(lasting ? r->problems : r->notes, "the replication of %s to %s is failing: %s", text(row, "bucket"),
                            text(row, "destination"), text(row, "error"));
                if (number(row, "held_objects") > 0)
                        say(warnings,
                            "%s: %lld object(s) with %s are held back from expiry or eviction "
                            "until they have reached %s",
                            text(row, "bucket"), (long long)number(row, "held_objects"),
                            str_size_text((uint64_t)number(row, "held_bytes"), (char[32]){ 0 }),
                            text(row, "destination"));
                add_refusals(row, warnings);
        }
        return NULL;
}

/* ---- the report ---- */

static json_t *add_majority(struct report *r)
{
        json_t *majority = report_majority(r->api->node->cluster, r->snap, r->shares, r->options->lost);
        if (json_is_false(majority))
                say(r->problems, "no majority of the voters would be left, so the whole cluster would be unavailable");
        else if (json_is_null(majority))
                say(r->notes, "this node does not know the voters: ask the primary whether their majority would be left");
        return majority;
}

static bool has_one_voter(const struct report *r)
{
        unsigned voters = 0;
        for (size_t i = 0; i < json_array_size(r->nodes); i++)
                voters += json_is_true(json_object_get(json_array_get(r->nodes, i), "voter"));
        return voters == 1;
}

static json_t *repair_of(const struct report *r)
{
        uint64_t left = r->totals[CENSUS_DEGRADED] + r->totals[CENSUS_AT_RISK];
        bool known = r->rate > 0 && left > 0 && r->delay_ns == 0 && !r->waits_for_space && r->options->without == NULL;
        uint64_t checked = left + r->totals[CENSUS_HEALTHY] + r->totals[CENSUS_UNAVAILABLE] + r->totals[CENSUS_UNPROTECTED];
        /* A large cluster checks only a sample of its objects. */
        double expected = known ? (double)left * (1 + (double)r->totals[CENSUS_UNCHECKED] / (double)checked) : 0;
        return json_pack("{s:b, s:b, s:I, s:f, s:o, s:O}", "running", r->repairing && r->delay_ns == 0, "waiting", r->waits_for_space,
                         "objects_left", (json_int_t)left, "objects_per_second", r->rate,
                         "seconds_left", known ? json_integer((json_int_t)(expected / r->rate) + 1) : json_null(), "blockers", r->blockers);
}

struct err *report_build(struct api *a, const struct snapshot *s, const struct report_options *o, const json_t *shares, json_t **ret)
{
        AUTO_JSON json_t *nodes = json_array(), *disks = json_array(), *buckets = json_array(), *problems = json_array(),
                         *blockers = json_array(), *notes = json_array(), *recalled = json_array(), *totals = json_object(),
                         *warnings = json_array();
        struct report r = { .api = a, .snap = s, .options = o, .shares = shares, .nodes = nodes, .disks = disks, .buckets = buckets,
                            .problems = problems, .blockers = blockers, .warnings = warnings, .notes = notes, .recalled = recalled };
        bool detailed = o->scan_ns > 0 && !o->brief;
        AUTO_JSON json_t *down_shares = detailed ? report_gather_down(a, s) : NULL;
        r.down_shares = down_shares;
        add_nodes(&r);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                report_time_judge(json_array_get(shares, i), json_array_get(nodes, i), problems, warnings);
                report_crash_judge(json_array_get(shares, i), json_array_get(nodes, i), warnings);
                report_certificate_judge(json_array_get(shares, i), json_array_get(nodes, i),
                                         warnings);
        }
        gateway_list_judge(shares, warnings);
        AUTO_JSON json_t *majority = o->lost != NULL ? add_majority(&r) : NULL;
        bool bare = r.serving && report_majority_is_bare(a->node->cluster, s, shares);
        if (bare)
                say(warnings, "the loss of one more voter would stop the whole cluster, whatever "
                              "the redundancy of its buckets: bring back the missing proxies");
        else if (r.serving && s->member_count > 1 && has_one_voter(&r))
                say(notes, "only the primary votes, so its loss would stop the whole cluster: "
                           "it takes three proxies to survive the loss of any one");
        if (detailed) {
                report_domains(a->node->cluster, s, notes);
                TRY(shares_warn(s, warnings));
        }
        AUTO_JSON json_t *replication = NULL, *usable = NULL;
        TRY(capacity_usable(s, shares, &usable));
        if (o->scan_ns > 0) {
                add_buckets(&r);
                TRY(add_replication(&r, warnings, &replication));
                TRY(capacity_warn(s, shares, notes));
        }
        for (unsigned k = 0; k < CENSUS_CLASSES && o->scan_ns > 0; k++)
                json_object_set_new(totals, report_class_names[k], json_integer((json_int_t)r.totals[k]));
        *ret = json_pack("{s:b, s:s?, s:O, s:O, s:O, s:O, s:O, s:O, s:o}", "healthy", json_array_size(problems) == 0, "without", o->without,
                         "problems", problems, "notes", notes, "nodes", nodes, "disks_down", disks, "objects", totals, "buckets", buckets,
                         "repair", repair_of(&r));
        if (*ret != NULL)
                json_object_set_new(*ret, "serving", json_boolean(r.serving));
        if (*ret != NULL)
                json_object_set(*ret, "warnings", warnings);
        if (*ret != NULL)
                json_object_set(*ret, "usable", usable);
        if (*ret != NULL)
                json_object_set_new(*ret, "majority_at_risk", json_boolean(bare));
        if (*ret != NULL && majority != NULL)
                json_object_set(*ret, "majority", majority);
        if (*ret != NULL && o->lost != NULL)
                json_object_set_new(*ret, "may_stop", json_boolean(report_may_stop(s, o->lost, *ret)));
        if (*ret != NULL && replication != NULL)
                json_object_set(*ret, "replication", replication);
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_options(struct api_req *r, struct report_options *ret)
{
        struct str without = api_param(r, "without"), scan = api_param(r, "scan_time");
        *ret = (struct report_options){ .scan_ns = 0 };
        TRY(api_param_bool(r, "load", &ret->load));
        if (str_eq(api_param(r, "objects"), STR("false")))
                return NULL;
        TRY(api_permit(r, NULL, ACCESS_ADMIN));
        ret->scan_ns = SCAN_NS;
        if (scan.n > 0 && (!str_duration(scan, &ret->scan_ns) || ret->scan_ns <= 0 || ret->scan_ns > SCAN_MAX_NS))
                return err_new(ERR_INVALID, "scan time \"" STR_FMT "\" is invalid: expected a duration of up to 1h, such as 30s", STR_ARG(scan));
        return without.n > 0 ? report_read_without(r, without, ret) : NULL;
}

struct err *report_get(struct api_req *r)
{
        AUTO_JSON json_t *shares = NULL, *report = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct report_options o;
        struct json_w w;
        TRY(read_options(r, &o));
        TRY(report_gather(r->api, r->snap, &o, &shares));
        TRY(report_build(r->api, r->snap, &o, shares, &report));
        api__json(r, &w, &b);
        jw_json(&w, NULL, report);
        return api_reply_json(r, &b);
}
