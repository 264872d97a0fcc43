/* flow/site/same.c: see same.h.
 *
 * The sites share no checksum, except that the ETag of a small object is usually its MD5. Otherwise
 * the copy is read up to its first difference. */
#include "flow/site/same.h"

#include "base/digest.h"
#include "os/stop.h"

#define STEP ((size_t)256 << 10)

struct comparison {
        const struct site_link *link;
        struct str name;
        uint64_t size;
        struct flow_object object;
        char *ours, *theirs; /* STEP bytes each */
        int status;          /* of the last response */
};

static struct err *request(struct comparison *c, const char *method, struct arena *a,
                           struct http_reply **ret)
{
        const struct backend_s3_call rq = {
                .method = method, .key = c->name, .accept_gzip = true, .ret_status = &c->status
        };
        return backend_s3_call(c->link->node->backends, &c->link->remote, &rq, a, ret);
}

static struct err *compare_md5(struct comparison *c, struct str etag, bool *ret)
{
        unsigned char sum[DIGEST_MAX];
        char hex[2 * DIGEST_MAX + 1];
        ASSERT(c->size <= STEP);
        TRY(flow_object_read(&c->object, 0, c->ours, (size_t)c->size));
        digest_of(DIGEST_MD5, c->ours, (size_t)c->size, sum);
        str_to_hex(sum, digest_size(DIGEST_MD5), hex);
        *ret = str_find_str(etag, str_of(hex)) >= 0;
        return NULL;
}

static struct err *compare_bytes(struct comparison *c, struct arena *a, bool *ret)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_reply *opened;
        TRY(request(c, "GET", a, &opened));
        reply = opened;
        for (uint64_t offset = 0; !stop_requested();) {
                size_t n;
                TRY(http_reply_read(reply, c->theirs, STEP, &n));
                if (n == 0 || n > c->size - offset) {
                        *ret = n == 0 && offset == c->size;
                        return NULL;
                }
                TRY(flow_object_read(&c->object, offset, c->ours, n));
                if (memcmp(c->ours, c->theirs, n) != 0)
                        return NULL;
                offset += n;
        }
        return err_static(ERR_CANCELLED);
}

static struct err *compare(struct comparison *c, const struct s3_transfer *version, bool *ret)
{
        AUTO_ARENA struct arena a;
        struct http_reply *head;
        arena_init(&a, 4096, 0);
        TRY(request(c, "HEAD", &a, &head));
        bool same_size = http_reply_length(head) == (int64_t)c->size;
        struct str etag = str_arena(&a, http_reply_header(head, STR("ETag")));
        http_reply_close(head);
        if (!same_size || c->size == 0) {
                *ret = same_size;
                return NULL;
        }
        AUTO_FREE char *buffers = malloc(2 * STEP);
        if (buffers == NULL)
                return err_static(ERR_NO_MEMORY);
        c->ours = buffers;
        c->theirs = buffers + STEP;
        TRY(flow__link_open(c->link, c->name, version, &a, &c->object));
        struct err *e = c->size <= STEP && etag.n > 0 ? compare_md5(c, etag, ret) : NULL;
        if (e == NULL && !*ret)
                e = compare_bytes(c, &a, ret);
        flow_object_close(&c->object);
        return e;
}

struct err *flow__site_same_data(const struct site_link *l, struct str name,
                                 const struct s3_transfer *version, bool *ret)
{
        struct comparison c = { .link = l, .name = name, .size = version->size };
        *ret = false;
        struct err *e = compare(&c, version, ret);
        if (e == NULL || c.status < 400 || (err_code_retry(e->code) && c.status != 501))
                return e;
        err_free(e);
        return NULL;
}
