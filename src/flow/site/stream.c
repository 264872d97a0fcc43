/* flow/site/stream.c: see stream.h.
 *
 * It alternates between a page of its queue and, on one target, a page of the comparison. A name that fails stays in the
 * queue and holds up no other. If the destination fails as a whole, the page is tried again after a pause. A backlog above
 * its limit is exchanged for a gap, and its deletes move to a second queue, hundreds to an entry. */
#define LOG_FOLDER "flow"
#include "flow/site/stream.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/date.h"
#include "flow/accounts/names.h"
#include "flow/changes/gap.h"
#include "flow/site/checkpoint.h"
#include "flow/site/message.h"
#include "flow/site/pending.h"
#include "flow/site/sync.h"
#include "flow/site/torn.h"
#include "flow/site/unanswered.h"
#include "flow/site/unfinished.h"
#include "flow/work.h"
#include "os/date.h"
#include "os/stop.h"

#define TICK_NS (50 * NS_PER_MS)
#define LOOK_EVERY_NS NS_PER_SEC /* for entries of other targets, and those that are to be tried again */
#define RETRY_FIRST_NS (500 * NS_PER_MS)
#define RETRY_LAST_NS (10 * NS_PER_SEC)
#define HEARTBEAT_NS (5 * NS_PER_SEC)
#define HEARTBEAT_S3_NS (15 * NS_PER_SEC) /* other services charge for requests */
#define SAVE_EVERY_NS (10 * NS_PER_SEC)
#define EVIDENCE_WAIT_NS (3 * NS_PER_SEC) /* for the entry that accounts for a missing version */
#define CLEARANCE_EVERY_NS (250 * NS_PER_MS)
#define MARKER_PARK_NS (10 * NS_PER_SEC)
#define PAGE_NS (5 * NS_PER_SEC) /* entries are deleted only at the end of a page */
#define PACK_BYTES ((size_t)12 << 10)
#define FORGET_NS (300 * NS_PER_SEC) /* a failed name that is not tried again has become another target's */

/* The task's own. */
struct running {
        struct site_stream *stream;
        struct site_config config;
        struct site_link link; /* of this step */
        struct arena arena;
        char queue_name[CHANGE_QUEUE_MAX + 1], packed_queue[CHANGE_QUEUE_MAX + 8];
        struct str queue; /* empty until the first step */
        uint64_t news;    /* replication_news before the last step */
        int64_t due_ns;   /* of the next step, if there is no news */
        struct change_pages pages;
        struct change_cursor packed;
        struct site_evidence evidence;
        struct flow_gap comparison; /* started_ns 0: this target is making none */
        int64_t saved_ns, heartbeat_due_ns;
        json_t *settings; /* as of the snapshot `seq` */
        uint64_t seq;
        char early_after[OBJECT_NAME_MAX + 1]; /* see copy_early() */
        int64_t held_ns;     /* changes stay in the queue until then (unanswered.h) */
        int64_t takeover_ns; /* a sender may have died before then, with requests in transit */
        uint64_t epoch;
        unsigned inherited; /* entries from before the takeover that have been read */
        bool was_comparer;  /* as of the last step */
        bool early_done;
        bool tried;   /* this step has contacted the destination */
        bool checked; /* since the last failure, neither site was found to be old */
        bool failing; /* the last step has failed */

        struct site_clearance clearance;
        int64_t clearance_due_ns;
        struct {
                uint64_t from;                      /* the time of the oldest entry; 0: none */
                uint64_t awaits[SITE_LAST_MAX + 1]; /* the least of each rank; 0: none */
        } parked;                                   /* see postpone_marker() */
        uint64_t markers_queued; /* by the last comparison */
        bool markers_wait;       /* this step has deferred one */
        bool withheld;           /* the queue may have the marker of a torn checkpoint */
        bool cut;                /* this step has ended its page early */
};

/* A comparison goes by name, so it leaves all commit markers to the queue. */
static const struct site_clearance no_clearance;

/* ---- requests of a sender that has died ---- */

static bool makes_comparisons(const struct running *r, const struct snapshot *s)
{
        return snapshot_owns(s, snapshot_digest(r->link.bucket, STR("comparison")));
}

static struct err *assume_sent(struct running *r, const struct changed_name *entries, unsigned n)
{
        if (!r->config.to_orlop)
                return flow__unanswered_add(&r->link, entries, n, r->takeover_ns);
        int64_t now = cluster_time_ns(r->stream->node->cluster);
        int64_t left = SITE_DEADLINE_NS - MAX(now - r->takeover_ns, 0);
        bool half_speed = now > date_now_ns() + CLUSTER_LEAD_NS; /* at both sites */
        int64_t until = clock_mono_ns() + (half_speed ? 2 * left : left);
        if (until > atomic_load(&r->stream->flow.quiet_ns))
                atomic_store(&r->stream->flow.quiet_ns, until);
        return NULL;
}

/* A sender works on one page at a time, oldest first. */
static struct err *inherit_entries(struct running *r, const struct changed_name *entries, unsigned n)
{
        unsigned count = 0;
        while (count < n && r->inherited + count < CHANGE_NAMES_MAX &&
               (int64_t)entries[count].made < r->takeover_ns)
                count++;
        if (count > 0)
                TRY(assume_sent(r, entries, count));
        if (count > 0 && !r->config.to_orlop && cluster_rpc(r->stream->node->cluster) != NULL)
                TRY(flow__unanswered_hold_superseded(&r->link, entries, count, r->takeover_ns));
        r->inherited += count;
        return NULL;
}

/* An interrupted comparison may have sent any name. */
static struct err *note_takeover(struct running *r, const struct snapshot *s)
{
        bool comparer = makes_comparisons(r, s);
        struct flow_gap g;
        bool unrecorded = atomic_exchange(&r->stream->flow.unrecorded, false);
        if (unrecorded || (r->epoch != 0 && r->epoch != s->placement.epoch)) {
                r->was_comparer = r->was_comparer && !unrecorded;
                r->takeover_ns = cluster_time_ns(r->stream->node->cluster);
                r->inherited = 0;
        }
        r->epoch = s->placement.epoch;
        if (comparer && !r->was_comparer) {
                TRY(flow__gap_get(r->stream->node, r->stream->bid, &g));
                if (flow__gap_is_open(&g) && g.since_ns < r->takeover_ns)
                        TRY(assume_sent(r, &(struct changed_name){ .made = 0 }, 1));
        }
        r->was_comparer = comparer;
        return NULL;
}

/* ---- the queue ---- */

struct err *flow__discard_names(void *arg, struct changed_name *names, unsigned n)
{
        (void)arg;
        for (unsigned i = 0; i < n; i++)
                names[i].outcome = NAME_DONE;
        return NULL;
}

/* Another S3 service retains what expires here, so such an entry only asks to compare its name. */
static void ignore_expiry(const struct running *r, struct changed_name *names, unsigned n)
{
        for (unsigned i = 0; !r->config.to_orlop && i < n; i++)
                if (names[i].expired)
                        names[i] = (struct changed_name){ .name = names[i].name, .made = names[i].made };
}

static struct err *pack_evidence(struct running *r, const struct changed_name *names, unsigned n)
{
        AUTO_BUF struct buf pack = BUF_INIT;
        AUTO_JSON json_t *unanswered = NULL;
        int64_t now = cluster_time_ns(r->stream->node->cluster);
        TRY(flow__unanswered_get(&r->link, &unanswered));
        for (unsigned i = 0; i < n; i++) {
                if (flow__is_evidence(&names[i], r->config.to_orlop) ||
                    (names[i].name.n > 0 && flow__unanswered_until(unanswered, &names[i]) > now))
                        flow__evidence_pack(&names[i], &pack);
                TRY(buf_err(&pack));
                if (pack.n == 0 || (pack.n < PACK_BYTES && i + 1 < n))
                        continue;
                const struct change_subscription to = { .queue = str_of(r->packed_queue), .detail = buf_str(&pack) };
                TRY(flow_change_log_append(r->stream->node, &to, &(struct object_change){ .bid = r->stream->bid }));
                buf_clear(&pack);
        }
        return NULL;
}

/* Every change is older than the deletion of its entry, so the gap must reach until then. */
static struct err *exchange_for_gap(void *arg, struct changed_name *names, unsigned n)
{
        struct running *r = arg;
        ignore_expiry(r, names, n);
        TRY(inherit_entries(r, names, n));
        TRY(pack_evidence(r, names, n));
        TRY(flow__gap_mark(r->stream->node, r->stream->bid, 2 * NS_PER_SEC, (int64_t)names[0].made));
        return flow__discard_names(NULL, names, n);
}

static bool is_passing(const struct err *e)
{
        return err_code_retry(e->code) || e->code == ERR_NOT_FOUND || e->code == ERR_PRECONDITION || e->code == ERR_CANCELLED;
}

static void note_outcome(struct site_stream *s, const struct changed_name *name, const struct err *e)
{
        uint64_t hash = hash_xxh64(name->name.p, name->name.n, 0);
        char text[SITE_ERROR_MAX / 2];
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&s->lock);
        for (unsigned i = s->nfailed; i-- > 0;)
                if (s->failed[i].made == name->made || (e == NULL && s->failed[i].name == hash) || now - s->failed[i].tried_ns > FORGET_NS)
                        s->failed[i] = s->failed[--s->nfailed];
        if (e == NULL)
                return;
        snprintf(name->outcome == NAME_LATER ? s->refusal : s->error, SITE_ERROR_MAX, "%.*s: %s", (int)MIN(name->name.n, (size_t)200),
                 name->name.p, err_text(e, text, sizeof(text)));
        if (name->outcome == NAME_LATER && s->nfailed < SITE_FAILED_MAX)
                s->failed[s->nfailed++] = (struct site_failure){ name->made, hash, now };
}

static void set_error(struct site_stream *s, const struct err *e)
{
        LOCK_SCOPE(&s->lock);
        s->error[0] = '\0';
        if (e != NULL)
                err_text(e, s->error, sizeof(s->error));
}

static bool is_quiet(const struct running *r)
{
        return clock_mono_ns() < atomic_load(&r->stream->flow.quiet_ns);
}

/* The entry that accounts for a retained version may come later in the queue, or be another target's. So the name goes to
 * the end of the queue, and fails only if the version is still there a moment later. */
static struct err *conclude(struct running *r, struct changed_name *c, const struct site_name *name, bool quiet)
{
        const struct err *e = name->err;
        bool again = quiet;
        if (name->retained && c->time != 0) {
                if (!quiet)
                        TRY(flow__site_log(&r->link, &(struct changed_name){ .name = c->name }));
                e = NULL;
        } else if (name->retained && cluster_time_ns(r->stream->node->cluster) - (int64_t)c->made < EVIDENCE_WAIT_NS) {
                again = true;
                e = NULL;
        }
        c->outcome = e != NULL && !is_passing(e) ? NAME_LATER : e != NULL || again ? NAME_SOON : NAME_DONE;
        if (e != NULL || !name->retained)
                note_outcome(r->stream, c, e);
        return NULL;
}

/* Whether a late request could be undone. Not if the source lacks the name and deletes nothing. */
static bool is_repairable(const struct running *r, const struct site_name *name)
{
        const struct s3_replication_rule *rule =
                s3_replication_rule(&r->config.rules, name->name, NULL);
        return name->here.n > 0 || rule == NULL || rule->markers || rule->deletes;
}

/* While an entry is NAME_SOON, each pass also retries the refused names behind it. So a marker that
 * has waited for long is left alone until resume_markers() finds that it may go. */
static void postpone_marker(struct running *r, struct changed_name *c, uint64_t awaits)
{
        struct site_stream *s = r->stream;
        uint64_t *least = &r->parked.awaits[flow__site_order(&r->config, c->name)];
        int64_t age = cluster_time_ns(s->node->cluster) - (int64_t)c->made;
        r->markers_wait = true;
        if (age < MARKER_PARK_NS)
                return;
        c->outcome = NAME_LATER;
        *least = *least != 0 ? MIN(*least, awaits) : awaits;
        if (r->parked.from != 0 && r->parked.from < c->made)
                return;
        r->parked.from = c->made;
        LOCK_SCOPE(&s->lock);
        s->marker.made = c->made;
        snprintf(s->marker.text, sizeof(s->marker.text),
                 "the commit marker %.*s has been waiting for earlier writes since %s",
                 (int)MIN(c->name.n, (size_t)200), c->name.p,
                 clock_rfc3339((int64_t)c->made / NS_PER_SEC * NS_PER_SEC, (char[40]){ 0 }));
}

/* If a target does not respond, the markers wait, and other names are still sent. */
static void renew_clearance(struct running *r)
{
        int64_t began = clock_mono_ns();
        if (began < r->clearance_due_ns)
                return;
        r->clearance = no_clearance;
        log_err(LOG_DEBUG, LOG_FOLDER,
                flow__site_clearance(r->stream->node, r->stream->bid, &r->clearance),
                "commit markers wait");
        int64_t now = clock_mono_ns();
        r->clearance_due_ns = now + MAX(now - began, CLEARANCE_EVERY_NS);
}

static void resume_markers(struct running *r)
{
        bool due = false;
        if (r->parked.from == 0)
                return;
        renew_clearance(r);
        for (unsigned rank = 1; rank <= SITE_LAST_MAX; rank++)
                due |= r->parked.awaits[rank] != 0 &&
                       r->parked.awaits[rank] < r->clearance.before[rank];
        if (!due)
                return;
        r->pages.cursor.from = MIN(r->pages.cursor.from, r->parked.from);
        r->pages.after[0] = '\0';
        memset(&r->parked, 0, sizeof(r->parked));
}

/* The deletes require a scan of the whole backlog, so they are requested only if a marker is due.
 * The result borrows the two sets. */
static struct site_clearance clear_page(struct running *r, const struct changed_name *changed,
                                        unsigned n, json_t *deleting, json_t *torn)
{
        bool due = false;
        for (unsigned i = 0; i < n; i++) {
                unsigned rank = flow__site_order(&r->config, changed[i].name);
                if (rank == 0)
                        continue;
                renew_clearance(r);
                /* A marker that was queued again is older than its entry. */
                due |= (changed[i].time != 0 ? changed[i].made : 0) < r->clearance.before[rank];
        }
        struct site_clearance c = r->clearance;
        struct err *e =
                due ? flow__site_deletions(r->stream->node, r->stream->bid, deleting, torn) : NULL;
        if (due && e == NULL) {
                c.deleting = deleting;
                c.torn = torn;
        }
        log_err(LOG_DEBUG, LOG_FOLDER, e, "commit markers wait");
        return c;
}

static struct err *record_torn(struct running *r, const struct changed_name *changed, unsigned n,
                               const struct site_page *page)
{
        AUTO_JSON json_t *folders = json_object();
        for (const struct changed_name *c = changed; r->config.nlast > 0 && c < changed + n; c++)
                if (c->name.n > 0 && flow__site_page_find(page, c->name)->vanished)
                        TRY(flow__folders_add(folders, &r->config, c));
        return flow__torn_add(r->stream->node, r->stream->bid, folders);
}

/* The entry of a withheld marker that was deleted or rewritten would delay waits for a minute. So
 * any finished marker makes resume_markers() read the queue from its start. */
static void revisit_withheld(struct running *r, const struct changed_name *c,
                             const struct site_name *name)
{
        r->withheld |= name->torn && name->err != NULL;
        if (!r->withheld || c->outcome != NAME_DONE || flow__site_rank(&r->config, c->name) == 0)
                return;
        r->withheld = false;
        r->parked.from = r->parked.awaits[1] = 1;
}

/* began_ns: before the destination was read. */
static struct err *conclude_page(struct running *r, struct changed_name *changed, unsigned n,
                                 const struct site_page *page, bool quiet, int64_t began_ns)
{
        AUTO_JSON json_t *unanswered = NULL;
        TRY(flow__unanswered_get(&r->link, &unanswered));
        for (struct changed_name *c = changed; c < changed + n; c++) {
                if (c->name.n == 0)
                        continue;
                const struct site_name *name = flow__site_page_find(page, c->name);
                if (name->deferred) {
                        c->outcome = NAME_SOON;
                        if (name->awaits != 0)
                                postpone_marker(r, c, name->awaits);
                        continue;
                }
                int64_t until = is_repairable(r, name) ? flow__unanswered_until(unanswered, c) : 0;
                TRY(conclude(r, c, name, quiet || until > began_ns));
                revisit_withheld(r, c, name);
                if (until <= began_ns || name->err != NULL)
                        continue;
                c->outcome = NAME_LATER;
                if (r->held_ns <= began_ns) /* the heartbeat sets the warning */
                        r->heartbeat_due_ns = 0;
                r->held_ns = MAX(r->held_ns, until);
        }
        return NULL;
}

static struct err *send_names(void *arg, struct changed_name *changed, unsigned n)
{
        struct running *r = arg;
        AUTO_PAGE struct site_page page = { .n = 0 };
        struct str names[CHANGE_NAMES_MAX];
        unsigned count = 0;
        for (unsigned i = 0; i < n; i++)
                if (changed[i].name.n > 0)
                        names[count++] = changed[i].name;
                else /* a damaged entry */
                        TRY(exchange_for_gap(r, &changed[i], 1));
        int64_t began = cluster_time_ns(r->stream->node->cluster);
        bool quiet = is_quiet(r); /* an earlier request may still undo this one */
        r->tried = true;
        atomic_store(&r->stream->busy, true);
        TRY(flow__site_page_of(&page, names, count));
        r->evidence.changes = changed;
        r->evidence.n = n;
        for (unsigned i = n; i-- > 0;)
                if (changed[i].name.n > 0)
                        flow__site_page_find(&page, changed[i].name)->queued = changed[i].made;
        AUTO_JSON json_t *deleting = json_object(), *torn = json_object();
        const struct site_clearance clearance = clear_page(r, changed, n, deleting, torn);
        page.cut_ns = clock_mono_ns() + PAGE_NS;
        struct site_link link = r->link;
        link.clearance = &clearance;
        struct err *e = flow__site_sync(&link, &page);
        r->cut = page.cut;
        r->evidence.changes = NULL;
        r->evidence.n = 0;
        TRY(e);
        set_error(r->stream, NULL);
        TRY(record_torn(r, changed, n, &page));
        return conclude_page(r, changed, n, &page, quiet, began);
}

static struct err *send_page(void *arg, struct changed_name *changed, unsigned n)
{
        ignore_expiry(arg, changed, n);
        TRY(inherit_entries(arg, changed, n));
        return send_names(arg, changed, n);
}

/* The changes that cannot be finished now return to the main queue. */
static struct err *send_pack(void *arg, const struct object_change *unused, struct str pack)
{
        struct running *r = arg;
        struct buf_reader in = buf_reader_of(pack);
        AUTO_FREE struct changed_name *changed = calloc(CHANGE_NAMES_MAX, sizeof(*changed));
        unsigned n = 0;
        (void)unused;
        if (changed == NULL)
                return err_static(ERR_NO_MEMORY);
        while (n < CHANGE_NAMES_MAX && flow__evidence_unpack(&in, &changed[n]))
                n++;
        TRY(send_names(r, changed, n));
        for (unsigned i = 0; i < n; i++)
                if (changed[i].outcome != NAME_DONE)
                        TRY(flow__site_log(&r->link, &changed[i]));
        return NULL;
}

static struct err *drop_backlog(struct running *r)
{
        struct site_stream *s = r->stream;
        char text[192];
        log_warn("replication of %s: the backlog of %lu changes is above its limit, so the whole bucket will be compared instead",
                 bck_text(&r->link.bucket->bck, text), (unsigned long)atomic_load(&s->backlog));
        r->pages = (struct change_pages){ .next_from = 0 };
        do
                TRY(flow_change_log_page(s->node, r->queue, &r->pages, exchange_for_gap, r));
        while (r->pages.after[0] != '\0' && !stop_requested());
        atomic_store(&s->backlog, 0);
        LOCK_SCOPE(&s->lock);
        s->nfailed = 0;
        return NULL;
}

/* ---- the comparison ---- */

static struct err *read_approval(struct running *r)
{
        struct flow_gap g;
        TRY(flow__gap_get(r->stream->node, r->stream->bid, &g));
        r->evidence.approved = g.clean_ns <= g.approved_ns ? (uint64_t)g.approved_ns : 0;
        return NULL;
}

/* The comparison for a new rule must wait for writes that began without it, but existing objects can be sent meanwhile.
 * Nothing is recorded: the comparison starts at the first name, and also handles the names that fail here. */
static struct err *copy_early(struct running *r, const struct snapshot *s, bool *ret_more)
{
        AUTO_PAGE struct site_page page = { .n = 0 };
        struct node *n = r->stream->node;
        struct flow_gap g;
        if (r->early_done || !makes_comparisons(r, s))
                return NULL;
        TRY(flow__gap_get(n, r->stream->bid, &g));
        r->early_done = g.clean_ns > r->config.changed_ns || cluster_time_ns(n->cluster) > g.until_ns;
        if (r->early_done)
                return NULL;
        r->tried = true;
        atomic_store(&r->stream->busy, true);
        TRY(flow__site_page_after(&r->link, str_of(r->early_after), &page));
        TRY(flow__site_sync(&r->link, &page));
        set_error(r->stream, NULL);
        if (page.more)
                (void)str_copy(r->early_after, sizeof(r->early_after), page.names[page.n - 1].name);
        r->early_done = !page.more;
        *ret_more = page.more;
        return NULL;
}

/* Whether this target has a comparison to make now. It goes on from where an earlier one was saved. */
static struct err *begin_comparison(struct running *r, const struct snapshot *s, bool *ret)
{
        struct node *n = r->stream->node;
        struct flow_gap g;
        bool ours = makes_comparisons(r, s);
        if (!ours)
                r->comparison.started_ns = 0;
        *ret = r->comparison.started_ns != 0;
        if (!ours || *ret)
                return NULL;
        TRY(flow__gap_get(n, r->stream->bid, &g));
        int64_t now = cluster_time_ns(n->cluster);
        *ret = flow__gap_is_open(&g) && now > g.until_ns;
        if (g.started_ns <= r->config.changed_ns || g.after[0] == '\0')
                g = (struct flow_gap){ .clean_ns = g.clean_ns, .started_ns = now };
        if (*ret)
                r->comparison = g;
        r->saved_ns = clock_mono_ns();
        return NULL;
}

static struct err *compare_page(struct running *r)
{
        AUTO_PAGE struct site_page page = { .n = 0 };
        struct flow_gap next = r->comparison;
        r->tried = true;
        atomic_store(&r->stream->busy, true);
        if (next.after[0] == '\0') /* a comparison that has waited for the destination covers later gaps too */
                next.started_ns = MAX(next.started_ns, cluster_time_ns(r->stream->node->cluster));
        if (next.after[0] == '\0')
                r->markers_queued = 0;
        TRY(read_approval(r));
        TRY(flow__site_page_after(&r->link, str_of(next.after), &page));
        TRY(flow__site_sync(&r->link, &page));
        set_error(r->stream, NULL);
        struct changed_name failed = { .time = r->evidence.approved };
        if (failed.time != 0) {
                failed.kind = CHANGE_METADATA;
                failed.version = SITE_APPROVED;
        }
        for (unsigned i = 0; i < page.n; i++) {
                failed.name = page.names[i].name;
                r->markers_queued += page.names[i].deferred;
                if (page.names[i].err != NULL)
                        TRY(flow__site_log(&r->link, &failed));
        }
        next.names += page.n;
        if (page.more)
                (void)str_copy(next.after, sizeof(next.after), page.names[page.n - 1].name);
        else
                next = (struct flow_gap){
                        .clean_ns = next.started_ns,
                        .ended_ns = (int64_t)store_clock_next(r->stream->node->store).hlc,
                        .names = next.names
                };
        if (!page.more || clock_mono_ns() - r->saved_ns > SAVE_EVERY_NS) {
                TRY(flow__gap_save(r->stream->node, r->stream->bid, &next));
                r->saved_ns = clock_mono_ns();
        }
        r->comparison = next;
        return NULL;
}

/* ---- the thread ---- */

static struct err *heartbeat(struct running *r, const struct snapshot *snap)
{
        AUTO_JSON json_t *differences = NULL;
        struct site_stream *s = r->stream;
        int64_t none = 0;
        if (clock_mono_ns() < r->heartbeat_due_ns)
                return NULL;
        if (makes_comparisons(r, snap)) {
                atomic_compare_exchange_strong(&s->asked_ns, &none, clock_mono_ns());
                TRY(flow__site_heartbeat(&r->link, HEARTBEAT_ROUTINE, &differences));
        }
        atomic_store(&s->asked_ns, 0);
        r->heartbeat_due_ns =
                clock_mono_ns() + (r->config.to_orlop ? HEARTBEAT_NS : HEARTBEAT_S3_NS);
        const json_t *first = json_array_get(differences, 0);
        bool held = r->held_ns > cluster_time_ns(s->node->cluster);
        char date[40];
        LOCK_SCOPE(&s->lock);
        s->warning[0] = '\0';
        if (held)
                snprintf(s->warning, sizeof(s->warning),
                         "a request without a response could still undo changes that were sent, so "
                         "they stay in the backlog until %s",
                         clock_rfc3339(r->held_ns - r->held_ns % NS_PER_SEC, date));
        if (first != NULL)
                snprintf(s->warning, sizeof(s->warning), STR_FMT " is not replicated: " STR_FMT,
                         STR_ARG(site_text(first, "name")), STR_ARG(site_text(first, "error")));
        return NULL;
}

/* A changed setting or issuer goes ahead of the objects that were written under it. */
static struct err *send_settings(struct running *r, const struct snapshot *snap)
{
        AUTO_JSON json_t *items = NULL, *names = NULL;
        if (!r->config.to_orlop || r->seq == snap->seq)
                return NULL;
        if (r->config.settings)
                TRY(flow__standby_settings(r->stream->node, r->link.bucket, false, &items));
        TRY(flow_names_of(r->stream->node->cluster, true, &names));
        json_t *now = json_pack("[O, O*]", names, items);
        bool changed = r->settings != NULL && !json_equal(r->settings, now);
        json_decref(r->settings);
        r->settings = now;
        r->seq = snap->seq;
        if (!changed)
                return NULL;
        r->heartbeat_due_ns = 0;
        return heartbeat(r, snap);
}

/* An old source must send nothing: it would undo the settings and deletes that it has lost. */
static struct err *check_sites(struct running *r)
{
        if (r->checked || !r->config.to_orlop)
                return NULL;
        TRY(flow__link_check(&r->link, true));
        TRY(flow__site_checkpoint(&r->link, INT64_MAX));
        r->checked = true;
        return NULL;
}

/* *ret_more: the next step has work at once. */
static struct err *step(struct running *r, bool *ret_more)
{
        struct site_stream *s = r->stream;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(s->node->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, s->bid);
        bool compares = false, early = false;
        *ret_more = false;
        if (b == NULL)
                return err_static(ERR_CANCELLED);
        TRY(flow__link_init(&r->link, s->node, snap, b, &r->config, &s->flow));
        r->link.evidence = &r->evidence;
        r->link.clearance = &no_clearance;
        TRY(read_approval(r));
        TRY(note_takeover(r, snap));
        /* A comparison logs the names that fail, so it would never end if it dropped them again. Held changes would
         * return to the queue too. */
        bool refills = r->comparison.after[0] != '\0' || r->held_ns > cluster_time_ns(s->node->cluster);
        if (atomic_load(&s->backlog) > r->config.max_backlog + r->markers_queued &&
            (r->failing || !refills))
                TRY(drop_backlog(r));
        TRY(check_sites(r));
        TRY(send_settings(r, snap));
        if (!is_quiet(r))
                TRY(flow_change_log_read(s->node, str_of(r->packed_queue), &r->packed, send_pack, r));
        resume_markers(r);
        TRY(flow_change_log_page(s->node, r->queue, &r->pages, send_page, r));
        if (r->cut) /* the next pass begins with the rest */
                r->pages.after[0] = '\0';
        TRY(begin_comparison(r, snap, &compares));
        if (compares && !is_quiet(r))
                TRY(compare_page(r));
        else if (!is_quiet(r))
                TRY(copy_early(r, snap, &early));
        atomic_store(&s->compared, r->comparison.started_ns != 0 ? r->comparison.names : 0);
        *ret_more = early || r->cut || r->pages.after[0] != '\0' ||
                    (r->comparison.started_ns != 0 && !is_quiet(r));
        return heartbeat(r, snap);
}

/* A node of a cluster starts before it knows the time, so takeover_ns may be only its last stamp.
 * While the voters agree on no date, the logical clock continues from the metadata, which may be old. */
static void note_start(struct running *r)
{
        struct node *n = r->stream->node;
        int64_t now = cluster_time_ns(n->cluster);
        int64_t uptime = clock_mono_ns() - n->stats.start_mono_ns;
        ASSERT(now != 0);
        r->evidence.started = (uint64_t)MAX(now, date_now_ns());
        if (r->takeover_ns != 0)
                r->takeover_ns = MAX(r->takeover_ns, now - uptime);
}

/* False: the configuration has changed or cannot be read, and sites.c starts another stream. */
static bool configure(struct running *r)
{
        struct site_stream *s = r->stream;
        err_free(backends_reload(s->node->backends)); /* a request reports a broken profile */
        r->queue = flow__replication_queue(s->bid, r->queue_name);
        snprintf(r->packed_queue, sizeof(r->packed_queue), "%s-packed", r->queue_name);
        note_start(r);
        AUTO_ERR struct err *e = flow_site_config(s->node, s->bid, &r->arena, &r->config);
        atomic_store(&s->flow.rate, r->config.bandwidth);
        return e == NULL && r->config.xml.p != NULL && r->config.changed_ns == s->changed_ns;
}

static bool is_cancelled(void *stream)
{
        return task_is_stopping(&((struct site_stream *)stream)->task);
}

/* It runs once per tick, which lets changes gather. */
static struct err *follow(void *arg)
{
        struct running *r = arg;
        struct site_stream *s = r->stream;
        uint64_t news = atomic_load(&s->node->work->replication_news);
        bool more;
        STOP_CHILD(&stop_node, STOP_UNNEEDED, is_cancelled, s);
        if (cluster_time_ns(s->node->cluster) == 0)
                return TASK_SKIPPED;
        if (r->queue.n == 0 && !configure(r)) {
                flow__stream_cancel(s);
                return TASK_SKIPPED;
        }
        if (clock_mono_ns() < r->due_ns && (news == r->news || is_quiet(r)))
                return TASK_SKIPPED;
        r->news = news;
        r->tried = r->cut = r->markers_wait = false;
        struct err *e = step(r, &more);
        atomic_store(&s->busy, e == NULL && more);
        r->failing = e != NULL;
        r->checked = r->checked && e == NULL;
        if (e != NULL) /* the profile may have been corrected */
                err_free(backends_reload(s->node->backends));
        if (e != NULL || !r->tried)
                set_error(s, e);
        r->due_ns = more ? 0
                         : clock_mono_ns() + (e != NULL || is_quiet(r) || r->markers_wait
                                                      ? LOOK_EVERY_NS / 2
                                                      : LOOK_EVERY_NS);
        if (e == NULL && more && !is_quiet(r))
                task_wake(&s->task);
        return e != NULL ? err_wrap(e, "to s3://" STR_FMT, STR_ARG(r->config.rules.bucket)) : NULL;
}

struct err *flow__stream_start(struct node *n, uint64_t bid, int64_t changed_ns, int64_t crashed_ns, struct site_stream **ret)
{
        struct site_stream *s = calloc(1, sizeof(*s));
        if (s == NULL || (s->running = calloc(1, sizeof(*s->running))) == NULL) {
                free(s);
                return err_static(ERR_NO_MEMORY);
        }
        s->running->stream = s;
        s->running->takeover_ns = crashed_ns;
        arena_init(&s->running->arena, 4096, 0);
        s->node = n;
        s->bid = bid;
        s->changed_ns = changed_ns;
        mutex_init(&s->lock, "flow.site", RANK_LEAF);
        s->task.retry = (struct backoff){ .first_ns = RETRY_FIRST_NS, .max_ns = RETRY_LAST_NS };
        struct err *e = task_start(&s->task, "replication", TICK_NS, follow, s->running);
        if (e == NULL)
                *ret = s;
        else
                flow__stream_free(s);
        return e;
}

void flow__stream_cancel(struct site_stream *s)
{
        task_cancel(&s->task);
}

void flow__stream_free(struct site_stream *s)
{
        if (s == NULL)
                return;
        flow__stream_cancel(s);
        task_stop(&s->task);
        json_decref(s->running->settings);
        arena_fini(&s->running->arena);
        free(s->running);
        mutex_fini(&s->lock);
        free(s);
}
