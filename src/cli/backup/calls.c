/* cli/backup/calls.c: see calls.h. */
#include "base/json_large.h"
#include "cli/backup/calls.h"

#include <stdlib.h>

#define INLINE_MAX (32u << 10) /* such objects are stored with their metadata record */

void call_query(const struct orlop_bucket *b, struct buf *query)
{
        buf_printf(query, "provider=%s", b->provider);
        if (b->namespace_[0]) {
                buf_adds(query, STR("&namespace="));
                buf_add_percent(query, str_of(b->namespace_), false);
        }
}

static enum orlop_code fail(struct orlop_error *ret, enum orlop_code code, const char *text)
{
        *ret = (struct orlop_error){ .code = code };
        str_copy(ret->message, sizeof(ret->message), str_of(text));
        return code;
}

static enum orlop_code send(struct orlop *h, struct orlop_call *call, const json_t *value,
                            json_t **ret, struct orlop_error *ret_error)
{
        AUTO_FREE char *text = value ? json_dumps(value, JSON_COMPACT) : NULL;
        struct orlop_reply *r;
        size_t n;
        if (value && !text)
                return fail(ret_error, ORLOP_NO_MEMORY, "out of memory");
        call->value = text;
        enum orlop_code code = orlop_call(h, call, &r, ret_error);
        if (code)
                return code;
        const char *body = orlop_reply_body(r, &n);
        struct err *e = ret ? json_parse_large((struct str){ body, n }, ret) : NULL;
        orlop_reply_free(r);
        if (e)
                code = fail(ret_error, ORLOP_FAILED, "the server's response is not JSON");
        err_free(e);
        return code;
}

enum orlop_code call_bucket(struct orlop *h, const char *method, const struct orlop_bucket *b,
                            const char *action, const json_t *value, json_t **ret,
                            struct orlop_error *ret_error)
{
        AUTO_BUF struct buf query = BUF_INIT;
        char path[128];
        call_query(b, &query);
        snprintf(path, sizeof(path), "/v1/buckets/%s", b->name);
        struct orlop_call call = {
                .method = method, .path = path, .query = buf_cstr(&query), .action = action
        };
        return call.query ? send(h, &call, value, ret, ret_error)
                          : fail(ret_error, ORLOP_NO_MEMORY, "out of memory");
}

enum orlop_code call_state(struct orlop *h, const char *query, const json_t *value, json_t **ret,
                           struct orlop_error *ret_error)
{
        struct orlop_call call = { .method = value ? "POST" : "GET",
                                   .path = value ? "/v1/orlop" : "/v1/orlop/state",
                                   .query = query,
                                   .action = value ? "restore-state" : NULL };
        return send(h, &call, value, ret, ret_error);
}

struct err *call_check_data(struct orlop *h, const struct orlop_bucket *b, struct str name,
                            const char *version, uint64_t size)
{
        AUTO_BUF struct buf path = BUF_INIT, query = BUF_INIT;
        struct orlop_error error = { .code = ORLOP_OK };
        if (size <= INLINE_MAX || strcmp(b->provider, "ais") != 0)
                return NULL;
        AUTO_JSON json_t *value = json_pack("{s:s}", "version", version);
        buf_printf(&path, "/v1/objects/%s/", b->name);
        buf_add_percent(&path, name, true);
        call_query(b, &query);
        struct orlop_call call = { .method = "POST",
                                   .path = buf_cstr(&path),
                                   .query = buf_cstr(&query),
                                   .action = version[0] ? "check-version-data" : "check-data" };
        if (!call.path || !call.query || !value)
                return err_static(ERR_NO_MEMORY);
        enum orlop_code code = send(h, &call, value, NULL, &error);
        if (code && strcmp(error.tcode, "ErrCorrupted") == 0)
                return err_static(ERR_CORRUPT);
        /* Not found: a cloud has it, or it was deleted since. */
        if (!code || code == ORLOP_NOT_FOUND)
                return NULL;
        return err_new(ERR_UNAVAILABLE, "its data in the cluster cannot be checked: %s",
                       error.message);
}
