/* flow/hub/repo.c: who may read a repository, and its revisions and trees. */
#include "flow/hub/priv.h"

#include "base/err_wait.h"
#include "meta/validation.h"
#include "os/backoff.h"
#include "os/date.h"
#include "os/stop.h"

#define CLOCK_SKEW_NS (2 * NS_PER_SEC)
#define PAGE_FILES 1000u /* the hub lists so many in one response */

static int64_t option(struct node *n, enum config_option o)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return config_int_at(s->config, o);
}

static struct hub_ask ask_for(const struct hub_repo *r, enum hub_kind kind, struct str repo, struct str what)
{
        bool latest = r->caller.latest || bucket_validates_reads(&r->bucket->props);
        return (struct hub_ask){ .request = { .kind = kind, .repo = repo, .what = what, .token = r->token }, .offline = r->caller.offline,
                                 .max_age_ns = latest ? 0 : option(r->node, CONFIG_O_HUB_REVALIDATE) };
}

static struct err *not_retained(const struct hub_repo *r)
{
        return err_new(r->refusal, "the hub does not give access to " STR_FMT ", and this part was not cached while it was public", STR_ARG(r->name));
}

static struct err *get_document(const struct hub_repo *r, const struct hub_ask *ask, struct hub_document **ret)
{
        struct err *e = hub__document(r->node, r->bucket, ask, ret);
        if (r->refusal == ERR_NONE || err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return not_retained(r);
}

/* ---- access ---- */

/* *ret_overdue_ns: for how long the hub has failed to confirm it; 0 or less if it is current. */
static struct err *check(struct hub_repo *r, struct str repo, struct str token, bool brief, int64_t *ret_overdue_ns)
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        struct hub_ask ask = ask_for(r, HUB_KIND_ACCESS, repo, STR(""));
        int64_t since = date_now_ns() - option(r->node, CONFIG_O_HUB_REVALIDATE);
        ask.request.token = token;
        ask.request.brief = brief;
        TRY(hub__document(r->node, r->bucket, &ask, &d));
        r->permitted_ns = d->checked_ns;
        *ret_overdue_ns = since - d->checked_ns;
        return NULL;
}

static struct err *permit_token(struct hub_repo *r, struct str repo, bool brief)
{
        struct str token = r->caller.token;
        int64_t overdue = 0;
        TRY(check(r, repo, token, brief, &overdue));
        if (overdue > option(r->node, CONFIG_O_HUB_ACCESS_GRACE))
                return err_new(ERR_UNAVAILABLE, "the hub is unavailable, and this token's last permission is older than hub.access_grace");
        r->token = token;
        return NULL;
}

/* Sets r->token. This node's own token is not used for a repository that may have become private. */
static struct err *permit_by_hub(struct hub_repo *r, struct str repo, bool brief)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        struct str own = backend_hub_token(r->node->backends), token = r->caller.token;
        int64_t overdue = 0;
        if (r->caller.trusted && hub_is_granted(s->config, &r->bucket->bck, repo)) {
                r->granted = true;
                r->token = own.n > 0 ? own : token;
                return NULL;
        }
        struct err *e = check(r, repo, STR(""), brief || token.n > 0, &overdue);
        r->as_public = e == NULL;
        if (e == NULL)
                r->token = overdue <= 0 && token.n == 0 ? own : token;
        if (e == NULL || token.n == 0)
                return e;
        err_free(e);
        return permit_token(r, repo, brief);
}

/* The hub does not say whether a repository was deleted or has become private. Either way, a pin retains what was public. */
static struct err *permit(struct hub_repo *r, struct str repo)
{
        r->pinned = r->pinned || hub__has_pin(r, repo, STR(""));
        struct err *e = permit_by_hub(r, repo, r->pinned && hub__has_public_pin(r, repo));
        if (e == NULL || !hub__has_public_pin(r, repo))
                return e;
        r->refusal = e->code;
        r->pinned = r->caller.offline = true;
        r->token = STR("");
        err_free(e);
        return NULL;
}

/* The repository may have become private since it was last checked, and a token that still reads it may have filled the cache. */
static struct err *permit_again(struct hub_repo *r, struct str repo, const struct hub_document *d)
{
        bool latest = r->caller.latest;
        r->caller.latest = true;
        struct err *e = permit(r, repo);
        r->caller.latest = latest;
        bool lapsed = (d->checked_ns - r->permitted_ns) / 2 > option(r->node, CONFIG_O_HUB_REVALIDATE);
        if (e != NULL || !r->as_public || !lapsed)
                return e;
        /* It was fetched after the last public permission had lapsed, and the hub does not renew that. */
        if (r->caller.token.n > 0)
                return permit_token(r, repo, false);
        return err_new(ERR_UNAVAILABLE, "the hub does not confirm that " STR_FMT " is still public; send a token", STR_ARG(repo));
}

struct err *flow_hub_open(struct node *n, const struct bucket *b, struct str repo, const struct hub_caller *caller, struct hub_repo *ret)
{
        *ret = (struct hub_repo){ .node = n, .bucket = b, .caller = *caller, .name = repo };
        return permit(ret, repo);
}

struct err *hub__native_err(struct err *e, const struct bucket *b, struct str repo)
{
        if (err_code(e) == ERR_UNAUTHORIZED)
                return err_recode(e, ERR_NOT_FOUND, "the repository hf://%s/" STR_FMT " does not exist, or it is private and requires hub.grants "
                                                    "and the nodes' HF_TOKEN", b->bck.name, STR_ARG(repo));
        if (err_code(e) == ERR_FORBIDDEN)
                return err_wrap(e, "the repository hf://%s/" STR_FMT " is gated, and requires hub.grants and the nodes' HF_TOKEN", b->bck.name,
                                STR_ARG(repo));
        return e;
}

/* ---- revisions ---- */

/* Clients go on to ask for the commit of a branch, which must also work after the hub has failed. */
static struct err *store_as_commit(const struct hub_repo *r)
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        struct hub_ask ask = ask_for(r, HUB_KIND_REVISION, r->name, r->commit);
        ask.max_age_ns = HUB_FOREVER;
        ask.seed = r->info;
        return hub__document(r->node, r->bucket, &ask, &d);
}

static struct err *select_revision(struct hub_repo *r, struct str revision)
{
        struct hub_ask ask = ask_for(r, HUB_KIND_REVISION, r->name, revision);
        bool is_commit = hub_is_hash(revision, HUB_COMMIT_LENGTH);
        if (is_commit)
                ask.max_age_ns = HUB_FOREVER;
        ask.pinned = r->pinned && hub__has_pin(r, r->name, revision);
        TRY_WRAP(get_document(r, &ask, &r->revision), "revision " STR_FMT " of " STR_FMT, STR_ARG(revision), STR_ARG(r->name));
        const struct hub_info *info = &r->revision->info;
        r->id = info->repo[0] != '\0' ? str_of(info->repo) : r->name;
        r->commit = str_of(info->commit);
        r->info = buf_str(&r->revision->body);
        r->mtime_ns = info->mtime_ns;
        if (!r->granted && r->refusal == ERR_NONE && !str_eq(r->id, r->name)) /* the old name may belong to somebody else by now */
                TRY(permit(r, r->id));
        if (r->as_public && !info->is_public && r->revision->checked_ns > r->permitted_ns)
                TRY(permit_again(r, r->id, r->revision));
        if (r->refusal != ERR_NONE && !info->is_public)
                return not_retained(r);
        return is_commit || r->caller.offline ? NULL : store_as_commit(r);
}

struct err *flow_hub_select(struct hub_repo *r, struct str revision)
{
        int64_t due = date_now_ns() - option(r->node, CONFIG_O_HUB_REVALIDATE) - CLOCK_SKEW_NS;
        char commit[HUB_COMMIT_LENGTH + 1];
        TRY(select_revision(r, revision));
        bool without_hub = r->refusal != ERR_NONE || (!r->caller.offline && r->revision->checked_ns < due);
        if (!r->pinned || !without_hub || str_eq(revision, r->commit) || !hub__has_pin(r, r->name, revision) ||
            !hub__stand_in(r, revision, commit))
                return NULL;
        flow_hub_close(r);
        r->id = r->commit = r->info = STR_NONE;
        return select_revision(r, str_of(commit));
}

static struct err *read_entries(struct hub_repo *r, enum hub_kind kind, struct str what, bool only_cached)
{
        struct hub_ask ask = ask_for(r, kind, r->id, what);
        ask.max_age_ns = HUB_FOREVER;
        ask.offline |= only_cached;
        TRY(get_document(r, &ask, &r->tree));
        r->entries = r->tree->entries;
        r->n = r->tree->n;
        return NULL;
}

struct err *flow_hub_read_tree(struct hub_repo *r)
{
        return err_wrap(read_entries(r, HUB_KIND_TREE, r->commit, false), "list the files of " STR_FMT, STR_ARG(r->name));
}

/* Reads the whole tree if that is cached or short, and otherwise only the entry of this path. */
static struct err *read_entries_for(struct hub_repo *r, struct str path)
{
        AUTO_BUF struct buf at = BUF_INIT;
        if (r->revision->info.files <= PAGE_FILES)
                return flow_hub_read_tree(r);
        AUTO_ERR struct err *uncached = read_entries(r, HUB_KIND_TREE, r->commit, true);
        if (uncached == NULL)
                return NULL;
        buf_printf(&at, STR_FMT "/", STR_ARG(r->commit));
        buf_adds(&at, path);
        TRY(buf_err(&at));
        struct err *e = read_entries(r, HUB_KIND_FILE, buf_str(&at), false);
        if (err_code(e) != ERR_UNSUPPORTED && err_code(e) != ERR_NOT_FOUND) /* else a mirror lacks the hub's headers */
                return e;
        err_free(e);
        return flow_hub_read_tree(r);
}

size_t flow_hub_seek(const struct hub_repo *r, struct str path)
{
        size_t from = 0, to = r->n;
        while (from < to) {
                size_t middle = from + (to - from) / 2;
                if (str_cmp(r->entries[middle].path, path) < 0)
                        from = middle + 1;
                else
                        to = middle;
        }
        return from;
}

const struct hub_entry *flow_hub_find(const struct hub_repo *r, struct str path)
{
        size_t i = flow_hub_seek(r, path);
        return i < r->n && str_eq(r->entries[i].path, path) ? &r->entries[i] : NULL;
}

struct err *flow_hub_find_file(struct hub_repo *r, struct str path, const struct hub_entry **ret_file)
{
        TRY(read_entries_for(r, path));
        const struct hub_entry *file = flow_hub_find(r, path);
        if (file == NULL || file->dir)
                return err_new(ERR_NOT_FOUND, STR_FMT " has no file " STR_FMT, STR_ARG(r->name), STR_ARG(path));
        *ret_file = file;
        return NULL;
}

struct err *flow_hub_look_up(struct node *n, const struct bucket *b, const struct hub_name *name, const struct hub_caller *caller,
                             struct hub_repo *ret, const struct hub_entry **ret_file)
{
        TRY(flow_hub_open(n, b, name->repo, caller, ret));
        TRY(flow_hub_select(ret, name->revision));
        return flow_hub_find_file(ret, name->path, ret_file);
}

struct err *flow_hub_api(struct hub_repo *r, struct str rest, bool brief, struct buf *ret)
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        struct hub_ask ask = ask_for(r, HUB_KIND_API, r->name, rest);
        if (r->refusal != ERR_NONE && r->revision == NULL) /* it may have been cached since, for a caller with access */
                return not_retained(r);
        ask.request.brief = brief;
        ask.pinned = r->pinned;
        TRY(get_document(r, &ask, &d));
        /* Unlike a revision, the list of branches does not say whether the repository was public. */
        if (r->revision == NULL && r->as_public && d->checked_ns > r->permitted_ns) {
                TRY(permit_again(r, r->name, d));
                if (r->refusal != ERR_NONE)
                        return not_retained(r);
        }
        buf_adds(ret, buf_str(&d->body));
        return buf_err(ret);
}

struct err *flow_hub_publisher(struct node *n, const struct bucket *b, struct str organization, const struct hub_caller *caller,
                               struct buf *ret)
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        struct str token = caller->token.n > 0 ? caller->token : backend_hub_token(n->backends);
        const struct hub_repo r = { .node = n, .bucket = b, .caller = *caller, .token = token };
        struct hub_ask ask = ask_for(&r, HUB_KIND_PUBLISHER, organization, STR("overview"));
        TRY(hub__document(n, b, &ask, &d));
        buf_adds(ret, buf_str(&d->body));
        return buf_err(ret);
}

bool flow_hub_job_waits(struct err **e)
{
        if (err_code(*e) != ERR_RATE_LIMIT || !stop_is_possible(STOP_JOB))
                return false;
        struct backoff pause = { .first_ns = (int64_t)(err_wait_s(*e) > 0 ? err_wait_s(*e) + 1 : HUB_THROTTLED_S) * NS_PER_SEC };
        return backoff_retry(&pause, e);
}

void flow_hub_close(struct hub_repo *r)
{
        hub__document_unref(r->revision);
        hub__document_unref(r->tree);
        r->revision = r->tree = NULL;
}
