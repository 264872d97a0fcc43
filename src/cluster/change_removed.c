/* cluster/change_removed.c: see removed.h. */
#include "cluster/removed.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/document.h"
#include "cluster/state/change_frame.h"
#include "os/clock.h"
#include "os/date.h"

#define DOCS "removed/"

/* ---- the document ---- */

static struct str doc_key(uint64_t bid, char buf[static 40])
{
        snprintf(buf, 40, DOCS "%016llx", (unsigned long long)bid);
        return str_of(buf);
}

static struct err *encode(const struct cluster_removed *r, struct buf *b)
{
        struct json_w w;
        char uname[192];
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "bucket", bck_uname(&r->bck, uname));
        jw_i64s(&w, "at", r->at_ns);
        jw_cstr(&w, "user", r->by.user);
        jw_cstr(&w, "address", r->by.address);
        if (r->full[0] != '\0')
                jw_cstr(&w, "full", r->full);
        jw_object_end(&w);
        return buf_err(b);
}

struct removed_doc {
        struct str bucket, user, address, full;
        int64_t at;
};

/* Members that a later program adds are passed over. */
static struct err *decode(struct str key, struct str body, struct cluster_removed *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct removed_doc, "bucket", JSON_F_STR, bucket),
                JSON_FIELD(struct removed_doc, "at", JSON_F_I64S, at),
                JSON_FIELD(struct removed_doc, "user", JSON_F_STR, user),
                JSON_FIELD(struct removed_doc, "address", JSON_F_STR, address),
                JSON_FIELD(struct removed_doc, "full", JSON_F_STR, full),
        };
        struct removed_doc d = { .at = 0 };
        struct cluster_removed r = { .at_ns = 0 };
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, DOC_BODY_MAX, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "removed bucket", &d));
        if (!str_hex64(str_skip(key, sizeof(DOCS) - 1), &r.bid))
                return err_new(ERR_MALFORMED, "document \"" STR_FMT "\"", STR_ARG(key));
        TRY(uname_parse(d.bucket, &r.bck, NULL));
        r.at_ns = d.at;
        str_copy(r.by.user, sizeof(r.by.user), d.user);
        str_copy(r.by.address, sizeof(r.by.address), d.address);
        str_copy(r.full, sizeof(r.full), d.full);
        *ret = r;
        return NULL;
}

/* ---- changes ---- */

static struct err *not_kept(void)
{
        return err_new(ERR_BUCKET_NOT_FOUND, "the removed bucket is no longer retained");
}

/* Gives a bucket of the state another name. */
static struct err *call(struct state *s, const struct bucket *old, const struct bck *name)
{
        struct bucket b = *old;
        TRY(cluster__buckets_remove(&s->buckets, &b.bck));
        b.bck = *name;
        return cluster__buckets_put(&s->buckets, &b);
}

struct err *cluster_bucket_keep(struct cluster *c, const struct bck *bck,
                                const struct cluster_author *by, uint64_t *ret_bid)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        AUTO_BUF struct buf b = BUF_INIT;
        struct cluster_removed r = { .bck = *bck, .at_ns = date_latest_ns(), .by = *by };
        struct bck aside = *bck;
        char key[40], text[192];
        TRY(cluster__change_begin(c, &ch));
        const struct bucket *found = cluster__buckets_get(&ch.next.buckets, bck);
        if (!found || bck_is_removed(bck))
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist",
                               bck_text(bck, text));
        r.bid = found->bid;
        bck_set_aside(&aside, r.bid);
        TRY(encode(&r, &b));
        TRY(cluster__docs_put(&ch.next.docs, doc_key(r.bid, key), buf_str(&b), 0));
        TRY(call(&ch.next, found, &aside));
        ch.next.bmd_version++;
        TRY(cluster__change_commit(&ch));
        *ret_bid = r.bid;
        return NULL;
}

struct err *cluster_bucket_restore(struct cluster *c, uint64_t bid, const struct bck *to)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        char key[40], text[192];
        TRY(bck_name_check(str_of(to->name)));
        if (bck_is_remote(to) || bck_is_removed(to))
                return err_new(ERR_INVALID_NAME, "no bucket can be restored as \"%s\"",
                               bck_text(to, text));
        TRY(cluster__change_begin(c, &ch));
        const struct bucket *found = cluster__buckets_by_id(&ch.next.buckets, bid);
        if (!found || !bck_is_removed(&found->bck))
                return not_kept();
        if (cluster__buckets_get(&ch.next.buckets, to))
                return err_new(ERR_BUCKET_EXISTS, "bucket \"%s\" already exists",
                               bck_text(to, text));
        TRY(cluster__docs_put(&ch.next.docs, doc_key(bid, key), STR_NONE, 0));
        TRY(call(&ch.next, found, to));
        ch.next.bmd_version++;
        return cluster__change_commit(&ch);
}

struct err *cluster_bucket_purge(struct cluster *c, uint64_t bid)
{
        struct bck bck;
        {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
                const struct bucket *b = snapshot_bucket_by_id(s, bid);
                if (b == NULL || b->bid != bid || !bck_is_removed(&b->bck))
                        return not_kept();
                bck = b->bck; /* a name of this id alone */
        }
        struct err *e = cluster_bucket_destroy(c, &bck, NULL);
        if (err_code(e) != ERR_BUCKET_NOT_FOUND)
                return e;
        err_free(e);
        return not_kept();
}

struct err *cluster_removed_make_room(struct cluster *c, const struct cluster_removed *r,
                                      const char *node)
{
        AUTO_BUF struct buf b = BUF_INIT, old = BUF_INIT;
        struct cluster_removed marked = *r;
        char key[40];
        str_copy(marked.full, sizeof(marked.full), str_of(node));
        TRY(encode(&marked, &b));
        TRY(encode(r, &old));
        struct err *e = cluster_doc_swap(c, doc_key(r->bid, key), buf_str(&old), buf_str(&b));
        /* It has been restored, or marked by another node, since `r` was read. */
        return e == err_static(ERR_CONFLICT) ? NULL : e;
}

/* ---- the list ---- */

struct gathering {
        const struct snapshot *snap;
        struct buf list;
};

static struct err *gather(void *arg, struct str key, struct str body)
{
        struct gathering *g = arg;
        struct cluster_removed r;
        TRY(decode(key, body, &r));
        const struct bucket *b = snapshot_bucket_by_id(g->snap, r.bid);
        if (b == NULL || !bck_is_removed(&b->bck))
                return NULL; /* an older program has removed it for good */
        buf_add(&g->list, &r, sizeof(r));
        return buf_err(&g->list);
}

static int by_age(const void *a, const void *b)
{
        const struct cluster_removed *x = a, *y = b;
        return x->at_ns != y->at_ns ? (x->at_ns > y->at_ns) - (x->at_ns < y->at_ns)
                                    : (x->bid > y->bid) - (x->bid < y->bid);
}

struct err *cluster_removed_list(struct cluster *c, struct cluster_removed **ret, unsigned *ret_n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(c);
        struct gathering g = { snap, BUF_INIT };
        struct err *e = cluster_doc_each(c, STR(DOCS), gather, &g);
        size_t n;
        if (e != NULL) {
                buf_fini(&g.list);
                return e;
        }
        *ret = (struct cluster_removed *)(void *)buf_take(&g.list, &n);
        *ret_n = (unsigned)(n / sizeof(**ret));
        if (*ret_n > 1)
                qsort(*ret, *ret_n, sizeof(**ret), by_age);
        return NULL;
}
