/* flow/accounts/orphans.c: see orphans.h.
 *
 * Each target first reads its own uploads. The primary waits for that, because uploads become objects.
 * Its first step reads the bucket settings. Further steps list all versions, in the order of the
 * buckets' IDs. Each step reserves its names before it stores its position in ORPHANS_DOC, so the next
 * primary can continue there. A listing fails rather than omit objects; the step is then repeated.
 * An ACL cannot move behind the position, because copies and renames drop it. */
#define LOG_FOLDER "flow"
#include "flow/accounts/orphans.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/document.h"
#include "cluster/replication.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/member.h"
#include "flow/accounts/names.h"
#include "flow/accounts/rights.h"
#include "flow/object/upload_list.h"
#include "flow/own/teams.h"
#include "meta/hub.h"
#include "meta/version.h"
#include "os/clock.h"
#include "os/fault.h"
#include "s3/grants.h"

#define LOOK_EVERY_NS (5 * NS_PER_SEC)
#define LOOK_SOON_NS (NS_PER_SEC / 2) /* while the primary waits for the targets */
#define STEP_NS (5 * NS_PER_SEC)      /* followed by a rest of LOOK_EVERY_NS */
#define PAGE_SIZE 2000
#define SINGLE_NAMES_MAX 1000 /* further names are reserved by their prefix */
#define ISSUER_NAME_MAX 32

struct step {
        struct node *node;
        json_t *names; /* flow_names_of() */
        json_t *homes; /* rights.h */
        json_t *done;  /* keys: the names that were reserved since enter_bucket() */
        json_int_t objects, reserved;
        const struct bucket *bucket;
        json_t *theirs;   /* the names at the source of the bucket, if it is a replica */
        char source[64];  /* the UUID of its source cluster */
        struct buf after; /* the position in the bucket */
        struct buf path;
        struct err *error; /* of a visit */
};

/* ---- names ---- */

/* The text before the colon if it could be an issuer's name; otherwise empty. */
static struct str prefix_of(struct str name)
{
        ptrdiff_t n = str_find(name, ':');
        return (struct str){ name.p, n > 0 && n <= ISSUER_NAME_MAX ? (size_t)n : 0 };
}

static bool has_holder(const struct step *s, struct str name)
{
        if (name.n == 0 || str_starts(name, STR("https://")) || str_starts(name, STR("${")))
                return true;
        return prefix_of(name).n > 0 ? flow_names_provider(s->names, name) != NULL
                                     : flow_names_user(s->names, name) != NULL;
}

/* Whoever has the name now keeps it: "repo:org/x" may be a subject of auth.oidc.allowed_iss. */
static struct err *put(struct step *s, const char *kind, struct str name)
{
        const json_t *there = flow_names_user(s->theirs, name),
                     *here = flow_names_user(s->names, name);
        if (json_object_getn(s->done, name.p, name.n) != NULL)
                return NULL;
        AUTO_JSON json_t *holder = json_deep_copy(there != NULL  ? there
                                                  : here != NULL ? here
                                                                 : json_true());
        if (holder == NULL || json_object_setn_nocheck(s->done, name.p, name.n, json_true()) != 0 ||
            (there == NULL && json_is_object(holder) &&
             json_object_set(holder, HOLDER_UNSURE, json_true()) != 0))
                return err_static(ERR_NO_MEMORY);
        AUTO_JSON json_t *known = NULL;
        TRY(flow_holder_get(s->node->cluster, kind, name, &known));
        TRY(flow_holder_put(s->node->cluster, kind, name, holder, str_of(s->source)));
        s->reserved += known == NULL;
        if (known == NULL)
                log_info("reserved the name \"" STR_FMT
                         "\", which has rights from before the upgrade",
                         STR_ARG(name.n > 0 ? name : STR("*")));
        return NULL;
}

static struct err *reserve(struct step *s, struct str name)
{
        char all[ISSUER_NAME_MAX + sizeof(":*")];
        bool pattern = str_find(name, '*') >= 0 || str_find(name, '?') >= 0;
        if (has_holder(s, name))
                return NULL;
        const json_t *provider = flow_names_provider(s->theirs, name);
        if (provider != NULL)
                return flow_holder_put(s->node->cluster, HELD_ISSUER, prefix_of(name), provider,
                                       str_of(s->source));
        if (!pattern && s->reserved < SINGLE_NAMES_MAX)
                return put(s, HELD_USER, name);
        TRY(put(s, HELD_USERS, STR("")));
        if (prefix_of(name).n == 0)
                return NULL;
        if (s->reserved > INT64_C(2) * SINGLE_NAMES_MAX)
                return err_new(ERR_TOO_LARGE, "too many unknown issuers have rights");
        snprintf(all, sizeof(all), STR_FMT ":*", STR_ARG(prefix_of(name)));
        return put(s, HELD_USER, str_of(all));
}

static struct err *reserve_grantees(struct step *s, struct str acl)
{
        struct str rest = s3_acl_of_text(acl).grants;
        for (struct s3_grant g; rest.n > 0 && s3_grants_next(&rest, &g);)
                if (g.to == S3_TO_USER)
                        TRY(reserve(s, g.user));
        return NULL;
}

/* The names in a replica are those of its source, which can correct their records later. */
static struct err *enter_bucket(struct step *s, const struct bucket *b, bool replica)
{
        json_decref(s->theirs);
        json_object_clear(s->done);
        s->theirs = NULL;
        s->source[0] = '\0';
        s->bucket = b;
        if (!replica)
                return NULL;
        TRY(flow_names_at_source(s->node->cluster, b->bid, &s->theirs));
        return flow__names_source(s->node, b->bid, s->source);
}

/* ---- settings ---- */

static struct err *note_restricted(void *arg, const struct policy_name *n)
{
        const struct step *s = arg;
        struct str name = flow_denials_without_path(n->name);
        if (!n->restricts || prefix_of(name).n == 0 || has_holder(s, name))
                return NULL;
        return flow_holder_put(s->node->cluster, HELD_ANY_CLAIM, prefix_of(name), json_true(),
                               STR_NONE);
}

static struct err *search_name(void *step, const struct policy_name *n)
{
        const char *test;
        json_t *unused;
        if (n->restricts)
                return note_restricted(step, n);
        json_object_foreach (json_object_get(n->statement, "Condition"), test, unused)
                if (strstr(test, "IgnoreCase") != NULL && !has_holder(step, n->name))
                        TRY(reserve(step, STR("*")));
        return reserve(step, n->name);
}

static struct err *search_settings(void *step, const struct bucket_rights *b)
{
        TRY(enter_bucket(step, b->bucket, b->replica));
        TRY(reserve(step, member_text(b->config, "owner")));
        TRY(reserve_grantees(step, member_text(b->config, "grants")));
        return flow_policy_each_name(b->policy, search_name, step);
}

static struct err *search_role(void *step, struct str key, struct str body)
{
        AUTO_JSON json_t *role = NULL;
        (void)key;
        TRY(json_parse(body, SIZE_MAX, &role));
        return flow_policy_each_name(json_object_get(role, "policy"), search_name, step);
}

/* ---- objects ---- */

static struct err *add_homes(void *homes, const struct bucket_rights *b)
{
        return flow__rights_add_homes(b->policy, homes);
}

/* An unfinished upload has the ACL of its future object. */
static struct err *search_upload(void *step, const struct upload_info *u)
{
        return reserve_grantees(step, store_custom_get(u->custom, STR(S3_PAIR_ACL)));
}

static struct err *search_object(struct step *s, const struct flow_list_entry *e)
{
        const char *home;
        json_t *unused;
        s->objects++;
        TRY(reserve_grantees(s, store_custom_get(e->meta->custom, STR(S3_PAIR_ACL))));
        if (json_object_size(s->homes) == 0)
                return NULL;
        buf_clear(&s->path);
        buf_printf(&s->path, "%s/" STR_FMT, s->bucket->bck.name, STR_ARG(object_name_of(e->name)));
        TRY(buf_err(&s->path));
        json_object_foreach (s->homes, home, unused)
                for (struct str rest = str_of(home), path = buf_str(&s->path), user;
                     flow__rights_next_user(&rest, &path, &user);)
                        TRY(reserve(s, user));
        return NULL;
}

static void visit(void *arg, const struct flow_list_entry *e)
{
        struct step *s = arg;
        if (s->error == NULL && !e->dir)
                s->error = search_object(s, e);
}

static bool has_homes(const struct step *s)
{
        const char *key;
        json_t *unused;
        json_object_foreach (s->homes, key, unused) {
                struct str home = str_of(key);
                if (str_glob(str_cut(&home, '/'), str_of(s->bucket->bck.name)))
                        return true;
        }
        return false;
}

/* Moves s->after past one page. It is empty at the end of the bucket. Objects in a cloud have no ACLs
 * here, so a cloud is listed only for its homes. */
static struct err *search_page(struct step *s, const struct snapshot *snap)
{
        AUTO_ARENA struct arena a;
        const struct bucket *behind = snapshot_bucket(snap, &s->bucket->props.backend_bck),
                            *b = behind != NULL ? behind : s->bucket;
        const struct flow_list_options o = { .start_after = buf_str(&s->after),
                                             .page_size = PAGE_SIZE,
                                             .full = true,
                                             .present = !has_homes(s),
                                             .versions = b->props.versions[0] != '\0' };
        struct str last;
        bool more;
        arena_init(&a, 0, 0);
        FAULT_POINT("flow.orphans.page");
        struct err *e = flow_list(s->node, b, &o, visit, s, &a, &more, &last);
        TRY_WRAP(err_first(e, s->error), "search bucket %s", s->bucket->bck.name);
        if (more && last.n == 0)
                return err_new(ERR_UNAVAILABLE, "the listing of bucket %s does not advance",
                               b->bck.name);
        buf_clear(&s->after);
        if (more)
                buf_adds(&s->after, last);
        return buf_err(&s->after);
}

/* The bucket with the lowest ID from `bid` on. */
static const struct bucket *next_bucket(const struct snapshot *snap, uint64_t bid)
{
        const struct bucket *next = NULL;
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);
                if (b->bid >= bid && (next == NULL || b->bid < next->bid) &&
                    !bck_is_system(&b->bck) && !bck_is_hub(&b->bck))
                        next = b;
        }
        return next;
}

/* Advances *bid and s->after for the duration of a step. */
static struct err *search_objects(struct step *s, const struct task *task, uint64_t *bid,
                                  bool *ret_complete)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(s->node->cluster);
        int64_t end_ns = clock_mono_ns() + STEP_NS;
        const struct bucket *b;
        TRY(flow__rights_add_role_homes(s->node->cluster, s->homes));
        TRY(flow__rights_each_policy(s->node->cluster, add_homes, s->homes));
        while ((b = next_bucket(snap, *bid)) != NULL) {
                if (b->bid != *bid) /* the position may be in a bucket that was deleted */
                        buf_clear(&s->after);
                TRY(enter_bucket(s, b, snapshot_is_replica(snap, b->bid)));
                if (s->after.n == 0)
                        TRY(flow_uploads_each(s->node, b, UPLOADS_REPLICATED, search_upload, s));
                TRY(search_page(s, snap));
                *bid = b->bid + (s->after.n == 0);
                if (clock_mono_ns() > end_ns || task_is_stopping(task))
                        break;
        }
        *ret_complete = b == NULL;
        return NULL;
}

/* ---- the task ---- */

/* *ret is the next body of ORPHANS_DOC, in the arena; STR_NONE when the search is complete. */
static struct err *advance(struct step *s, struct task *task, const json_t *position,
                           struct arena *a, struct str *ret)
{
        struct cluster *c = s->node->cluster;
        struct str after;
        uint64_t bid = 0;
        bool complete = false;
        TRY(flow_names_of(c, false, &s->names));
        if (str_hex64(member_text(position, "bucket"), &bid)) {
                TRY(str_base64_decode(a, member_text(position, "after"), &after));
                buf_adds(&s->after, after);
                TRY(search_objects(s, task, &bid, &complete));
        } else {
                TRY(cluster_doc_each(c, STR(ROLE_DOC), search_role, s));
                TRY(flow__rights_each_bucket(c, search_settings, s));
                task_wake(task);
        }
        *ret = STR_NONE;
        if (complete)
                return NULL;
        after = str_base64(a, buf_str(&s->after).p, s->after.n);
        *ret = str_printf(a,
                          "{\"bucket\":\"%016llx\",\"after\":\"" STR_FMT
                          "\",\"objects\":%lld,\"reserved\":%lld}",
                          (unsigned long long)bid, STR_ARG(after), s->objects, s->reserved);
        return after.p != NULL && ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static void step_fini(struct step *s)
{
        json_decref(s->names);
        json_decref(s->homes);
        json_decref(s->done);
        json_decref(s->theirs);
        buf_fini(&s->after);
        buf_fini(&s->path);
}

#define AUTO_STEP __attribute__((cleanup(step_fini)))

/* Only its own target can read an upload that is not replicated. `wanted` is false if an
 * administrator has ended the search. */
static struct err *search_local_uploads(struct node *n, const struct snapshot *snap, bool wanted,
                                        struct arena *a)
{
        char key[sizeof(ORPHANS_TARGET_DOC) + NODE_ID_MAX];
        struct str due;
        if (snap->target == NULL || n->store == NULL)
                return NULL;
        snprintf(key, sizeof(key), ORPHANS_TARGET_DOC "%s", snap->target->id);
        TRY(cluster_doc_get(n->cluster, str_of(key), a, &due));
        if (due.p == NULL)
                return NULL;
        FAULT_POINT("flow.orphans.uploads");
        AUTO_STEP struct step s = { .node = n, .done = json_object() };
        TRY(flow_names_of(n->cluster, false, &s.names));
        for (size_t i = 0; wanted && i < snap->bucket_count; i++) {
                s.bucket = snapshot_bucket_at(snap, i);
                TRY(flow_uploads_each(n, s.bucket, UPLOADS_LOCAL, search_upload, &s));
        }
        return cluster_doc_put(n->cluster, str_of(key), STR_NONE);
}

struct waiting {
        const struct snapshot *snap;
        unsigned targets;
};

/* The uploads of a removed target are gone. */
static struct err *count_target(void *arg, struct str key, struct str body)
{
        struct waiting *w = arg;
        (void)body;
        w->targets += snapshot_node(w->snap, str_skip(key, strlen(ORPHANS_TARGET_DOC))) != NULL;
        return NULL;
}

static struct err *run_step(void *arg)
{
        struct orphan_search *search = arg;
        struct cluster *c = search->node->cluster;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(c);
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *position = NULL;
        struct waiting waiting = { .snap = snap };
        struct str old, next;
        arena_init(&a, 0, 0);
        TRY(cluster_doc_get(c, STR(ORPHANS_DOC), &a, &old));
        TRY(search_local_uploads(search->node, snap, old.p != NULL, &a));
        if (old.p == NULL || !cluster_is_leader(c))
                return NULL;
        TRY(cluster_doc_each(c, STR(ORPHANS_TARGET_DOC), count_target, &waiting));
        if (waiting.targets > 0) {
                task_wake_at(&search->task, clock_mono_ns() + LOOK_SOON_NS);
                return NULL;
        }
        TRY(json_parse(old, SIZE_MAX, &position));
        AUTO_STEP struct step s = { .node = search->node,
                                    .homes = json_object(),
                                    .done = json_object(),
                                    .objects = member_number(position, "objects"),
                                    .reserved = member_number(position, "reserved") };
        TRY(advance(&s, &search->task, position, &a, &next));
        TRY(cluster_doc_swap(c, STR(ORPHANS_DOC), old, next));
        if (next.p == NULL)
                log_info("searched %lld objects for rights from before the upgrade", s.objects);
        return NULL;
}

struct err *flow_orphans_start(struct node *n, struct orphan_search *s)
{
        s->node = n;
        task_wake(&s->task);
        return task_start(&s->task, "old-rights", LOOK_EVERY_NS, run_step, s);
}
