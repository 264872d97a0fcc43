/* api/s3/replication.c: replication to another site, in both APIs (docs/protect/site-replication.md).
 *
 *   GET, PUT, DELETE /BUCKET?replication     S3's configuration
 *   POST   /BUCKET?orlop-versions            versions from another site
 *   PUT    /v1/versions/BUCKET               the same from an administrator, for `orlop import`
 *   GET    /v1/replication[/BUCKET]          the state
 *   PUT    /v1/replication/BUCKET            {"action": "set-replication", "value": {…}}
 *   DELETE /v1/replication/BUCKET
 *   POST   /v1/replication/BUCKET            {"action": "verify" | "resync" | "confirm" | "promote" | "demote" | "survey" | "failback"}
 *   GET    /v1/replicated/BUCKET             whether earlier writes have arrived
 *
 * The native routes are for administrators, except the last. */
#include "s3/replication.h"

#include "api/request/access.h"
#include "api/request/author.h"
#include "api/request/message.h"
#include "api/request/reply.h"
#include "api/route.h"
#include "api/s3/authorize.h"
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "cluster/replication.h"
#include "flow/site/failback.h"
#include "flow/site/message.h"
#include "flow/site/pending.h"
#include "flow/site/sites.h"
#include "flow/site/start.h"
#include "flow/site/sync.h"
#include "flow/site/transfer.h"

#define BANDWIDTH_MIN ((uint64_t)128 << 10)

static struct err *check_bucket(const struct api_req *r)
{
        char text[192];
        if (bck_is_remote(&r->bucket->bck) || bck_is_system(&r->bucket->bck) || r->front != NULL)
                return err_new(ERR_UNSUPPORTED, "%s is a cloud bucket or a system bucket, which cannot take part in replication",
                               bck_text(&r->bck, text));
        return NULL;
}

/* ---- S3 ---- */

static bool is_admin(const struct s3_req *q)
{
        return q->r->grant != NULL && q->r->grant->admin;
}

struct err *s3__get_replication(struct s3_req *q)
{
        struct site_config c;
        TRY(flow_site_config(q->r->node, q->r->bucket->bid, q->r->arena, &c));
        if (c.xml.p == NULL)
                return s3_refuse(q, S3_REPLICATION_NOT_FOUND, NULL);
        http_resp_status(q->r->rs, 200);
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/xml\r\n"));
        http_resp_mem(q->r->rs, c.xml, NULL, NULL);
        return NULL;
}

/* The limits that `orlop replication set` has given stay. */
struct err *s3__put_replication(struct s3_req *q)
{
        struct api_req *r = q->r;
        struct site_config c;
        TRY(flow_site_config(r->node, r->bucket->bid, r->arena, &c));
        if (c.users) /* another destination would get all secrets */
                return s3_refuse(
                        q, S3_ACCESS_DENIED,
                        "This replication includes users: change it with orlop replication set");
        const struct s3_replication old = c.rules;
        TRY(s3_read_all(q, S3_READ_MAX, &c.xml));
        TRY(s3_judge(q, s3_replication_read(r->arena, c.xml, &c.rules, &q->fault)));
        if (!str_eq(old.bucket, c.rules.bucket) || !str_eq(old.profile, c.rules.profile))
                c.store = (struct site_store){ .addressing = STR_NONE };
        TRY(check_bucket(r));
        TRY(flow_site_set(r->node, r->bucket, &c, SITE_CHECK));
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__delete_replication(struct s3_req *q)
{
        if (snapshot_replicated_prefix(q->r->snap, q->r->bucket->bid) != NULL)
                TRY(flow_site_remove(q->r->node, q->r->bucket->bid));
        s3_reply_empty(q, 204);
        return NULL;
}

static struct err *read_body(void *q, void *p, size_t n, size_t *ret_n)
{
        return s3_read(q, p, n, ret_n);
}

static bool sender_may(void *arg, enum s3_op op)
{
        struct s3_req *q = arg;
        const char *why_not = q->r->why_not;
        q->t.op = op;
        AUTO_ERR struct err *e = s3_authorize(q);
        q->t.op = S3_OP_TRANSFER_VERSIONS;
        q->fault.code = S3_OK;
        q->r->why_not = why_not;
        return e == NULL;
}

static struct err *reply_json(struct api_req *r, const json_t *value)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_json(&w, NULL, value);
        return api_reply_json(r, &b);
}

static struct err *receive_message(struct s3_req *q)
{
        AUTO_JSON json_t *message = NULL, *response = NULL;
        const struct site_sender by = { is_admin(q), sender_may, q };
        struct str text;
        TRY(s3_read_all(q, SITE_MESSAGE_MAX, &text));
        TRY(api_reserve(q->r, api__json_cost(text)));
        TRY(json_parse(text, SITE_MESSAGE_MAX, &message));
        TRY(flow_site_receive(q->r->node, q->r->bucket, &by, s3_header(q, SITE_SOURCE),
                              s3_header(q, SITE_MESSAGE), message, &response));
        return reply_json(q->r, response);
}

struct err *s3__transfer_versions(struct s3_req *q)
{
        AUTO_BUF struct buf results = BUF_INIT;
        struct api_req *r = q->r;
        struct str source = s3_header(q, SITE_SOURCE);
        TRY(check_bucket(r));
        if (s3_header(q, SITE_MESSAGE).n > 0)
                return receive_message(q);
        enum transfer_sender by = s3_header(q, SITE_READ_ONLY).n > 0 ? SENDER_READER
                                  : source.n > 0                     ? SENDER_SOURCE
                                                                     : SENDER_CLIENT;
        if (by == SENDER_SOURCE)
                TRY(flow_replica_admit(r->node, r->bucket, source, s3_header(q, SITE_CLAIM).n > 0));
        TRY(flow_transfer(r->node, r->bucket, by, read_body, q, &results));
        TRY(api_reply_buf(r, "application/octet-stream", &results));
        http_resp_headerf(r->rs, SITE_TIME, "%ld", (long)cluster_time_ns(r->node->cluster));
        http_resp_header(r->rs, SITE_VERSIONING, bucket_versions(&r->bucket->props) != VERSIONS_OFF ? STR("true") : STR("false"));
        http_resp_header(r->rs, SITE_LOCK, r->bucket->props.object_lock[0] != '\0' ? STR("true") : STR("false"));
        return NULL;
}

/* ---- the native API ---- */

static struct err *read_request(void *rq, void *p, size_t n, size_t *ret_n)
{
        return http_req_read(rq, p, n, ret_n);
}

/* For `orlop import`, which has no S3 key of this cluster. */
static struct err *put_versions(struct api_req *r)
{
        AUTO_BUF struct buf results = BUF_INIT;
        TRY(check_bucket(r));
        TRY(api__bucket_allows(r, r->bucket, ACCESS_PUT | ACCESS_DELETE_OBJ));
        TRY(flow_transfer(r->node, r->bucket, SENDER_CLIENT, read_request, r->rq, &results));
        return api_reply_buf(r, "application/octet-stream", &results);
}

static struct err *reply_state(struct api_req *r, const struct bucket *only)
{
        AUTO_JSON json_t *all = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        char text[192];
        TRY(flow_sites_report(r->node, true, &all));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (size_t i = 0; i < json_array_size(all); i++)
                if (only == NULL || str_eq(json_str(json_object_get(json_array_get(all, i), "bucket")), str_of(bck_text(&only->bck, text))))
                        jw_json(&w, NULL, json_array_get(all, i));
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

static struct err *show(struct api_req *r)
{
        const struct bucket *only = NULL;
        if (r->nitems > 1) {
                TRY(api__parse_bucket(r));
                TRY(api_find_bucket(r, &r->bck, &only));
        }
        return reply_state(r, only);
}

/* The response can name an object below the prefix, so this requires the right to list it. */
static struct err *arrived(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str prefix = api_param(r, "prefix"), text = api_param(r, "until");
        uint64_t until = 0;
        struct json_w w;
        prefix = prefix.n > 0 ? prefix : STR("");
        TRY(api_permit_list(r, &r->bck, prefix));
        TRY(api__bucket_allows(r, r->bucket, ACCESS_LIST));
        TRY(check_bucket(r));
        if (prefix.n > OBJECT_NAME_MAX)
                return err_new(ERR_INVALID, "prefix: a name has at most %d bytes",
                               (int)OBJECT_NAME_MAX);
        if (text.n > 0 && !str_u64(text, &until))
                return err_new(ERR_INVALID, "until: expected the value from an earlier response");
        api__json(r, &w, &b);
        TRY(flow_site_arrived(r->node, r->bucket, prefix, until, &w));
        return api_reply_json(r, &b);
}

struct wish {
        struct str profile, bucket;
        struct site_store store;
        json_t *prefixes, *tags, *last, *state;
        bool deletes, existing, settings, users, allow_loss, reset;
        bool has_deletes, has_existing;
        uint64_t bandwidth;
        int64_t max_backlog;
};

static bool have_same_tags(const struct s3_tags *a, const struct s3_tags *b)
{
        bool same = a->n == b->n;
        for (unsigned i = 0; same && i < a->n; i++)
                same = str_eq(a->tags[i].key, b->tags[i].key) && str_eq(a->tags[i].value, b->tags[i].value);
        return same;
}

/* PutBucketReplication can store rules that the options of `set` cannot express. */
static bool differ_only_in_prefix(const struct s3_replication *r)
{
        for (const struct s3_replication_rule *first = r->rules, *rule = first; rule < first + r->n; rule++)
                if (!rule->enabled || rule->markers != first->markers || rule->deletes != first->deletes ||
                    rule->existing != first->existing || !have_same_tags(&rule->tags, &first->tags))
                        return false;
        return true;
}

static struct err *tags_of(struct arena *a, json_t *object, struct s3_tags *ret)
{
        const char *key;
        json_t *value;
        *ret = (struct s3_tags){ .tags = arena_alloc(a, (json_object_size(object) + 1) * sizeof(*ret->tags)) };
        if (ret->tags == NULL)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach (object, key, value) {
                if (!json_is_string(value) || key[0] == '\0')
                        return err_new(ERR_INVALID, "tags: expected an object of strings, without an empty key");
                ret->tags[ret->n++] = (struct s3_tag){ str_of(key), json_str(value) };
        }
        return NULL;
}

/* One rule for each prefix. What the wish does not name is taken from `old`, which may have no rules. */
static struct err *rules_of(struct arena *a, const struct wish *wish, const struct s3_replication *old, struct s3_replication *ret)
{
        struct s3_replication_rule rule = { .enabled = true, .markers = true, .deletes = true, .existing = true };
        if (!differ_only_in_prefix(old))
                return err_new(ERR_INVALID, "the bucket's replication rules differ in more than their prefixes: change them with "
                                            "PutBucketReplication, or replace them all with --reset");
        if (old->n > 0)
                rule = old->rules[0];
        if (wish->tags != NULL)
                TRY(tags_of(a, wish->tags, &rule.tags));
        if (wish->has_deletes)
                rule.markers = rule.deletes = wish->deletes;
        if (wish->has_existing)
                rule.existing = wish->existing;
        size_t count = MAX(wish->prefixes != NULL ? json_array_size(wish->prefixes) : old->n, 1u);
        *ret = (struct s3_replication){ wish->profile, wish->bucket, arena_alloc(a, count * sizeof(*ret->rules)), (unsigned)count };
        if (ret->rules == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < count; i++) {
                const json_t *prefix = json_array_get(wish->prefixes, i);
                if (prefix != NULL && !json_is_string(prefix))
                        return err_new(ERR_INVALID, "prefixes: expected an array of strings");
                rule.prefix = wish->prefixes == NULL && old->n > 0 ? old->rules[i].prefix : json_str(prefix);
                rule.priority = i + 1;
                ret->rules[i] = rule;
        }
        return NULL;
}

static struct err *change_rules(struct arena *a, const struct wish *wish, struct site_config *c)
{
        AUTO_BUF struct buf xml = BUF_INIT;
        struct s3_replication rules;
        struct s3_fault fault;
        if (c->xml.p != NULL && str_eq(wish->profile, c->rules.profile) && wish->prefixes == NULL &&
            wish->tags == NULL && !wish->has_deletes && !wish->has_existing)
                return NULL;
        TRY(rules_of(a, wish, &c->rules, &rules));
        s3_replication_write(&rules, &xml);
        TRY(buf_err(&xml));
        c->xml = str_arena(a, buf_str(&xml));
        return s3_replication_read(a, c->xml, &c->rules, &fault) == S3_OK ? NULL : err_new(ERR_INVALID, "%s", fault.text);
}

static struct err *done(struct api_req *r, const char *what)
{
        api__log_done(r, &r->bck, what);
        api_reply_empty(r, 200);
        return NULL;
}

/* Members that the request does not name get the values of `c`. */
static struct err *decode_wish(struct api_req *r, const struct site_config *c, struct wish *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct wish, "profile", JSON_F_STR, profile),
                JSON_FIELD(struct wish, "bucket", JSON_F_STR, bucket),
                JSON_FIELD(struct wish, "addressing_style", JSON_F_STR, store.addressing),
                JSON_FIELD(struct wish, "encryption", JSON_F_STR, store.encryption),
                JSON_FIELD(struct wish, "kms_key_id", JSON_F_STR, store.kms_key),
                JSON_FIELD(struct wish, "prefixes", JSON_F_ARRAY, prefixes),
                JSON_FIELD(struct wish, "tags", JSON_F_OBJECT, tags),
                JSON_FIELD(struct wish, "last", JSON_F_ARRAY, last),
                JSON_FIELD_SEEN(struct wish, "deletes", JSON_F_BOOL, deletes, has_deletes),
                JSON_FIELD_SEEN(struct wish, "existing", JSON_F_BOOL, existing, has_existing),
                JSON_FIELD(struct wish, "bandwidth", JSON_F_SIZE, bandwidth),
                JSON_FIELD(struct wish, "max_backlog", JSON_F_INT, max_backlog),
                JSON_FIELD(struct wish, "settings", JSON_F_BOOL, settings),
                JSON_FIELD(struct wish, "users", JSON_F_BOOL, users),
                JSON_FIELD(struct wish, "allow_loss", JSON_F_BOOL, allow_loss),
                JSON_FIELD(struct wish, "reset", JSON_F_BOOL, reset),
                JSON_FIELD(struct wish, "state", JSON_F_OBJECT, state),
        };
        *ret = (struct wish){ .profile = c->xml.p != NULL ? c->rules.profile : STR("default"),
                              .store = c->store,
                              .settings = c->settings,
                              .users = c->users,
                              .bandwidth = c->bandwidth,
                              .max_backlog = (int64_t)c->max_backlog };
        return api_value(r, fields, ARRAY_LEN(fields), "set-replication", ret);
}

/* keeps: a request for the bucket's present destination changes only the options that it names. */
static struct err *read_wish(struct api_req *r, bool keeps, struct wish *ret_wish, struct site_config *ret)
{
        struct site_config c;
        struct wish wish;
        TRY(check_bucket(r));
        TRY(flow_site_config(r->node, r->bucket->bid, r->arena, &c));
        TRY(decode_wish(r, &c, &wish));
        if (!keeps || wish.reset || !str_eq(wish.bucket, c.rules.bucket))
                c = (struct site_config){ .max_backlog = SITE_BACKLOG_DEFAULT, .settings = true };
        /* Another profile may have new keys for the same bucket, or lead to another site. */
        if (!str_eq(wish.profile, c.rules.profile))
                c.users = false;
        TRY(decode_wish(r, &c, &wish));
        if (wish.max_backlog < 1 || wish.bandwidth > INT64_MAX || (wish.bandwidth > 0 && wish.bandwidth < BANDWIDTH_MIN))
                return err_new(ERR_INVALID, "the backlog limit must be at least 1, and the bandwidth 0 (unlimited) or at least 128KiB");
        if (str_find(wish.profile, '/') >= 0)
                return err_new(ERR_INVALID, "the name of the profile cannot contain a slash");
        if (wish.users && !wish.settings)
                return err_new(ERR_INVALID, "users cannot be replicated without the settings");
        TRY(flow_site_check_store(&wish.store));
        TRY(change_rules(r->arena, &wish, &c));
        if (wish.last != NULL)
                TRY(flow_site_read_last(wish.last, r->arena, &c));
        c.store = wish.store;
        c.settings = wish.settings;
        c.users = wish.users;
        c.bandwidth = wish.bandwidth;
        c.max_backlog = (uint64_t)wish.max_backlog;
        *ret_wish = wish;
        *ret = c;
        return NULL;
}

/* One step of a long operation. The client sends the response back as `state`. */
static struct err *take_step(struct api_req *r, bool keeps,
                             struct err *(*step)(struct node *, const struct bucket *,
                                                 const struct site_config *, json_t *))
{
        struct wish wish = { .state = NULL };
        struct site_config c;
        TRY(read_wish(r, keeps, &wish, &c));
        AUTO_JSON json_t *state = wish.state != NULL ? json_deep_copy(wish.state) : json_object();
        TRY(step(r->node, r->bucket, &c, state));
        if (str_eq(site_text(state, "step"), STR("done")) && !site_flag(state, "dry_run"))
                api__log_done(r, &r->bck, "returned to its former source");
        return reply_json(r, state);
}

static struct err *survey(struct api_req *r)
{
        return take_step(r, true, flow_site_survey);
}

static struct err *failback(struct api_req *r)
{
        return take_step(r, false, flow_site_failback);
}

static struct err *confirm(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        api__json(r, &w, &b);
        TRY(flow_site_confirm(r->node, r->bucket, &w));
        return api_reply_json(r, &b);
}

static struct err *set(struct api_req *r)
{
        struct wish wish = { .state = NULL };
        struct site_config c;
        TRY(read_wish(r, true, &wish, &c));
        TRY(flow_site_set(r->node, r->bucket, &c, wish.allow_loss ? SITE_ALLOW_LOSS : SITE_CHECK));
        return done(r, "changed (replication set)");
}

static struct err *unset(struct api_req *r)
{
        if (snapshot_replicated_prefix(r->snap, r->bucket->bid) != NULL)
                TRY(flow_site_remove(r->node, r->bucket->bid));
        return done(r, "changed (replication removed)");
}

static struct err *verify(struct api_req *r)
{
        static const struct json_field fields[] = { { "after", JSON_F_STR, 0, -1 } };
        AUTO_BUF struct buf b = BUF_INIT;
        struct str after = STR("");
        struct json_w w;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "verify", &after));
        TRY(str_from_text(r->arena, after, &after));
        api__json(r, &w, &b);
        TRY(flow_site_verify(r->node, r->bucket, after, &w));
        return api_reply_json(r, &b);
}

static struct err *resync(struct api_req *r)
{
        TRY(flow_site_resync(r->node, r->bucket, site_flag(r->env.value, "allow_loss")));
        return done(r, "will be compared with its replica");
}

static struct err *promote(struct api_req *r)
{
        TRY(flow_replica_promote(r->node, r->bucket));
        return done(r, "promoted");
}

static struct err *demote(struct api_req *r)
{
        TRY(check_bucket(r));
        TRY(flow_replica_demote(r->node, r->bucket));
        return done(r, "demoted");
}

const struct api_route api_routes_replication[] = {
        { HTTP_GET, "replication", NULL, NEED_NONE, 0, show, DOES_NO_DATA },
        { HTTP_PUT, "replication", "set-replication", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0,
          set, DOES_ADMINISTER },
        { HTTP_DELETE, "replication", NULL, NEED_BUCKET | NEED_PRIMARY, 0, unset, DOES_ADMINISTER },
        { HTTP_POST, "replication", "verify", NEED_ENVELOPE | NEED_BUCKET, 0, verify,
          DOES_ADMINISTER },
        { HTTP_POST, "replication", "resync", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0, resync,
          DOES_ADMINISTER },
        { HTTP_POST, "replication", "promote", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0,
          promote, DOES_ADMINISTER },
        { HTTP_POST, "replication", "demote", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0, demote,
          DOES_ADMINISTER },
        { HTTP_POST, "replication", "confirm", NEED_ENVELOPE | NEED_BUCKET, 0, confirm,
          DOES_ADMINISTER },
        { HTTP_POST, "replication", "survey", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0, survey,
          DOES_ADMINISTER },
        { HTTP_POST, "replication", "failback", NEED_ENVELOPE | NEED_BUCKET | NEED_PRIMARY, 0,
          failback, DOES_ADMINISTER },
        { HTTP_GET, "replicated", NULL, NEED_BUCKET | NEED_TOKEN, 0, arrived, DOES_LIST },
        { HTTP_PUT, "versions", NULL, NEED_BUCKET, 0, put_versions, DOES_ADMINISTER },
        { .fn = NULL },
};
