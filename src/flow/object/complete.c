/* flow/object/complete.c: completing a multipart upload.
 *
 * The parts normally become the object where they are, without being read or copied. If the object belongs elsewhere,
 * as in a cloud's bucket, or encryption was enabled meanwhile, they are written like the body of a PUT. Unless the store does both in one batch, the
 * upload is removed after the object is written, so a crash in between leaves an upload that can be completed again. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/digest.h"
#include "base/log.h"
#include "flow/crypt/plaintext.h"
#include "flow/write/commit.h"
#include "flow/object/parts_crypt.h"
#include "flow/object/parts_reader.h"
#include "flow/object/upload.h"
#include "flow/object/upload_finished.h"
#include "flow/object/write.h"
#include "flow/own/cause.h"

/* Up to this size the parts are read to compute the bucket's kind of checksum. Larger objects get a CRC32C. */
#define REREAD_MAX ((uint64_t)64 << 20)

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

static void completion_end(struct completion *c, bool done)
{
        struct err *e = done && c->upload.replicated ? flow__upload_finished(&c->upload.record) : store_unfinished_close(c->source.unfinished, done);
        log_err(LOG_WARN, LOG_FOLDER, e, "a completed upload could not be removed from the list");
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
        if (!u->replicated) { /* before the listing, because it locks the parts */
                struct unfinished *local;
                TRY(store_upload_open(c->node->store, &u->key, u->id, c->numbers, n, &local));
                c->source = flow__unfinished_source(local);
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

static struct err *read_checksum(struct completion *c, enum cksum_type type, char ret[static CKSUM_HEX_MAX])
{
        AUTO_PLAINTEXT struct parts_plaintext plaintext = { .decryptor = NULL };
        struct flow_source source = c->source;
        if (is_encrypted(c))
                TRY(flow__parts_decrypt(c->node, c->upload.custom, c->parts.about, c->parts.n, &source, &plaintext));
        return flow__source_cksum(&source, type, ret);
}

/* Sets the checksum of the plaintext. */
static struct err *find_checksum(struct completion *c)
{
        struct str first = c->parts.about[0].cksum;
        c->cksum_type = c->bucket->props.checksum.type;
        if (c->cksum_type == CKSUM_NONE)
                return NULL;
        if (c->parts.n == 1 && c->parts.about[0].cksum_type == c->cksum_type && first.n > 0) {
                str_copy(c->cksum, sizeof(c->cksum), str_cut(&first, ' '));
                return NULL;
        }
        if ((c->source.size > REREAD_MAX || c->cksum_type == CKSUM_CRC32C) && combine_crcs(c, c->cksum)) {
                c->cksum_type = CKSUM_CRC32C;
                return NULL;
        }
        return read_checksum(c, c->cksum_type, c->cksum);
}

/* Compares the whole plaintext with the checksum that the client has sent. */
static struct err *verify(struct completion *c, const struct flow_put_options *o)
{
        char found[CKSUM_HEX_MAX];
        if (o->verify_type == c->cksum_type)
                memcpy(found, c->cksum, sizeof(found));
        else if (o->verify_type != CKSUM_CRC32C || !combine_crcs(c, found))
                TRY(read_checksum(c, o->verify_type, found));
        if (str_eq_nocase(str_of(found), o->verify_value))
                return NULL;
        return err_new(ERR_INVALID, "BAD CHECKSUM: the parts of " STR_FMT " have the %s checksum %s, but the completion expects " STR_FMT,
                       STR_ARG(c->upload.key.name), cksum_type_name(o->verify_type), found, STR_ARG(o->verify_value));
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

/* The master key may have changed since the upload began. Fails if the old one is gone, because nobody could read the object. */
static struct err *refresh_key(struct completion *c)
{
        const struct encryption by = flow_object_encryption(c->upload.custom);
        if (by.kind == ENCRYPTION_NONE || flow_key_is_current(c->node, c->upload.custom, &by))
                return NULL;
        AUTO_KEY struct data_key key = { .parts = false };
        TRY(flow_key_open(c->node, c->upload.custom, NULL, &key));
        TRY(flow_key_rewrap(c->node, &key, &by));
        return set_pair(c, CUSTOM_SEALED, str_of(key.pair));
}

/* ---- the object ---- */

static struct err *complete(struct completion *c, unsigned n, const struct flow_put_options *given, struct stamp *ret_stamp)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct flow_written written;
        bool must_encrypt = !is_encrypted(c) && flow_bucket_encryption(c->node, c->bucket).kind != ENCRYPTION_NONE;
        bool in_place = flow__commits_in_place(c->bucket) && !must_encrypt;
        TRY(open_parts(c, n));
        if (is_encrypted(c) && store_custom_get(c->custom, STR(CUSTOM_PARTS)).n == 0)
                TRY(describe_encrypted(c));
        else if (in_place && !given->parts_suffice)
                TRY(find_checksum(c));
        if (given->verify)
                TRY(verify(c, given));
        TRY(refresh_key(c));
        store_custom_merge(c->upload.custom, c->custom, &pairs);
        TRY(buf_err(&pairs));
        const struct flow_put_options o = { .size = (int64_t)c->source.size, .custom = buf_str(&pairs), .has_custom = true,
                                            .custom_replace = true, .cond = c->cond };
        CAUSE_SCOPE(flow_cause_via(VIA_COMPLETION));
        if (in_place) {
                struct flow_version v = { .data = c->source, .options = &o, .cksum_type = c->cksum_type, .cksum = c->cksum };
                struct err *e = flow__commit(c->node, c->bucket, c->upload.key.name, &v, &c->arena);
                *ret_stamp = v.meta.stamp;
                /* A replicated upload has moved with its object, and only the new owner may finish it. */
                if (err_code(e) != ERR_NOT_OWNER || c->upload.replicated)
                        return e;
                err_free(e);
        }
        TRY((must_encrypt && c->upload.replicated ? flow__write_here : flow__write_anywhere)(c->node, c->bucket, c->upload.key.name, &o,
                                                                                            &c->source, &written));
        *ret_stamp = written.stamp;
        return NULL;
}

struct err *flow_upload_complete(struct node *n, const struct bucket *b, struct str name, struct str id,
                                 const unsigned *parts, unsigned nparts, const struct flow_put_options *o,
                                 struct stamp *ret_stamp)
{
        struct flow_put_options given = o != NULL ? *o : (struct flow_put_options){ .size = 0 };
        struct completion c = { .node = n, .bucket = b, .numbers = parts, .cond = given.cond, .custom = given.custom,
                                .cksum_type = CKSUM_NONE };
        struct stamp stamp = { 0, 0 };
        arena_init(&c.arena, 4096, 0);
        struct err *e = flow__upload_find(n, b, name, id, true, &c.arena, &c.upload);
        if (e == NULL)
                e = complete(&c, nparts, &given, &stamp);
        completion_end(&c, e == NULL);
        if (ret_stamp != NULL)
                *ret_stamp = stamp;
        return e;
}
