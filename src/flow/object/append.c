/* flow/object/append.c: appends, whose pieces become the object when they are flushed.
 *
 * In a replicated bucket an append is an upload whose parts are the pieces (upload_records.h). Its handle is
 * "owner|<id of the upload>_<pieces so far>||". Elsewhere the pieces gather in one file on the target that the handle
 * names, "<target>|<id of the store>||". If the object is another target's by the flush, the file is sent there as an
 * ordinary write.
 *
 * Both handles end with the base, which names the data that the append began with. The flush requires that data.
 *
 * An append to a large object is always such an upload. Its first piece links the files of the object, and the flush links
 * those of all pieces. A flush that adds little is committed like any other append (extension.h), which merges small files. */
#define LOG_FOLDER "flow"
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/log.h"
#include "flow/cloud/tags.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/append_crypt.h"
#include "flow/object/append_failed.h"
#include "flow/write/commit.h"
#include "flow/object/condition.h"
#include "flow/object/extension.h"
#include "flow/object/parts_crypt.h"
#include "flow/object/parts_reader.h"
#include "flow/object/reuse.h"
#include "flow/object/upload.h"
#include "flow/object/upload_finished.h"
#include "flow/object/upload_quota.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "os/clock.h"
#include "store/slices.h"

#define BASE_MAX 17
#define FLUSH_TRIES 8u
#define COPY_STEP ((size_t)256 << 10)
#define MEAN_FILE_MIN ((uint64_t)128 << 10) /* data in smaller files is copied, which merges them */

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

static struct str base_of(struct str handle)
{
        for (unsigned i = 0; i < 3; i++)
                (void)str_cut(&handle, '|');
        return handle;
}

/* A text that changes only with the object's data. Null: there is no object. */
static void name_base(const struct bucket *b, const struct obj_meta *m, char ret[static BASE_MAX])
{
        uint64_t version = m != NULL ? m->born : 0;
        const struct obj_cond unchanged = m != NULL ? flow_unchanged(b, m) : (struct obj_cond){ .kind = COND_ABSENT };
        if (unchanged.kind == COND_CKSUM)
                version = unchanged.cksum.n > 0 ? hash_xxh64(unchanged.cksum.p, unchanged.cksum.n, 0) : 1;
        snprintf(ret, BASE_MAX, "%" PRIx64, version);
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
        const struct write_plan plan = flow__writer_plan(n, b, WRITE_PIECE, -1);
        TRY(flow__part_begin(&u, b, name, number, -1, &plan, &ret->piece));
        snprintf(ret->handle, sizeof(ret->handle), "owner|" STR_FMT "_%u||", STR_ARG(id), number);
        return flow__part_encrypt(&ret->piece, &key);
}

/* The handle is set at once, so that a failure can discard the upload. */
static struct err *new_replicated(struct node *n, const struct bucket *b, struct str name, struct str custom,
                                  char ret_id[static FLOW_UPLOAD_ID_MAX], struct flow_append *ret)
{
        TRY(flow__upload_new(n, b, name, UPLOAD_APPEND, custom, ret_id));
        snprintf(ret->handle, sizeof(ret->handle), "owner|%s_0||", ret_id);
        return NULL;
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
        TRY(new_replicated(n, b, name, buf_str(&custom), id, ret));
        return begin_piece(n, b, name, str_of(id), 0, ret);
}

static bool may_link(struct node *n, const struct bucket *b, struct str name, const struct flow_object *old, struct flow_origin *ret)
{
        return flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE && flow_object_encryption(old->meta.custom).kind == ENCRYPTION_NONE &&
               old->meta.chunks <= MIN(old->meta.size / MEAN_FILE_MIN, (uint64_t)STORE_CHUNKS_MAX / 2) &&
               flow_origin_of(b, name, old, b, ret) != NULL;
}

/* Makes the object the first piece of a new upload. *ret_done stays false if this target cannot link its files. */
static struct err *begin_linked(struct node *n, const struct bucket *b, const struct flow_origin *origin, struct flow_append *ret,
                                bool *ret_done)
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        AUTO_ARENA struct arena a;
        char id[FLOW_UPLOAD_ID_MAX], first[UPLOAD_PART_KEY_SIZE + 1];
        struct content *old;
        struct put *put;
        arena_init(&a, 1024, 0);
        TRY(new_replicated(n, b, origin->key.name, STR_NONE, id, ret));
        TRY(open_replicated(n, b, origin->key.name, str_of(id), false, &a, &u));
        const struct obj_key key = { u.uploads->bid, flow__part_name(str_of(u.parts), 1, first) };
        AUTO_ERR struct err *unlinked = flow__origin_link(n, origin, &key, &put, &old);
        if (unlinked == NULL) {
                struct flow_source data = flow__content_source(old);
                data.origin = origin;
                struct err *e = flow__upload_part_commit(n, &key, put, &data, CKSUM_NONE, STR_NONE);
                content_unref(old);
                if (err_code(e) != ERR_CONFLICT) /* otherwise the disks have changed, and nothing was done */
                        TRY(e);
                unlinked = e;
        }
        *ret_done = unlinked == NULL;
        return begin_piece(n, b, origin->key.name, str_of(id), *ret_done, ret);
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
static struct err *begin_new(struct node *n, const struct bucket *b, const struct obj_key *key, struct flow_append *ret,
                             char ret_base[static BASE_MAX])
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct encryption by = flow_bucket_encryption(n, b);
        struct flow_object old = { .content = NULL };
        arena_init(&a, 1024, 0);
        struct err *e = flow_fetch_for_change(n, b, key->name);
        if (e == NULL)
                e = flow_open(n, b, key->name, NULL, &a, &old);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        name_base(b, e == NULL ? &old.meta : NULL, ret_base);
        err_free(e);
        if (by.kind == ENCRYPTION_NONE)
                by = flow_object_encryption(old.meta.custom);
        struct flow_origin origin;
        bool linked = false;
        char away[STORE_PATH_MAX];
        /* Pieces with one copy cannot be listed while a disk is missing. */
        bool listable = flow_uploads_are_replicated(s, b) || !store_away(n->store, away);
        if (listable && by.kind == ENCRYPTION_NONE && may_link(n, b, key->name, &old, &origin)) {
                e = flow__upload_count(n, b->bid, origin.size);
                if (e == NULL)
                        e = begin_linked(n, b, &origin, ret, &linked);
        } else if (listable && flow__uploads_have_records(s, b)) {
                e = begin_replicated(n, b, key->name, &by, ret);
        } else {
                e = begin_local(n, key, STR_NONE, by.kind != ENCRYPTION_NONE, &by, ret);
        }
        struct flow_source source = flow__source_of(&old);
        if (e == NULL && source.size > 0 && !linked)
                e = flow__source_each(&source, to_append, ret);
        flow_object_close(&old);
        return e;
}

static struct err *begin(struct node *n, const struct bucket *b, struct str name, struct str handle, struct flow_append *ret,
                         char ret_base[static BASE_MAX])
{
        struct obj_key key = { b->bid, name };
        struct str target, id;
        unsigned pieces;
        bool encrypted;
        TRY(parse_handle(handle, &target, &id));
        if (!str_copy(ret_base, BASE_MAX, base_of(handle)))
                return err_new(ERR_INVALID, "the APPEND handle is too long");
        if (parse_replicated(id, &id, &pieces))
                return begin_piece(n, b, name, id, pieces, ret);
        TRY(own_append(n, handle, &id, &encrypted));
        return id.n == 0 ? begin_new(n, b, &key, ret, ret_base) : begin_local(n, &key, id, encrypted, NULL, ret);
}

struct err *flow_append_begin(struct node *n, const struct bucket *b, struct str name, struct str handle,
                              struct flow_append *ret)
{
        struct flow_append a = { .fast = b->props.fast };
        char base[BASE_MAX];
        struct err *e = begin(n, b, name, handle, &a, base);
        size_t used = strlen(a.handle);
        if (e == NULL && !str_copy(a.handle + used, sizeof(a.handle) - used, str_of(base)))
                e = err_new(ERR_INVALID, "the APPEND handle is too long");
        a.piece.counted.node = n;
        a.piece.counted.bid = b->bid;
        if (e == NULL) {
                *ret = a;
                return NULL;
        }
        flow_append_abort(&a);
        return flow_append_failed(n, b, name, handle, &a, e);
}

static struct err *discard(struct node *n, const struct bucket *b, struct str name, struct str handle)
{
        AUTO_ARENA struct arena a;
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        struct unfinished *local;
        struct str target, id;
        unsigned pieces;
        bool encrypted;
        arena_init(&a, 1024, 0);
        TRY(parse_handle(handle, &target, &id));
        if (parse_replicated(id, &id, &pieces)) {
                TRY(open_replicated(n, b, name, id, true, &a, &u));
                return flow__upload_finished(&u);
        }
        TRY(own_append(n, handle, &id, &encrypted));
        TRY(store_append_open(n->store, &(struct obj_key){ b->bid, name }, id, &local));
        return store_unfinished_close(local, true);
}

struct err *flow_append_failed(struct node *n, const struct bucket *b, struct str name, struct str handle,
                               const struct flow_append *a, struct err *e)
{
        if (e == NULL || a->handle[0] == '\0' || (handle.n > 0 && e->code != ERR_QUOTA))
                return e;
        struct err *stays = discard(n, b, name, str_of(a->handle));
        if (err_code(stays) == ERR_NOT_FOUND)
                err_free(stays);
        else
                log_err(LOG_WARN, LOG_FOLDER, stays, "the pieces of a failed append stay until they expire");
        return e->code == ERR_QUOTA ? err_wrap(e, "the append is discarded") : e;
}

struct err *flow_append_write(struct flow_append *a, const void *data, size_t len)
{
        a->size += len;
        return flow_part_write(&a->piece, data, len);
}

struct err *flow_append_end(struct flow_append *a)
{
        if (a->piece.writer != NULL) {
                struct err *e = flow_part_commit(&a->piece, CKSUM_NONE, STR_NONE);
                return err_code(e) == ERR_UPLOAD_NOT_FOUND ? err_recode(e, ERR_NOT_FOUND, "the append was flushed meanwhile") : e;
        }
        struct err *e = a->piece.sealer != NULL ? flow__append_encrypt_end(a) : NULL;
        if (e == NULL)
                e = flow__upload_count(a->piece.counted.node, a->piece.counted.bid, a->size);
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

/* ---- the flush ---- */

struct flush {
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        struct str base;           /* empty in the handle of an earlier release */
        struct obj_cond unchanged; /* if there is a base */
        uint64_t base_size;        /* likewise; else 0 */
        bool outdated;             /* the object differs from the base */
        struct arena arena;
        struct upload_record upload; /* if the append is replicated, with `pieces` */
        struct parts_reader pieces;
        struct unfinished *local; /* otherwise */
        struct parts_plaintext plaintext;
        struct flow_source data; /* the plaintext */
        enum cksum_type cksum_type;
        char cksum[CKSUM_HEX_MAX];
};

static struct err *open_file(struct flush *f, struct str handle)
{
        struct str id;
        bool encrypted;
        TRY(own_append(f->node, handle, &id, &encrypted));
        if (id.n == 0)
                return err_new(ERR_INVALID, "failed to flush APPEND: the handle is empty");
        TRY(store_append_open(f->node->store, &(struct obj_key){ f->bucket->bid, f->name }, id, &f->local));
        f->data = flow__unfinished_source(f->local);
        return encrypted ? flow__append_decrypt(f->node, &f->data, &f->plaintext) : NULL;
}

/* The pieces are numbered without gaps, so a listing that misses one cannot become a shorter object. */
static struct err *open_pieces(struct flush *f, struct str id, unsigned known)
{
        struct upload_parts pieces;
        TRY(open_replicated(f->node, f->bucket, f->name, id, true, &f->arena, &f->upload));
        TRY(flow__upload_list_parts(&f->upload, 0, &f->arena, &pieces));
        if (pieces.n < known || (pieces.n > 0 && pieces.about[pieces.n - 1].part != pieces.n))
                return err_new(ERR_UNAVAILABLE, "a piece of the append is missing, or its handle is wrong");
        f->data = flow__parts_source(&f->upload, pieces.rows, pieces.n, &f->pieces);
        if (flow_object_encryption(f->upload.custom).kind == ENCRYPTION_NONE)
                return NULL;
        return flow__parts_decrypt(f->node, f->upload.custom, pieces.about, pieces.n, &f->data, &f->plaintext);
}

static struct err *compute_checksum(struct flush *f, enum cksum_type type)
{
        if (type == CKSUM_NONE)
                f->cksum[0] = '\0';
        else if (type != f->cksum_type)
                TRY(flow__source_cksum(&f->data, type, f->cksum));
        f->cksum_type = type;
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
                flow_keep_cloud_tags(b, old.custom, pairs);
        } else {
                flow__add_tags_and_acl(old.custom, pairs);
                if (pairs->n > 0)
                        ret->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = old.stamp };
        }
        ret->custom = buf_str(pairs);
        return buf_err(pairs);
}

static bool links_pieces(const struct flush *f)
{
        const struct bucket_props *p = &f->bucket->props;
        if (f->data.parts == NULL || f->plaintext.by.kind != ENCRYPTION_NONE || f->data.size < REUSE_MIN ||
            f->data.parts->n > f->data.size / MEAN_FILE_MIN)
                return false;
        /* The pieces are spread, which an only copy must not be unless its bucket asks for that. */
        return flow__uploads_can_link(f->bucket) &&
               (f->data.size >= p->chunks.objsize_limit || flow_uploads_are_replicated(f->upload.snap, f->bucket));
}

static bool commits_files(const struct flush *f)
{
        return (f->data.unfinished != NULL || links_pieces(f)) && flow_bucket_encryption(f->node, f->bucket).kind == ENCRYPTION_NONE &&
               flow__commits_in_place(f->bucket);
}

static struct err *commit_files(struct flush *f, const struct flow_put_options *o)
{
        TRY(compute_checksum(f, f->bucket->props.checksum.type));
        struct flow_version v = { .data = f->data, .options = o, .cksum_type = f->cksum_type, .cksum = f->cksum };
        return flow__commit(f->node, f->bucket, f->name, &v, &f->arena);
}

/* The pieces begin with the object's data. Linking them requires reading all of them for the checksum, which is
 * worthwhile only if they add much. */
static bool adds_little(const struct flush *f)
{
        return commits_files(f) && f->data.parts != NULL && f->bucket->props.data_slices == 0 &&
               f->base_size >= REUSE_MIN && f->base_size <= f->data.size &&
               f->data.size - f->base_size < f->base_size / 4;
}

static struct err *write_rest(struct flush *f, uint64_t offset, struct flow_extension *x)
{
        AUTO_FREE char *p = malloc(COPY_STEP);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t n; offset < f->data.size; offset += n) {
                n = (size_t)MIN(f->data.size - offset, (uint64_t)COPY_STEP);
                TRY(flow__source_read(&f->data, offset, p, n));
                TRY(flow_extension_write(x, p, n));
        }
        return NULL;
}

static struct err *extend(struct flush *f, const struct flow_put_options *o, const struct flow_extension_base *base)
{
        struct flow_extension *x;
        struct obj_meta unused;
        TRY(flow_extension_begin(f->node, f->bucket, f->name, o, base, &x));
        struct err *e = write_rest(f, base->keep, x);
        if (e == NULL)
                return flow_extension_commit(x, &f->arena, &unused);
        flow_extension_abort(x);
        return e;
}

/* If *ret_tried stays false, nothing has happened. */
static struct err *try_to_extend(struct flush *f, const struct flow_put_options *o, bool *ret_tried)
{
        struct flow_object old;
        if (!adds_little(f))
                return NULL;
        AUTO_ERR struct err *unopened = flow_open(f->node, f->bucket, f->name, FLOW_OPEN(.stored = true), &f->arena, &old);
        if (unopened != NULL)
                return NULL;
        const struct flow_extension_base base = { .old = &old, .keep = old.meta.size };
        *ret_tried = stamp_cmp(old.meta.stamp, f->unchanged.stamp) == 0 &&
                     flow_extension_links(f->node, f->bucket, &base);
        struct err *e = *ret_tried ? extend(f, o, &base) : NULL;
        flow_object_close(&old);
        return e;
}

/* Plain files become the object where they are. Anything else is written like the body of a PUT.
 * PRECONDITION: the object has changed meanwhile. */
static struct err *write_object(struct flush *f)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        AUTO_KEY struct data_key key = { .parts = false };
        bool by_default = flow_bucket_encryption(f->node, f->bucket).kind != ENCRYPTION_NONE;
        struct flow_put_options o;
        TRY(kept_metadata(f->node, f->bucket, f->name, &pairs, &o));
        if (f->base.n > 0)
                o.cond = f->unchanged;
        o.size = (int64_t)f->data.size;
        o.key = &key;
        if (!by_default) /* an encrypted append makes an encrypted object */
                TRY(flow_key_new(f->node, &f->plaintext.by, NULL, false, &key));
        bool extended = false;
        TRY(try_to_extend(f, &o, &extended));
        if (extended)
                return NULL;
        if (commits_files(f)) {
                struct err *e = commit_files(f, &o);
                if (err_code(e) != ERR_NOT_OWNER || f->local == NULL)
                        return e;
                err_free(e);
        }
        return (f->local != NULL ? flow__write_anywhere : flow__write_here)(f->node, f->bucket, f->name, &o, &f->data, NULL);
}

static struct err *check_base(struct flush *f)
{
        char now[BASE_MAX];
        struct obj_meta m;
        if (f->base.n == 0)
                return NULL;
        struct err *e = flow_head_for_change(f->node, f->bucket, f->name, &f->arena, &m);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        f->unchanged = e == NULL ? flow_unchanged(f->bucket, &m) : (struct obj_cond){ .kind = COND_ABSENT };
        f->base_size = e == NULL ? m.size : 0;
        name_base(f->bucket, e == NULL ? &m : NULL, now);
        err_free(e);
        f->outdated = !str_eq(f->base, str_of(now));
        if (f->outdated)
                return err_new(ERR_PRECONDITION, "the object has changed since this append began: check the object and repeat the append");
        return NULL;
}

static struct err *flush(struct flush *f, struct str handle, enum cksum_type expect_type, struct str expect)
{
        struct str target, id;
        unsigned pieces = 0;
        TRY(parse_handle(handle, &target, &id));
        TRY(parse_replicated(id, &id, &pieces) ? open_pieces(f, id, pieces) : open_file(f, handle));
        TRY(compute_checksum(f, expect.n > 0 ? expect_type : CKSUM_NONE));
        if (expect.n > 0 && !str_eq_nocase(str_of(f->cksum), expect))
                return err_new(ERR_BAD_CHECKSUM, "BAD CHECKSUM: expected %s(" STR_FMT "), got %s", cksum_type_name(expect_type),
                               STR_ARG(expect), f->cksum);
        for (unsigned i = 0; i < FLUSH_TRIES; i++) {
                TRY(check_base(f));
                struct err *e = write_object(f);
                if (err_code(e) != ERR_PRECONDITION)
                        return e;
                err_free(e);
        }
        return err_new(ERR_BUSY, "the object keeps changing while the append is flushed: repeat the flush");
}

/* A refused flush can be repeated, unless its pieces leave no quota for other uploads and appends. */
static bool blocks_quota(const struct flush *f)
{
        AUTO_ERR struct err *e = flow__upload_count(f->node, f->bucket->bid, f->data.size);
        return err_code(e) == ERR_QUOTA;
}

struct err *flow_append_flush(struct node *n, const struct bucket *b, struct str name, struct str handle,
                              enum cksum_type expect_type, struct str expect)
{
        struct flush f = { .node = n, .bucket = b, .name = name, .base = base_of(handle) };
        arena_init(&f.arena, 4096, 0);
        struct err *e = flush(&f, handle, expect_type, expect);
        flow__parts_plaintext_close(&f.plaintext);
        flow__parts_close(&f.pieces);
        bool blocks = err_code(e) == ERR_QUOTA && blocks_quota(&f);
        bool over = e == NULL || f.outdated || blocks;
        struct err *stays = over && f.local == NULL ? flow__upload_finished(&f.upload) : store_unfinished_close(f.local, over);
        log_err(LOG_WARN, LOG_FOLDER, stays, "a flushed append could not be removed from the list");
        flow__upload_close(&f.upload);
        arena_fini(&f.arena);
        return blocks ? err_wrap(e, "the append is discarded") : e;
}
