/* flow/site/message.c: see message.h. Every message can be repeated. */
#define LOG_FOLDER "flow"
#include "flow/site/message.h"

#include "base/log.h"
#include "cluster/date.h"
#include "cluster/replication.h"
#include "flow/accounts/names.h"
#include "flow/accounts/removals.h"
#include "flow/changes/gap.h"
#include "flow/site/checkpoint.h"
#include "flow/site/name_marks.h"
#include "flow/site/removal_pages.h"
#include "flow/site/sites.h"
#include "flow/site/start.h"
#include "flow/site/transfer.h"
#include "os/date.h"

#define FOLLOW_MAX_NS (25 * (3600 * NS_PER_SEC)) /* covers a wrong time zone or day */
#define TURN_NS (30 * NS_PER_SEC)
#define RECORD_EVERY_NS (60 * NS_PER_SEC) /* each record is a change of the cluster metadata */
#define REFUSALS_MAX 20u                  /* that the cluster metadata names */

/* Stores the refusals among a heartbeat's differences as this member of the bucket's history. */
static struct err *record_refusals(struct node *n, uint64_t bid, const char *member,
                                   const json_t *differences)
{
        AUTO_JSON json_t *history = NULL, *refusals = json_array();
        size_t count = 0, i;
        char text[48];
        json_t *d;
        json_array_foreach (differences, i, d)
                if (str_eq(site_text(d, "kind"), STR("setting")) && ++count <= REFUSALS_MAX &&
                    json_array_append(refusals, d) != 0)
                        return err_static(ERR_NO_MEMORY);
        if (count > REFUSALS_MAX) {
                snprintf(text, sizeof(text), "a rest of %zu items", count - REFUSALS_MAX);
                flow__site_report(refusals, "setting", str_of(text),
                                  "orlop replication verify at the source lists them all");
        }
        TRY(flow__site_history(n, bid, &history));
        const json_t *known = json_object_get(history, member);
        if (count == 0 ? known == NULL : json_equal(known, refusals))
                return NULL;
        return flow__site_remember(n, bid,
                                   json_pack("{s:O?}", member, count > 0 ? refusals : NULL));
}

/* ---- sending ---- */

struct err *flow__site_peer(const struct site_link *l, json_t **ret)
{
        AUTO_JSON json_t *empty = json_object();
        return flow__link_message(l, "state", empty, ret);
}

struct err *flow__site_peer_marks(const struct site_link *l, json_t **ret)
{
        AUTO_JSON json_t *peer = NULL, *request = json_pack("{s:b}", "marks", true);
        if (flow__marks_are_many(l->node->cluster))
                TRY(flow__link_message(l, "state", request, &peer));
        *ret = json_incref(json_object_get(peer, "marks"));
        return NULL;
}

static bool replicates_all_deletes(const struct s3_replication *r)
{
        for (unsigned i = 0; i < r->n; i++)
                if (!r->rules[i].enabled || !r->rules[i].markers || !r->rules[i].deletes)
                        return false;
        return true;
}

/* Sites that have shared their users exchange removals, also after a switch without --users. */
static struct err *add_past(const struct site_link *l, json_t *message, bool *ret_removals)
{
        AUTO_JSON json_t *history = NULL;
        TRY(flow__site_history(l->node, l->bucket->bid, &history));
        *ret_removals = l->config->users || site_flag(json_object_get(history, "config"), "users");
        return flow__standby_add_inherited(l->node, l->bucket, history, message);
}

/* Orders the heartbeats that several threads or nodes send at once. */
static json_t *new_position(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return json_pack("{s:I, s:I, s:I}", "index", (json_int_t)s->index, "time",
                         (json_int_t)cluster_time_ns(n->cluster), "date",
                         (json_int_t)date_now_ns());
}

struct err *flow__site_heartbeat(const struct site_link *l, enum site_heartbeat kind, json_t **ret)
{
        AUTO_JSON json_t *items = NULL, *progress = NULL, *config = NULL, *response = NULL;
        const struct site_config *c = l->config;
        bool fresh = kind != HEARTBEAT_ROUTINE;
        *ret = NULL;
        TRY(flow__link_check(l, c->to_orlop && !fresh && !l->dry));
        if (!c->to_orlop)
                return NULL;
        AUTO_JSON json_t *marks = NULL;
        if (c->settings && c->users)
                TRY(flow__site_peer_marks(l, &marks));
        AUTO_JSON json_t *context = new_position(l->node), *names = NULL;
        bool removals = false, more = false;
        TRY(add_past(l, context, &removals));
        if (c->settings)
                TRY(flow__standby_settings(l->node, l->bucket, c->users, &items));
        if (c->settings && c->users)
                TRY(flow__accounts_to_send(l->node, marks, items));
        if (!replicates_all_deletes(&c->rules))
                json_object_del(items, "lifecycle");
        TRY(flow_names_for_bucket(l->node->cluster, l->bucket->bid, &names));
        if (json_object_set(context, "names", names) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__bucket_doc_get(l->node, REPLICATION_DOC, l->bucket->bid, &config));
        /* A checkpoint precedes changed items, so that a source which loses them cannot undo them. */
        json_int_t digest = flow__standby_digest(items);
        bool due = fresh || digest != atomic_load(&l->flow->items);
        if (config != NULL)
                TRY(flow__site_checkpoint(l, due ? 0 : RECORD_EVERY_NS));
        atomic_store(&l->flow->items, digest);
        err_free(flow__sites_progress(l->node, l->bucket->bid, fresh,
                                      &progress)); /* then 0 is sent */
        AUTO_JSON json_t *message = json_pack("{s:s, s:O*, s:O*, s:I, s:b, s:b, s:b}", "name",
                                              l->bucket->bck.name, "items", items, "config", config,
                                              "before", (json_int_t)site_number(progress, "before"),
                                              "fresh", fresh, "users", c->users, "dry", l->dry);
        if (json_object_update(message, context) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(removals && !l->dry
                    ? flow__send_with_removals(l, "heartbeat", message, &response, &more)
                    : flow__link_message(l, "heartbeat", message, &response));
        while (more && kind == HEARTBEAT_COMPLETE)
                TRY(flow__send_further_removals(l, "heartbeat", message, &more));
        json_t *differences = json_object_get(response, "differences");
        if (!l->dry)
                TRY(record_refusals(l->node, l->bucket->bid, "refused_there", differences));
        *ret = json_incref(differences);
        return NULL;
}

/* ---- receiving ---- */

struct receiving {
        struct node *node;
        const struct snapshot *snapshot;
        const struct bucket *bucket;
        const struct site_sender *by;
        struct str source;
        const json_t *message;
        json_t *history, *response, *differences;
        struct arena *arena;
};

bool flow_site_shares_policy(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *history = NULL, *replica = NULL;
        AUTO_ERR struct err *e = err_first(flow__site_history(n, b->bid, &history),
                                           flow_replica_state(n, b->bid, &replica));
        /* A former source that has no source yet accepts nothing but a claim. */
        bool awaits_claim =
                site_text(replica, "source").n == 0 &&
                (site_number(history, "promoted") != 0 || json_object_get(history, "sent") != NULL);
        return e == NULL && (awaits_claim || site_text(history, "returning").n > 0 ||
                             flow__standby_shares_policy(n, b));
}

static bool is_source(const struct receiving *r)
{
        return snapshot_replicated_prefix(r->snapshot, r->bucket->bid) != NULL;
}

static struct err *on_state(struct receiving *r)
{
        AUTO_JSON json_t *replica = NULL, *sent = NULL, *marks = NULL;
        char id[64];
        TRY(flow_replica_state(r->node, r->bucket->bid, &replica));
        if (is_source(r))
                TRY(flow__sites_progress(r->node, r->bucket->bid, true, &sent));
        if (site_flag(r->message, "marks") && r->by->admin)
                TRY(flow__marks_digests(r->node->cluster, &marks));
        AUTO_JSON json_t *more =
                json_pack("{s:s, s:O*, s:O*, s:b, s:b, s:O*}", "id",
                          flow_site_source(r->snapshot, r->bucket->bid, id).p, "replica_of",
                          json_object_get(replica, "source"), "sent", sent, "sending", is_source(r),
                          "admin", r->by->admin, "marks", marks);
        json_object_set_new(more, "time", json_integer(cluster_time_ns(r->node->cluster)));
        return json_object_update(r->response, r->history) == 0 &&
                               json_object_update(r->response, more) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *on_checkpoint(struct receiving *r)
{
        json_int_t time = site_number(r->message, "checkpoint");
        TRY(flow_replica_admit(r->node, r->bucket, r->source, false));
        if (time > 0)
                return flow__site_remember(
                        r->node, r->bucket->bid,
                        json_pack("{s:I, s:I}", "checkpoint", time, "starts",
                                  (json_int_t)site_number(r->message, "starts")));
        json_object_del(r->history, "config");
        json_object_set_new(r->history, "starts_now", json_integer(flow__site_starts(r->node)));
        return json_object_update(r->response, r->history) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *flow_site_lifecycle(struct node *n, const struct bucket *b, struct arena *a,
                                struct str *ret)
{
        AUTO_JSON json_t *rules = NULL, *history = NULL, *replica = NULL;
        struct site_config c;
        bool own;
        TRY(flow__standby_lifecycle(n, b, &rules, &own));
        TRY(flow_replica_state(n, b->bid, &replica));
        TRY(flow__site_history(n, b->bid, &history));
        TRY(flow__site_config_parse(json_object_get(history, "config"), a, &c));
        bool waits = own && site_text(replica, "source").n > 0 && c.xml.p != NULL &&
                     replicates_all_deletes(&c.rules);
        *ret = waits || rules == NULL ? STR("") : str_arena(a, site_text(rules, "lifecycle"));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *report_lifecycle(struct receiving *r, const struct site_config *c)
{
        AUTO_JSON json_t *rules = NULL;
        bool own;
        TRY(flow__standby_lifecycle(r->node, r->bucket, &rules, &own));
        if (own && replicates_all_deletes(&c->rules))
                flow__site_report(
                        r->differences, "note", STR("lifecycle"),
                        "the destination has its own rules, which take effect when it is promoted");
        else if (own)
                flow__site_report(r->differences, "note",
                                  STR("whatever expires at the destination"),
                                  "it has its own lifecycle rules; orlop replication verify lists "
                                  "the missing objects");
        return NULL;
}

static struct err *apply_removals(const struct receiving *r)
{
        json_t *removals = json_object_get(r->message, "removals");
        return removals != NULL && r->by->admin && !site_flag(r->message, "dry")
                       ? flow_removals_apply(r->node, removals)
                       : NULL;
}

/* A node applies one heartbeat of a bucket at a time. That waits for the primary, so it holds no lock. */
static struct err *follow_in_turn(struct receiving *r)
{
        static atomic_bool busy[SITE_BUCKETS_MAX];
        atomic_bool *mine = &busy[r->bucket->bid % ARRAY_LEN(busy)];
        for (int64_t end = clock_mono_ns() + TURN_NS; atomic_exchange(mine, true);
             clock_sleep_ns(10 * NS_PER_MS))
                if (clock_mono_ns() > end)
                        return err_new(ERR_UNAVAILABLE, "earlier settings are still being applied");
        struct err *e = flow__standby_follow(r->node, r->bucket, r->by, r->message, r->differences);
        atomic_store(mine, false);
        return e;
}

/* A source's logical clock stays ahead after its date is corrected. This site's logical clock
 * follows, so that a promotion is still later than every received version. That affects all
 * buckets, so it requires an administrator and is limited. */
static struct err *follow_clock(const struct receiving *r)
{
        int64_t time = site_number(r->message, "time"), date = site_number(r->message, "date"),
                now = date_now_ns();
        bool corrected = date >= now - SITE_SKEW_MAX_NS && date <= now + SITE_SKEW_MAX_NS;
        bool ahead = time > now + CLUSTER_LEAD_NS &&
                     time > cluster_time_ns(r->node->cluster) + SITE_SKEW_MAX_NS / 2;
        if (!corrected || !ahead || time > now + FOLLOW_MAX_NS || !r->by->admin ||
            site_flag(r->message, "dry"))
                return NULL;
        char text[48];
        snprintf(text, sizeof(text), "{\"time\":%lld}", (long long)time);
        TRY(cluster_doc_put(r->node->cluster, STR(CLUSTER_FLOOR_DOC), str_of(text)));
        log_info("version IDs now follow the source of bucket %s, %lld s ahead of the date",
                 r->bucket->bck.name, (long long)((time - now) / NS_PER_SEC));
        return NULL;
}

/* The ACLs of arriving versions are checked against these. */
static struct err *record_names(const struct receiving *r)
{
        json_t *names = json_object_get(r->message, "names");
        char from[64];
        if (!json_is_object(names) || site_flag(r->message, "dry"))
                return NULL;
        TRY(flow__names_source(r->node, r->bucket->bid, from));
        if (from[0] != '\0')
                TRY(flow__names_follow(r->node->cluster, names, str_of(from)));
        if (json_equal(names, json_object_get(r->history, "names")))
                return NULL;
        return flow__site_remember(r->node, r->bucket->bid, json_pack("{s:O}", "names", names));
}

static struct err *on_heartbeat(struct receiving *r)
{
        json_t *config = json_object_get(r->message, "config");
        const json_t *known = json_object_get(r->history, "config");
        json_int_t before = MAX(site_number(r->message, "before"), 0),
                   recorded = site_number(r->history, "received");
        struct site_config parsed;
        TRY(flow_replica_admit(r->node, r->bucket, r->source, false));
        TRY(flow__site_config_parse(config, r->arena, &parsed));
        if (parsed.users && !r->by->admin)
                return err_new(ERR_ACCESS, "only an administrator's key can replicate users");
        if (site_flag(r->message, "continued"))
                return apply_removals(r);
        TRY(follow_clock(r));
        TRY(record_names(r));
        if (json_object_get(r->message, "items") != NULL)
                TRY(follow_in_turn(r));
        TRY(apply_removals(r));
        if (!site_flag(r->message, "dry"))
                TRY(record_refusals(r->node, r->bucket->bid, "refused_here", r->differences));
        TRY(report_lifecycle(r, &parsed));
        if (!site_flag(r->message, "dry") && !site_flag(r->history, "own_lifecycle"))
                TRY(flow__standby_note_lifecycle(r->node, r->bucket));
        if (site_has_restarted(r->history,
                               flow__site_starts(r->node))) /* the source has not noticed yet */
                before = MIN(before, recorded);
        bool due = before - recorded > (site_flag(r->message, "fresh") ? 0 : RECORD_EVERY_NS);
        if (site_flag(r->message, "dry") || config == NULL || (!due && json_equal(config, known)))
                return NULL;
        return flow__site_remember(r->node, r->bucket->bid,
                                   json_pack("{s:I, s:O, s:O*, s:s%}", "received", before, "config",
                                             config, "name", json_object_get(r->message, "name"),
                                             "source", r->source.p, r->source.n));
}

/* Checks that this site can replicate to the sender again, and applies the sender's items. */
static struct err *on_merge(struct receiving *r)
{
        AUTO_JSON json_t *peer = NULL;
        struct site_flow flow = { .rate = 0 };
        struct site_config config;
        struct site_link link;
        if (!site_flag(r->message, "dry"))
                TRY(flow_replica_admit(r->node, r->bucket, r->source, false));
        if (site_flag(r->message, "continued"))
                return apply_removals(r);
        TRY(flow__site_config_parse(json_object_get(r->message, "config"), r->arena, &config));
        if (config.xml.p != NULL) {
                if (config.users && !r->by->admin)
                        return err_new(ERR_ACCESS,
                                       "only an administrator's key can replicate users");
                TRY(flow__link_init(&link, r->node, r->snapshot, r->bucket, &config, &flow));
                err_free(backends_reload(r->node->backends));
                struct err *e = flow__site_peer(&link, &peer);
                if (e == NULL && !str_eq(site_text(peer, "id"), r->source))
                        e = err_new(ERR_INVALID, "it leads to another bucket");
                if (e != NULL)
                        return err_recode(
                                e, ERR_ACCESS,
                                "the other site cannot replicate back with its profile \"" STR_FMT
                                "\"",
                                STR_ARG(config.rules.profile));
        }
        TRY(flow__standby_merge(r->node, r->bucket, r->by, r->message, r->differences));
        return apply_removals(r);
}

/* Makes the bucket read-only, and then a replica of the sender. */
static struct err *on_begin(struct receiving *r)
{
        AUTO_JSON json_t *replica = NULL;
        TRY(flow_replica_state(r->node, r->bucket->bid, &replica));
        if (site_text(replica, "source").n == 0)
                TRY(flow_replica_demote(r->node, r->bucket));
        TRY(flow_replica_admit(r->node, r->bucket, r->source, true));
        TRY(flow__site_remember(r->node, r->bucket->bid,
                                json_pack("{s:s%}", "returning", r->source.p, r->source.n)));
        TRY(record_names(r));
        clock_sleep_ns(NS_PER_SEC); /* for writes that were admitted before, at either site */
        if (!is_source(r))
                return NULL;
        /* Unlike flow_site_remove(), this fails without the backlog, which the merge requires. */
        json_t *sent = NULL;
        TRY(flow__sites_progress(r->node, r->bucket->bid, true, &sent));
        TRY(flow__site_remember(r->node, r->bucket->bid, json_pack("{s:o}", "sent", sent)));
        return flow__site_config_remove(r->node, r->bucket->bid);
}

/* Replication starts before the bucket becomes writable, so that a failure leaves nothing new to merge. */
static struct err *on_finish(struct receiving *r)
{
        struct site_config config;
        bool returning = str_eq(site_text(r->history, "returning"), r->source);
        if (!snapshot_is_replica(r->snapshot, r->bucket->bid))
                return returning ? flow__replica_end(r->node, r->bucket) : NULL;
        if (!returning)
                return err_new(ERR_ACCESS, "no failback is in progress");
        TRY(flow__site_config_parse(json_object_get(r->message, "config"), r->arena, &config));
        if (config.users && !r->by->admin)
                return err_new(ERR_ACCESS, "only an administrator's key can replicate users");
        TRY(flow__standby_promote(r->node, r->bucket, false));
        if (config.xml.p != NULL)
                TRY(flow_site_set(r->node, r->bucket, &config, SITE_RESUME));
        return flow__replica_end(r->node, r->bucket);
}

struct saving {
        struct buf frame; /* the head of the entry, and later its tail */
        size_t frame_at;
        struct flow_object object;
        uint64_t at;
        uint32_t crc;
        bool ended;
};

static struct err *read_saved(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct saving *s = arg;
        if (s->frame_at == s->frame.n && s->at < s->object.meta.size) {
                *ret_n = (size_t)MIN((uint64_t)n, s->object.meta.size - s->at);
                TRY(flow_object_read(&s->object, s->at, p, *ret_n));
                s->crc = hash_crc32c(s->crc, p, *ret_n);
                s->at += *ret_n;
                return NULL;
        }
        if (s->frame_at == s->frame.n && !s->ended) {
                s3_transfer_tail(&s->frame, s->crc, 0);
                s->ended = true;
        }
        TRY(buf_err(&s->frame));
        *ret_n = MIN(n, s->frame.n - s->frame_at);
        memcpy(p, s->frame.p + s->frame_at, *ret_n);
        s->frame_at += *ret_n;
        return NULL;
}

static struct err *save_version(struct receiving *r, struct str name, struct s3_transfer v)
{
        AUTO_BUF struct buf results = BUF_INIT;
        struct saving s = { .at = 0 };
        struct s3_transfer_result result;
        TRY(flow__link_open(&(struct site_link){ .node = r->node, .bucket = r->bucket }, name, &v,
                            r->arena, &s.object));
        v.name = str_printf(r->arena, STR_FMT ".conflict-%016lx", STR_ARG(name),
                            (unsigned long)v.born);
        s3_transfer_head(&s.frame, &v);
        struct err *e = flow_transfer(r->node, r->bucket, SENDER_SOURCE, read_saved, &s, &results);
        flow_object_close(&s.object);
        buf_fini(&s.frame);
        TRY(e);
        struct buf_reader reader = buf_reader_of(buf_str(&results));
        if (!s3_transfer_result_next(&reader, &result))
                return err_static(ERR_NO_MEMORY);
        return result.code == ERR_NONE
                       ? NULL
                       : err_new(result.code, "save the conflicting object: " STR_FMT,
                                 STR_ARG(result.text));
}

/* Copies a version that is about to be overwritten to another name. */
static struct err *on_save(struct receiving *r)
{
        AUTO_BUF struct buf listed = BUF_INIT;
        struct site_versions versions;
        struct str name;
        TRY(flow_replica_admit(r->node, r->bucket, r->source, false));
        TRY(str_from_text(r->arena, site_text(r->message, "object"), &name));
        TRY(flow__versions_of(r->node, r->bucket, name, &listed));
        TRY(flow__versions_parse(buf_str(&listed), r->arena, &versions));
        for (size_t i = 0; i < versions.n; i++)
                if (versions.list[i].born == (uint64_t)site_number(r->message, "version"))
                        return save_version(r, name, versions.list[i]);
        return err_new(ERR_PRECONDITION, "the version does not exist");
}

struct err *flow_site_receive(struct node *n, const struct bucket *b, const struct site_sender *by,
                              struct str source, struct str kind, const json_t *message,
                              json_t **ret)
{
        static const struct {
                const char *kind;
                struct err *(*handle)(struct receiving *r);
                bool failback;
        } handlers[] = {
                { "state", on_state, false },
                { "heartbeat", on_heartbeat, false },
                { "merge", on_merge, true },
                { "begin", on_begin, true },
                { "save", on_save, true },
                { "finish", on_finish, true },
                { "checkpoint", on_checkpoint, false },
        };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *history = NULL, *response = json_pack("{s:[]}", "differences");
        size_t i = 0;
        arena_init(&a, 4096, 0);
        while (i < ARRAY_LEN(handlers) && !str_eq(kind, str_of(handlers[i].kind)))
                i++;
        if (i == ARRAY_LEN(handlers))
                return err_new(ERR_UNSUPPORTED,
                               "this cluster does not know the message: upgrade it");
        if (source.n == 0 || source.n >= 64 || !json_is_object(message))
                return err_new(ERR_INVALID, "a message requires a source and a JSON object");
        if (handlers[i].failback && !by->may(by->arg, S3_OP_PUT_REPLICATION))
                return err_new(ERR_ACCESS,
                               "a failback requires a key that may configure replication");
        TRY(flow__site_history(n, b->bid, &history));
        struct receiving r = { n,       s,        b,
                               by,      source,   message,
                               history, response, json_object_get(response, "differences"),
                               &a };
        TRY(response != NULL ? handlers[i].handle(&r) : err_static(ERR_NO_MEMORY));
        *ret = json_incref(response);
        return NULL;
}
