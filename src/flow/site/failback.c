/* flow/site/failback.c: see failback.h.
 *
 *   check    refuses a wrong bucket, and a site that could not replicate back
 *   plan     compares all names without changing anything
 *   begin    makes both buckets read-only
 *   merge    sends this site's changes, until a pass finds nothing more to send
 *   drain    replaces plan and merge if the other site is already this bucket's replica
 *   finish   sends the settings and one page of removals at a time, and then has the other site
 *            replicate and take writes again
 *
 * A step can outlast its client's patience. Its repetition waits for it, and then reads what it has done. */
#include "flow/site/failback.h"

#include "cluster/replication.h"
#include "flow/accounts/names.h"
#include "flow/own/claim.h"
#include "flow/site/checkpoint.h"
#include "flow/site/message.h"
#include "flow/site/removal_pages.h"
#include "flow/site/sites.h"
#include "flow/site/start.h"
#include "flow/site/sync.h"
#include "os/clock.h"

#define PASSES_MAX 4
#define DRAIN_NS (120 * NS_PER_SEC)
#define TURN_NS (30 * NS_PER_SEC) /* half of the command's default timeout */

struct failback {
        struct node *node;
        const struct bucket *bucket;
        struct arena arena;
        struct site_config to, own; /* own: this bucket's replication, if it has one */
        struct site_flow flow;
        struct site_link link;
        struct site_merge merge;
        json_t *history, *replica, *peer;
        json_t *state, *config; /* borrowed; config: of the former replication, or null */
        int64_t skew_ns;        /* the clocks of the sites differ by at least this much */
        bool sends;             /* `own` leads to the other site */
        bool more_removals;     /* the last page has left some that the other site may lack */
        bool handed_over;       /* the other site may take writes */
};

static void failback_fini(struct failback *f)
{
        arena_fini(&f->arena);
        json_decref(f->history);
        json_decref(f->replica);
        json_decref(f->peer);
}

static struct err *go_to(struct failback *f, const char *step)
{
        bool ok = json_object_set_new(f->state, "step", json_string(step)) == 0 &&
                  json_object_set_new(f->state, "pass", json_object()) == 0;
        return ok ? NULL : err_static(ERR_NO_MEMORY);
}

/* A repeated "begin" finds the bucket read-only, so the step before it notes what it was. */
static struct err *go_to_begin(struct failback *f)
{
        json_object_set(f->state, "was_promoted", json_boolean(site_flag(f->replica, "promoted")));
        return go_to(f, "begin");
}

static bool is_peer(const struct failback *f, struct str id)
{
        return id.n > 0 && str_eq(id, site_text(f->peer, "id"));
}

static bool names_us(const struct failback *f, const char *member)
{
        return str_eq(site_text(f->peer, member), str_of(f->link.source));
}

static struct err *load(struct failback *f)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(f->node->cluster);
        bool is_orlop = false;
        TRY(flow__site_history(f->node, f->bucket->bid, &f->history));
        TRY(flow_replica_state(f->node, f->bucket->bid, &f->replica));
        TRY(flow_site_config(f->node, f->bucket->bid, &f->arena, &f->own));
        TRY(flow__link_init(&f->link, f->node, s, f->bucket, &f->to, &f->flow));
        err_free(backends_reload(f->node->backends)); /* the request reports a broken profile */
        struct err *e = flow__link_probe(&f->link, &is_orlop);
        f->link.absent = err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND;
        if (e != NULL && !f->link.absent)
                return e;
        err_free(e);
        if (!f->link.absent && !is_orlop)
                return err_new(ERR_INVALID, "both sites must be Orlop clusters");
        if (!f->link.absent) {
                int64_t asked = cluster_time_ns(f->node->cluster);
                TRY(flow__site_peer(&f->link, &f->peer));
                int64_t there = MAX(site_number(f->peer, "time"), 0);
                f->skew_ns = MAX(asked - there, there - cluster_time_ns(f->node->cluster));
        }

        const json_t *sent = json_object_get(f->peer, "sent");
        bool original = is_peer(f, site_text(f->history, "source"));
        bool old_source = original && site_source_is_old(f->peer, f->history);
        bool in_step = original && !old_source && site_replica_is_complete(f->peer, f->history);
        json_t *known = json_object_get(f->history, "config");
        f->config = sent != NULL ? json_object_get(sent, "config") : known;
        int64_t received = json_equal(known, f->config) ? site_number(f->history, "received") : 0;
        f->sends = f->own.xml.p != NULL && names_us(f, "replica_of") &&
                   str_eq(f->own.rules.bucket, f->to.rules.bucket);
        f->merge = (struct site_merge){
                .rebuilt = !original,
                .rolled_back = old_source ? (uint64_t)MAX(site_number(f->peer, "announced"), 1) : 0,
                .trust_deletes = !old_source && !site_flag(f->state, "copy_back"),
                .backlog_from = (uint64_t)MAX(site_number(sent, "before"), 0),
                .versioned = bucket_versions(&f->bucket->props) != VERSIONS_OFF,
                .own_lifecycle = site_flag(f->history, "own_lifecycle") &&
                                 !site_flag(f->state, "allow_loss"),
                .promoted = (uint64_t)site_number(f->history, "promoted"),
                .delivered = (uint64_t)MAX(received, in_step ? site_number(sent, "before") : 0)
        };
        flow__deletes_merge(&f->merge.deletes, json_object_get(sent, "deletes"));
        f->link.merge = &f->merge;
        return flow__site_config_parse(f->config, &f->arena, &f->merge.rules);
}

static json_t *new_merge_message(const struct failback *f, bool dry)
{
        return json_pack("{s:s, s:O*, s:b, s:b}", "name", f->bucket->bck.name, "config", f->config,
                         "users", site_flag(json_object_get(f->history, "config"), "users"), "dry",
                         dry);
}

/* Adds the settings and accounts to a new message, and sends it. */
static struct err *send_items(struct failback *f, json_t *message)
{
        AUTO_JSON json_t *response = NULL, *marks = NULL;
        bool users = site_flag(message, "users"), dry = site_flag(message, "dry");
        if (users)
                TRY(flow__site_peer_marks(&f->link, &marks));
        TRY(flow__standby_changes(f->node, f->bucket, f->merge.rebuilt || f->merge.rolled_back != 0,
                                  marks, message));
        if (!f->merge.rules.settings)
                json_object_clear(json_object_get(message, "items"));
        TRY(users && !dry ? flow__send_with_removals(&f->link, "merge", message, &response,
                                                     &f->more_removals)
                          : flow__link_message(&f->link, "merge", message, &response));
        bool reported = json_object_get(f->state, "removals") != NULL;
        if (dry == site_flag(f->state, "dry_run") && !reported)
                json_object_set(f->state, "differences", json_object_get(response, "differences"));
        return NULL;
}

static struct err *check_roles(const struct failback *f)
{
        struct str name = site_text(f->history, "name");
        if (f->replica == NULL ||
            (names_us(f, "source") && !f->sends &&
             site_number(f->peer, "promoted") > site_number(f->history, "promoted")))
                return err_new(ERR_INVALID, "this is not the promoted bucket: run the command at "
                                            "the site that took over");
        if (site_text(f->replica, "source").n > 0 ||
            (!site_flag(f->replica, "promoted") && f->merge.promoted == 0))
                return err_new(ERR_INVALID, "this bucket has not been promoted: if its source was "
                                            "lost, run orlop replication promote first");
        if (names_us(f, "id") ||
            (site_text(f->peer, "replica_of").n > 0 && !names_us(f, "replica_of")))
                return err_new(ERR_INVALID,
                               "that is this bucket itself, or the replica of another bucket");
        if (f->merge.rebuilt && !f->sends && name.n > 0 && !str_eq(name, f->to.rules.bucket) &&
            !site_flag(f->state, "allow_loss"))
                return err_new(ERR_INVALID, "the former source was s3://" STR_FMT, STR_ARG(name));
        if (f->sends && !flow__site_is_mirror(&f->own))
                return err_new(ERR_INVALID, "this bucket replicates only a part of its changes "
                                            "there: run orlop replication rm first");
        return NULL;
}

/* The clocks decide which site's version of a name becomes current. */
static struct err *check_clocks(const struct failback *f)
{
        if (f->skew_ns <= SITE_SKEW_MAX_NS)
                return NULL;
        return err_new(
                ERR_INVALID,
                "the clocks of the sites differ by %ld seconds, and at most %ld are allowed: "
                "correct the clocks. If one was ahead, then wait for as long",
                (long)(f->skew_ns / NS_PER_SEC), (long)(SITE_SKEW_MAX_NS / NS_PER_SEC));
}

/* This site cannot bring back what it never took from its source. */
static void report_refusals(const struct failback *f)
{
        const json_t *d;
        char why[640];
        size_t i;
        json_array_foreach (json_object_get(f->history, "refused_here"), i, d) {
                snprintf(why, sizeof(why), "this site did not take it from its source: " STR_FMT,
                         STR_ARG(site_text(d, "error")));
                flow__site_report(json_object_get(f->state, "differences"), "refused",
                                  site_text(d, "name"), why);
        }
}

/* The other site compares names with its own issuers, but it takes messages only for a bucket. */
static struct err *check_without_bucket(const struct failback *f)
{
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_of(f->node->cluster, true, &names));
        if (!f->merge.rules.settings || (json_object_size(json_object_get(names, "issuers")) == 0 &&
                                         json_object_get(names, "plain") == NULL))
                return NULL;
        return err_new(ERR_INVALID,
                       "a dry run cannot compare the sites' issuers until that bucket exists: "
                       "create it there%s, and repeat the dry run",
                       f->bucket->props.object_lock[0] != '\0' ? " with Object Lock" : "");
}

/* Does what is left after an earlier run or attempt has handed the bucket over. */
static struct err *conclude(struct failback *f)
{
        AUTO_JSON json_t *message = json_pack("{s:O*}", "config", f->config);
        ASSERT(!site_flag(f->replica, "promoted"));
        f->handed_over = true;
        if (names_us(f, "returning"))
                TRY(flow__link_message(&f->link, "finish", message, NULL));
        TRY(flow__standby_suspend(f->node, f->bucket));
        return go_to(f, "done");
}

static struct err *check(struct failback *f)
{
        bool dry = site_flag(f->state, "dry_run");
        json_object_set_new(f->state, "replicates", json_boolean(f->config != NULL));
        if (is_peer(f, site_text(f->replica, "source")))
                return dry ? go_to(f, "done") : conclude(f);
        TRY(check_roles(f));
        TRY(check_clocks(f));
        if (f->link.absent && !dry)
                TRY(flow__link_create(&f->link));
        AUTO_JSON json_t *message = new_merge_message(f, true);
        TRY(f->link.absent && dry ? check_without_bucket(f) : send_items(f, message));
        report_refusals(f);
        if (!f->sends)
                return go_to(f, "plan");
        return dry ? go_to(f, "done") : go_to_begin(f);
}

/* Compares or merges one page. report: the names that deserve a look are listed. */
static struct err *walk(struct failback *f, json_t *pass, bool report)
{
        AUTO_PAGE struct site_page page = { .n = 0 };
        json_t *differences = json_object_get(f->state, "differences");
        char text[512];
        TRY(flow__site_walk(&f->link, pass, &page));
        for (const struct site_name *name = page.names; name < page.names + page.n; name++) {
                const struct site_outcome *o = &name->merged;
                flow__site_count(pass, "total", o->total);
                flow__site_count(pass, "copied", o->copied);
                flow__site_count(pass, "updated", o->updated);
                flow__site_count(pass, "deleted", o->deleted);
                flow__site_count(pass, "kept", o->kept);
                flow__site_count(pass, "deleted_there", o->absent);
                flow__site_count(pass, "conflicts", o->conflict != NULL);
                flow__site_count(pass, "changed", name->found != SITE_SAME || name->err != NULL);
                if (name->err != NULL && (f->link.dry || !err_code_retry(name->err->code)))
                        return err_new(ERR_INVALID, STR_FMT ": %s", STR_ARG(name->name),
                                       err_text(name->err, text, sizeof(text)));
                if (report && o->conflict != NULL)
                        flow__site_report(differences, "conflict", name->name, o->conflict);
                else if (report && o->kept > 0)
                        flow__site_report(differences, "kept", name->name,
                                          "only the other site has this write");
        }
        return NULL;
}

static struct err *plan(struct failback *f)
{
        json_t *pass = json_object_get(f->state, "pass");
        bool dry = site_flag(f->state, "dry_run");
        f->link.dry = true;
        TRY(walk(f, pass, dry));
        if (json_object_get(pass, "next") != NULL)
                return NULL;
        long deleted = (long)site_number(pass, "deleted"), total = (long)site_number(pass, "total");
        if (f->merge.rebuilt && deleted > total / 2 && !site_flag(f->state, "allow_loss"))
                return err_new(ERR_INVALID,
                               "that bucket is not the original source, and %ld of its %ld "
                               "versions would be deleted. Nothing was changed. If it was restored "
                               "from an old backup, --allow-loss deletes them",
                               deleted, total);
        /* A site that lacks more than it has queued has lost data, or runs on an old copy of its disks. */
        if (f->merge.trust_deletes &&
            (uint64_t)site_number(pass, "deleted_there") > f->merge.deletes.count) {
                json_object_set(f->state, "copy_back", json_true());
                flow__site_count(pass, "copied", (uint64_t)site_number(pass, "deleted_there"));
                flow__site_count(pass, "conflicts", (uint64_t)site_number(pass, "deleted_there"));
        }
        json_object_set(f->state, "counts", pass);
        return dry ? go_to(f, "done") : go_to_begin(f);
}

static struct err *begin(struct failback *f)
{
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_of(f->node->cluster, true, &names));
        AUTO_JSON json_t *message = json_pack("{s:O}", "names", names);
        TRY(check_roles(f));
        TRY(check_clocks(f));
        bool writable = site_flag(f->replica, "promoted") || site_flag(f->state, "was_promoted");
        json_object_set_new(f->state, "was_writable", json_boolean(writable));
        TRY(flow_replica_demote(f->node, f->bucket));
        TRY(flow__link_message(&f->link, "begin", message, NULL));
        json_object_set_new(f->state, "frozen", json_integer(cluster_time_ns(f->node->cluster)));
        return go_to(f, f->sends ? "drain" : "merge");
}

static struct err *merge(struct failback *f)
{
        json_t *pass = json_object_get(f->state, "pass");
        int64_t passes = site_number(f->state, "passes");
        TRY(walk(f, pass, passes == 0));
        if (json_object_get(pass, "next") != NULL)
                return NULL;
        if (passes == 0)
                json_object_set(f->state, "counts", pass);
        flow__site_count(f->state, "passes", 1);
        if (site_number(pass, "changed") == 0)
                return go_to(f, "finish");
        return passes < PASSES_MAX
                       ? go_to(f, "merge")
                       : err_new(ERR_INVALID,
                                 "some names still differ: check orlop health at both sites");
}

static struct err *drain(struct failback *f)
{
        AUTO_JSON json_t *progress = NULL;
        int64_t frozen = site_number(f->state, "frozen");
        err_free(flow__sites_progress(f->node, f->bucket->bid, true, &progress));
        if (site_number(progress, "before") > frozen && site_number(progress, "pending") == 0)
                return go_to(f, "finish");
        if (cluster_time_ns(f->node->cluster) - DRAIN_NS > frozen)
                return err_new(ERR_INVALID,
                               "the replication is behind: run orlop replication wait first");
        clock_sleep_ns(200 * NS_PER_MS);
        return NULL;
}

static struct err *hand_over(struct failback *f, const json_t *message)
{
        ASSERT(!site_flag(f->replica, "promoted") && !f->more_removals);
        if (f->sends)
                TRY(flow_site_remove(f->node, f->bucket->bid));
        TRY(flow__standby_returned(f->node, f->bucket, message));
        TRY(flow__site_remember(f->node, f->bucket->bid,
                                json_pack("{s:O}", "successor", json_object_get(f->peer, "id"))));
        f->handed_over = true;
        TRY(flow__link_message(&f->link, "finish", message, NULL));
        TRY(flow__standby_suspend(f->node, f->bucket));
        return go_to(f, "done");
}

static struct err *note_removals(struct failback *f)
{
        json_t *sent = flow__removals_sent_save(&f->flow.removals);
        bool ok = json_object_set_new(f->state, "removals", sent) == 0 &&
                  json_object_set(f->state, "more_removals", json_boolean(f->more_removals)) == 0;
        return ok ? NULL : err_static(ERR_NO_MEMORY);
}

/* The accounts go with the first page of removals. If further pages were needed, they go again with
 * a last one, because they may have changed meanwhile. */
static struct err *finish(struct failback *f)
{
        AUTO_JSON json_t *message = new_merge_message(f, false);
        flow__removals_sent_load(json_object_get(f->state, "removals"), &f->flow.removals);
        if (site_flag(f->state, "more_removals")) {
                TRY(flow__send_further_removals(&f->link, "merge", message, &f->more_removals));
                return note_removals(f);
        }
        TRY(send_items(f, message));
        return f->more_removals ? note_removals(f) : hand_over(f, message);
}

/* Without a replication to restore, the other site does not become this bucket's source. */
static bool was_handed_over(const struct failback *f)
{
        return is_peer(f, site_text(f->replica, "source")) ||
               (f->config == NULL && is_peer(f, site_text(f->history, "successor")) &&
                !site_flag(f->replica, "promoted") &&
                json_object_get(f->peer, "replica_of") == NULL);
}

static struct err *step(struct failback *f)
{
        struct str name = site_text(f->state, "step");
        TRY(load(f));
        if (name.n == 0)
                return check(f);
        if (str_eq(name, STR("plan")))
                return plan(f);
        if (str_eq(name, STR("begin")))
                return begin(f);
        if (str_eq(name, STR("finish")) && was_handed_over(f))
                return conclude(f);
        if (f->replica == NULL || site_flag(f->replica, "promoted"))
                return err_new(ERR_INVALID, "this bucket takes writes again, because it was "
                                            "promoted or an earlier step has failed");
        if (!names_us(f, "returning"))
                return err_new(ERR_INVALID, "the other site was promoted meanwhile");
        if (str_eq(name, STR("merge")))
                return merge(f);
        if (str_eq(name, STR("drain")))
                return drain(f);
        return str_eq(name, STR("finish")) ? finish(f) : err_new(ERR_INVALID, "unknown step");
}

/* After an error, this site takes writes again, unless the other site may already do so. The
 * documents are read again, because a former primary may have handed over during this step. */
static bool resume_writes(const struct failback *f)
{
        AUTO_JSON json_t *replica = NULL, *history = NULL;
        if (!site_flag(f->state, "was_writable") || f->handed_over)
                return false;
        AUTO_ERR struct err *e = flow__site_history(f->node, f->bucket->bid, &history);
        if (e == NULL)
                e = flow_replica_state(f->node, f->bucket->bid, &replica);
        if (replica == NULL || site_flag(replica, "promoted") ||
            site_text(replica, "source").n > 0 || site_text(history, "successor").n > 0)
                return false;
        e = flow_replica_promote(f->node, f->bucket);
        return e == NULL;
}

struct err *flow_site_failback(struct node *n, const struct bucket *b, const struct site_config *to,
                               json_t *state)
{
        __attribute__((cleanup(failback_fini))) struct failback f = {
                .node = n, .bucket = b, .to = *to, .state = state
        };
        arena_init(&f.arena, 4096, 0);
        f.to.to_orlop = true;
        if (!flow__site_is_mirror(to) ||
            json_object_set_new(state, "differences", json_array()) != 0)
                return err_new(ERR_INVALID, "a failback requires a state, and takes no filters");
        /* No object has the empty name, so the claim holds up no write. */
        struct flow_claim turn;
        AUTO_ERR struct err *busy =
                flow__claim(n, b->bid, STR(""), clock_mono_ns() + TURN_NS, &turn);
        if (busy != NULL)
                return err_new(ERR_UNAVAILABLE, "an earlier step of a failback is still running");
        struct err *e = step(&f);
        if (e != NULL)
                e = err_recode(e, ERR_INVALID, "cannot fail back to s3://" STR_FMT "%s",
                               STR_ARG(to->rules.bucket),
                               resume_writes(&f) ? " (this bucket takes writes again)" : "");
        flow__unclaim(n, &turn);
        return e;
}
