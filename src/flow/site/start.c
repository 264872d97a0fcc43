/* flow/site/start.c: see start.h. An Orlop destination is read-only while it is surveyed. */
#include "flow/site/start.h"

#include "cluster/replication.h"
#include "flow/site/checkpoint.h"
#include "flow/site/message.h"
#include "flow/site/sites.h"
#include "flow/site/sync.h"
#include "flow/site/torn.h"

#define FEW 10 /* unreplicated versions, which going back may delete even from a tiny bucket */

static const char *const count_names[LOSS_KINDS] = { "total",    "destroyed", "locked",
                                                     "promoted", "revived",   "newer" };

struct starting {
        struct arena arena;
        struct site_config old, next;
        struct site_flow flow;
        struct site_link link;
        bool same_destination;
        json_t *peer;
};

static void starting_fini(struct starting *s)
{
        arena_fini(&s->arena);
        json_decref(s->peer);
}

static struct err *probe(struct starting *s)
{
        struct err *e = flow__link_probe(&s->link, &s->next.to_orlop);
        s->link.absent = err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND;
        if (s->link.absent) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (s->next.to_orlop && s->next.store.encryption.n > 0)
                return err_new(ERR_INVALID, "--encryption does not apply to an Orlop destination: "
                                            "set the default encryption of its bucket");
        if (s->next.to_orlop)
                TRY(flow__site_peer(&s->link, &s->peer));
        if (s->next.users && !site_flag(s->peer, "admin"))
                return err_new(ERR_INVALID, "--users requires two Orlop clusters, and the key of "
                                            "an administrator of the destination");
        return NULL;
}

/* Refuses rules under which the destination could have a commit marker without its files. */
static struct err *check_markers(const struct site_config *c)
{
        for (unsigned i = 0; i < c->nlast; i++) {
                struct str file = flow__file_of(c->last[i]);
                if (file.n == 0 || str_find(file, '*') >= 0 || str_find(file, '?') >= 0)
                        return err_new(ERR_INVALID,
                                       "--last: expected a pattern that ends with a file name "
                                       "without wildcards, such as step-*/done");
        }
        for (unsigned i = 0; c->nlast > 0 && i < c->rules.n; i++) {
                const struct s3_replication_rule *rule = &c->rules.rules[i];
                if (rule->markers || rule->deletes)
                        return err_new(ERR_INVALID,
                                       "--last requires --no-deletes, because a replicated delete "
                                       "could leave a commit marker without its files");
                if (!rule->existing || rule->tags.n > 0)
                        return err_new(ERR_INVALID,
                                       "--last cannot be combined with --no-existing or --tag, "
                                       "which could select a commit marker without its files");
        }
        return NULL;
}

static struct err *begin(struct starting *s, struct node *n, const struct bucket *b,
                         const struct site_config *c)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(n->cluster);
        arena_init(&s->arena, 4096, 0);
        TRY(flow_site_config(n, b->bid, &s->arena, &s->old));
        if (s->old.xml.p == NULL && snapshot_replicated_bucket(snap, SITE_BUCKETS_MAX - 1) != 0)
                return err_new(ERR_INVALID, "a cluster can replicate at most %u buckets",
                               SITE_BUCKETS_MAX);
        s->same_destination = s->old.xml.p != NULL &&
                              str_eq(s->old.rules.bucket, c->rules.bucket) &&
                              str_eq(s->old.rules.profile, c->rules.profile);
        TRY(check_markers(c));
        s->next = *c;
        s->next.since_ns = s->same_destination ? s->old.since_ns : cluster_time_ns(n->cluster);
        TRY(flow__link_init(&s->link, n, snap, b, &s->next, &s->flow));
        err_free(backends_reload(n->backends)); /* the request reports a broken profile */
        return probe(s);
}

/* Takes e. */
static struct err *explain(const struct site_config *c, struct err *e)
{
        char text[512];
        if (e != NULL && strstr(err_text(e, text, sizeof(text)), "certificate") != NULL)
                e = err_wrap(e, "a private CA requires ca_bundle = FILE in the profile");
        if (err_code(e) == ERR_MISSING_BACKEND) {
                err_free(e);
                e = err_new(ERR_INVALID, "the primary has no AWS credentials: add the profile to "
                                         "~/.aws/credentials of orlopd on every node");
        }
        return e == NULL ? NULL
                         : err_recode(e, ERR_INVALID,
                                      "cannot replicate to s3://" STR_FMT
                                      " with the profile \"" STR_FMT "\"",
                                      STR_ARG(c->rules.bucket), STR_ARG(c->rules.profile));
}

/* ---- the survey ---- */

static bool is_claimed(const struct starting *s)
{
        return str_eq(site_text(s->peer, "replica_of"), str_of(s->link.source));
}

static struct err *check_not_old(const struct starting *s)
{
        AUTO_JSON json_t *own = NULL;
        TRY(flow__site_history(s->link.node, s->link.bucket->bid, &own));
        return is_claimed(s) && site_source_is_old(own, s->peer) ? flow__old_source_error() : NULL;
}

/* Whether the change log has every delete that the new rules replicate. */
static bool continues(const struct starting *s)
{
        return s->same_destination && (!s->next.to_orlop || is_claimed(s)) &&
               (str_eq(s->old.xml, s->next.xml) ||
                (flow__site_is_mirror(&s->old) && s->next.to_orlop));
}

static bool needs_survey(const struct starting *s)
{
        if (s->link.absent || continues(s))
                return false;
        if (s->peer == NULL || is_claimed(s))
                return true;
        /* Only a demoted bucket accepts a claim while it has objects. */
        return json_object_get(s->peer, "replica_of") != NULL &&
               site_text(s->peer, "replica_of").n == 0;
}

static struct err *read_histories(const struct starting *s, struct site_losses *ret)
{
        AUTO_JSON json_t *own = NULL;
        TRY(flow__site_history(s->link.node, s->link.bucket->bid, &own));
        bool original =
                s->peer != NULL && str_eq(site_text(own, "source"), site_text(s->peer, "id"));
        ret->going_back = site_number(own, "promoted") > site_number(s->peer, "promoted") &&
                          (original || str_eq(site_text(own, "name"), s->next.rules.bucket));
        const json_t *promoted = ret->going_back ? own : s->peer;
        int64_t sent = ret->going_back && original && site_replica_is_complete(s->peer, own)
                               ? site_number(json_object_get(s->peer, "sent"), "before")
                               : 0;
        if (!ret->going_back && str_eq(site_text(s->peer, "source"), str_of(s->link.source))) {
                AUTO_JSON json_t *progress = NULL;
                if (s->same_destination)
                        err_free(flow__sites_progress(s->link.node, s->link.bucket->bid, true,
                                                      &progress));
                sent = site_number(progress != NULL ? progress : json_object_get(own, "sent"),
                                   "before");
        }
        ret->promoted = (uint64_t)site_number(promoted, "promoted");
        ret->delivered = (uint64_t)MAX(site_number(promoted, "received"), sent);
        if (ret->going_back &&
            site_flag(own, "own_lifecycle")) /* what has expired here counts as a loss */
                ret->delivered = 0;
        ret->claimed = is_claimed(s) ? (uint64_t)MAX(site_number(s->peer, "claimed"), 1) : 0;
        return NULL;
}

static struct err *judge(const struct starting *s, const json_t *survey, bool going_back)
{
        long n[LOSS_KINDS];
        for (unsigned i = 0; i < LOSS_KINDS; i++)
                n[i] = (long)site_number(survey, count_names[i]);
        bool most =
                n[LOSS_DESTROYED] > n[LOSS_TOTAL] / 2 && (!going_back || n[LOSS_DESTROYED] >= FEW);
        /* A bucket that replaces a lost source lacks the writes since its backup. */
        int64_t received = site_number(s->peer, "received");
        bool last_copy = n[LOSS_DESTROYED] > 0 && !going_back && !is_claimed(s) && received != 0 &&
                         s->link.bucket->created_ns > received;
        /* Only the demotion of the destination has accepted a loss there. */
        bool unasked = n[LOSS_DESTROYED] > 0 && (!s->next.to_orlop || is_claimed(s));
        if (!most && !last_copy && !unasked && n[LOSS_LOCKED] == 0 && n[LOSS_PROMOTED] == 0 &&
            n[LOSS_REVIVED] == 0 && n[LOSS_NEWER] == 0)
                return NULL;
        return err_new(ERR_INVALID,
                       "it would destroy %ld of %ld versions there (%ld locked, %ld written after "
                       "a promotion) and undo %ld deletes, such as \"%.60s\". Nothing was changed. "
                       "To keep the data, %s. --allow-loss destroys it",
                       n[LOSS_DESTROYED], n[LOSS_TOTAL], n[LOSS_LOCKED], n[LOSS_PROMOTED],
                       n[LOSS_REVIVED],
                       site_text(survey, "example").n > 0 ? site_text(survey, "example").p : "",
                       !s->next.to_orlop ? "choose another bucket, or fetch it with orlop import"
                       : going_back      ? "run orlop replication failback here"
                                    : "run orlop replication promote there, and failback if it was "
                                      "this bucket's replica");
}

static struct err *survey_page(struct starting *s, json_t *survey)
{
        AUTO_PAGE struct site_page page = { .n = 0 };
        struct site_losses losses = { .going_back = false };
        struct site_link link = s->link;
        TRY(check_not_old(s));
        if (!needs_survey(s)) {
                json_object_del(survey, "next");
                return NULL;
        }
        TRY(read_histories(s, &losses));
        link.dry = true;
        link.losses = &losses;
        TRY(flow__site_walk(&link, survey, &page));
        for (struct site_name *name = page.names; name < page.names + page.n; name++) {
                AUTO_BUF struct buf text = BUF_INIT;
                char why[256];
                buf_add_text(&text, name->name);
                if (name->err != NULL && s->next.to_orlop)
                        return err_new(ERR_UNAVAILABLE, "compare " STR_FMT ": %s",
                                       STR_ARG(name->name), err_text(name->err, why, sizeof(why)));
                if (name->found != SITE_SAME)
                        json_object_set_new(survey, "example", json_string(buf_cstr(&text)));
        }
        for (unsigned i = 0; i < LOSS_KINDS; i++)
                flow__site_count(survey, count_names[i], atomic_load(&losses.counts[i]));
        return page.more ? NULL : judge(s, survey, losses.going_back);
}

struct err *flow_site_survey(struct node *n, const struct bucket *b, const struct site_config *c,
                             json_t *survey)
{
        __attribute__((cleanup(starting_fini))) struct starting s = { .peer = NULL };
        TRY(explain(c, begin(&s, n, b, c)));
        return explain(c, survey_page(&s, survey));
}

/* ---- the start ---- */

static struct err *prepare_destination(struct starting *s, enum site_start how)
{
        AUTO_JSON json_t *survey = json_object(), *differences = NULL;
        for (bool more = how == SITE_CHECK; more; more = json_object_get(survey, "next") != NULL)
                TRY(survey_page(s, survey));
        if (s->link.absent) {
                TRY(flow__link_create(&s->link));
                TRY(probe(s));
        }
        if (s->link.absent)
                return err_new(ERR_UNAVAILABLE, "the new bucket is not visible yet: try again");
        if (!s->next.to_orlop)
                return NULL;
        TRY(flow__site_claim(&s->link));
        if (is_claimed(s)) /* if this source is old, the loss has been accepted */
                TRY(flow__site_remember(
                        s->link.node, s->link.bucket->bid,
                        json_pack("{s:O*}", "announced", json_object_get(s->peer, "checkpoint"))));
        /* Policy and encryption go ahead of the first object. If this fails, the bucket's thread
         * repeats it and reports the error. */
        if (s->old.xml.p == NULL)
                err_free(flow__site_heartbeat(&s->link, HEARTBEAT_FRESH, &differences));
        return NULL;
}

struct err *flow_site_set(struct node *n, const struct bucket *b, const struct site_config *c,
                          enum site_start how)
{
        __attribute__((cleanup(starting_fini))) struct starting s = { .peer = NULL };
        TRY(explain(c, begin(&s, n, b, c)));
        if (how == SITE_RESUME && !is_claimed(&s) &&
            !str_eq(site_text(s.peer, "successor"), str_of(s.link.source)))
                return err_new(ERR_ACCESS, "the destination is not failing back to this bucket");
        if (how == SITE_RESUME)
                s.next.since_ns = c->since_ns;
        bool approved = how != SITE_CHECK || needs_survey(&s);
        TRY(explain(c, prepare_destination(&s, how)));
        return flow__site_config_store(n, b->bid, &s.next, approved || !s.same_destination);
}

struct err *flow_site_remove(struct node *n, uint64_t bid)
{
        /* The backlog is about to be dropped. A failback needs to know where it began. */
        json_t *sent = NULL;
        err_free(flow__sites_progress(n, bid, true, &sent));
        TRY(flow__site_remember(n, bid, json_pack("{s:o?}", "sent", sent)));
        return flow__site_config_remove(n, bid);
}
