/* flow/cloud/pieces.c: see pieces.h. Key: "piece-", bucket id, digest of the name, digest of the version, index; all in hexadecimal. */
#include "flow/cloud/pieces.h"

#include <stdio.h>

#include "base/digest.h"
#include "flow/own/kept_index.h"
#include "store/faults.h"

#define KEY_MAX 96
#define BUCKET_STEM (sizeof(FLOW_PIECE_PREFIX) - 1 + 16)
#define OBJECT_STEM (BUCKET_STEM + 32)
#define SWEEP_STEP 1000u

bool flow_keeps_pieces(const struct bucket *b)
{
        return strcmp(b->props.extra.cold_range, "pieces") == 0;
}

static void object_stem(const struct bucket *b, struct str name, char ret[static OBJECT_STEM + 1])
{
        unsigned char sum[DIGEST_MAX];
        snprintf(ret, BUCKET_STEM + 1, FLOW_PIECE_PREFIX "%016llx", (unsigned long long)b->bid);
        digest_of(DIGEST_SHA256, name.p, name.n, sum);
        str_to_hex(sum, 16, ret + BUCKET_STEM);
}

void flow__pieces_init(struct flow_pieces *p, struct node *n, const struct bucket *b, struct str name, const struct obj_meta *m)
{
        struct str etag = store_custom_get(m->custom, STR("ETag"));
        *p = (struct flow_pieces){ .store = n->store, .name = name };
        object_stem(b, name, p->stem);
        snprintf(p->stem + OBJECT_STEM, 17, "%016llx", (unsigned long long)hash_xxh64(etag.p, etag.n, m->size));
}

static struct obj_key key_of(const struct flow_pieces *p, uint64_t index, char text[static KEY_MAX])
{
        snprintf(text, KEY_MAX, "%s%08llx", p->stem, (unsigned long long)index);
        return (struct obj_key){ FLOW_SHARD_BID, str_of(text) };
}

bool flow__piece_is_here(const struct flow_pieces *p, uint64_t index)
{
        AUTO_ARENA struct arena a;
        char text[KEY_MAX];
        struct obj_key key = key_of(p, index, text);
        struct obj_meta m;
        arena_init(&a, 2048, 0);
        AUTO_ERR struct err *e = store_head(p->store, &key, &a, &m);
        return e == NULL;
}

bool flow__piece_read(const struct flow_pieces *p, uint64_t index, char *to, size_t size)
{
        char text[KEY_MAX];
        struct obj_key key = key_of(p, index, text);
        struct content *c;
        AUTO_ERR struct err *e = store_open_object(p->store, &key, &c);
        if (e != NULL)
                return false;
        e = content_meta(c)->size == size ? content_read(c, 0, to, size) : err_static(ERR_CORRUPT);
        content_touch(c);
        content_unref(c);
        return e == NULL;
}

static struct err *keep(const struct flow_pieces *p, uint64_t index, struct str data)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        char text[KEY_MAX];
        struct obj_key key = key_of(p, index, text);
        struct put_result result;
        struct put *put;
        buf_add_lstr(&custom, STR("name"));
        buf_add_lstr(&custom, p->name);
        TRY(buf_err(&custom));
        TRY(store_put_begin(p->store, &key, (int64_t)data.n, SPACE_FOR_CLIENT, &put));
        store_put_under_lock(put); /* the reader needs no copy, so a hung disk must not hold it */
        struct err *e = store_put_write(put, data.p, data.n);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        struct put_attrs attrs = { .cksum_type = CKSUM_NONE, .custom = buf_str(&custom), .custom_mode = CUSTOM_REPLACE, .fast = true };
        return store_put_commit(put, &attrs, &result);
}

void flow__piece_keep(const struct flow_pieces *p, uint64_t index, struct str data)
{
        struct store_usage u;
        store_usage(p->store, &u);
        if (u.state < SPACE_HIGH)
                err_free(keep(p, index, data));
}

bool flow__has_pieces(struct node *n, const struct bucket *b)
{
        char stem[OBJECT_STEM + 1];
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        if (!flow_keeps_pieces(b))
                return false;
        object_stem(b, STR(""), stem);
        AUTO_ERR struct err *e = store_scan_open(n->store, FLOW_SHARD_BID,
                                                 (struct str){ stem, BUCKET_STEM }, STR(""), &scan);
        if (e != NULL)
                return false;
        bool any = store_scan_next(scan, true, &key, &m);
        err_free(store_scan_close(scan));
        return any;
}

/* ---- removal ---- */

struct chosen {
        struct str key;
        uint64_t size;
};

/* Runs one step of a scan, and advances *after. */
static struct err *choose(struct node *n, struct str stem, const struct flow_pieces_sweep *s, struct buf *after, struct arena *a,
                          struct chosen *list, unsigned *ret_n, bool *ret_more)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(n->cluster);
        struct scan *sc;
        struct str key;
        struct obj_meta m;
        unsigned seen = 0;
        TRY(store_scan_open(n->store, FLOW_SHARD_BID, stem, buf_str(after), &sc));
        for (*ret_n = 0; seen < SWEEP_STEP && store_scan_next(sc, true, &key, &m); seen++) {
                uint64_t bid = 0;
                buf_clear(after);
                buf_adds(after, key);
                if (key.n < BUCKET_STEM || !str_hex64((struct str){ key.p + BUCKET_STEM - 16, 16 }, &bid))
                        continue;
                if (s->goes != NULL && !s->goes(s->arg, snapshot_bucket_by_id(snap, bid), store_custom_get(m.custom, STR("name")), &m))
                        continue;
                list[*ret_n] = (struct chosen){ str_arena(a, key), m.size };
                *ret_n += list[*ret_n].key.p != NULL;
        }
        *ret_more = seen == SWEEP_STEP;
        return err_first(store_scan_close(sc), buf_err(after));
}

static struct err *sweep(struct node *n, struct str stem, struct flow_pieces_sweep *s)
{
        AUTO_BUF struct buf after = BUF_INIT;
        for (bool more = true; more;) {
                AUTO_ARENA struct arena a;
                unsigned count = 0;
                arena_init(&a, 32 * 1024, 0);
                struct chosen *list = arena_alloc(&a, SWEEP_STEP * sizeof(*list));
                if (list == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (s->go_on != NULL && !s->go_on(s->go_on_arg))
                        return err_static(ERR_CANCELLED);
                TRY(choose(n, stem, s, &after, &a, list, &count, &more));
                for (unsigned i = 0; i < count; i++) {
                        struct err *e = store_delete(n->store, &(struct obj_key){ FLOW_SHARD_BID, list[i].key }, NULL, true);
                        s->bytes += e == NULL ? list[i].size : 0;
                        if (err_code(e) != ERR_NOT_FOUND)
                                TRY(e);
                        err_free(e);
                }
        }
        return NULL;
}

void flow__pieces_forget(struct node *n, const struct bucket *b, struct str name)
{
        char stem[OBJECT_STEM + 1];
        if (!flow_keeps_pieces(b))
                return;
        object_stem(b, name, stem);
        err_free(sweep(n, str_of(stem), &(struct flow_pieces_sweep){ .bucket = b }));
}

struct err *flow_pieces_sweep(struct node *n, struct flow_pieces_sweep *s)
{
        char stem[BUCKET_STEM + 1] = FLOW_PIECE_PREFIX;
        if (s->bucket != NULL)
                snprintf(stem, sizeof(stem), FLOW_PIECE_PREFIX "%016llx", (unsigned long long)s->bucket->bid);
        return sweep(n, str_of(stem), s);
}
