/* flow/hub/aliases.c: flow's operations on the names by which clients know a hub's files (flow/own/alias.h).
 *
 * These callers have no token for the hub. They get public repositories, and those in hub.grants. */
#include "flow/hub/priv.h"

static struct err *look_up(struct node *n, const struct bucket *b, struct str name, bool latest, struct arena *a, struct hub_repo *ret,
                           const struct hub_entry **ret_file)
{
        struct hub_name parts;
        if (!hub_name_parse(a, name, &parts) || parts.path.n == 0)
                return flow__object_err(err_static(ERR_NOT_FOUND), b, name);
        struct err *e;
        do {
                flow_hub_close(ret);
                e = flow_hub_look_up(n, b, &parts, &(struct hub_caller){ .trusted = true, .latest = latest }, ret, ret_file);
        } while (flow_hub_job_waits(&e));
        if (err_code(e) == ERR_NOT_FOUND && ret->tree != NULL)
                return flow__object_err(e, b, name);
        return hub__native_err(e, b, parts.repo);
}

static struct err *open_file(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *how, struct arena *a,
                             struct flow_object *ret)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        const struct hub_entry *file = NULL;
        TRY(look_up(n, b, name, false, a, &r, &file));
        struct err *e;
        do
                e = flow_hub_open_file(&r, file, how, a, ret, NULL);
        while (flow_hub_job_waits(&e));
        return flow__object_err(e, b, name);
}

static struct err *head(struct node *n, const struct bucket *b, struct str name, enum alias_head what, struct arena *a, struct obj_meta *ret)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        const struct hub_entry *file = NULL;
        bool cached = false;
        TRY(look_up(n, b, name, false, a, &r, &file));
        if (what != ALIAS_REMOTE)
                TRY(hub__file_is_cached(&r, file, &cached));
        if (what == ALIAS_PRESENT && !cached)
                return flow__object_err(err_static(ERR_NOT_FOUND), b, name);
        TRY(hub__file_meta(&r, file, a, ret));
        ret->copies = cached;
        return NULL;
}

static struct err *fetch(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *o)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        AUTO_ARENA struct arena a;
        const struct hub_entry *file = NULL;
        arena_init(&a, 256, 0);
        TRY(look_up(n, b, name, false, &a, &r, &file));
        TRY(flow__object_err(hub__file_fetch(&r, file, o), b, name));
        struct hub_name parts;
        bool by_job = o != NULL && o->go_on != NULL;
        return by_job && hub_name_parse(&a, name, &parts) ? hub__note_prefetched(&r, parts.revision) : NULL;
}

static struct err *refresh(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        AUTO_ARENA struct arena a;
        const struct hub_entry *file = NULL;
        arena_init(&a, 256, 0);
        return look_up(n, b, name, true, &a, &r, &file);
}

static struct err *drop_stored(struct node *n, const struct bucket *b, struct str name, struct str shown)
{
        bool pinned = false;
        if (!str_starts(name, STR(HUB_FILES)))
                return NULL;
        TRY(hub__is_pinned(n, b, name, &pinned));
        if (pinned)
                return err_new(ERR_ACCESS, "hf://%s/" STR_FMT " belongs to a pinned revision; remove that from hub.pins first", b->bck.name, STR_ARG(shown));
        return hub__file_drop(n, b, name);
}

static struct err *drop(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = NULL };
        AUTO_ARENA struct arena a;
        const struct hub_entry *file = NULL;
        struct hub_stored *copies;
        size_t count;
        arena_init(&a, 1024, 0);
        if (hub_is_stored(name))
                return drop_stored(n, b, name, name);
        TRY(look_up(n, b, name, false, &a, &r, &file));
        TRY(hub__list_stored(n, b, hub__file_name(&r, file, &a), false, &a, &copies, &count));
        for (size_t i = 0; i < count; i++)
                TRY(drop_stored(n, b, copies[i].name, name));
        return NULL;
}

const struct flow_aliases flow__hub_aliases = { open_file, head, fetch, refresh, drop, hub__list };

struct err *flow__hub_routes(struct node *n, struct rpc_server *s)
{
        static const struct rpc_route routes[] = {
                { RPC_ROUTE(hub__document_spec), .cls = POOL_BACKEND, .handle = hub__serve_document },
                { RPC_ROUTE(hub__file_spec), .cls = POOL_BACKEND, .handle = hub__serve_file },
                { .method = NULL },
        };
        return rpc_server_add(s, routes, n);
}
