/* api/s3/events.c: see events.h. */
#include "api/s3/events.h"

#include <stdio.h>

#include "api/request/ask.h"
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "api/s3/webhook.h"
#include "cluster/notifications.h"

struct s3_events {
        struct webhook hooks[S3_HOOKS_MAX];
        unsigned n;
        struct node *node;
        struct change_subscriber subscriber;
};

/* ---- what happens ---- */

static struct webhook *find_hook(struct s3_events *e, struct str name)
{
        for (unsigned i = 0; i < e->n; i++)
                if (str_eq(name, str_of(e->hooks[i].name)))
                        return &e->hooks[i];
        return NULL;
}

/* The name in "arn:aws:sqs:us-east-1::NAME", in MinIO's "arn:minio:sqs::NAME:webhook", or alone. A webhook that is called
 * "webhook" takes all of MinIO's. */
static struct str hook_name(struct s3_events *e, struct str destination)
{
        if (str_starts(destination, STR("arn:minio:sqs:")) && str_ends(destination, STR(":webhook")) && find_hook(e, STR("webhook")) == NULL)
                destination.n -= sizeof(":webhook") - 1;
        struct str last = destination;
        while (destination.n > 0)
                last = str_cut(&destination, ':');
        return last;
}

static bool watches(void *arg, const struct snapshot *s, uint64_t bid)
{
        (void)arg;
        return snapshot_notifies(s, bid);
}

static struct err *load_rules(struct s3_events *e, uint64_t bid, struct arena *a, struct s3_notify *ret, struct str *ret_owner)
{
        struct s3_rules r;
        TRY(s3_rules_read(e->node->cluster, bid, a, &r));
        if (r.notify.n > 0 && r.parsed_notify == NULL)
                return err_new(ERR_CORRUPT, "the bucket's notification configuration cannot be read");
        *ret = r.parsed_notify != NULL ? *r.parsed_notify : (struct s3_notify){ .n = 0 };
        *ret_owner = r.owner;
        return NULL;
}

static struct err *match(void *arg, const struct object_change *c, struct arena *a, struct change_subscription **ret, unsigned *ret_n)
{
        struct s3_events *e = arg;
        struct s3_notify l;
        struct str owner;
        char name[64];
        *ret_n = 0;
        if (webhook_event_name(c) == NULL)
                return NULL;
        snprintf(name, sizeof(name), "s3:%s", webhook_event_name(c));
        TRY(load_rules(e, c->bid, a, &l, &owner));
        *ret = arena_alloc(a, (l.n + 1) * sizeof(**ret));
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < l.n; i++) {
                if (!s3_notify_matches(&l.rules[i], str_of(name), c->name))
                        continue;
                struct webhook *h = find_hook(e, hook_name(e, l.rules[i].destination));
                if (h != NULL && !webhook_drops(h))
                        TRY(webhook_subscription(h, l.rules[i].id, owner, a, &(*ret)[(*ret_n)++]));
        }
        return NULL;
}

/* ---- life ---- */

static struct err *configure(struct s3_events *e, struct str hooks, struct str tokens)
{
        while (hooks.n > 0) {
                struct str text = str_trim(str_cut(&hooks, ',')), url = text;
                if (e->n == S3_HOOKS_MAX)
                        return err_new(ERR_INVALID, "--s3-webhook: a node has at most %d webhooks", S3_HOOKS_MAX);
                if (find_hook(e, str_cut(&url, '=')) != NULL) /* the first of a name counts */
                        continue;
                TRY(webhook_init(&e->hooks[e->n], text));
                e->n++;
        }
        while (tokens.n > 0) {
                struct str path = str_trim(str_cut(&tokens, ','));
                struct webhook *h = find_hook(e, str_cut(&path, '='));
                if (h == NULL) /* the text is not shown, since it may be a token */
                        return err_new(ERR_INVALID, "--s3-webhook-token-file: expected NAME=FILE, with a name from --s3-webhook");
                TRY_WRAP(webhook_set_token_file(h, path), "--s3-webhook-token-file %s", h->name);
        }
        return NULL;
}

struct err *api__s3_events_new(struct str hooks, struct str tokens, struct s3_events **ret)
{
        struct s3_events *e = calloc(1, sizeof(*e));
        if (e == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *bad = configure(e, hooks, tokens);
        if (bad != NULL) {
                api__s3_events_free(e);
                return bad;
        }
        *ret = e;
        return NULL;
}

struct err *api__s3_events_start(struct s3_events *e, struct api *a)
{
        e->node = a->node;
        e->subscriber = (struct change_subscriber){ e, watches, match, webhook_logged };
        for (unsigned i = 0; i < e->n; i++) {
                e->hooks[i].counts = &a->webhooks[i];
                TRY_WRAP(webhook_start(&e->hooks[i], a->node, a->state_dir), "webhook %s", e->hooks[i].name);
        }
        if (e->n > 0)
                flow_changes_subscribe(a->node, &e->subscriber);
        return NULL;
}

void api__s3_events_stop(struct s3_events *e)
{
        for (unsigned i = 0; i < e->n; i++)
                webhook_stop(&e->hooks[i]);
}

void api__s3_events_free(struct s3_events *e)
{
        for (unsigned i = 0; e != NULL && i < e->n; i++)
                webhook_fini(&e->hooks[i]);
        free(e);
}

/* ---- the bucket's rules ---- */

struct err *s3__get_notification(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        http_resp_status(q->r->rs, 200);
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/xml\r\n"));
        http_resp_mem(q->r->rs, r.notify.n > 0 ? r.notify : STR("<NotificationConfiguration/>"), NULL, NULL);
        return NULL;
}

struct err *s3__put_notification(struct s3_req *q)
{
        struct s3_rules r;
        struct s3_notify l;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_notification(q->r->arena, text, &l, &q->fault)));
        for (unsigned i = 0; i < l.n; i++)
                if (find_hook(q->r->api->s3_events, hook_name(q->r->api->s3_events, l.rules[i].destination)) == NULL)
                        return s3_refuse(q, S3_INVALID_ARGUMENT, "Unable to validate the following destination configurations: there is no webhook " STR_FMT
                                                                     " (orlopd --s3-webhook)", STR_ARG(hook_name(q->r->api->s3_events, l.rules[i].destination)));
        TRY(s3_rules_load(q, &r));
        r.notify = l.n > 0 ? text : STR_NONE;
        TRY(s3_rules_lay_down(q, &r, 200));
        TRY(webhook_prepare_log(q->r->node));
        api__buckets_spread(q->r);
        return NULL;
}
