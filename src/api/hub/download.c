/* api/hub/download.c: HEAD and GET of /hf/REPO/resolve/REVISION/PATH.
 *
 * A HEAD is answered from the tree. A GET of a large file is redirected to a target that holds it. Clients drop their
 * token there, so the redirect's signature stands for it. A gateway reads the file itself, or relays it while it is still
 * arriving from the hub. */
#include "api/hub/hub.h"

#include "api/objects/objects.h"
#include "api/request/author.h"
#include "api/request/count.h"
#include "api/request/omit.h"
#include "api/request/redirect.h"
#include "api/request/relay.h"
#include "flow/read/heat.h"
#include "flow/read/route.h"

static struct str range_of(const struct api_req *r)
{
        return http_req_header(r->rq, STR("Range"));
}

/* Clients continue a broken download with "bytes=N-". */
static bool resumes(const struct api_req *r)
{
        return str_ends(range_of(r), STR("-"));
}

static void add_file_headers(struct api_req *r, struct str hash)
{
        http_resp_headerf(r->rs, "ETag", "\"" STR_FMT "\"", STR_ARG(hash));
        http_resp_head_raw(r->rs, STR("Accept-Ranges: bytes\r\nContent-Type: application/octet-stream\r\nX-Content-Type-Options: nosniff\r\n"
                                      "Cache-Control: private\r\n"));
}

/* suspect: the part that a client already has may be wrong. It starts again if it gets the whole file. */
static struct err *send_range(struct api_req *r, struct str name, struct flow_object *o,
                              bool suspect)
{
        uint64_t size = o->meta.size, offset = 0, length = size;
        bool ranged = range_of(r).n > 0 && !(suspect && resumes(r));
        int kind = ranged ? (int)http_range(range_of(r), size, &offset, &length) : RANGE_NONE;
        if (kind == RANGE_UNSATISFIABLE) {
                http_resp_status(r->rs, 416);
                http_resp_headerf(r->rs, "Content-Range", "bytes */%llu", (unsigned long long)size);
                http_resp_mem(r->rs, STR_NONE, NULL, NULL);
                return NULL;
        }
        if (kind != RANGE_ONE) {
                offset = 0;
                length = size;
        }
        add_file_headers(r, store_custom_get(o->meta.custom, STR("ETag")));
        http_resp_status(r->rs, kind == RANGE_ONE ? 206 : 200);
        if (kind == RANGE_ONE)
                http_resp_headerf(r->rs, "Content-Range", "bytes %llu-%llu/%llu", (unsigned long long)offset,
                                  (unsigned long long)(offset + length - 1), (unsigned long long)size);
        TRY(api__select(r, o, &offset, &length));
        TRY(api__object_respond(r, name, o, offset, length));
        api__count_done(r, API_OP_GET, length);
        return NULL;
}

/* Closes the object. */
static struct err *send_object(struct api_req *r, struct str name, struct flow_object *o,
                               bool suspect)
{
        struct err *e = send_range(r, name, o, suspect);
        flow_object_close(o);
        return e;
}

static struct err *redirect_to(struct api_req *r, const struct cluster_node *target, struct str name, const char *parameter)
{
        struct redirect d = { .node = target,
                              .path = str_printf(r->arena, HUB_PLACES "%s/" STR_FMT,
                                                 r->bucket->bck.name, STR_ARG(name)),
                              .target = target->id,
                              .hops = 1,
                              .may = ACCESS_GET,
                              .user = api__asker(r),
                              .parameter = parameter };
        if (target->addr[CLUSTER_NET_PUBLIC].url[0] == '\0' || d.path.p == NULL ||
            !api__redirect(r->api, r->snap, r->rq, r->rs, &d))
                return err_new(ERR_UNAVAILABLE, "the download cannot be redirected to target %s", d.target);
        http_resp_status(r->rs, 302);
        return NULL;
}

/* Counts a download of a cached file. If the file is hot, returns the other target whose turn it is. */
static const struct cluster_node *next_target(struct api_req *r, struct str name, uint64_t digest, uint64_t size)
{
        uint64_t offset, length;
        if (range_of(r).n == 0 || http_range(range_of(r), size, &offset, &length) != RANGE_ONE)
                length = size;
        api__count_heat(r->api, r->snap, r->rq, r->bucket, name, length, size);
        const struct read_facts facts = {
                .hops_left = SIGN_HOPS_MAX,
                .length = length,
                .is_hot = flow_can_spread(r->snap) &&
                          flow_heat_of(r->node, digest, r->rq->start_ns).hot
        };
        if (flow_read_route(&facts) != READ_TO_NEXT_TARGET)
                return NULL;
        const struct cluster_node *next = flow_heat_next_target(r->node, r->snap, digest);
        return next != NULL && strcmp(next->member, r->snap->member_id) != 0 ? next : NULL;
}

struct err *hub__serve_place(struct api_req *r, struct str name)
{
        struct flow_object o;
        bool suspect = backend_hub_is_suspect(r->node->backends, r->bucket, name);
        uint64_t digest = snapshot_digest(r->bucket, name);
        r->role_target = true;
        bool hot = api__sign_number(r->rq->query, ROUTE_HOT_KEY) != 0;
        const struct flow_fetch_options how = { .partial = range_of(r).n > 0 };
        struct err *e = flow_open(r->node, r->bucket, name,
                                  FLOW_OPEN(.stored = true, .unaliased = true, .anywhere = true,
                                            .place = hot ? FLOW_HOT : FLOW_AT_OWNER,
                                            .download = true, .arriving = &how),
                                  r->arena, &o);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_CONFLICT)
                return err_recode(e, ERR_UNAVAILABLE, "the file has been evicted; repeat the download");
        TRY(e);
        bool may_spread = (o.content != NULL || o.meta.layout != 0) && !suspect && !r->relayed && !api__query_has(r->rq->query, ROUTE_HOT_KEY);
        const struct cluster_node *next = may_spread ? next_target(r, name, digest, o.meta.size) : NULL;
        if (next != NULL) {
                flow_object_close(&o);
                return redirect_to(r, next, name, ROUTE_HOT);
        }
        return send_object(r, name, &o, suspect);
}

static struct err *redirect(struct api_req *r, const struct cluster_node *target, struct str name, const struct hub_entry *file)
{
        TRY(redirect_to(r, target, name, NULL));
        http_resp_headerf(r->rs, "X-Linked-Etag", "\"" STR_FMT "\"", STR_ARG(hub_entry_hash(file)));
        http_resp_headerf(r->rs, "X-Linked-Size", "%llu", (unsigned long long)file->size);
        return NULL;
}

static struct err *get(struct hub_req *q, const struct hub_entry *file)
{
        struct api_req *r = q->r;
        struct flow_object o;
        bool suspect = false;
        if (file->size >= HUB_LARGE && r->snap->key_count > 0 && config_bool_at(r->snap->config, CONFIG_O_HUB_REDIRECT) &&
            api__relay_wanted(r->snap, r->rq) != RELAY_ALWAYS) {
                struct hub_place place;
                TRY(flow_hub_locate(&q->repo, file, resumes(r) || api__omits(r->rq) ? HUB_OWNER : HUB_ANY, r->arena, &place));
                const struct cluster_node *target = snapshot_node(r->snap, place.target);
                if (place.here)
                        return hub__serve_place(r, place.name);
                if (target != NULL) /* else it has joined during this request */
                        return redirect(r, target, place.name, file);
        }
        if (file->size >= HUB_LARGE && r->api->is_gateway) {
                struct hub_place place;
                TRY(flow_hub_locate(&q->repo, file, HUB_OWNER, r->arena, &place));
                if (!place.cached)
                        return api__relay_to(r, snapshot_node(r->snap, place.target),
                                             str_printf(r->arena, HUB_PLACES "%s/" STR_FMT, r->bucket->bck.name, STR_ARG(place.name)));
        }
        /* A small file is verified before any of it is sent. */
        struct flow_fetch_options how = { .partial = range_of(r).n > 0 };
        TRY(flow_hub_open_file(&q->repo, file, file->size >= HUB_LARGE ? &how : NULL, r->arena, &o, &suspect));
        return send_object(r, file->path, &o, suspect);
}

struct err *hub__serve_download(struct hub_req *q)
{
        struct api_req *r = q->r;
        const struct hub_entry *file = NULL;
        TRY(flow_hub_select(&q->repo, q->url.name.revision));
        struct err *e = flow_hub_find_file(&q->repo, q->url.name.path, &file);
        if (q->repo.tree != NULL)
                q->missing = "EntryNotFound";
        TRY(e);
        http_resp_header(r->rs, "X-Repo-Commit", q->repo.commit);
        if (r->rq->method == HTTP_GET)
                return get(q, file);
        add_file_headers(r, hub_entry_hash(file));
        http_resp_status(r->rs, 200);
        http_resp_head_length(r->rs, (int64_t)file->size);
        api__count_done(r, API_OP_HEAD, 0);
        return NULL;
}
