/* flow/object/complete.c: completing a multipart upload.
 *
 * The parts normally become the object where they are, without being read or copied. If the object belongs elsewhere,
 * as in a cloud's bucket, they are written there like the body of a PUT. Unless the store does both in one batch, the
 * upload is removed after the object is written, so a crash in between leaves an upload that can be completed again. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/digest.h"
#include "base/log.h"
#include "flow/changes/record.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/parts_crypt.h"
#include "flow/object/parts_reader.h"
#include "flow/object/retention.h"
#include "flow/object/upload.h"
#include "flow/object/versions.h"
#include "flow/object/way.h"
#include "flow/object/write.h"
#include "flow/own/limits.h"
#include "flow/own/txn.h"
#include "os/clock.h"

/* Up to this size the parts are read to compute the bucket's kind of checksum. Larger objects get a CRC32C. */
#define REREAD_MAX ((uint64_t)64 << 20)
#define JOIN_TRIES 3u

struct completion {
        struct node *node;
        const struct bucket *bucket;
        struct upload upload;
        struct arena arena;
        const unsigned *numbers;
        struct upload_parts parts; /* those that are listed */
        struct flow_source source; /* their stored bytes */
        struct parts_reader reader;
        struct obj_cond cond;
        struct str custom; /* what the completion adds to the upload's pairs */
        enum cksum_type cksum_type;
        char cksum[CKSUM_HEX_MAX];
};

static void completion_end(struct completion *c)
{
        if (c->source.content != NULL)
                content_unref(c->source.content);
        flow__parts_close(&c->reader);
        flow__upload_forget(&c->upload);
        arena_fini(&c->arena);
}

/* ---- the parts ---- */

/* Keeps the listed parts. Both lists ascend. */
static struct err *select_parts(struct upload_parts *have, const unsigned *numbers, unsigned n)
{
        if (n == 0)
                return err_new(ERR_INVALID, "no parts are listed");
        for (unsigned i = 0, at = 0; i < n; i++, at++) {
                if (i > 0 && numbers[i] <= numbers[i - 1])
                        return err_new(ERR_INVALID, "part %u is listed after part %u", numbers[i], numbers[i - 1]);
                while (at < have->n && have->about[at].part < numbers[i])
                        at++;
                if (at == have->n || have->about[at].part != numbers[i])
                        return err_new(ERR_INVALID, "part %u was not uploaded", numbers[i]);
                have->about[i] = have->about[at];
                if (have->rows != NULL)
                        have->rows[i] = have->rows[at];
        }
        have->n = n;
        return NULL;
}

static struct err *open_parts(struct completion *c, unsigned n)
{
        const struct upload *u = &c->upload;
        struct str unused;
        if (!u->replicated && n > 0) { /* before the listing, so that a part that is replaced in between is noticed */
                TRY(store_upload_open(c->node->store, &u->key, u->id, c->numbers, n, &c->arena, &unused, &c->source.content));
                c->source.size = content_meta(c->source.content)->size;
        }
        TRY(flow__upload_stored_parts(u, &c->arena, &c->parts));
        TRY(select_parts(&c->parts, c->numbers, n));
        if (u->replicated)
                c->source = flow__parts_source(&u->record, c->parts.rows, n, &c->reader);
        return NULL;
}

/* ---- checksums ---- */

static bool is_encrypted(const struct completion *c)
{
        return flow_object_encryption(c->upload.custom).kind != ENCRYPTION_NONE;
}

static bool combine_crcs(const struct completion *c, char ret[static CKSUM_HEX_MAX])
{
        uint32_t crc = 0;
        for (const struct upload_part *part = c->parts.about; part < c->parts.about + c->parts.n; part++) {
                struct str rest = part->cksum;
                uint64_t own, size = part->size;
                rest = str_skip(part->cksum, str_cut(&rest, ' ').n);
                if (!str_starts(rest, STR(FLOW_PART_CRC)) || !str_hex64(str_skip(rest, strlen(FLOW_PART_CRC)), &own) ||
                    (is_encrypted(c) && !s3_plain_size(part->size, &size)))
                        return false;
                crc = hash_crc32c_combine(crc, (uint32_t)own, size);
        }
        snprintf(ret, CKSUM_HEX_MAX, "%08x", crc);
        return true;
}

/* Sets the checksum of the plaintext. */
static struct err *find_checksum(struct completion *c)
{
        AUTO_PLAINTEXT struct parts_plaintext plaintext = { .decryptor = NULL };
        struct flow_source source = c->source;
        struct str first = c->parts.about[0].cksum;
        c->cksum_type = c->bucket->props.checksum.type;
        if (c->cksum_type == CKSUM_NONE)
                return NULL;
        if (c->parts.n == 1 && c->parts.about[0].cksum_type == c->cksum_type && first.n > 0) {
                str_copy(c->cksum, sizeof(c->cksum), str_cut(&first, ' '));
                return NULL;
        }
        if ((source.size > REREAD_MAX || c->cksum_type == CKSUM_CRC32C) && combine_crcs(c, c->cksum)) {
                c->cksum_type = CKSUM_CRC32C;
                return NULL;
        }
        if (is_encrypted(c))
                TRY(flow__parts_decrypt(c->node, c->upload.custom, c->parts.about, c->parts.n, &source, &plaintext));
        return flow__source_cksum(&source, c->cksum_type, c->cksum);
}

/* ---- the object's pairs ---- */

static struct err *keep_custom(struct completion *c, const struct buf *pairs)
{
        TRY(buf_err(pairs));
        c->custom = str_arena(&c->arena, buf_str(pairs));
        return c->custom.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *set_pair(struct completion *c, const char *name, struct str value)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        TRY(flow_pair_set(c->custom, name, value, &pairs));
        return keep_custom(c, &pairs);
}

/* An encrypted object has the sizes of its parts and the checksum of its plaintext among its pairs. */
static struct err *describe_encrypted(struct completion *c)
{
        AUTO_BUF struct buf sizes = BUF_INIT;
        char value[CKSUM_HEX_MAX + 16];
        uint64_t unused;
        TRY(flow__parts_text(c->parts.about, c->parts.n, &sizes, &unused));
        TRY(set_pair(c, CUSTOM_PARTS, buf_str(&sizes)));
        TRY(find_checksum(c));
        if (c->cksum_type == CKSUM_NONE)
                return NULL;
        snprintf(value, sizeof(value), "%s %s", cksum_type_name(c->cksum_type), c->cksum);
        c->cksum_type = CKSUM_NONE;
        c->cksum[0] = '\0';
        return set_pair(c, CUSTOM_PLAIN_CKSUM, str_of(value));
}

/* All pairs of the object, with the bucket's default retention if `locked`. */
static struct err *all_pairs(const struct completion *c, bool locked, struct buf *ret)
{
        AUTO_BUF struct buf merged = BUF_INIT;
        store_custom_merge(c->upload.custom, c->custom, &merged);
        TRY(buf_err(&merged));
        if (!locked || !lock_default_pairs(&c->bucket->props, buf_str(&merged), clock_wall_ns(), ret))
                buf_adds(ret, buf_str(&merged));
        return buf_err(ret);
}

/* ---- the commit ---- */

static struct err *begin(struct completion *c, struct put_attrs *attrs, struct flow_txn *ret)
{
        TRY(flow__txn_begin(c->node, c->bucket, c->upload.key.name, c->cond.kind == COND_NONE ? FLOW_REPLACES : FLOW_CHANGES,
                            &c->source, ret));
        attrs->layout = flow__txn_layout(ret);
        return NULL;
}

/* The store merges the upload's pairs itself, so those that the completion removes have to be named. */
static struct err *commit_local(struct completion *c, struct put_attrs attrs, struct put_result *ret)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        const struct upload *u = &c->upload;
        struct flow_txn txn;
        buf_adds(&pairs, c->custom);
        buf_adds(&pairs, attrs.custom);
        TRY(buf_err(&pairs));
        attrs.custom = buf_str(&pairs);
        attrs.sent = content_identity(c->source.content);
        TRY(begin(c, &attrs, &txn));
        return flow__txn_end(&txn, store_upload_complete(c->node->store, &u->key, u->id, c->numbers, c->parts.n, &attrs, ret));
}

/* This target's share of the data: nothing if the object gets slices, else the parts. After a failover it may lack some. */
static struct err *prepare_put(struct completion *c, struct put **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
        size_t small_max = store_small_max(c->node->store);
        bool sliced = flow__shape_for_write(s, flow__bucket_now(s, c->bucket), c->source.size, small_max) != 0;
        if (!sliced && c->source.size > small_max) {
                AUTO_ERR struct err *lacking = flow__parts_join(c->node, c->source.parts, &c->upload.key, ret);
                if (lacking == NULL)
                        return NULL;
        }
        TRY(store_put_begin(c->node->store, &c->upload.key, sliced ? 0 : (int64_t)c->source.size, ret));
        if (sliced)
                store_put_elsewhere(*ret, c->source.size);
        struct err *e = sliced ? NULL : flow__source_each(&c->source, flow_part_write, &(struct flow_part){ .put = *ret });
        if (e != NULL)
                store_put_abort(*ret);
        return e;
}

/* CONFLICT: the targets or the disks have changed in between, and nothing was done. */
static struct err *commit_replicated(struct completion *c, struct put_attrs attrs, struct put_result *ret)
{
        struct flow_txn txn;
        struct put *put;
        TRY(prepare_put(c, &put));
        struct err *e = begin(c, &attrs, &txn);
        if (e == NULL)
                return flow__txn_end(&txn, store_put_commit(put, &attrs, ret));
        store_put_abort(put);
        return e;
}

static struct err *commit(struct completion *c, const struct put_attrs *attrs, struct put_result *ret)
{
        if (!c->upload.replicated)
                return commit_local(c, *attrs, ret);
        for (unsigned i = 1;; i++) {
                struct err *e = commit_replicated(c, *attrs, ret);
                if (err_code(e) != ERR_CONFLICT || i == JOIN_TRIES)
                        return e;
                err_free(e);
        }
}

static struct err *complete_here(struct completion *c, struct stamp *ret_stamp)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct str name = c->upload.key.name;
        struct put_attrs attrs;
        struct put_result result;
        struct flow_change change;
        struct flow_room room;
        flow_put_attrs(c->bucket, &attrs);
        TRY(all_pairs(c, true, &pairs));
        attrs.custom = buf_str(&pairs);
        attrs.cond = c->cond;
        attrs.cksum_type = c->cksum_type;
        attrs.cksum = str_of(c->cksum);
        attrs.fast = attrs.fast && !c->upload.replicated; /* the parts are removed next */
        TRY(flow__gather_null(c->node, c->bucket, name));
        TRY(flow__room_take(c->node, c->bucket, name, c->source.size, &room));
        struct err *e = flow__change_begin(c->node, c->bucket, name, CHANGE_WRITE, 0, &change);
        if (e == NULL)
                e = commit(c, &attrs, &result);
        flow_room_give(c->node, &room);
        TRY(flow__change_end_write(&change, e, &result));
        *ret_stamp = result.stamp;
        return NULL;
}

static struct err *complete_away(struct completion *c, struct stamp *ret_stamp)
{
        struct flow_written written;
        AUTO_BUF struct buf pairs = BUF_INIT;
        TRY(all_pairs(c, false, &pairs));
        struct flow_put_options o = { .size = (int64_t)c->source.size, .custom = buf_str(&pairs), .has_custom = true,
                                      .custom_replace = true, .cond = c->cond };
        TRY(flow__write_anywhere(c->node, c->bucket, c->upload.key.name, &o, &c->source, &written));
        *ret_stamp = written.stamp;
        return NULL;
}

static struct err *complete(struct completion *c, unsigned n, bool parts_suffice, struct stamp *ret_stamp)
{
        bool here = !flow__writes_whole(c->node, c->bucket);
        TRY(open_parts(c, n));
        if (is_encrypted(c) && store_custom_get(c->custom, STR(CUSTOM_PARTS)).n == 0)
                TRY(describe_encrypted(c));
        else if (here && !parts_suffice)
                TRY(find_checksum(c));
        CAUSE_SCOPE(flow_cause_via(VIA_COMPLETION));
        struct err *e = here ? complete_here(c, ret_stamp) : err_static(ERR_NOT_OWNER);
        if (e == NULL && !c->upload.replicated)
                return NULL;
        /* A replicated upload has moved with its object, and only the new owner may finish it. */
        if (err_code(e) == ERR_NOT_OWNER && (!here || !c->upload.replicated)) {
                err_free(e);
                e = complete_away(c, ret_stamp);
        }
        TRY(e);
        log_err(LOG_WARN, LOG_FOLDER, flow__upload_drop(&c->upload), "a completed upload could not be removed from the list");
        return NULL;
}

struct err *flow_upload_complete(struct node *n, const struct bucket *b, struct str name, struct str id,
                                 const unsigned *parts, unsigned nparts, const struct flow_put_options *o,
                                 struct stamp *ret_stamp)
{
        struct flow_put_options given = o != NULL ? *o : (struct flow_put_options){ .size = 0 };
        struct completion c = { .node = n, .bucket = b, .numbers = parts, .cond = given.cond, .custom = given.custom };
        struct stamp stamp = { 0, 0 };
        arena_init(&c.arena, 4096, 0);
        struct err *e = flow__upload_find(n, b, name, id, true, &c.arena, &c.upload);
        if (e == NULL)
                e = complete(&c, nparts, given.parts_suffice, &stamp);
        completion_end(&c);
        if (ret_stamp != NULL)
                *ret_stamp = stamp;
        return e;
}
