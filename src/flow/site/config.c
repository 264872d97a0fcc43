/* flow/site/config.c: see config.h. */
#include "flow/site/config.h"

#include <stdio.h>

#include "cluster/document.h"
#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/own/begin.h"
#include "flow/site/followed.h"
#include "flow/site/standby.h"
#include "flow/site/version.h"
#include "meta/s3_store.h"
#include "os/date.h"
#include "os/random.h"

#define SPREAD_NS (5 * NS_PER_SEC)
#define CATCH_UP_NS (700 * NS_PER_MS) /* longer than the period of heartbeats */
#define LOG_WAIT_NS (20 * NS_PER_SEC)
#define SETTLE_NS NS_PER_SEC /* from a new rule to its comparison, for writes that began without the rule */

static struct err *put_everywhere(struct node *n, const char *prefix, uint64_t bid, struct str body)
{
        TRY(flow__bucket_doc_put(n, prefix, bid, body));
        if (cluster_is_leader(n->cluster))
                cluster_spread(n->cluster, clock_mono_ns() + SPREAD_NS);
        return NULL;
}

struct err *flow__site_doc_put(struct node *n, const char *prefix, uint64_t bid, const json_t *doc)
{
        AUTO_JSON json_t *old = NULL;
        TRY(flow__bucket_doc_get(n, prefix, bid, &old));
        if (old == doc || json_equal(old, doc))
                return NULL;
        AUTO_FREE char *text = doc != NULL ? json_dumps(doc, JSON_COMPACT) : NULL;
        if (doc != NULL && text == NULL)
                return err_static(ERR_NO_MEMORY);
        return put_everywhere(n, prefix, bid, doc != NULL ? str_of(text) : STR_NONE);
}

struct err *flow__site_history(struct node *n, uint64_t bid, json_t **ret)
{
        TRY(flow__bucket_doc_get(n, HISTORY_DOC, bid, ret));
        if (*ret == NULL)
                *ret = json_object();
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* See checkpoint.h. */
static bool only_grows(const char *member)
{
        return strcmp(member, "announced") == 0 || strcmp(member, "checkpoint") == 0 ||
               strcmp(member, "confirmed") == 0;
}

static struct err *swap_history(struct node *n, uint64_t bid, json_t *members)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *doc = NULL;
        struct str old;
        const char *name;
        json_t *value;
        char key[64];
        arena_init(&a, 1024, 0);
        snprintf(key, sizeof(key), HISTORY_DOC "%016lx", (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(key), &a, &old));
        struct str before = old.p != NULL ? old : STR("{}");
        TRY(json_parse(before, SIZE_MAX, &doc));
        json_object_foreach (members, name, value)
                if (json_is_null(value))
                        json_object_del(doc, name);
                else if (!only_grows(name) || json_integer_value(value) > site_number(doc, name))
                        json_object_set(doc, name, value);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        if (text == NULL || members == NULL)
                return err_static(ERR_NO_MEMORY);
        return str_eq(before, str_of(text))
                       ? NULL
                       : cluster_doc_swap(n->cluster, str_of(key), old, str_of(text));
}

struct err *flow__site_remember(struct node *n, uint64_t bid, json_t *members)
{
        unsigned tries = 0;
        struct err *e;
        do
                e = swap_history(n, bid, members);
        while (cluster_doc_retry(n->cluster, &tries, &e));
        json_decref(members);
        if (e == NULL && cluster_is_leader(n->cluster))
                cluster_spread(n->cluster, clock_mono_ns() + SPREAD_NS);
        return e;
}

void flow__site_report(json_t *differences, const char *kind, struct str name, const char *why)
{
        AUTO_BUF struct buf text = BUF_INIT, reason = BUF_INIT;
        buf_add_text(&text, name);
        buf_add_text(&reason, str_of(why));
        json_array_append_new(differences, json_pack("{s:s, s:s, s:s}", "kind", kind, "name",
                                                     buf_cstr(&text), "error", buf_cstr(&reason)));
}

/* ---- a source ---- */

struct err *flow_site_config(struct node *n, uint64_t bid, struct arena *a, struct site_config *ret)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(flow__bucket_doc_get(n, REPLICATION_DOC, bid, &doc));
        return flow__site_config_parse(doc, a, ret);
}

bool flow__site_is_mirror(const struct site_config *c)
{
        const struct s3_replication_rule *r = c->rules.rules;
        return c->rules.n == 1 && r->enabled && r->prefix.n == 0 && r->tags.n == 0 && r->markers &&
               r->deletes && r->existing;
}

struct err *flow__site_config_parse(const json_t *doc, struct arena *a, struct site_config *ret)
{
        struct s3_fault fault;
        *ret = (struct site_config){ .max_backlog = SITE_BACKLOG_DEFAULT, .settings = true };
        if (doc == NULL)
                return NULL;
        *ret = (struct site_config){
                .xml = str_arena(a, json_str(json_object_get(doc, "rules"))),
                .store = { str_arena(a, site_text(doc, "addressing_style")), str_arena(a, site_text(doc, "encryption")),
                           str_arena(a, site_text(doc, "kms_key_id")) },
                .bandwidth = (uint64_t)json_integer_value(json_object_get(doc, "bandwidth")),
                .max_backlog = (uint64_t)json_integer_value(json_object_get(doc, "max_backlog")),
                .to_orlop = json_is_true(json_object_get(doc, "orlop")),
                .settings = site_flag(doc, "settings"),
                .users = site_flag(doc, "users"),
                .since_ns = json_integer_value(json_object_get(doc, "since")),
                .changed_ns = json_integer_value(json_object_get(doc, "changed"))
        };
        if (ret->xml.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (s3_replication_read(a, ret->xml, &ret->rules, &fault) != S3_OK)
                return err_new(ERR_CORRUPT, "the bucket's replication rules cannot be read: %s", fault.text);
        return flow_site_read_last(json_object_get(doc, "last"), a, ret);
}

struct err *flow_site_check_store(const struct site_store *store)
{
        TRY(s3_store_check_addressing("--addressing-style", store->addressing));
        return s3_store_check_encryption("--encryption", store->encryption, "--kms-key-id", store->kms_key);
}

void flow__site_write_store(struct json_w *w, const struct site_store *store)
{
        if (store->addressing.n > 0)
                jw_str(w, "addressing_style", store->addressing);
        if (store->encryption.n > 0)
                jw_str(w, "encryption", store->encryption);
        if (store->kms_key.n > 0)
                jw_str(w, "kms_key_id", store->kms_key);
}

struct err *flow_site_read_last(const json_t *patterns, struct arena *a, struct site_config *c)
{
        if (json_array_size(patterns) > SITE_LAST_MAX)
                return err_new(ERR_INVALID, "last: a replication can have at most %u patterns",
                               SITE_LAST_MAX);
        for (c->nlast = 0; c->nlast < json_array_size(patterns); c->nlast++) {
                struct str pattern = json_str(json_array_get(patterns, c->nlast));
                if (pattern.n == 0 || pattern.n > OBJECT_NAME_MAX ||
                    str_find_str(pattern, STR("://")) >= 0 || str_find(pattern, '[') >= 0 ||
                    str_find(pattern, '{') >= 0)
                        return err_new(
                                ERR_INVALID,
                                "last: expected a pattern of object names without the bucket, such "
                                "as */.metadata; the only wildcards are * and ?");
                c->last[c->nlast] = str_arena(a, pattern);
                if (c->last[c->nlast].p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

void flow__site_write_last(struct json_w *w, const struct site_config *c)
{
        jw_array(w, "last");
        for (unsigned i = 0; i < c->nlast; i++)
                jw_str(w, NULL, c->last[i]);
        jw_array_end(w);
}

/* A pattern applies in every folder and at the top, so that no usual spelling misses a marker. */
static bool matches(struct str pattern, struct str name)
{
        while (str_starts(pattern, STR("*/")) || str_starts(pattern, STR("**/")) ||
               str_starts(pattern, STR("/")))
                (void)str_cut(&pattern, '/');
        for (; name.n > 0; (void)str_cut(&name, '/'))
                if (str_glob(pattern, name))
                        return true;
        return false;
}

unsigned flow__site_rank(const struct site_config *c, struct str name)
{
        for (unsigned i = 0; i < c->nlast; i++)
                if (matches(c->last[i], name))
                        return i + 1;
        return 0;
}

/* A failback ends at any node, but only the primary creates the log (sites.c). */
static struct err *await_change_log(struct node *n)
{
        for (int64_t end = clock_mono_ns() + LOG_WAIT_NS; clock_mono_ns() < end; clock_sleep_ns(50 * NS_PER_MS)) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                if (snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET)) != NULL)
                        return NULL;
        }
        return err_new(ERR_UNAVAILABLE, "the primary has not created the change log yet: try again");
}

struct err *flow__site_config_store(struct node *n, uint64_t bid, const struct site_config *c, bool approved)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "rules", c->xml);
        jw_str(&w, "prefix", s3_replication_prefix(&c->rules));
        jw_uint(&w, "bandwidth", c->bandwidth);
        jw_uint(&w, "max_backlog", c->max_backlog);
        jw_bool(&w, "orlop", c->to_orlop);
        jw_bool(&w, "settings", c->settings);
        jw_bool(&w, "users", c->users);
        flow__site_write_store(&w, &c->store);
        if (c->nlast > 0)
                flow__site_write_last(&w, c);
        jw_int(&w, "since", c->since_ns);
        jw_int(&w, "changed", cluster_time_ns(n->cluster));
        jw_object_end(&w);
        TRY(buf_err(&b));
        TRY(flow_change_log_create(n));
        TRY(flow__site_remember(n, bid, json_pack("{s:n, s:n, s:n}", "sent", "confirmed", "refused_there")));
        TRY(flow__gap_mark(n, bid, SETTLE_NS, 0)); /* in case this node fails before the second mark */
        TRY(put_everywhere(n, REPLICATION_DOC, bid, buf_str(&b)));
        TRY(await_change_log(n));
        return approved ? flow__gap_approve(n, bid, 0) : flow__gap_mark(n, bid, SETTLE_NS * 2, 0);
}

struct err *flow__site_config_remove(struct node *n, uint64_t bid)
{
        return put_everywhere(n, REPLICATION_DOC, bid, STR_NONE);
}

bool flow__site_selects(const struct site_config *c, struct str name, uint64_t born, bool marker, struct str pairs)
{
        struct str tags = store_custom_get(pairs, STR(S3_PAIR_TAGS));
        const struct s3_replication_rule *rule = s3_replication_rule(&c->rules, name, marker ? NULL : &tags);
        return rule != NULL && (rule->markers || !marker) && (rule->existing || born >= (uint64_t)c->since_ns);
}

struct str flow_site_source(const struct snapshot *s, uint64_t bid, char buf[static 64])
{
        snprintf(buf, 64, "%s/%016lx", s->uuid, (unsigned long)bid);
        return str_of(buf);
}

/* ---- a replica ---- */

int64_t flow__site_starts(struct node *n)
{
        static _Atomic uint64_t process; /* a node without a cluster port records no incarnation */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        uint64_t none = 0, sum = 0;
        atomic_compare_exchange_strong(&process, &none, random_u64());
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                sum += hash_xxh64(m->id, strlen(m->id), m->incarnation);
        return (int64_t)((cluster_rpc(n->cluster) != NULL ? sum : atomic_load(&process)) >> 1);
}

struct err *flow_replica_state(struct node *n, uint64_t bid, json_t **ret)
{
        return flow__bucket_doc_get(n, REPLICA_DOC, bid, ret);
}

static struct err *become_replica(struct node *n, const struct bucket *b, struct str source)
{
        AUTO_BUF struct buf doc = BUF_INIT;
        char text[192];
        if (bucket_is_coded(b))
                return err_new(ERR_UNSUPPORTED, "%s cannot be a replica until its erasure coding is converted", bck_text(&b->bck, text));
        buf_adds(&doc, STR("{\"source\":"));
        json_quote(&doc, source);
        buf_addc(&doc, '}');
        TRY(buf_err(&doc));
        return put_everywhere(n, REPLICA_DOC, b->bid, buf_str(&doc));
}

static struct err *check_empty(struct node *n, const struct bucket *b)
{
        AUTO_BUF struct buf names = BUF_INIT;
        char text[192];
        TRY(flow__transfer_names(n, b, STR_NONE, STR_NONE, 1, &names));
        if (names.n == 0)
                return NULL;
        return err_new(
                ERR_ACCESS,
                "%s has objects, which replication may overwrite or delete: choose another bucket, "
                "or run orlop replication demote at the destination to have them compared",
                bck_text(&b->bck, text));
}

/* Retains only the checkpoints of the bucket's own replication, which may be running. */
static struct err *clear_history(struct node *n, uint64_t bid)
{
        json_t *members = NULL, *value;
        const char *name;
        TRY(flow__site_history(n, bid, &members));
        json_object_del(members, "announced");
        json_object_del(members, "confirmed");
        json_object_foreach (members, name, value)
                json_object_set(members, name, json_null());
        return flow__site_remember(n, bid, members);
}

/* inherited: the bucket may have versions that the new source has not written. */
static struct err *note_claim(struct node *n, const struct bucket *b, struct str source,
                              bool inherited)
{
        AUTO_JSON json_t *history = NULL;
        TRY(flow__site_history(n, b->bid, &history));
        if (str_eq(source, site_text(history, "successor"))) /* a failback has merged both sides */
                return NULL;
        if (!str_eq(source, site_text(history, "source")))
                TRY(flow__standby_forget(n, b));
        if (site_number(history, "promoted") != 0 || json_object_get(history, "sent") != NULL)
                TRY(flow__standby_note_policy(n, b));
        json_int_t now = inherited ? cluster_time_ns(n->cluster) : 0;
        return flow__site_remember(n, b->bid,
                                   json_pack("{s:I, s:n, s:n, s:n, s:n, s:n, s:n, s:n}", "claimed",
                                             now, "received", "config", "returning", "successor",
                                             "checkpoint", "own_lifecycle", "refused_here"));
}

/* An interrupted failback needs the history until the bucket is a replica again. */
static struct err *end_failback(struct node *n, const struct bucket *b, struct str source)
{
        AUTO_JSON json_t *history = NULL;
        TRY(flow__site_history(n, b->bid, &history));
        return str_eq(source, site_text(history, "successor")) ? clear_history(n, b->bid) : NULL;
}

struct err *flow_replica_admit(struct node *n, const struct bucket *b, struct str source, bool claim)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_JSON json_t *state = NULL;
        char text[192], own[64];
        TRY(flow_replica_state(n, b->bid, &state));
        struct str known = json_str(json_object_get(state, "source"));
        if (str_eq(source, known))
                return claim ? end_failback(n, b, source) : NULL;
        if (str_eq(source, flow_site_source(s, b->bid, own)))
                return err_new(ERR_ACCESS, "%s cannot be its own replica", bck_text(&b->bck, text));
        if (json_object_get(state, "promoted") != NULL)
                return err_new(ERR_ACCESS,
                               "%s has been promoted, and takes no more changes: to bring its "
                               "writes back, run orlop replication failback at the destination",
                               bck_text(&b->bck, text));
        if (known.n > 0)
                return err_new(ERR_ACCESS,
                               "%s is the replica of another bucket: if that bucket was lost, run "
                               "orlop replication promote and then orlop replication failback at "
                               "the destination",
                               bck_text(&b->bck, text));
        if (!claim)
                return err_new(ERR_ACCESS, "%s has no source: run orlop replication set again", bck_text(&b->bck, text));
        if (state == NULL)
                TRY(check_empty(n, b));
        TRY(note_claim(n, b, source, state != NULL));
        TRY(become_replica(n, b, source));
        return end_failback(n, b, source);
}

/* While the primary's logical clock runs at half speed, the other nodes overtake it between heartbeats.
 * The versions that they have just received must not look like writes after the promotion. */
static void catch_up_with_targets(struct node *n)
{
        int64_t now = cluster_time_ns(n->cluster);
        if (cluster_rpc(n->cluster) != NULL && now > date_now_ns() + 10 * NS_PER_MS)
                clock_sleep_ns(CATCH_UP_NS);
}

/* A bucket that is demoted and promoted again retains the time at which it left its source. */
static struct err *note_end_of_source(struct node *n, const struct bucket *b, const json_t *state)
{
        AUTO_JSON json_t *history = NULL;
        TRY(flow__site_history(n, b->bid, &history));
        bool has_source = site_text(state, "source").n > 0;
        if (site_flag(state, "promoted") ||
            (!has_source && site_number(history, "promoted") > site_number(history, "claimed")))
                return NULL;
        TRY(flow__standby_note_lifecycle(n, b));
        TRY(flow__standby_promote(n, b, site_flag(json_object_get(history, "config"), "users")));
        catch_up_with_targets(n);
        json_int_t now = cluster_time_ns(n->cluster);
        bool restarted = site_has_restarted(history, flow__site_starts(n));
        if (n->store != NULL) /* later writes stay newer if the clock is set back */
                store_clock_observe(n->store, (uint64_t)now);
        return flow__site_remember(n, b->bid,
                                   json_pack("{s:I, s:b, s:O*}", "promoted", now, "restarted",
                                             restarted, "source",
                                             has_source ? json_object_get(state, "source") : NULL));
}

struct err *flow__replica_end(struct node *n, const struct bucket *b)
{
        TRY(put_everywhere(n, REPLICA_DOC, b->bid, STR_NONE));
        TRY(flow__standby_forget(n, b));
        return clear_history(n, b->bid);
}

struct err *flow_replica_promote(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *state = NULL;
        char text[192];
        TRY(flow_replica_state(n, b->bid, &state));
        if (state == NULL)
                return err_new(ERR_INVALID, "%s is not a replica: run this at the destination of a replication", bck_text(&b->bck, text));
        TRY(note_end_of_source(n, b, state));
        TRY(flow__site_remember(n, b->bid, json_pack("{s:n, s:n}", "returning", "successor")));
        return put_everywhere(n, REPLICA_DOC, b->bid, STR(REPLICA_PROMOTED));
}

struct err *flow_replica_demote(struct node *n, const struct bucket *b)
{
        return become_replica(n, b, STR(""));
}
