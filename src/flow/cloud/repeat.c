/* flow/cloud/repeat.c: see repeat.h. docs/format/jobs.md describes the document. */
#include "flow/cloud/repeat.h"

#include <stdio.h>

#include "cluster/document.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/date.h"

#define CLOCK_SKEW_NS (60 * NS_PER_SEC)

/* ---- deletes ---- */

struct watch {
        char key[40];
        struct str text;
        uint64_t started; /* the start of the newest job */
        uint64_t deleted; /* jobs that started until then have met a delete */
};

static struct err *read_watch(struct node *n, uint64_t bid, struct arena *a, struct watch *ret)
{
        AUTO_JSON json_t *doc = NULL;
        *ret = (struct watch){ .started = 0 };
        snprintf(ret->key, sizeof(ret->key), "cloud-deletes/%016lx", (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(ret->key), a, &ret->text));
        if (ret->text.p == NULL)
                return NULL;
        TRY(json_parse(ret->text, SIZE_MAX, &doc));
        if (!str_u64(json_str(json_object_get(doc, "started")), &ret->started) ||
            !str_u64(json_str(json_object_get(doc, "deleted")), &ret->deleted))
                return err_new(ERR_CORRUPT, "the document %s is malformed", ret->key);
        return NULL;
}

/* Records a job's start, or a delete if `since` is 0. */
static struct err *update_watch(struct node *n, uint64_t bid, uint64_t since)
{
        AUTO_ARENA struct arena a;
        unsigned tries = 0;
        struct err *e;
        arena_init(&a, 256, 0);
        do {
                struct watch w;
                char body[80];
                TRY(read_watch(n, bid, &a, &w));
                uint64_t started = MAX(w.started, since);
                uint64_t deleted = since == 0 ? w.started : w.deleted;
                if (started == w.started && deleted == w.deleted)
                        return NULL;
                snprintf(body, sizeof(body), "{\"started\":\"%lu\",\"deleted\":\"%lu\"}",
                         (unsigned long)started, (unsigned long)deleted);
                e = cluster_doc_swap(n->cluster, str_of(w.key), w.text, str_of(body));
        } while (cluster_doc_retry(n->cluster, &tries, &e));
        return e;
}

struct err *flow_watch_cloud_deletes(struct node *n, const struct bucket *b, uint64_t since)
{
        return bck_is_remote(&b->bck) ? update_watch(n, b->bid, since) : NULL;
}

struct err *flow_note_cloud_delete(struct node *n, const struct bucket *b)
{
        struct err *e = update_watch(n, b->bid, 0);
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE, "cannot record the delete; repeat it")
                         : NULL;
}

static struct err *check_undeleted(struct node *n, uint64_t bid, uint64_t since, struct arena *a)
{
        struct watch w;
        TRY(read_watch(n, bid, a, &w));
        if (w.deleted < since)
                return NULL;
        return err_new(ERR_EXISTS, "the resumed job cannot tell whether a client has deleted it: "
                                   "run the job again to write it");
}

/* ---- writes ---- */

/* BAD_CHECKSUM if the response continues with other bytes. */
static struct err *expect_bytes(void *reply, const void *data, size_t len)
{
        char piece[16384];
        for (size_t at = 0, got = 0; at < len; at += got) {
                TRY(http_reply_read(reply, piece, MIN(len - at, sizeof(piece)), &got));
                if (got == 0 || memcmp(piece, (const char *)data + at, got) != 0)
                        return err_static(ERR_BAD_CHECKSUM);
        }
        return NULL;
}

/* BAD_CHECKSUM if the cloud's object has other data. It is read only if it has no checksum. */
static struct err *compare(struct node *n, const struct bucket *b, struct str name,
                           struct backend_object there, const struct flow_source *data,
                           struct arena *a)
{
        AUTO_REPLY struct http_reply *r = NULL;
        char hex[CKSUM_HEX_MAX];
        if (there.size == data->size && there.cksum.n == 0)
                TRY(backend_get(n->backends, b, name, a, &there, &r));
        if (there.size != data->size)
                return err_static(ERR_BAD_CHECKSUM);
        if (r != NULL)
                return flow__source_each(data, expect_bytes, r);
        TRY(flow__source_cksum(data, there.cksum_type, hex));
        return str_eq_nocase(str_of(hex), there.cksum) ? NULL : err_static(ERR_BAD_CHECKSUM);
}

struct err *flow__check_cloud_since(struct node *n, const struct bucket *b, struct str name,
                                    const struct obj_cond *cond, const struct flow_source *data,
                                    struct arena *a)
{
        struct backend_object there;
        if (cond->since == 0 || cond->since >= INT64_MAX) /* the latter: the start is not known */
                return NULL;
        struct err *e = backend_head(n->backends, b, name, a, &there);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return data != NULL ? check_undeleted(n, b->bid, cond->since, a) : NULL;
        }
        TRY(e);
        int64_t start_ns = date_now_ns() - (cluster_time_ns(n->cluster) - (int64_t)cond->since);
        if (there.mtime_ns != 0 && there.mtime_ns < start_ns - CLOCK_SKEW_NS)
                return NULL;
        if (there.mtime_ns > start_ns + CLOCK_SKEW_NS && cond->kind != COND_NOT_CKSUM)
                return err_static(ERR_PRECONDITION);
        if (data != NULL) {
                e = compare(n, b, name, there, data, a);
                if (err_code(e) != ERR_BAD_CHECKSUM && err_code(e) != ERR_NOT_FOUND)
                        return e != NULL ? e : err_static(ERR_PRECONDITION);
                err_free(e);
        }
        return err_new(ERR_EXISTS,
                       "the resumed job cannot tell whether a client has written it since "
                       "the start: run the job again to %s it",
                       data != NULL ? "replace" : "delete");
}
