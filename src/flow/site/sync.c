/* flow/site/sync.c: see sync.h.
 *
 * Several targets may work on one name at a time, and the one with the older state may write last. So whoever has changed
 * the destination reads the source again, and logs the name if it has changed meanwhile. */
#include "flow/site/sync.h"

#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/site/cached.h"
#include "flow/site/marker.h"
#include "flow/site/message.h"
#include "flow/site/pending.h"
#include "flow/site/sites.h"
#include "flow/site/torn.h"
#include "flow/site/transfer.h"
#include "flow/site/unanswered.h"
#include "flow/site/unfinished.h"
#include "flow/site/version.h"
#include "os/crew.h"
#include "os/stop.h"

#define ARENA_MAX ((size_t)256 << 20)
#define LANE_RATE ((uint64_t)256 << 10) /* bytes per second for each request at least, so that none times out */

/* ---- pages ---- */

void flow__site_page_fini(struct site_page *p)
{
        for (unsigned i = 0; i < p->n; i++)
                err_free(p->names[i].err);
        free(p->names);
        buf_fini(&p->from_source);
        buf_fini(&p->from_destination);
}

/* Also for a struct site_name, which starts with its name. */
static int by_name(const void *a, const void *b)
{
        return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

struct err *flow__site_page_of(struct site_page *p, struct str *names, unsigned n)
{
        p->names = calloc(n + 1, sizeof(*p->names));
        if (p->names == NULL)
                return err_static(ERR_NO_MEMORY);
        qsort(names, n, sizeof(*names), by_name);
        for (unsigned i = 0; i < n; i++)
                if (i == 0 || !str_eq(names[i], names[i - 1]))
                        p->names[p->n++].name = names[i];
        return NULL;
}

struct site_name *flow__site_page_find(const struct site_page *p, struct str name)
{
        return bsearch(&name, p->names, p->n, sizeof(*p->names), by_name);
}

static unsigned unpack(const struct buf *packed, struct str *ret)
{
        struct buf_reader r = buf_reader_of(buf_str(packed));
        unsigned n = 0;
        while (r.p != r.end && n < SITE_PAGE)
                ret[n++] = buf_get_lstr(&r);
        return n;
}

static bool replicates_deletes(const struct s3_replication *r)
{
        for (unsigned i = 0; i < r->n; i++)
                if (r->rules[i].markers || r->rules[i].deletes)
                        return true;
        return false;
}

struct err *flow__site_page_after(const struct site_link *l, struct str after, struct site_page *p)
{
        struct str prefix = s3_replication_prefix(&l->config->rules), names[2 * SITE_PAGE], last = STR_NONE;
        bool more_there = false;
        if (l->losses == NULL ||
            l->losses->promoted != 0) /* else only the destination's names can lose anything */
                TRY(flow__transfer_names(l->node, l->bucket, prefix, after, SITE_PAGE,
                                         &p->from_source));
        if (!l->absent && (l->losses != NULL || (l->config->to_orlop && replicates_deletes(&l->config->rules))))
                TRY(flow__site_kind(l)->names(l, prefix, after, SITE_PAGE, &p->from_destination,
                                              &more_there));
        unsigned here = unpack(&p->from_source, names), count = here + unpack(&p->from_destination, names + here), kept = 0;
        /* The page ends where the list of either side does, unless that list is complete. */
        if (here == SITE_PAGE)
                last = names[here - 1];
        if (more_there && count > here && (last.p == NULL || str_cmp(names[count - 1], last) < 0))
                last = names[count - 1];
        p->more = last.p != NULL;
        for (unsigned i = 0; i < count; i++)
                if (!p->more || str_cmp(names[i], last) <= 0)
                        names[kept++] = names[i];
        return flow__site_page_of(p, names, kept);
}

/* ---- synchronizing ---- */

struct err *flow__site_log(const struct site_link *l, const struct changed_name *c)
{
        char queue[CHANGE_QUEUE_MAX + 1];
        const struct change_subscription to = { .queue = flow__replication_queue(l->bucket->bid, queue) };
        const struct object_change change = { .kind = c->kind, .bid = l->bucket->bid, .name = c->name, .version = c->version,
                                              .when_ns = (int64_t)c->time, .sequence = c->time };
        return flow_change_log_append(l->node, &to, &change);
}

static struct err *read_source(const struct site_link *l, struct site_name *name, struct arena *a)
{
        AUTO_ERR struct err *foreign = object_stored_name_check(name->name); /* only another service can have such a name */
        if (foreign == NULL)
                TRY(flow__versions_of(l->node, l->bucket, name->name, &name->listed));
        return flow__versions_parse(buf_str(&name->listed), a, &name->here);
}

/* A version with the status COMPLETED can expire while its missing copy is sent again. */
static bool can_have_expired(const struct site_link *l, const struct site_name *name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(l->node->cluster);
        for (size_t i = 0; i < name->here.n; i++) {
                const struct s3_transfer *v = &name->here.list[i];
                if (v->marker)
                        continue;
                const struct obj_meta m = { .born = v->born,
                                            .stamp.hlc = flow__version_written(v),
                                            .custom = v->pairs };
                const char *status = flow_site_status(l->node, s, l->bucket->bid, name->name, &m);
                return status != NULL && strcmp(status, "COMPLETED") == 0;
        }
        return false;
}

/* Another target may have consumed the entry of a delete before the version arrived, so that entry is written again. */
static struct err *check_source(const struct site_link *l, const struct site_name *name, struct arena *a)
{
        AUTO_BUF struct buf listed = BUF_INIT;
        struct site_versions now;
        bool logged = false;
        TRY(flow__versions_of(l->node, l->bucket, name->name, &listed));
        if (str_eq(buf_str(&listed), buf_str(&name->listed)))
                return NULL;
        if (!l->config->to_orlop && can_have_expired(l, name)) /* that must not count as a delete */
                return flow__site_log(l, &(struct changed_name){ .name = name->name });
        TRY(flow__versions_parse(buf_str(&listed), a, &now));
        for (size_t i = 0; i < name->here.n; i++) {
                const struct s3_transfer *sent = &name->here.list[i], *v = flow__version_find(&now, sent);
                if (v != NULL && flow__same_pairs(v->pairs, sent->pairs))
                        continue;
                TRY(flow__site_log(l, &(struct changed_name){ .name = name->name, .kind = v != NULL ? CHANGE_METADATA : CHANGE_DROP,
                                                              .version = sent->has_id ? sent->born : 0, .time = sent->born }));
                logged = true;
        }
        const struct s3_transfer *top = now.list;
        if (!l->config->to_orlop && now.n > 0 && top->marker && flow__version_find(&name->here, top) == NULL)
                return flow__site_log(l, &(struct changed_name){ .name = name->name, .kind = CHANGE_MARKER, .time = top->born });
        return logged ? NULL : flow__site_log(l, &(struct changed_name){ .name = name->name });
}

static struct err *note_unanswered(const struct site_link *l, struct str name)
{
        struct changed_name cause = { .name = name };
        for (unsigned i = 0; l->evidence != NULL && i < l->evidence->n; i++)
                if (str_eq(l->evidence->changes[i].name, name))
                        cause = l->evidence->changes[i];
        struct err *e = flow__unanswered_add(l, &cause, 1, cluster_time_ns(l->node->cluster));
        if (e != NULL)
                atomic_store(&l->flow->unrecorded, true);
        return e;
}

static struct err *retained_error(const struct site_link *l)
{
        return err_new(ERR_EXISTS,
                       "the destination has data that this site lacks and has no record of deleting. To get it back, %s. "
                       "orlop replication resync --allow-loss destroys it",
                       l->config->to_orlop ? "run orlop replication promote and failback there" : "copy it from there");
}

static void defer(struct site_name *name)
{
        ASSERT(name->err == NULL && name->found == SITE_SAME);
        name->deferred = true;
        name->err = err_static(ERR_BUSY);
}

/* It judges the versions that would be sent, which can be newer than the name's entry. */
static void defer_early_marker(const struct site_link *l, struct site_name *name)
{
        unsigned rank = l->clearance != NULL ? flow__site_rank(l->config, name->name) : 0;
        uint64_t written = 0;
        for (size_t i = 0; rank > 0 && i < name->here.n; i++)
                if (!name->here.list[i].marker)
                        written = MAX(written, flow__version_written(&name->here.list[i]));
        if (written == 0)
                return;
        if (written >= l->clearance->before[rank])
                name->awaits = written;
        bool waits = name->awaits != 0 || l->clearance->deleting == NULL ||
                     flow__folders_affect(l->clearance->deleting, name);
        if (!waits) {
                name->torn = flow__folders_affect(l->clearance->torn, name);
                name->err = flow__marker_waits(l, name, &waits);
        }
        if (waits && name->err == NULL)
                defer(name);
}

static bool has_data(const struct site_versions *versions)
{
        for (size_t i = 0; i < versions->n; i++)
                if (!versions->list[i].marker)
                        return true;
        return false;
}

static struct err *sync_batch(const struct site_link *l, struct site_name *names, unsigned n)
{
        AUTO_ARENA struct arena a;
        struct err *e = NULL;
        arena_init(&a, 16384, ARENA_MAX);
        for (unsigned i = 0; i < n && e == NULL; i++) {
                int64_t began = clock_mono_ns();
                names[i].err = read_source(l, &names[i], &a);
                if (names[i].err == NULL && flow__flag_waits(l, &names[i]))
                        defer(&names[i]);
                if (names[i].err == NULL)
                        defer_early_marker(l, &names[i]);
                if (stop_requested())
                        e = err_static(ERR_CANCELLED);
                else if (names[i].err != NULL && !names[i].deferred &&
                         clock_mono_ns() - began > NS_PER_SEC) { /* the next may wait as long */
                        e = names[i].err;
                        names[i].err = NULL;
                }
        }
        if (e == NULL)
                e = flow__site_kind(l)->sync(l, names, n);
        for (unsigned i = 0; i < n; i++) {
                if (e == NULL && names[i].err == NULL && names[i].clears)
                        names[i].err = flow__flag_clear(l, &names[i]);
                if (names[i].unanswered)
                        e = err_first(e, note_unanswered(l, names[i].name));
                if (e == NULL && !l->dry && l->merge == NULL && names[i].found != SITE_SAME &&
                    (names[i].err == NULL || names[i].unanswered))
                        names[i].err = err_first(names[i].err, check_source(l, &names[i], &a));
                if (e == NULL && !l->dry && names[i].found != SITE_SAME && names[i].err == NULL)
                        names[i].err = flow__marker_confirm(l, &names[i]);
                /* An earlier attempt may have sent a queued name, and failed before this step. */
                if (e == NULL && !l->dry && l->merge == NULL && names[i].err == NULL &&
                    (names[i].found != SITE_SAME || names[i].queued != 0))
                        names[i].err = flow__site_evict(l, names[i].name);
                names[i].retained = names[i].retained && names[i].err == NULL;
                if (names[i].retained)
                        names[i].err = retained_error(l);
                names[i].vanished = e == NULL && names[i].err == NULL && !names[i].copied &&
                                    !has_data(&names[i].here);
                buf_fini(&names[i].listed);
        }
        return e;
}

struct syncing {
        const struct site_link *link;
        struct site_page *page;
        unsigned batch;
        atomic_uint next;
        atomic_bool cut;
        struct err *_Atomic err;
};

static void run_lane(void *arg)
{
        struct syncing *s = arg;
        struct site_page *p = s->page;
        for (unsigned at; atomic_load(&s->err) == NULL && !atomic_load(&s->cut) &&
                          (at = atomic_fetch_add(&s->next, s->batch)) < p->n;) {
                struct err *none = NULL,
                           *e = sync_batch(s->link, p->names + at, MIN(s->batch, p->n - at));
                if (!atomic_compare_exchange_strong(&s->err, &none, e))
                        err_free(e);
                if (p->cut_ns != 0 && clock_mono_ns() > p->cut_ns && p->names[at].err == NULL &&
                    p->names[at].found != SITE_SAME)
                        atomic_store(&s->cut, true);
        }
        atomic_fetch_add(&s->link->flow->idle_lanes, 1);
}

static int oldest_first(const void *a, const void *b)
{
        const struct site_name *x = a, *y = b;
        return (x->queued > y->queued) - (x->queued < y->queued);
}

struct err *flow__site_sync(const struct site_link *l, struct site_page *p)
{
        const struct site_kind *kind = flow__site_kind(l);
        uint64_t rate = atomic_load(&l->flow->rate);
        unsigned lanes = rate > 0 && rate / LANE_RATE < kind->lanes ? (unsigned)(rate / LANE_RATE) + 1 : kind->lanes;
        struct syncing s = { .link = l, .page = p, .batch = MIN(kind->batch, (p->n + lanes - 1) / lanes) };
        if (p->n == 0)
                return NULL;
        if (p->cut_ns != 0)
                qsort(p->names, p->n, sizeof(*p->names), oldest_first);
        atomic_store(&l->flow->idle_lanes, (int)(lanes - MIN(lanes, p->n)));
        crew_run("replicate", MIN(lanes, p->n), run_lane, &s);
        p->cut = atomic_load(&s.cut) && atomic_load(&s.next) < p->n;
        for (unsigned i = atomic_load(&s.next); p->cut && i < p->n; i++)
                defer(&p->names[i]);
        if (p->cut_ns != 0)
                qsort(p->names, p->n, sizeof(*p->names), by_name);
        return atomic_load(&s.err);
}

/* ---- commands ---- */

void flow__site_count(json_t *counts, const char *name, uint64_t more)
{
        json_object_set_new(counts, name,
                            json_integer((json_int_t)site_number(counts, name) + (json_int_t)more));
}

struct err *flow__site_walk(const struct site_link *l, json_t *position, struct site_page *p)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf next = BUF_INIT;
        struct str after;
        arena_init(&a, 1024, 0);
        if (position == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(str_from_text(&a, site_text(position, "next"), &after));
        TRY(flow__site_page_after(l, after.n > 0 ? after : STR(""), p));
        TRY(flow__site_sync(l, p));
        flow__site_count(position, "compared", p->n);
        json_object_del(position, "next");
        if (!p->more)
                return NULL;
        buf_add_text(&next, p->names[p->n - 1].name);
        return json_object_set_new(position, "next", json_string(buf_cstr(&next))) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *not_replicated(const struct bucket *b)
{
        char text[192];
        return err_new(ERR_INVALID, "%s is not replicated: run this at the source of a replication", bck_text(&b->bck, text));
}

struct err *flow_site_resync(struct node *n, const struct bucket *b, bool allow_loss)
{
        AUTO_ARENA struct arena a;
        struct site_config config;
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(n, b->bid, &a, &config));
        if (config.xml.p == NULL)
                return not_replicated(b);
        return allow_loss ? flow__gap_approve(n, b->bid, 0) : flow__gap_mark(n, b->bid, 0, 0);
}

struct err *flow_site_confirm(struct node *n, const struct bucket *b, struct json_w *w)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *differences = NULL;
        struct site_config config;
        struct site_flow flow = { .rate = 0 };
        struct site_link link;
        char text[512];
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(n, b->bid, &a, &config));
        if (config.xml.p == NULL)
                return not_replicated(b);
        TRY(flow__link_init(&link, n, s, b, &config, &flow));
        AUTO_ERR struct err *e = flow__site_heartbeat(&link, HEARTBEAT_COMPLETE, &differences);
        struct flow_gap gap;
        TRY(flow__gap_get(n, b->bid, &gap));
        if (e == NULL && flow__gap_is_open(&gap))
                e = err_new(ERR_UNAVAILABLE, "the whole bucket must be compared again");
        jw_object(w, NULL);
        if (e != NULL)
                jw_cstr(w, "error", err_text(e, text, sizeof(text)));
        if (differences != NULL)
                jw_json(w, "differences", differences);
        jw_object_end(w);
        return NULL;
}

struct err *flow_site_verify(struct node *n, const struct bucket *b, struct str after, struct json_w *w)
{
        static const char *const kinds[] = { [SITE_MISSING] = "missing", [SITE_DIFFERENT] = "different", [SITE_EXTRA] = "extra" };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        AUTO_PAGE struct site_page page = { .n = 0 };
        struct site_config config;
        struct site_flow flow = { .rate = 0 };
        struct site_link link;
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(n, b->bid, &a, &config));
        if (config.xml.p == NULL)
                return not_replicated(b);
        TRY(flow__link_init(&link, n, s, b, &config, &flow));
        link.dry = true;
        AUTO_JSON json_t *settings = NULL;
        if (after.n == 0)
                TRY(flow__site_heartbeat(&link, HEARTBEAT_ROUTINE, &settings));
        TRY(flow__site_page_after(&link, after, &page));
        TRY(flow__site_sync(&link, &page));
        jw_object(w, NULL);
        jw_uint(w, "compared", page.n);
        if (settings != NULL)
                jw_json(w, "settings", settings);
        jw_array(w, "differences");
        for (const struct site_name *name = page.names; name < page.names + page.n; name++) {
                char text[512];
                if (name->found == SITE_SAME && name->err == NULL)
                        continue;
                jw_object(w, NULL);
                jw_str(w, "name", name->name);
                jw_cstr(w, "kind", name->err != NULL ? "error" : kinds[name->found]);
                if (name->err != NULL)
                        jw_cstr(w, "error", err_text(name->err, text, sizeof(text)));
                jw_object_end(w);
        }
        jw_array_end(w);
        if (page.more)
                jw_str(w, "next", page.names[page.n - 1].name);
        jw_object_end(w);
        return NULL;
}
