/* api/request/omit.c: see omit.h. */
#include "api/request/omit.h"

#include "api/request/forwarded.h"
#include "flow/crypt/master_keys.h"
#include "flow/crypt/plaintext.h"
#include "flow/read/cached.h"
#include "flow/read/version.h"
#include "meta/hub.h"

#include <inttypes.h>
#include <stdio.h>

/* The secret changes with the master key, so the cache key must change with the secret. */
static bool add_secret(struct node *n, struct gateway_extent *x)
{
        char purpose[64];
        snprintf(purpose, sizeof(purpose), "gateway cache %016" PRIx64 "%016" PRIx64, x->key.high,
                 x->key.low);
        if (!flow_master_derive(n->master_keys, str_of(purpose), x->secret))
                return false;
        x->key.low ^= hash_fingerprint(x->secret, sizeof(x->secret));
        return true;
}

struct gateway_extent api__extent_of(struct node *n, const struct snapshot *s,
                                     const struct api_version *v, uint64_t offset, uint64_t length)
{
        ASSERT(v->data_id != 0 && offset <= v->size && length <= v->size - offset);
        struct gateway_extent x = { .caching = CACHING_PLAIN,
                                    .key = host_key_of(s->uuid, v->bucket->bid, v->name, v->data_id,
                                                       v->size),
                                    .size = v->size,
                                    .offset = offset,
                                    .length = length };
        if (v->encrypted)
                x.caching = add_secret(n, &x) ? CACHING_ENCRYPTED : CACHING_NEVER;
        return x;
}

bool api__omits(const struct http_req *rq)
{
        return http_req_header(rq, STR(GATEWAY_CACHED_HEADER)).p != NULL;
}

/* A presigned URL may have this in its query. */
static bool has_customer_key(const struct http_req *rq)
{
        const struct str name = STR("x-amz-server-side-encryption-customer-algorithm");
        for (struct str rest = rq->query, key, value; http_query_next(&rest, &key, &value);)
                if (str_eq_nocase(key, name))
                        return true;
        return http_req_header(rq, name).p != NULL;
}

void api__omit(const struct api_req *r, const struct obj_meta *stored, uint64_t *offset,
               uint64_t *length)
{
        struct gateway_want want;
        if (r->rq->method != HTTP_GET ||
            !gateway_want_parse(http_req_header(r->rq, STR(GATEWAY_CACHED_HEADER)), &want))
                return;
        struct api_version v = { r->bucket, r->object, flow_data_id(stored),
                                 flow_plain_meta(stored).size, flow_is_encrypted(stored) };
        if (v.data_id == 0)
                return;
        if (bck_is_hub(&r->bucket->bck)) /* a file has several names, and one hash */
                v.name = store_custom_get(stored->custom, STR("ETag"));
        struct gateway_extent x = api__extent_of(r->node, r->snap, &v, *offset, *length);
        if (v.encrypted && has_customer_key(r->rq))
                x.caching = CACHING_NEVER;
        if (flow_is_no_store(stored)) {
                x.caching = CACHING_NEVER;
                x.key.low = ~x.key.low; /* so that no byte is left out if it was cached before */
        }
        x.is_arriving = flow_is_arriving(stored);
        gateway_extent_write(&r->rs->head, &x);
        /* Another HTTP cache must not take this response for the whole one. */
        http_resp_head_raw(r->rs, STR("Vary: " GATEWAY_CACHED_HEADER "\r\n"));
        gateway_narrow(&x, &want, offset, length);
        explicit_bzero(x.secret, sizeof(x.secret));
}

/* At a trusted gateway, for `orlop gateway warm`. Its cache has the stored bytes, which may be more. */
static uint64_t count_cached(const struct api_req *r, const struct flow_object *o)
{
        const struct host_reader *stored, *plain;
        if (!flow_object_lends(flow_object_stored(o)))
                return 0;
        flow_object_readers(flow_object_stored(o), &stored, &plain);
        if (str_eq(http_req_header(r->rq, STR(GATEWAY_COUNT_HEADER)), STR(GATEWAY_COUNT_LOAD)))
                host_cache_expect(stored->cache, stored->key, 0, stored->size);
        uint64_t missing =
                stored->size - host_cache_count(stored->cache, stored->key, stored->size);
        uint64_t samples = host_cache_count(plain->cache, plain->key, plain->size);
        return missing < o->meta.size - samples ? o->meta.size - missing : samples;
}

struct err *api__select(const struct api_req *r, struct flow_object *o, uint64_t *offset,
                        uint64_t *length)
{
        if (r->api->is_gateway && http_req_header(r->rq, STR(GATEWAY_COUNT_HEADER)).p != NULL) {
                http_resp_headerf(r->rs, GATEWAY_COUNT_HEADER, "%" PRIu64, count_cached(r, o));
                *length = 0;
        }
        /* A range far ahead of a running fetch comes straight from the cloud. No checksum covers those
         * bytes, so they lose the data ID, and that must happen before a gateway is told of it. */
        bool is_arriving = flow_is_arriving(&flow_object_stored(o)->meta);
        if (is_arriving)
                TRY(flow_object_select(o, *offset, *length));
        api__omit(r, &flow_object_stored(o)->meta, offset, length);
        return is_arriving || api__defers_selection(r, o) ? NULL
                                                          : flow_object_select(o, *offset, *length);
}
