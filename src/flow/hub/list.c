/* flow/hub/list.c: listing a hub's bucket.
 *
 * A prefix that names a repository lists the tree of its revision. A shorter prefix cannot list the whole hub, so it
 * lists the revisions that are cached. Of those, a commit is shown only if its repository has no cached branch or tag,
 * because it is usually the same revision again. Nothing is shown of repositories that require a caller's own token. */
#include "flow/hub/priv.h"

#define ARENA_MAX ((size_t)512 << 20)

/* ---- what is stored ---- */

struct gathering {
        struct arena *arena;
        struct buf items; /* of struct hub_stored */
};

static void gather(void *arg, const struct flow_list_entry *e)
{
        struct gathering *g = arg;
        struct hub_stored s = { .name = str_arena(g->arena, e->name), .mountpath = str_printf(g->arena, STR_FMT, STR_ARG(e->mountpath)),
                                .disk = str_printf(g->arena, STR_FMT, STR_ARG(e->disk)),
                                .target = str_printf(g->arena, "%s", e->target != NULL ? e->target : "").p,
                                .meta = { .atime_ns = e->meta->atime_ns, .copies = MAX(e->meta->copies, 1u) } };
        buf_add(&g->items, &s, sizeof(s));
        g->items.bad |= s.name.p == NULL || s.mountpath.p == NULL || s.disk.p == NULL || s.target == NULL;
}

struct err *hub__list_stored(struct node *n, const struct bucket *b, struct str prefix, bool full, struct arena *a, struct hub_stored **ret,
                             size_t *ret_n)
{
        struct flow_list_options o = { .prefix = prefix, .page_size = SIZE_MAX, .present = true, .full = full };
        struct gathering g = { a, BUF_INIT };
        struct str last;
        bool more;
        if (prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = b->bid != 0 ? flow__list_unaliased(n, b, &o, gather, &g, a, &more, &last) : NULL;
        struct hub_stored *list = arena_alloc(a, g.items.n + sizeof(*list));
        if (e == NULL)
                e = list != NULL ? buf_err(&g.items) : err_static(ERR_NO_MEMORY);
        if (e == NULL && g.items.n > 0)
                memcpy(list, g.items.p, g.items.n);
        if (e == NULL) {
                *ret = list;
                *ret_n = g.items.n / sizeof(*list);
        }
        buf_fini(&g.items);
        return e;
}

/* The first of a file and its copies, or null. */
static const struct hub_stored *find_stored(const struct hub_stored *list, size_t n, struct str name)
{
        size_t from = 0, to = n;
        while (from < to) {
                size_t middle = from + (to - from) / 2;
                if (str_cmp(list[middle].name, name) < 0)
                        from = middle + 1;
                else
                        to = middle;
        }
        return from < n && str_starts(list[from].name, name) ? &list[from] : NULL;
}

/* ---- entries ---- */

struct listing {
        struct node *node;
        const struct bucket *bucket;
        const struct flow_list_options *o;
        void (*visit)(void *arg, const struct flow_list_entry *e);
        void *arg;
        bool cached, stopped;
        size_t count;
        struct buf last; /* start_after at first */
        struct arena arena;
};
/* A revision as it is shown. */
struct root {
        struct str text; /* ends with a slash */
        struct hub_name name;
};

/* The directory into which a name is folded, or empty. */
static struct str folder_of(const struct listing *l, struct str name)
{
        ptrdiff_t slash = l->o->no_recursion ? str_find(str_skip(name, l->o->prefix.n), '/') : -1;
        return (struct str){ name.p, slash >= 0 ? l->o->prefix.n + (size_t)slash + 1 : 0 };
}

static void give(struct listing *l, const struct flow_list_entry *file)
{
        struct flow_list_entry folder = { .name = folder_of(l, file->name), .dir = true };
        const struct flow_list_entry *e = folder.name.n > 0 ? &folder : file;
        if (str_cmp(e->name, buf_str(&l->last)) <= 0 || (e->dir && l->o->no_dirs))
                return;
        l->visit(l->arg, e);
        buf_clear(&l->last);
        buf_adds(&l->last, e->name);
        l->stopped = ++l->count == l->o->page_size || (l->o->stop != NULL && l->o->stop(l->arg));
}

static struct err *give_file(struct listing *l, const struct hub_repo *r, const struct root *root, const struct hub_entry *file,
                             const struct hub_stored *list, size_t n)
{
        AUTO_ARENA struct arena a;
        struct obj_meta meta;
        arena_init(&a, 1024, 0);
        struct flow_list_entry e = { .name = str_printf(&a, STR_FMT STR_FMT, STR_ARG(root->text), STR_ARG(file->path)), .meta = &meta };
        struct str name = hub__file_name(r, file, &a);
        if (e.name.p == NULL || name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(hub__file_meta(r, file, &a, &meta));
        const struct hub_stored *stored = find_stored(list, n, name);
        if (stored != NULL) {
                meta.atime_ns = stored->meta.atime_ns;
                meta.copies = stored->meta.copies;
                e.target = stored->target;
                e.mountpath = stored->mountpath;
                e.disk = stored->disk;
        }
        if (l->o->target != NULL ? stored != NULL && strcmp(stored->target, l->o->target) == 0 : stored != NULL || !l->o->present)
                give(l, &e);
        return NULL;
}

static struct err *list_tree(struct listing *l, struct hub_repo *r, const struct root *root)
{
        AUTO_ARENA struct arena a;
        struct hub_stored *stored = NULL;
        size_t n = 0;
        arena_init(&a, 4096, ARENA_MAX);
        TRY(flow_hub_select(r, root->name.revision));
        TRY(flow_hub_read_tree(r));
        struct err *e = !l->cached ? NULL :
                                     hub__list_stored(l->node, l->bucket, str_printf(&a, HUB_FILES STR_FMT "/", STR_ARG(r->id)), l->o->full, &a, &stored, &n);
        if (err_code(e) != ERR_UNAVAILABLE || l->o->present || l->o->target != NULL)
                TRY(e);
        err_free(e); /* a target is down: the files are shown as not cached */
        struct str below = str_skip(l->o->prefix, root->text.n), last = buf_str(&l->last);
        struct str after = str_starts(last, root->text) ? str_skip(last, root->text.n) : STR("");
        size_t i = MAX(flow_hub_seek(r, below), flow_hub_seek(r, after));
        for (; i < r->n && !l->stopped && str_starts(r->entries[i].path, below); i++)
                if (!r->entries[i].dir)
                        TRY(give_file(l, r, root, &r->entries[i], stored, n));
        return NULL;
}

static struct err *list_root(struct listing *l, const struct root *root, bool offline)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        struct str last = buf_str(&l->last), folder = folder_of(l, root->text);
        if (str_cmp(root->text, last) < 0 && !str_starts(last, root->text))
                return NULL;
        if (folder.n > 0 && str_cmp(folder, last) <= 0)
                return NULL;
        TRY(flow_hub_open(l->node, l->bucket, root->name.repo, &(struct hub_caller){ .trusted = true, .offline = offline }, &r));
        if (folder.n == 0 || l->o->present)
                return list_tree(l, &r, root);
        TRY(flow_hub_select(&r, root->name.revision));
        give(l, &(struct flow_list_entry){ .name = root->text });
        return NULL;
}

/* ---- cached revisions ---- */

static int by_text(const void *a, const void *b)
{
        return str_cmp(((const struct root *)a)->text, ((const struct root *)b)->text);
}

/* The revision that a stored document describes. */
static bool root_of(struct listing *l, struct str stored, struct root *ret)
{
        struct str rest = str_skip(stored, strlen(HUB_DOCUMENTS));
        ptrdiff_t at = str_find_str(rest, STR(HUB_REVISIONS));
        if (at < 0)
                return false;
        struct str repo = { rest.p, (size_t)at }, revision = str_skip(rest, repo.n + strlen(HUB_REVISIONS));
        bool plain = str_eq(revision, STR(HUB_DEFAULT_REVISION)) && str_find(repo, '/') >= 0;
        ret->text = plain ? str_printf(&l->arena, STR_FMT "/", STR_ARG(repo))
                          : str_printf(&l->arena, STR_FMT "@" STR_FMT "/", STR_ARG(repo), STR_ARG(revision));
        return hub_name_parse(&l->arena, ret->text, &ret->name);
}

/* The roots of one repository are adjacent. */
static size_t drop_commits(struct root *roots, size_t n)
{
        size_t kept = 0;
        for (size_t first = 0, end = 0; first < n; first = end) {
                bool named = false;
                for (; end < n && str_eq(roots[end].name.repo, roots[first].name.repo); end++)
                        named |= !hub_is_hash(roots[end].name.revision, HUB_COMMIT_LENGTH);
                for (size_t i = first; i < end; i++)
                        if (!named || !hub_is_hash(roots[i].name.revision, HUB_COMMIT_LENGTH))
                                roots[kept++] = roots[i];
        }
        return kept;
}

static struct err *list_cached(struct listing *l)
{
        struct str rest = l->o->prefix, start = str_cut(&rest, '@');
        struct hub_stored *stored = NULL;
        size_t count = 0, n = 0;
        TRY(hub__list_stored(l->node, l->bucket, str_printf(&l->arena, HUB_DOCUMENTS STR_FMT, STR_ARG(start)), false, &l->arena, &stored, &count));
        struct root *roots = arena_alloc(&l->arena, (count + 1) * sizeof(*roots));
        if (roots == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < count; i++)
                n += root_of(l, stored[i].name, &roots[n]) && str_starts(roots[n].text, l->o->prefix);
        n = drop_commits(roots, n);
        qsort(roots, n, sizeof(*roots), by_text);
        for (size_t i = 0; i < n && !l->stopped; i++) {
                struct err *e = list_root(l, &roots[i], true);
                if (err_code(e) != ERR_NOT_FOUND)
                        TRY(e);
                err_free(e);
        }
        return NULL;
}

static struct err *list_all(struct listing *l)
{
        struct str prefix = l->o->prefix;
        struct root root;
        if (!hub_name_parse(&l->arena, prefix, &root.name))
                return list_cached(l);
        root.text = str_printf(&l->arena, "%.*s/", (int)root.name.root, prefix.p);
        if (root.text.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (prefix.n > root.name.root)
                return hub__native_err(list_root(l, &root, false), l->bucket, root.name.repo);
        /* Without its slash it may be the start of cached names. If it is not, it is taken for a whole name. */
        TRY(list_cached(l));
        if (l->count > 0 || (l->last.n > 0 && !str_starts(buf_str(&l->last), root.text)))
                return NULL;
        return hub__native_err(list_root(l, &root, false), l->bucket, root.name.repo);
}

struct err *hub__list(struct node *n, const struct bucket *b, const struct flow_list_options *o, bool cached,
                      void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more, struct str *ret_last)
{
        struct listing l = { .node = n, .bucket = b, .o = o, .visit = visit, .arg = arg, .cached = cached, .last = BUF_INIT };
        arena_init(&l.arena, 4096, ARENA_MAX);
        buf_adds(&l.last, o->start_after);
        struct err *e;
        do /* all requests to the hub precede the first visit */
                e = list_all(&l);
        while (flow_hub_job_waits(&e));
        e = err_first(e, buf_err(&l.last));
        *ret_more = l.stopped;
        *ret_last = e == NULL && l.stopped ? str_arena(a, buf_str(&l.last)) : STR_NONE;
        buf_fini(&l.last);
        arena_fini(&l.arena);
        return e;
}
