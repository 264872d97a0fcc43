/* etl/transformer.c: what calls hold of a running ETL. */
#include "etl/transformer.h"

#include <stdlib.h>
#include <unistd.h>

#include "os/clock.h"

#define LOG_KEPT ((size_t)64 * 1024)
#define LOG_PIECE ((size_t)8192)
#define PROBE_PATIENCE_NS (2 * NS_PER_SEC)

struct http_endpoint etl__transformer_at(const struct transformer *t)
{
        return t->pod != NULL ? etl__pod_at(t->pod) : (struct http_endpoint){ .host = STR("127.0.0.1"), .port = t->spec.port };
}

void etl__transformer_unref(struct transformer *t)
{
        if (t == NULL || atomic_fetch_sub(&t->refs, 1) != 1)
                return;
        http_client_free(t->client);
        etl__warden_free(t->warden);
        etl__pod_free(t->pod);
        buf_fini(&t->log);
        cond_fini(&t->free_caller);
        mutex_fini(&t->lock);
        arena_fini(&t->arena);
        free(t);
}

void etl__transformer_read_pod(struct transformer *t)
{
        AUTO_BUF struct buf b = BUF_INIT;
        etl__pod_log(t->pod, &b);
        LOCK_SCOPE(&t->lock);
        buf_clear(&t->log);
        buf_adds(&t->log, buf_str(&b));
}

struct str etl__transformer_words(struct transformer *t, struct arena *a, size_t most)
{
        LOCK_SCOPE(&t->lock);
        size_t n = MIN(t->log.n, most);
        return n == 0 ? STR("") : str_arena(a, (struct str){ t->log.p + t->log.n - n, n });
}

bool etl__log_read(struct transformer *t)
{
        char piece[LOG_PIECE];
        LOCK_SCOPE(&t->lock);
        ssize_t n = t->warden != NULL ? read(etl__warden_log(t->warden), piece, sizeof(piece)) : 0;
        if (n <= 0)
                return false;
        if (t->log.n + (size_t)n > 2 * LOG_KEPT) {
                memmove(t->log.p, t->log.p + t->log.n - LOG_KEPT, LOG_KEPT);
                t->log.n = LOG_KEPT;
        }
        buf_add(&t->log, piece, (size_t)n);
        t->log_total += (size_t)n;
        return true;
}

struct str etl__log_since(struct transformer *t, uint64_t from, struct arena *a, size_t most)
{
        for (size_t i = 0; i < 2 * LOG_KEPT / LOG_PIECE && etl__log_read(t); i++)
                continue;
        mutex_lock(&t->lock);
        uint64_t n = t->log_total - from;
        mutex_unlock(&t->lock);
        return etl__transformer_words(t, a, (size_t)MIN(n, (uint64_t)most));
}

bool etl__probe(struct transformer *t)
{
        struct http_client_request rq = { .method = "GET", .endpoint = etl__transformer_at(t), .target = t->spec.probe,
                                          .total_timeout_ns = PROBE_PATIENCE_NS };
        AUTO_REPLY struct http_reply *reply = NULL;
        struct err *e = http_client_send(t->client, &rq, &reply);
        err_free(e);
        return e == NULL && http_reply_status(reply) == 200;
}

bool etl__is_lost(struct transformer *t)
{
        return atomic_load(&t->over) || (t->warden != NULL && etl__warden_is_gone(t->warden));
}

void etl__set_type(const struct etl_input *in, struct str type)
{
        bool usable = type.n < ETL_TYPE_MAX && !str_eq(type, STR("application/octet-stream"));
        for (size_t i = 0; i < type.n; i++)
                usable = usable && type.p[i] >= ' ' && type.p[i] <= '~';
        if (in->ret_type != NULL)
                (void)str_copy(in->ret_type, ETL_TYPE_MAX, usable ? type : STR(""));
}

struct err *etl__take(struct transformer *t, struct flow_spool *out, uint64_t *size, const void *p, size_t n)
{
        char most[32];
        *size += n;
        if (*size > t->largest)
                return err_new(ERR_INVALID, "the result is larger than %s", str_size_text(t->largest, most));
        return flow_spool_write(out, p, n);
}
