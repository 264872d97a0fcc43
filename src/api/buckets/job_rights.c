/* api/buckets/job_rights.c: see job_rights.h. */
#define LOG_FOLDER "api"
#include "api/buckets/job_rights.h"

#include <stdio.h>

#include "api/request/access.h"
#include "api/request/tokens.h"
#include "api/state.h"
#include "api/users/credentials.h"
#include "base/log.h"
#include "jobs/core/running.h"
#include "os/clock.h"

#define DOC "job-rights/"
#define LOOK_NS NS_PER_SEC
#define WHY_MAX 256

/* What conditions of policies can know about the request that started the job. */
static const struct {
        enum s3_condition key;
        const char *name;
} context[] = { { S3_C_SOURCE_IP, "address" }, { S3_C_SECURE_TRANSPORT, "secure" }, { S3_C_USER_AGENT, "agent" }, { S3_C_REFERER, "referer" } };

/* Names and headers may be no UTF-8, so the document has them percent-encoded. */
static void set_text(json_t *object, const char *name, struct str text, struct arena *a)
{
        struct str encoded = text.p != NULL ? str_percent_encode(a, text, true) : STR_NONE;
        if (encoded.p != NULL)
                json_object_set_new(object, name, json_stringn(encoded.p, encoded.n));
}

static struct str get_text(const json_t *object, const char *name, struct arena *a)
{
        struct str text = STR_NONE;
        if (json_object_get(object, name) != NULL)
                err_free(str_percent_decode(a, json_str(json_object_get(object, name)), false, &text));
        return text;
}

/* ---- judging ---- */

struct asking {
        const json_t *doc, *question;
        struct arena *arena;
        const struct api_req *r;
        const struct bucket *written; /* null: the question is not about writing */
};

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        const struct asking *a = arg;
        (void)tag;
        *ret = c == S3_C_PREFIX ? get_text(a->question, "list", a->arena)
                                : api_encryption_value(a->r, a->written, c);
        if (c == S3_C_CREATES_OBJECT && a->written != NULL)
                *ret = STR("true");
        for (size_t k = 0; k < ARRAY_LEN(context); k++)
                if (context[k].key == c)
                        *ret = get_text(a->doc, context[k].name, a->arena);
        return i == 0 && ret->p != NULL;
}

/* FORBIDDEN. A bucket that has been deleted or renamed is not asked about. */
static struct err *ask_again(struct api_req *r, const json_t *doc, const json_t *question)
{
        AUTO_BUF struct buf rights = BUF_INIT;
        struct asking a = { doc, question, r->arena, r, NULL };
        struct auth_decision d;
        uint64_t bid = 0, bits = (uint64_t)json_integer_value(json_object_get(question, "rights"));
        char text[192] = "";
        bool of_bucket = str_u64(json_str(json_object_get(question, "bid")), &bid);
        const struct bucket *b = of_bucket ? snapshot_bucket_by_id(r->snap, bid) : NULL;
        if (of_bucket && (b == NULL || !str_eq(str_of(bck_text(&b->bck, text)), json_str(json_object_get(question, "bucket")))))
                return NULL;
        const struct policies_question q = { .who = { str_of(r->grant->user), r->grant, 0 }, .bck = b != NULL ? &b->bck : NULL, .bid = bid,
                                             .key = get_text(question, "key", r->arena),
                                             .prefix = json_is_true(json_object_get(question, "prefix")), .value = value, .arg = &a };
        a.written = (bits & (ACCESS_PUT | ACCESS_APPEND | ACCESS_PROMOTE)) != 0 ? b : NULL;
        TRY(api_decide_rights(r, q, bits, &d));
        if (auth_is_yes(d.reason))
                return NULL;
        access_text(bits, &rights);
        return err_new(ERR_FORBIDDEN, "no permission for %s: %s", b != NULL ? text : "the cluster", buf_cstr(&rights));
}

/* Whether a bucket's property `access` now refuses a change that the job makes. */
static bool is_closed(const struct snapshot *s, const json_t *doc, char ret_why[static WHY_MAX])
{
        const json_t *writes = json_object_get(doc, "writes");
        for (size_t i = 0; i < json_array_size(writes); i++) {
                const json_t *one = json_array_get(writes, i);
                uint64_t bid = 0, bits = (uint64_t)json_integer_value(json_object_get(one, "rights"));
                const struct bucket *b = str_u64(json_str(json_object_get(one, "bid")), &bid) ? snapshot_bucket_by_id(s, bid) : NULL;
                char text[192];
                if (b == NULL || (bits & ~b->props.access) == 0)
                        continue;
                snprintf(ret_why, WHY_MAX, "%s %s", bck_text(&b->bck, text),
                         b->props.access == ACCESS_RO ? "has become read-only" : "no longer allows its changes (property access)");
                return true;
        }
        return false;
}

/* *ret_why is empty if the starter still has every permission. An error means that this is not known. */
static struct err *judge(struct api *api, const json_t *doc, char ret_why[static WHY_MAX])
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(api->node->cluster);
        AUTO_ARENA struct arena arena;
        struct api_req r = { .api = api, .node = api->node, .snap = s, .arena = &arena };
        const json_t *who = json_object_get(doc, "who"), *questions = json_object_get(doc, "questions");
        char cause[128];
        ret_why[0] = '\0';
        arena_init(&arena, 0, 0);
        if (is_closed(s, doc, ret_why) || who == NULL || !api__tokens_asked(api->tokens, s))
                return NULL;
        struct err *e = api__described_grant(&r, who, &r.grant);
        for (size_t i = 0; e == NULL && i < json_array_size(questions); i++)
                e = ask_again(&r, doc, json_array_get(questions, i));
        auth_grant_unref(r.grant);
        if (err_code(e) != ERR_FORBIDDEN && err_code(e) != ERR_UNAUTHORIZED)
                return e;
        struct str user = json_str(json_object_get(who, "sub"));
        snprintf(ret_why, WHY_MAX, "user \"%.*s\" may no longer run it (%s)", (int)MIN(user.n, (size_t)64), user.p != NULL ? user.p : "",
                 err_text(e, cause, sizeof(cause)));
        err_free(e);
        return NULL;
}

/* ---- recording ---- */

static struct err *add_questions(struct api_req *r, const struct snapshot *s, const struct api_permitted *p, json_t *questions)
{
        const struct bucket *b = p->bck.name[0] != '\0' ? snapshot_bucket(s, &p->bck) : NULL;
        char bid[24], text[192];
        if (p->bits == ACCESS_CREATE || (p->bck.name[0] != '\0' && b == NULL)) /* that has been done */
                return NULL;
        for (unsigned i = 0; i < p->n; i++) {
                json_t *q = json_pack("{s:I, s:b}", "rights", (json_int_t)p->bits, "prefix", p->names[i].is_prefix);
                if (json_array_append_new(questions, q) != 0)
                        return err_static(ERR_NO_MEMORY);
                set_text(q, "key", p->names[i].key, r->arena);
                set_text(q, "list", p->names[i].list_prefix, r->arena);
                if (b == NULL)
                        continue;
                snprintf(bid, sizeof(bid), "%lu", (unsigned long)b->bid);
                json_object_set_new(q, "bid", json_string(bid));
                json_object_set_new(q, "bucket", json_string(bck_text(&b->bck, text)));
        }
        return NULL;
}

static struct err *add_writes(const struct api_req *r, json_t *writes)
{
        for (const struct api_written *w = r->written; w != NULL; w = w->next) {
                char bid[24];
                snprintf(bid, sizeof(bid), "%lu", (unsigned long)w->bid);
                if (json_array_append_new(writes, json_pack("{s:s, s:I}", "bid", bid, "rights", (json_int_t)w->bits)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static struct err *record(struct api_req *r, const char *id)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster); /* it has a destination that was just created */
        AUTO_JSON json_t *who = NULL, *doc = NULL, *questions = json_array(), *writes = json_array();
        char key[64];
        if (r->permitted != NULL)
                TRY(api__describe_bearer(r, &who));
        TRY(add_writes(r, writes));
        for (const struct api_permitted *p = r->permitted; p != NULL; p = p->next)
                TRY(add_questions(r, s, p, questions));
        doc = json_pack("{s:O*, s:O, s:O}", "who", who, "questions", questions, "writes", writes);
        for (size_t i = 0; i < ARRAY_LEN(context); i++)
                set_text(doc, context[i].name, api_condition_value(r, context[i].key), r->arena);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        snprintf(key, sizeof(key), DOC "%s", id);
        return cluster_doc_put(r->node->cluster, str_of(key), str_of(text));
}

void job_rights_record(struct api_req *r, const char *id)
{
        if ((r->permitted != NULL || r->written != NULL) && jobs_is_running(r->api->jobs, id))
                log_err(LOG_WARN, LOG_FOLDER, record(r, id), "job %s will not stop if its user loses a permission or its bucket becomes read-only", id);
}

/* ---- owners ---- */

static struct err *could_start(struct api_req *r, const char *id)
{
        AUTO_JSON json_t *doc = NULL;
        struct str found = STR_NONE, body;
        char key[64];
        snprintf(key, sizeof(key), DOC "%s", id);
        TRY(cluster_doc_first(r->node->cluster, str_of(key), r->arena, &found, &body));
        if (!str_eq(found, str_of(key)))
                return err_static(ERR_NOT_FOUND);
        TRY(json_parse(body, SIZE_MAX, &doc));
        const json_t *questions = json_object_get(doc, "questions");
        for (size_t i = 0; i < json_array_size(questions); i++)
                TRY(ask_again(r, doc, json_array_get(questions, i)));
        return NULL;
}

bool job_rights_is_own(struct api_req *r, const struct job_snap *job)
{
        const struct auth_grant *g = r->grant;
        if (g == NULL || strcmp(g->user, job->user) != 0)
                return false;
        if (g->narrowing == 0 || g->narrowing == job->narrowing)
                return true;
        AUTO_ERR struct err *e = could_start(r, job->id);
        return e == NULL;
}

struct err *job_rights_narrow(struct api_req *r, struct job_query *q)
{
        AUTO_BUF struct buf ids = BUF_INIT;
        AUTO_JSON json_t *seen = json_object();
        struct job_target_snaps *all;
        unsigned n;
        if (api_may(r, NULL, STR_NONE, ACCESS_ADMIN))
                return api_permit(r, NULL, ACCESS_ADMIN);
        TRY(jobs_query_all(r->api->jobs, q, r->arena, &all, &n));
        for (unsigned i = 0; i < n; i++)
                for (unsigned k = 0; k < all[i].n; k++) {
                        const struct job_snap *job = &all[i].snaps[k];
                        if (json_object_get(seen, job->id) != NULL || !job_rights_is_own(r, job))
                                continue;
                        json_object_set(seen, job->id, json_true());
                        buf_printf(&ids, "%s%s", ids.n > 0 ? "," : "", job->id);
                }
        TRY(buf_err(&ids));
        if (ids.n == 0) {
                struct err *e = api_permit(r, NULL, ACCESS_ADMIN);
                if (r->grant != NULL && r->grant->narrowing != 0)
                        return err_wrap(e, "a key or session with its own policy sees only the "
                                           "jobs that it started or could have started");
                return err_wrap(e, "a job belongs to the user who started it");
        }
        q->id = str_arena(r->arena, buf_str(&ids));
        return q->id.n > 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- the task ---- */

static struct err *collect(void *all, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn(all, key.p, key.n, doc) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *look_at(struct api *a, const char *key, const json_t *doc)
{
        const char *id = key + strlen(DOC);
        char why[WHY_MAX];
        if (jobs_is_running(a->jobs, id)) {
                TRY(judge(a, doc, why));
                if (why[0] == '\0')
                        return NULL;
                log_info("job %s is stopped: %s", id, why);
                TRY(jobs_stop(a->jobs, &(struct job_query){ .id = str_of(id) }, why));
        }
        return cluster_doc_put(a->node->cluster, str_of(key), STR_NONE);
}

static struct err *look(void *arg)
{
        struct api *a = arg;
        const char *key;
        json_t *doc;
        if (!cluster_is_leader(a->node->cluster))
                return NULL;
        AUTO_JSON json_t *all = json_object();
        struct err *e = cluster_doc_each(a->node->cluster, STR(DOC), collect, all);
        a->job_rights.quiet = e == NULL;
        json_object_foreach(all, key, doc)
                e = err_first(e, look_at(a, key, doc));
        return e;
}

void job_rights_wake(struct api *a)
{
        task_wake(&a->job_rights);
}

struct err *job_rights_start(struct api *a)
{
        return task_start(&a->job_rights, "job-rights", LOOK_NS, look, a);
}
