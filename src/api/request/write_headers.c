/* api/request/write_headers.c: see write_headers.h. */
#include "api/request/write_headers.h"

static bool has(const struct http_head *h, const char *name)
{
        return http_head_find(h, str_of(name)).n > 0;
}

struct err *api__refuse_rdma(const struct http_head *h)
{
        static const char *const names[] = { "x-amz-rdma-token", "x-minio-rdma-request" };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (http_head_find(h, str_of(names[i])).p != NULL)
                        return err_new(
                                ERR_NOT_IMPLEMENTED,
                                "RDMA (%s) is not supported: send the data in the request's body",
                                names[i]);
        return NULL;
}

/* "bytes 0-LAST/SIZE" with all bytes. Some uploaders send it with every file. */
static bool is_whole(struct str range)
{
        uint64_t last = 0, size = 0;
        if (!str_starts_nocase(range, STR("bytes 0-")))
                return false;
        range = str_skip(range, strlen("bytes 0-"));
        struct str end = str_cut(&range, '/');
        return str_u64(range, &size) && (size == 0 || (str_u64(end, &last) && last == size - 1));
}

/* RFC 9110, 14.5: a server without partial PUT must not take the piece for the whole. */
struct err *api__refuse_partial_put(const struct http_head *h)
{
        struct str range = http_head_find(h, STR("Content-Range"));
        if (range.n == 0 || is_whole(range))
                return NULL;
        return err_new(ERR_NOT_IMPLEMENTED, "a PUT of a piece of an object (Content-Range) is not "
                                            "supported: use a multipart upload or an append");
}

bool api__is_conditional(const struct http_head *h)
{
        return http_head_find(h, STR("If-Match")).p != NULL ||
               http_head_find(h, STR("If-None-Match")).p != NULL;
}

struct err *api__refuse_conditions(const struct http_head *h, unsigned obeyed)
{
        const char *name = NULL;
        if (!(obeyed & OBEYS_IF_MATCH) && has(h, "If-Match"))
                name = "If-Match";
        else if (!(obeyed & OBEYS_IF_NONE_MATCH) && has(h, "If-None-Match"))
                name = "If-None-Match";
        else if (has(h, "If-Unmodified-Since") &&
                 !has(h, "If-Match")) /* RFC 9110, 13.1.4: If-Match replaces it */
                name = "If-Unmodified-Since";
        if (name == NULL)
                return NULL;
        return err_new(ERR_NOT_IMPLEMENTED, "this operation does not support the condition %s%s",
                       name, obeyed & OBEYS_IF_MATCH ? ": use If-Match" : "");
}

struct err *api__refuse_s3_headers(const struct http_head *h)
{
        static const char *const prefixes[] = { "x-amz-copy-source",
                                                "x-amz-rename-source",
                                                "x-amz-write-offset-bytes",
                                                "x-amz-decoded-content-length",
                                                "x-amz-if-match-",
                                                "x-amz-object-lock-",
                                                "x-amz-server-side-encryption" };
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++)
                for (size_t i = 0; (x->name.p[0] | 0x20) == 'x' && i < ARRAY_LEN(prefixes); i++)
                        if (str_starts_nocase(x->name, str_of(prefixes[i])))
                                return err_new(ERR_NOT_IMPLEMENTED,
                                               "the header " STR_FMT
                                               " is supported only by the S3 API, at /s3",
                                               STR_ARG(x->name));
        return NULL;
}
