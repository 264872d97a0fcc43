/* backend/common/body.c: request bodies, which a retry sends again from the start, and response bodies. */
#include "backend/common/common.h"

static _Thread_local struct {
        backend_fence_fn *check;
        void *arg;
        const struct stop *pauses; /* may be null */
        bool may_have_changed;
} fence;

bool cloud_is_read(const char *method)
{
        return strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
}

void backend_set_fence(backend_fence_fn *check, void *arg)
{
        ASSERT((check == NULL) != (fence.check == NULL));
        fence.check = check;
        fence.arg = arg;
        fence.pauses = NULL;
        fence.may_have_changed = false;
}

void backend_set_pause_token(const struct stop *token)
{
        ASSERT(cloud_is_fenced());
        fence.pauses = token;
}

const struct stop *cloud_pause_token(void)
{
        return fence.pauses != NULL && !fence.may_have_changed ? fence.pauses : stop_current();
}

void cloud_note_change(void)
{
        fence.may_have_changed = true;
}

bool backend_may_have_changed(void)
{
        return fence.may_have_changed;
}

bool cloud_is_fenced(void)
{
        return fence.check != NULL;
}

struct err *cloud_check_fence(bool may_wait)
{
        return fence.check != NULL ? fence.check(fence.arg, may_wait) : NULL;
}

static struct err *read_body(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct backend_body *b = arg;
        n = (size_t)MIN((uint64_t)n, b->left);
        b->failed = true;
        if (n > 0)
                TRY(b->source->read(b->source->arg, b->offset, p, n));
        if (n > 0 && n == b->left)
                TRY(cloud_check_fence(true));
        b->failed = false;
        b->offset += n;
        b->left -= n;
        *ret_n = n;
        return NULL;
}

static struct err *rewind_body(void *arg)
{
        struct backend_body *b = arg;
        b->offset = b->start;
        b->left = b->length;
        return NULL;
}

void backend__body(struct backend_body *b, const struct backend_source *source, uint64_t offset, uint64_t length, struct http_client_request *rq)
{
        *b = (struct backend_body){ source, offset, length, offset, length, false };
        rq->fence = cloud_is_read(rq->method) ? NULL : cloud_check_fence;
        if (source == NULL)
                return;
        rq->body_read = read_body;
        rq->body_rewind = rewind_body;
        rq->body_arg = b;
        rq->body_length = (int64_t)length;
}

struct err *backend__opened(struct http_reply *r, struct err *e, struct backend_object *ret, struct http_reply **ret_reply)
{
        int64_t size = http_reply_length(r);
        if (e == NULL && size < 0)
                e = err_new(ERR_MALFORMED, "the response does not give the object's size");
        if (e == NULL && ret->etag.n == 0) /* a proxy's page, for instance */
                e = err_new(ERR_MALFORMED, "the response has no ETag");
        if (e != NULL) {
                http_reply_close(r);
                return e;
        }
        ret->size = (uint64_t)size;
        *ret_reply = r;
        return NULL;
}
