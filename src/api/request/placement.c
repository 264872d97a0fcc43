/* api/request/placement.c: see placement.h. */
#include "api/request/placement.h"

#include "api/request/address.h"
#include "flow/read/alone.h"
#include "gateway/wire.h"
#include "meta/hub.h"

#include <inttypes.h>

#define MAP_MAX ((size_t)48 << 10) /* of the 64 KiB that a response's headers may have */

bool api__is_forwarded(const struct http_req *rq)
{
        return http_req_header(rq, STR(GATEWAY_HEADER)).p != NULL;
}

/* Only proxies count request rates, and only they need to have the clients' keys and an audit log. */
static struct gateway_target target_at(const struct api_req *r, unsigned i, struct buf *urls)
{
        const struct snapshot *s = r->snap;
        const struct placement *p = &s->placement;
        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[i]));
        const struct cluster_node *proxy = m != NULL ? snapshot_node(s, str_of(m->proxy)) : NULL;
        struct node_urls reachable = { .n = 0 };
        if (proxy != NULL)
                reachable = api__reachable_urls(r->api, s, r->rq, proxy);
        for (unsigned k = 0; k < reachable.n; k++)
                buf_printf(urls, "%s" STR_FMT, k > 0 ? "|" : "", STR_ARG(reachable.at[k]));
        return (struct gateway_target){
                .id = str_of(p->ids[i]),
                .weight = p->weights != NULL ? p->weights[i] : 1,
                .domain = p->domains != NULL ? p->domains[i] + 1 : 0,
                .label = m != NULL ? gateway_tag(str_of(m->label)) : 0,
                .url = buf_str(urls),
        };
}

/* A map that is too long is sent without targets, so that it is not requested again. */
static void write_map(const struct api_req *r, uint64_t tag, struct buf *head)
{
        buf_printf(head, GATEWAY_MAP_HEADER ": %" PRIx64, tag);
        size_t start = head->n;
        for (unsigned i = 0; i < r->snap->placement.n; i++) {
                AUTO_BUF struct buf urls = BUF_INIT;
                const struct gateway_target t = target_at(r, i, &urls);
                gateway_target_add(head, &t);
        }
        if (head->n - start > MAP_MAX)
                head->n = start;
        buf_adds(head, STR("\r\n"));
}

static bool path_is_object(const struct api_req *r)
{
        struct str path;
        AUTO_ERR struct err *e =
                str_percent_decode(r->arena, str_skip(r->rq->path, 1), false, &path);
        return e == NULL && str_eq(path, r->object);
}

static void tell_bucket(const struct api_req *r, uint64_t known)
{
        const struct bucket *b = r->bucket;
        struct gateway_placement p = {
                .readers = flow_holders_answer(r->snap, b) ? bucket_copies(&b->props) : 1,
                .sliced = b->props.data_slices > 0,
        };
        p.tag = hash_mix(b->bid) + 2 * (uint64_t)p.readers + p.sliced;
        if (p.tag == known)
                return;
        p.by_host = path_is_object(r);
        p.origin = b->origin;
        gateway_placement_write(&r->rs->head, &p);
}

void api__tell_placement(const struct api_req *r)
{
        struct gateway_mark mark;
        bool is_batch = r->nitems > 0 &&
                        (str_eq(r->items[0], STR("ml")) || str_eq(r->items[0], STR("pages")));
        bool was_permitted = r->judged && r->rs->status < 400 && r->rq->method != HTTP_OPTIONS;
        if (r->internal || !was_permitted ||
            (!is_batch && (r->bucket == NULL || r->object.n == 0)) ||
            !gateway_mark_parse(http_req_header(r->rq, STR(GATEWAY_HEADER)), &mark))
                return;
        uint64_t tag = hash_mix(r->snap->smap_version) + r->snap->placement.epoch;
        if (tag != mark.map)
                write_map(r, tag, &r->rs->head);
        if (!is_batch && !bck_is_hub(&r->bucket->bck))
                tell_bucket(r, mark.placement);
}
