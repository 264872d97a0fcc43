/* flow/hub/prefetched.c: the commit at which a branch was last prefetched.
 *
 * Any request can move a branch to a commit whose files are not cached. A pin therefore also protects
 * the prefetched commit, and that commit stands in for the branch while the hub does not serve it. */
#include "flow/hub/priv.h"

/* The document is a JSON array with the commit. Reads it, or replaces it if `seed` is not empty. */
static struct err *document(const struct hub_repo *r, struct str revision, struct str seed,
                            struct hub_document **ret)
{
        AUTO_BUF struct buf what = BUF_INIT;
        buf_adds(&what, STR("/prefetched/"));
        buf_adds(&what, revision);
        TRY(buf_err(&what));
        struct hub_ask ask = {
                .request = { .kind = HUB_KIND_API, .repo = r->name, .what = buf_str(&what) },
                .offline = seed.n == 0,
                .seed = seed
        };
        return hub__document(r->node, r->bucket, &ask, ret);
}

struct err *hub__prefetched(const struct hub_repo *r, struct str revision,
                            char ret[static HUB_COMMIT_LENGTH + 1])
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        ret[0] = '\0';
        struct err *e = document(r, revision, STR(""), &d);
        if (e == NULL && d->body.n == HUB_COMMIT_LENGTH + 4)
                str_copy(ret, HUB_COMMIT_LENGTH + 1,
                         (struct str){ d->body.p + 2, HUB_COMMIT_LENGTH });
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *hub__note_prefetched(const struct hub_repo *r, struct str revision)
{
        AUTO_DOCUMENT struct hub_document *d = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        char known[HUB_COMMIT_LENGTH + 1];
        if (str_eq(revision, r->commit))
                return NULL;
        TRY(hub__prefetched(r, revision, known));
        if (str_eq(str_of(known), r->commit))
                return NULL;
        buf_printf(&body, "[\"" STR_FMT "\"]", STR_ARG(r->commit));
        TRY(buf_err(&body));
        return document(r, revision, buf_str(&body), &d);
}

static bool read_cached_tree(const struct hub_repo *r, struct str commit, struct hub_repo *ret)
{
        AUTO_ERR struct err *e = hub__select_cached(r, r->name, commit, ret);
        if (e == NULL)
                e = flow_hub_read_tree(ret);
        return e == NULL;
}

/* Whether all files that differ from those of `old` are cached. */
static bool has_changed_files(const struct hub_repo *r, const struct hub_repo *old)
{
        AUTO_HUB_REPO struct hub_repo now = { .node = NULL };
        bool cached = read_cached_tree(r, r->commit, &now);
        for (size_t i = 0; cached && i < now.n; i++) {
                const struct hub_entry *file = &now.entries[i],
                                       *before = flow_hub_find(old, file->path);
                if (file->dir ||
                    (before != NULL && str_eq(hub_entry_hash(before), hub_entry_hash(file))))
                        continue;
                cached = false;
                err_free(hub__file_is_cached(&now, file, &cached));
        }
        return cached;
}

bool hub__stand_in(const struct hub_repo *r, struct str revision,
                   char ret[static HUB_COMMIT_LENGTH + 1])
{
        AUTO_HUB_REPO struct hub_repo old = { .node = NULL };
        err_free(hub__prefetched(r, revision, ret));
        return ret[0] != '\0' && !str_eq(str_of(ret), r->commit) &&
               read_cached_tree(r, str_of(ret), &old) &&
               (old.revision->info.is_public || !r->revision->info.is_public) &&
               !has_changed_files(r, &old);
}
