/* net/rpc_fields.c: see rpc_fields.h. Numbers are decimal, and texts are percent-encoded. */
#include "net/rpc_fields.h"

#include "net/http_parse.h"

/* ---- printing ---- */

static bool is_zero(const struct rpc_field *f, const void *value)
{
        switch (f->kind) {
        case RPC_U32:
                return *(const uint32_t *)value == 0;
        case RPC_FLAG:
                return !*(const bool *)value;
        case RPC_TEXT:
                return ((const struct str *)value)->n == 0;
        default:
                ASSERT(f->kind == RPC_U64 || f->kind == RPC_I64);
                return *(const uint64_t *)value == 0;
        }
}

static void print_value(const struct rpc_field *f, const void *value, struct buf *b)
{
        if (f->kind == RPC_U64)
                buf_addu(b, *(const uint64_t *)value);
        else if (f->kind == RPC_I64)
                buf_addi(b, *(const int64_t *)value);
        else if (f->kind == RPC_U32)
                buf_addu(b, *(const uint32_t *)value);
        else if (f->kind == RPC_TEXT)
                buf_add_percent(b, *(const struct str *)value, false);
        else if (*(const bool *)value)
                buf_adds(b, str_of(f->yes != NULL ? f->yes : "1"));
        else
                buf_adds(b, str_of(f->no != NULL ? f->no : "0"));
}

/* *separator precedes the next key. */
static void print_fields(const struct rpc_field *fields, const char *values, char *separator,
                         struct buf *b)
{
        for (const struct rpc_field *f = fields; f->kind != 0; f++) {
                const char *value = values + f->offset;
                if (f->condition != 0 && !*(const bool *)(values + f->condition - 1))
                        continue;
                if (f->kind == RPC_GROUP) {
                        print_fields(f->group, value, separator, b);
                } else if (!f->optional || !is_zero(f, value)) {
                        buf_addc(b, *separator);
                        buf_adds(b, str_of(f->key));
                        buf_addc(b, '=');
                        print_value(f, value, b);
                        *separator = '&';
                }
        }
}

struct err *rpc_prepare(struct rpc_args args, struct buf *target, struct rpc_request *rq)
{
        const struct rpc_spec *spec = args.spec;
        char separator = '?';
        ASSERT(args.size == spec->size);
        buf_clear(target);
        buf_adds(target, str_of(spec->path));
        print_fields(spec->fields, args.values, &separator, target);
        TRY(buf_err(target));
        rq->method = spec->method;
        rq->target = buf_str(target);
        rq->replay_any = spec->repeat == RPC_REPEATABLE;
        rq->at_most_once = spec->repeat == RPC_AT_MOST_ONCE;
        return NULL;
}

/* ---- parsing ---- */

static bool find_key(struct str query, const char *key, struct str *ret)
{
        const struct str wanted = str_of(key);
        for (struct str found; http_query_next(&query, &found, ret);)
                if (str_eq(found, wanted))
                        return true;
        return false;
}

static bool set_number(const struct rpc_field *f, uint64_t n, void *value)
{
        if (f->kind == RPC_U32) {
                *(uint32_t *)value = (uint32_t)n;
                return n <= UINT32_MAX;
        }
        *(uint64_t *)value = n;
        return f->kind == RPC_U64 || n <= INT64_MAX;
}

static struct err *parse_value(const struct rpc_field *f, struct str text, struct arena *a,
                               void *value)
{
        uint64_t n;
        if (f->kind == RPC_TEXT)
                return str_percent_decode(a, text, false, value);
        if (f->kind == RPC_FLAG)
                return str_bool(text, value) ? NULL : err_new(ERR_MALFORMED, "not a flag");
        return str_u64(text, &n) && set_number(f, n, value)
                       ? NULL
                       : err_new(ERR_MALFORMED, "not a number, or out of range");
}

/* Sets *any if a key of the table has arrived. */
static struct err *parse_fields(const struct rpc_field *fields, const struct http_req *rq,
                                char *values, bool *any)
{
        for (const struct rpc_field *f = fields; f->kind != 0; f++) {
                char *value = values + f->offset;
                bool arrived = false;
                struct str text;
                if (f->kind == RPC_GROUP) {
                        TRY(parse_fields(f->group, rq, value, &arrived));
                } else if (find_key(rq->query, f->key, &text)) {
                        TRY_WRAP(parse_value(f, text, rq->arena, value), "parameter %s", f->key);
                        arrived = true;
                } else if (f->absent != 0) {
                        ASSERT(f->kind <= RPC_U32 && set_number(f, f->absent, value));
                }
                if (arrived && f->condition != 0)
                        *(bool *)(values + f->condition - 1) = true;
                *any |= arrived;
        }
        return NULL;
}

struct err *rpc_read_fields(const struct rpc_req *rq, const struct rpc_spec *spec, void *ret,
                            size_t size)
{
        bool any = false;
        ASSERT(size == spec->size);
        memset(ret, 0, size);
        return parse_fields(spec->fields, rq->http, ret, &any);
}
