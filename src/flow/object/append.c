/* flow/object/append.c: appends, whose pieces become the object when they are flushed.
 *
 * In a replicated bucket an append is an upload whose parts are the pieces (upload_records.h). Its handle is
 * "owner|<id of the upload>_<pieces so far>||". Elsewhere the pieces gather in one file on the target that the handle
 * names, "<target>|<id of the store>||". If the object is another target's by the flush, the file is sent there as an
 * ordinary write. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/log.h"
#include "flow/changes/record.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/append_crypt.h"
#include "flow/object/parts_crypt.h"
#include "flow/object/parts_reader.h"
#include "flow/object/retention.h"
#include "flow/object/upload_quota.h"
#include "flow/object/way.h"
#include "flow/object/write.h"
#include "flow/own/limits.h"
#include "flow/own/txn.h"
#include "os/clock.h"

#define FLUSH_TRIES 8u

/* Both parts are empty for an empty handle. */
static struct err *parse_handle(struct str handle, struct str *ret_target, struct str *ret_id)
{
        *ret_target = *ret_id = STR_NONE;
        if (handle.n == 0)
                return NULL;
        struct str rest = handle;
        struct str target = str_cut(&rest, '|');
        struct str id = str_cut(&rest, '|');
        if (target.n == 0 || !id_check(id))
                return err_new(ERR_INVALID, "invalid APPEND handle \"" STR_FMT "\"", STR_ARG(handle));
        *ret_target = target;
        *ret_id = id;
        return NULL;
}

/* Splits the id in the handle of a replicated append. False: the append is not replicated. */
static bool parse_replicated(struct str id, struct str *ret_upload, unsigned *ret_pieces)
{
        const char *last = flow__upload_is_replicated(id) ? memrchr(id.p, '_', id.n) : NULL;
        uint64_t pieces;
        if (last == NULL || !str_u64(str_skip(id, (size_t)(last - id.p) + 1), &pieces) || pieces >= UINT32_MAX)
                return false;
        *ret_upload = (struct str){ id.p, (size_t)(last - id.p) };
        *ret_pieces = (unsigned)pieces;
        return true;
}

struct err *flow_append_target(const struct snapshot *s, const struct bucket *b, struct str name, struct str handle,
                               const struct cluster_node **ret)
{
        struct str target, id;
        unsigned pieces;
        TRY(parse_handle(handle, &target, &id));
        if (parse_replicated(id, &id, &pieces)) {
                *ret = snapshot_owner_of(s, snapshot_digest(b, name));
                return NULL;
        }
        *ret = target.n > 0 ? snapshot_node(s, target) : NULL;
        if (*ret != NULL && !(*ret)->target)
                *ret = NULL;
        return NULL;
}

/* In the handle of an encrypted append this letter precedes the id, so that earlier releases do not find it. */
#define ENCRYPTED_APPEND "e"

/* The store's id of an append whose pieces are here. NOT_OWNER. */
static struct err *own_append(struct node *n, struct str handle, struct str *ret_id, bool *ret_encrypted)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct str target;
        TRY(parse_handle(handle, &target, ret_id));
        *ret_encrypted = ret_id->n == UPLOAD_RANDOM_ID + 1 && str_starts(*ret_id, STR(ENCRYPTED_APPEND));
        *ret_id = str_skip(*ret_id, *ret_encrypted);
        if (n->store == NULL || (target.n > 0 && (s->target == NULL || !str_eq(target, str_of(s->target->id)))))
                return err_static(ERR_NOT_OWNER);
        return NULL;
}

static struct err *to_append(void *append, const void *p, size_t n)
{
        return flow_append_write(append, p, n);
}

static struct err *open_replicated(struct node *n, const struct bucket *b, struct str name, struct str id, bool exclusive,
                                   struct arena *a, struct upload_record *ret)
{
        struct err *e = flow__upload_open(n, b, name, UPLOAD_APPEND, id, exclusive, a, ret);
        if (err_code(e) != ERR_UPLOAD_NOT_FOUND)
                return e;
        err_free(e);
        return err_new(ERR_NOT_FOUND, "append \"" STR_FMT "\" does not exist", STR_ARG(id));
}

/* `known` is the number of pieces in the client's handle. A client may also use an earlier handle of the same append. */
static struct err *begin_piece(struct node *n, const struct bucket *b, struct str name, struct str id, unsigned known,
                               struct flow_append *ret)
{
        AUTO_ARENA struct arena a;
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_KEY struct data_key key = { .parts = false };
        struct upload_parts later;
        arena_init(&a, 1024, 0);
        TRY(open_replicated(n, b, name, id, false, &a, &u));
        TRY(flow_key_open(n, u.custom, NULL, &key));
        TRY(flow__upload_list_parts(&u, known, &a, &later));
        unsigned number = (later.n > 0 ? later.about[later.n - 1].part : known) + 1;
        TRY(flow__upload_part_new(&u, number, -1, &ret->piece));
        snprintf(ret->handle, sizeof(ret->handle), "owner|" STR_FMT "_%u||", STR_ARG(id), number);
        return flow__part_encrypt(&ret->piece, &key);
}

static struct err *begin_replicated(struct node *n, const struct bucket *b, struct str name, const struct encryption *by,
                                    struct flow_append *ret)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        AUTO_KEY struct data_key key = { .parts = false };
        char id[FLOW_UPLOAD_ID_MAX];
        TRY(flow_key_new(n, by, NULL, true, &key));
        if (flow_key_exists(&key))
                TRY(flow_pair_set(STR_NONE, CUSTOM_SEALED, str_of(key.pair), &custom));
        TRY(flow__upload_new(n, b, name, UPLOAD_APPEND, buf_str(&custom), id));
        return begin_piece(n, b, name, str_of(id), 0, ret);
}

static void set_local_handle(struct node *n, const char *id, struct flow_append *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        snprintf(a->handle, sizeof(a->handle), "%s|%s%s||", s->target != NULL ? s->target->id : "",
                 a->piece.sealer != NULL ? ENCRYPTED_APPEND : "", id);
}

/* `id` is empty for a new append, which `by` may then encrypt. */
static struct err *begin_local(struct node *n, const struct obj_key *key, struct str id, bool encrypted, const struct encryption *by,
                               struct flow_append *ret)
{
        char new_id[UPLOAD_RANDOM_ID + 1];
        TRY(store_append_begin(n->store, key, id, new_id, &ret->piece.put));
        if (encrypted)
                TRY(id.n == 0 ? flow__append_encrypt_new(n, ret, by) : flow__append_encrypt_next(n, ret));
        set_local_handle(n, new_id, ret);
        return NULL;
}

/* A new append starts with the object's data. It is encrypted if the bucket or the object is. */
static struct err *begin_new(struct node *n, const struct bucket *b, const struct obj_key *key, struct flow_append *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct encryption by = flow_bucket_encryption(n, b);
        struct flow_object old = { .content = NULL };
        arena_init(&a, 1024, 0);
        struct err *e = flow_fetch(n, b, key->name, NULL);
        if (e == NULL)
                e = flow_open_read(n, b, key->name, &a, &old);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        if (by.kind == ENCRYPTION_NONE)
                by = flow_object_encryption(old.meta.custom);
        e = flow_uploads_are_replicated(s, b) ? begin_replicated(n, b, key->name, &by, ret)
                                               : begin_local(n, key, STR_NONE, by.kind != ENCRYPTION_NONE, &by, ret);
        struct flow_source source = flow__source_of(&old);
        if (e == NULL && source.size > 0)
                e = flow__source_each(&source, to_append, ret);
        flow_object_close(&old);
        return e;
}

static struct err *begin(struct node *n, const struct bucket *b, struct str name, struct str handle, struct flow_append *ret)
{
        struct obj_key key = { b->bid, name };
        struct str target, id;
        unsigned pieces;
        bool encrypted;
        TRY(parse_handle(handle, &target, &id));
        if (parse_replicated(id, &id, &pieces))
                return begin_piece(n, b, name, id, pieces, ret);
        TRY(own_append(n, handle, &id, &encrypted));
        return id.n == 0 ? begin_new(n, b, &key, ret) : begin_local(n, &key, id, encrypted, NULL, ret);
}

struct err *flow_append_begin(struct node *n, const struct bucket *b, struct str name, struct str handle,
                              struct flow_append *ret)
{
        struct flow_append a = { .fast = b->props.fast };
        struct err *e = begin(n, b, name, handle, &a);
        a.piece.counted.node = n;
        a.piece.counted.bid = b->bid;
        if (e != NULL)
                flow_append_abort(&a);
        else
                *ret = a;
        return e;
}

struct err *flow_append_write(struct flow_append *a, const void *data, size_t len)
{
        a->size += len;
        return flow_part_write(&a->piece, data, len);
}

struct err *flow_append_end(struct flow_append *a)
{
        if (a->piece.node != NULL) {
                struct err *e = flow_part_commit(&a->piece, CKSUM_NONE, STR_NONE);
                return err_code(e) == ERR_UPLOAD_NOT_FOUND ? err_recode(e, ERR_NOT_FOUND, "the append was flushed meanwhile") : e;
        }
        struct err *e = a->piece.sealer != NULL ? flow__append_encrypt_end(a) : NULL;
        if (e == NULL)
                e = flow__upload_count(&a->piece, a->size);
        if (e != NULL) {
                flow_append_abort(a);
                return e;
        }
        s3_sealer_free(a->piece.sealer);
        return store_append_end(a->piece.put, a->fast);
}

void flow_append_abort(struct flow_append *a)
{
        flow_part_abort(&a->piece);
}

/* Room for what was appended as an object. */
static struct err *room_of_append(struct node *n, const struct bucket *b, const struct obj_key *key, struct str id, struct flow_room *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct append_source *a;
        uint64_t size;
        *ret = (struct flow_room){ .of = { 0 } };
        if (!flow_is_limited(n, s, b->bid, STR_NONE, LIMITED_SPACE))
                return NULL;
        TRY(store_append_open(n->store, key, id, CKSUM_NONE, STR_NONE, &a, &size));
        TRY(store_append_close(a, false));
        return flow__room_take(n, b, key->name, size, ret);
}

/* In a replicated bucket the holders get the appended data first. */
static struct err *begin_flush(struct node *n, const struct bucket *b, const struct obj_key *key, struct str id,
                               struct put_attrs *attrs, struct flow_txn *ret)
{
        struct flow_source data = { .size = 0 };
        if (!flow__txn_sends_data(n, b))
                return flow__txn_begin(n, b, key->name, FLOW_CHANGES, NULL, ret);
        TRY(store_append_open(n->store, key, id, CKSUM_NONE, STR_NONE, &data.append, &data.size));
        struct err *e = flow__txn_begin(n, b, key->name, FLOW_CHANGES, &data, ret);
        attrs->sent = data.size;
        attrs->layout = e == NULL ? flow__txn_layout(ret) : 0;
        struct err *closed = store_append_close(data.append, false);
        return e == NULL && closed != NULL ? flow__txn_end(ret, closed) : err_first(e, closed);
}

static struct err *flush_here(struct node *n, const struct bucket *b, const struct obj_key *key, struct str id,
                              struct put_attrs *attrs, enum cksum_type expect_type, struct str expect)
{
        struct flow_txn txn;
        struct put_result result;
        struct flow_room room;
        TRY(room_of_append(n, b, key, id, &room));
        struct flow_change change;
        struct err *e = flow__change_begin(n, b, key->name, CHANGE_WRITE, 0, &change);
        if (e == NULL)
                e = begin_flush(n, b, key, id, attrs, &txn);
        if (e == NULL)
                e = flow__txn_end(&txn, store_append_flush(n->store, key, id, attrs, expect_type, expect, &result));
        flow_room_give(n, &room);
        return flow__change_end_write(&change, e, &result);
}

static struct err *verify(const struct flow_source *source, enum cksum_type type, struct str expect)
{
        char hex[CKSUM_HEX_MAX];
        if (expect.n == 0)
                return NULL;
        TRY(flow__source_cksum(source, type, hex));
        if (str_eq_nocase(str_of(hex), expect))
                return NULL;
        return err_new(ERR_BAD_CHECKSUM, "BAD CHECKSUM: expected %s(" STR_FMT "), got %s", cksum_type_name(type), STR_ARG(expect), hex);
}

/* An encrypted append makes an encrypted object. It needs a key of its own unless the bucket's default provides one. */
static struct err *key_of_object(struct node *n, const struct bucket *b, const struct encryption *by, struct data_key *ret)
{
        return flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE ? flow_key_new(n, by, NULL, false, ret) : NULL;
}

/* Makes `source` read the plaintext of an encrypted append, verifies it, and creates the object's key. */
static struct err *decrypt_append(struct node *n, const struct bucket *b, enum cksum_type expect_type, struct str expect,
                                  struct flow_source *source, struct append_plaintext *ret, struct data_key *ret_key)
{
        TRY(flow__append_decrypt(n, source, ret));
        TRY(verify(source, expect_type, expect));
        return key_of_object(n, b, &ret->by, ret_key);
}

/* The object is another target's by now, or written whole in any case: as an ordinary write. */
static struct err *flush_away(struct node *n, const struct bucket *b, const struct obj_key *key, struct str id, bool encrypted,
                              struct flow_put_options o, enum cksum_type expect_type, struct str expect)
{
        AUTO_KEY struct data_key data_key = { .parts = false };
        struct append_plaintext plaintext = { .decryptor = NULL };
        struct flow_source source = { .size = 0 };
        TRY(store_append_open(n->store, key, id, encrypted ? CKSUM_NONE : expect_type, encrypted ? STR_NONE : expect, &source.append,
                              &source.size));
        struct err *e = encrypted ? decrypt_append(n, b, expect_type, expect, &source, &plaintext, &data_key) : NULL;
        o.size = (int64_t)source.size;
        o.key = &data_key;
        if (e == NULL)
                e = flow__write_anywhere(n, b, key->name, &o, &source, NULL);
        flow__append_plaintext_close(&plaintext);
        struct err *later = store_append_close(source.append, e == NULL);
        if (e != NULL) {
                err_free(later);
                return e;
        }
        log_err(LOG_WARN, LOG_FOLDER, later, "a flushed append could not be removed from the list");
        return NULL;
}

/* An appended object keeps its metadata. The store merges the custom pairs, and the rest is read here. The condition
 * keeps an ACL or tags that are removed meanwhile from coming back. */
static struct err *kept_metadata(struct node *n, const struct bucket *b, struct str name, struct buf *pairs,
                                 struct flow_put_options *ret)
{
        AUTO_ARENA struct arena a;
        struct obj_meta old;
        arena_init(&a, 1024, 0);
        *ret = (struct flow_put_options){ .has_custom = true };
        struct err *e = flow_head_anywhere(n, b, name, &a, &old);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        ret->custom_replace = bck_is_remote(&b->bck); /* a cloud merges nothing */
        if (ret->custom_replace) {
                buf_adds(pairs, old.custom);
        } else {
                flow__add_tags_and_acl(old.custom, pairs);
                if (pairs->n > 0)
                        ret->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = old.stamp };
        }
        ret->custom = buf_str(pairs);
        return buf_err(pairs);
}

/* PRECONDITION: the object has changed meanwhile. */
static struct err *flush(struct node *n, const struct bucket *b, const struct obj_key *key, struct str id, bool encrypted,
                         enum cksum_type expect_type, struct str expect)
{
        AUTO_BUF struct buf pairs = BUF_INIT, locked = BUF_INIT;
        struct flow_put_options o;
        struct put_attrs attrs;
        TRY(kept_metadata(n, b, key->name, &pairs, &o));
        flow_put_attrs(b, &attrs);
        attrs.custom_mode = CUSTOM_MERGE;
        attrs.custom = lock_default_pairs(&b->props, o.custom, clock_wall_ns(), &locked) ? buf_str(&locked) : o.custom;
        attrs.cond = o.cond;
        TRY(buf_err(&locked));
        bool rewritten = encrypted || flow_bucket_encryption(n, b).kind != ENCRYPTION_NONE || flow__writes_whole(n, b);
        struct err *e = rewritten ? err_static(ERR_NOT_OWNER) : flush_here(n, b, key, id, &attrs, expect_type, expect);
        if (err_code(e) != ERR_NOT_OWNER)
                return e;
        err_free(e);
        return flush_away(n, b, key, id, encrypted, o, expect_type, expect);
}

/* The pieces are numbered without gaps, so a listing that misses one cannot become a shorter object. */
static struct err *list_pieces(const struct upload_record *u, unsigned known, struct arena *a, struct upload_parts *ret)
{
        TRY(flow__upload_list_parts(u, 0, a, ret));
        if (ret->n >= known && (ret->n == 0 || ret->about[ret->n - 1].part == ret->n))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "a piece of the append is missing, or its handle is wrong");
}

static struct err *flush_replicated(struct node *n, const struct bucket *b, struct str name, struct str id, unsigned known,
                                    enum cksum_type expect_type, struct str expect)
{
        AUTO_ARENA struct arena a;
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_PARTS struct parts_reader reader = { .upload = NULL };
        AUTO_PLAINTEXT struct parts_plaintext plaintext = { .decryptor = NULL };
        AUTO_KEY struct data_key data_key = { .parts = false };
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct flow_put_options o;
        struct upload_parts pieces;
        arena_init(&a, 4096, 0);
        TRY(open_replicated(n, b, name, id, true, &a, &u));
        TRY(list_pieces(&u, known, &a, &pieces));
        struct flow_source source = flow__parts_source(&u, pieces.rows, pieces.n, &reader);
        struct encryption by = flow_object_encryption(u.custom);
        if (by.kind != ENCRYPTION_NONE) {
                TRY(flow__parts_decrypt(n, u.custom, pieces.about, pieces.n, &source, &plaintext));
                TRY(key_of_object(n, b, &by, &data_key));
        }
        TRY(verify(&source, expect_type, expect));
        TRY(kept_metadata(n, b, name, &pairs, &o));
        o.size = (int64_t)source.size;
        o.key = &data_key;
        TRY(flow__write_here(n, b, name, &o, &source, NULL));
        log_err(LOG_WARN, LOG_FOLDER, flow__upload_remove(&u), "a flushed append could not be removed from the list");
        return NULL;
}

struct err *flow_append_flush(struct node *n, const struct bucket *b, struct str name, struct str handle,
                              enum cksum_type expect_type, struct str expect)
{
        struct obj_key key = { b->bid, name };
        struct str target, id;
        unsigned pieces = 0;
        bool encrypted = false;
        TRY(parse_handle(handle, &target, &id));
        bool replicated = parse_replicated(id, &id, &pieces);
        if (!replicated)
                TRY(own_append(n, handle, &id, &encrypted));
        if (id.n == 0)
                return err_new(ERR_INVALID, "failed to flush APPEND: the handle is empty");
        for (unsigned i = 0; i < FLUSH_TRIES; i++) {
                struct err *e = replicated ? flush_replicated(n, b, name, id, pieces, expect_type, expect)
                                           : flush(n, b, &key, id, encrypted, expect_type, expect);
                if (err_code(e) != ERR_PRECONDITION)
                        return e;
                err_free(e);
        }
        return err_new(ERR_BUSY, "the object keeps changing while the append is flushed: repeat the flush");
}
