/* flow/hub/pins.c: the revisions in hub.pins, which are not evicted and stay readable whatever happens at the hub. */
#include "flow/hub/priv.h"

#define DOCUMENT_LIFE_NS                                                                           \
        (90 * 86400 *                                                                              \
         NS_PER_SEC) /* files cannot be found without their documents, which are small */

/* ---- reading without the hub ---- */

struct err *hub__select_cached(const struct hub_repo *r, struct str repo, struct str revision,
                               struct hub_repo *ret)
{
        *ret = (struct hub_repo){ .node = r->node,
                                  .bucket = r->bucket,
                                  .caller.offline = true,
                                  .name = repo,
                                  .granted = true };
        return flow_hub_select(ret, revision);
}

bool hub__has_pin(const struct hub_repo *r, struct str repo, struct str revision)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        AUTO_ARENA struct arena a;
        struct str rest = str_of(config_str_at(s->config, CONFIG_O_HUB_PINS));
        struct hub_name pin;
        arena_init(&a, 256, 0);
        while (hub_next_pin(&a, &rest, &r->bucket->bck, &pin))
                if (str_eq(pin.repo, repo) && (revision.n == 0 || str_eq(pin.revision, revision)))
                        return true;
        return false;
}

bool hub__has_public_pin(const struct hub_repo *r, struct str repo)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        AUTO_HUB_REPO struct hub_repo renamed = { .node = NULL };
        AUTO_ARENA struct arena a;
        struct str rest = str_of(config_str_at(s->config, CONFIG_O_HUB_PINS));
        struct hub_name pin;
        arena_init(&a, 256, 0);
        if (rest.n > 0 &&
            !hub__has_pin(r, repo,
                          STR(""))) { /* it may be an earlier name of a pinned repository */
                AUTO_ERR struct err *unknown =
                        hub__select_cached(r, repo, STR(HUB_DEFAULT_REVISION), &renamed);
                if (unknown == NULL)
                        repo = renamed.id;
        }
        while (hub_next_pin(&a, &rest, &r->bucket->bck, &pin)) {
                if (!str_eq(pin.repo, repo))
                        continue;
                AUTO_HUB_REPO struct hub_repo pinned = { .node = NULL };
                AUTO_ERR struct err *unknown = hub__select_cached(r, repo, pin.revision, &pinned);
                if (unknown == NULL && pinned.revision->info.is_public)
                        return true;
        }
        return false;
}

static struct err *visit_ref(const struct hub_repo *r, struct str name,
                             void (*visit)(void *arg, struct str name, struct str commit),
                             void *arg)
{
        AUTO_HUB_REPO struct hub_repo ref = { .node = NULL };
        char commit[HUB_COMMIT_LENGTH + 1];
        struct err *e = hub__select_cached(r, r->name, name, &ref);
        if (e == NULL && (r->refusal == ERR_NONE || ref.revision->info.is_public))
                visit(arg, name, hub__stand_in(&ref, name, commit) ? str_of(commit) : ref.commit);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *flow_hub_cached_refs(const struct hub_repo *r,
                                 void (*visit)(void *arg, struct str name, struct str commit),
                                 void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        AUTO_ARENA struct arena a;
        struct str rest = str_of(config_str_at(s->config, CONFIG_O_HUB_PINS));
        struct hub_name pin;
        arena_init(&a, 256, 0);
        TRY(visit_ref(r, STR(HUB_DEFAULT_REVISION), visit, arg));
        while (hub_next_pin(&a, &rest, &r->bucket->bck, &pin))
                if (str_eq(pin.repo, r->name) && !str_eq(pin.revision, STR(HUB_DEFAULT_REVISION)) &&
                    !hub_is_hash(pin.revision, HUB_COMMIT_LENGTH))
                        TRY(visit_ref(r, pin.revision, visit, arg));
        return NULL;
}

/* ---- eviction ---- */

/* Whether the name is `start`, the repository and `end`, followed by *ret_rest. */
static bool is_of(struct str name, struct str start, struct str repo, char end,
                  struct str *ret_rest)
{
        struct str rest = str_skip(name, start.n);
        *ret_rest = str_skip(rest, repo.n + 1);
        return str_starts(name, start) && str_starts(rest, repo) && rest.n > repo.n &&
               rest.p[repo.n] == end;
}

/* NOT_FOUND: the revision is not cached or, unless offline, does not exist. */
static struct err *pin_needs(struct node *n, const struct bucket *b, const struct hub_name *pin,
                             struct str name, bool offline, bool *ret)
{
        AUTO_HUB_REPO struct hub_repo r = { .node = n,
                                            .bucket = b,
                                            .caller.offline = offline,
                                            .name = pin->repo,
                                            .granted = true,
                                            .token = backend_hub_token(n->backends) };
        struct str rest;
        *ret = is_of(name, STR(HUB_DOCUMENTS), pin->repo, '@', &rest);
        if (*ret)
                return NULL;
        TRY(flow_hub_select(&r, pin->revision));
        *ret = is_of(name, STR(HUB_DOCUMENTS), r.id, '@', &rest);
        if (!is_of(name, STR(HUB_FILES), r.id, '/', &rest))
                return NULL;
        TRY(flow_hub_read_tree(&r));
        struct str hash = str_cut(&rest, '.');
        for (size_t i = 0; i < r.n && !*ret; i++)
                *ret = str_eq(hub_entry_hash(&r.entries[i]), hash);
        return NULL;
}

static struct err *prefetched_needs(struct node *n, const struct bucket *b,
                                    const struct hub_name *pin, struct str name, bool *ret)
{
        char commit[HUB_COMMIT_LENGTH + 1];
        TRY(hub__prefetched(&(struct hub_repo){ .node = n, .bucket = b, .name = pin->repo },
                            pin->revision, commit));
        struct hub_name prefetched = { .repo = pin->repo, .revision = str_of(commit) };
        return commit[0] != '\0' ? pin_needs(n, b, &prefetched, name, true, ret) : NULL;
}

struct err *hub__is_pinned(struct node *n, const struct bucket *b, struct str name, bool *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct str rest = str_of(config_str_at(s->config, CONFIG_O_HUB_PINS));
        struct hub_name pin;
        arena_init(&a, 256, 0);
        *ret = false;
        while (!*ret && hub_next_pin(&a, &rest, &b->bck, &pin)) {
                struct err *e = prefetched_needs(n, b, &pin, name, ret);
                if (e == NULL && !*ret)
                        e = pin_needs(n, b, &pin, name, true, ret);
                struct str hash;
                if (err_code(e) != ERR_NOT_FOUND)
                        TRY(e);
                bool unused = e != NULL;
                err_free(e);
                if (!unused || !is_of(name, STR(HUB_FILES), pin.repo, '/', &hash))
                        continue;
                /* Nobody has used this name of the revision yet. If it cannot be resolved, it may mean any file. */
                AUTO_ERR struct err *unresolved = pin_needs(n, b, &pin, name, false, ret);
                *ret = *ret || unresolved != NULL;
        }
        return NULL;
}

bool flow_hub_retains(struct node *n, const struct bucket *b, struct str name, int64_t age_ns)
{
        bool pinned = false;
        if (!bck_is_hub(&b->bck))
                return false;
        if (str_starts(name, STR(HUB_DOCUMENTS)) && age_ns < DOCUMENT_LIFE_NS)
                return true;
        AUTO_ERR struct err *unknown = hub__is_pinned(n, b, name, &pinned);
        return unknown != NULL || pinned;
}
