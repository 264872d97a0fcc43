/* flow/object/copy.c: copying an object, and storing a local file as one ("promote").
 *
 * The source is pinned while it is read, so that a writer in between changes nothing; the destination is an ordinary
 * put of its owner, here or on another target: all or nothing. */
#include "flow/object/copy.h"

#include <stdio.h>

#include "cluster/encryption.h"
#include "cluster/parsed.h"
#include "flow/changes/gap.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/etag.h"
#include "flow/object/input.h"
#include "flow/object/page_writes.h"
#include "flow/object/retention.h"
#include "flow/object/reuse.h"
#include "flow/cloud/tags.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/own/cause.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/grants.h"
#include "s3/read.h"

void flow__add_tags_and_acl(struct str old, struct buf *ret)
{
        struct str key, value;
        while (store_custom_next(&old, &key, &value))
                if (str_eq(key, STR(S3_PAIR_ACL)) || str_eq(key, STR(S3_PAIR_TAGS))) {
                        buf_add_lstr(ret, key);
                        buf_add_lstr(ret, value);
                }
}

static struct err *without(struct arena *a, const char *name, struct str *custom)
{
        AUTO_BUF struct buf kept = BUF_INIT;
        struct str rest = *custom, key, value;
        if (store_custom_get(*custom, str_of(name)).p == NULL)
                return NULL;
        while (store_custom_next(&rest, &key, &value))
                if (!str_eq(key, str_of(name))) {
                        buf_add_lstr(&kept, key);
                        buf_add_lstr(&kept, value);
                }
        TRY(buf_err(&kept));
        *custom = str_arena(a, buf_str(&kept));
        return custom->n == kept.n ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *parse_encryption(struct arena *a, struct str body, struct str context, const void **ret)
{
        AUTO_JSON json_t *config = NULL;
        struct s3_encryption *rule = arena_new(a, struct s3_encryption);
        struct s3_fault fault;
        (void)context;
        TRY(json_parse(body, SIZE_MAX, &config));
        struct str text = json_str(json_object_get(config, "encryption")), xml = str_arena(a, text);
        if (rule == NULL || xml.n != text.n)
                return err_static(ERR_NO_MEMORY);
        if (xml.n > 0 && s3_read_encryption(a, xml, rule, &fault) != S3_OK)
                return err_new(ERR_CORRUPT, "the bucket's encryption settings: %s", fault.text);
        *ret = rule;
        return NULL;
}

struct err *flow_check_customer_keys(struct node *n, const struct bucket *b)
{
        AUTO_ARENA struct arena a;
        const void *rule;
        char name[192];
        arena_init(&a, 0, 0);
        snprintf(name, sizeof(name), BUCKET_CONFIG_DOC "%016lx", (unsigned long)b->bid);
        TRY(cluster_doc_parsed(n->cluster, str_of(name), parse_encryption, STR(""), &a, &rule));
        return rule != NULL && str_eq(((const struct s3_encryption *)rule)->blocked, STR("SSE-C"))
                       ? err_new(ERR_ACCESS, "%s blocks uploads that use SSE-C",
                                 bck_text(&b->bck, name))
                       : NULL;
}

/* Ciphertext is copied as it is, with its key wrapped by the destination's default key if there is one. A cloud gets
 * the plaintext, because only this cluster could decrypt the copy. */
static struct err *adapt_encryption(struct node *n, const struct bucket *from, struct str name, const struct bucket *to,
                                    struct flow_object *src, struct buf *ret_custom)
{
        AUTO_KEY struct data_key key;
        struct encryption by = flow_bucket_encryption(n, to);
        struct str custom = src->meta.custom;
        if (!flow_can_encrypt(to)) {
                TRY(flow_object_decrypt(n, from, name, src));
                return flow_pair_set(custom, CUSTOM_SEALED, STR_NONE, ret_custom);
        }
        if (flow_object_encryption(custom).kind == ENCRYPTION_CUSTOMER)
                TRY(flow_check_customer_keys(n, to));
        if (by.kind == ENCRYPTION_NONE ||
            flow_object_encryption(custom).kind == ENCRYPTION_CUSTOMER) {
                buf_adds(ret_custom, custom);
                return buf_err(ret_custom);
        }
        TRY(flow_key_open(n, custom, NULL, &key));
        TRY(flow_key_rewrap(n, &key, &by));
        return flow_pair_set(custom, CUSTOM_SEALED, str_of(key.pair), ret_custom);
}

/* Removes the pairs that do not go to another bucket. `loss` null: what a cloud cannot store stays. */
static struct err *fit(struct arena *a, const struct bucket *from, const struct bucket *to, struct str *custom,
                       struct flow_copy_loss *loss)
{
        if (loss != NULL && to->props.object_lock[0] == '\0')
                loss->lock = lock_holds(&from->props, *custom, date_earliest_ns(), false);
        /* A lock in a bucket without Object Lock would take effect later, without anybody having been allowed to set it.
         * A cloud keeps it only to refuse the copy. */
        bool refuses = loss == NULL && bck_is_remote(&to->bck);
        if (!refuses && (from->props.object_lock[0] == '\0' || to->props.object_lock[0] == '\0')) {
                TRY(without(a, LOCK_RETENTION, custom));
                TRY(without(a, LOCK_HOLD, custom));
        }
        return NULL;
}

/* Writes the copy, without its tags if the destination is a cloud that has none or refuses them. */
static struct err *write_what_fits(struct node *n, const struct bucket *to, struct str name, struct flow_put_options *o,
                                   const struct flow_source *source, struct arena *a, bool *ret_lost_tags)
{
        bool tagged = store_custom_get(o->custom, STR(S3_PAIR_TAGS)).n > 0;
        if (!tagged || !bck_is_remote(&to->bck))
                return flow__write_anywhere(n, to, name, o, source, NULL);
        if (backend_has_tags(&to->bck)) {
                struct err *e = flow__write_anywhere(n, to, name, o, source, NULL);
                if (err_code(e) != ERR_FORBIDDEN && err_code(e) != ERR_NOT_IMPLEMENTED && err_code(e) != ERR_INVALID)
                        return e;
                err_free(e);
        }
        *ret_lost_tags = true;
        TRY(without(a, S3_PAIR_TAGS, &o->custom));
        return flow__write_anywhere(n, to, name, o, source, NULL);
}

/* An open source, and what its copy gets. */
struct copying {
        struct arena arena;
        struct flow_object src;
        struct buf adapted;
        struct str custom;
        bool tags_required, lost_tags;
};

static struct err *open_source(struct node *n, const struct bucket *from, struct str name, struct copying *ret)
{
        const struct flow_input how = { .stored = true, .at_owner = true, .at_once = true };
        *ret = (struct copying){ .adapted = BUF_INIT };
        arena_init(&ret->arena, 512, 0);
        struct err *e = flow_open_input(n, from, name, how, &ret->arena, &ret->src);
        if (e != NULL)
                arena_fini(&ret->arena);
        return e;
}

static void close_source(struct copying *c)
{
        flow_object_close(&c->src);
        buf_fini(&c->adapted);
        arena_fini(&c->arena);
}

/* Decides the metadata of the copy. */
static struct err *describe(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to,
                            struct str to_name, struct copying *c, struct flow_copy_loss *loss)
{
        bool encrypted = flow_is_encrypted(&c->src.meta);
        if (encrypted)
                TRY(adapt_encryption(n, from, from_name, to, &c->src, &c->adapted));
        c->custom = encrypted ? buf_str(&c->adapted) : c->src.meta.custom;
        /* An ACL was set for its own object. On a copy it would publish what nobody asked to publish. */
        if (from->bid != to->bid || !str_eq(from_name, to_name))
                TRY(without(&c->arena, S3_PAIR_ACL, &c->custom));
        if (from->bid != to->bid)
                TRY(fit(&c->arena, from, to, &c->custom, loss));
        TRY(flow_etag_of_copy(&c->arena, &c->custom));
        /* Tags that only a cloud has never fail a copy. */
        c->tags_required = loss == NULL && store_custom_get(c->custom, STR(S3_PAIR_TAGS)).n > 0;
        TRY(flow_resolve_tags(n, from, from_name, &c->arena, &c->custom, &c->lost_tags));
        if (loss != NULL)
                loss->tags = loss->unreadable = c->lost_tags;
        return NULL;
}

static struct err *copy(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to,
                        struct str to_name, struct obj_cond cond, uint64_t *ret_bytes, struct flow_copy_loss *loss)
{
        CAUSE_SCOPE(flow_cause_via(VIA_COPY));
        struct copying c;
        TRY(open_source(n, from, from_name, &c));
        struct err *e = describe(n, from, from_name, to, to_name, &c, loss);
        struct flow_put_options o = { .size = (int64_t)c.src.meta.size, .custom = c.custom, .cond = cond, .has_custom = true,
                                      .custom_replace = true };
        struct flow_source source = flow__source_of(&c.src);
        struct flow_origin origin;
        source.origin = flow_origin_of(from, from_name, &c.src, to, &origin);
        if (e == NULL)
                e = c.tags_required ? flow__write_anywhere(n, to, to_name, &o, &source, NULL)
                                    : write_what_fits(n, to, to_name, &o, &source, &c.arena, &c.lost_tags);
        if (loss != NULL)
                loss->tags = c.lost_tags;
        if (e == NULL && ret_bytes != NULL)
                *ret_bytes = flow_plain_size(&c.src.meta);
        close_source(&c);
        return e;
}

bool flow_page_add_copy(struct flow_page *p, const struct bucket *from, struct str from_name, struct str to_name,
                        struct flow_page_result *ret)
{
        struct node *n = flow__page_node(p);
        struct copying c;
        AUTO_ERR struct err *e = open_source(n, from, from_name, &c);
        if (e != NULL)
                return false;
        const struct flow_source source = flow__source_of(&c.src);
        bool added = flow__page_takes(p, c.src.meta.custom, source.size) &&
                     (e = describe(n, from, from_name, flow_page_bucket(p), to_name, &c, &ret->loss)) == NULL &&
                     flow__page_add(p, to_name, c.custom, &source, ret);
        ret->bytes = flow_plain_size(&c.src.meta);
        close_source(&c);
        return added;
}

struct err *flow_copy(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to,
                      struct str to_name, uint64_t *ret_bytes)
{
        return copy(n, from, from_name, to, to_name, (struct obj_cond){ .kind = COND_NONE }, ret_bytes, NULL);
}

struct err *flow_copy_if_absent(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to,
                                struct str to_name, uint64_t *ret_bytes)
{
        return copy(n, from, from_name, to, to_name, (struct obj_cond){ .kind = COND_ABSENT }, ret_bytes, NULL);
}

struct err *flow_copy_what_fits(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to,
                                struct str to_name, uint64_t *ret_bytes, struct flow_copy_loss *ret_loss)
{
        *ret_loss = (struct flow_copy_loss){ .tags = false };
        return copy(n, from, from_name, to, to_name, (struct obj_cond){ .kind = COND_NONE }, ret_bytes, ret_loss);
}

/* While versioning is suspended, a write replaces the version "null". */
static struct err *check_null_survives(struct node *n, const struct bucket *b, struct str name,
                                       uint64_t id, struct arena *a)
{
        struct obj_meta null_version;
        struct str key;
        char text[192];
        if (id == 0 || bucket_versions(&b->props) != VERSIONS_SUSPENDED)
                return NULL;
        struct err *e = flow_find_version(n, b, name, 0, a, &key, &null_version);
        if (e == NULL && !null_version.marker)
                return err_new(ERR_EXISTS,
                               "versioning of %s is suspended, so the restore would destroy the "
                               "version null of " STR_FMT
                               ": enable versioning first, or delete that version",
                               bck_text(&b->bck, text), STR_ARG(name));
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *flow_restore_version(struct node *n, const struct bucket *b, struct str name, uint64_t id)
{
        static const char *const dropped[] = { S3_PAIR_ACL, LOCK_RETENTION, LOCK_HOLD };
        CAUSE_SCOPE(flow_cause_via(VIA_COPY));
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf adapted = BUF_INIT;
        struct flow_object src;
        struct str key;
        arena_init(&a, 512, 0);
        TRY(flow_open_version(n, b, name, id, &a, &key, &src));
        bool encrypted = flow_is_encrypted(&src.meta);
        struct err *e = encrypted ? adapt_encryption(n, b, name, b, &src, &adapted) : NULL;
        struct flow_put_options o = { .size = (int64_t)src.meta.size, .custom = encrypted ? buf_str(&adapted) : src.meta.custom,
                                      .has_custom = true, .custom_replace = true };
        struct flow_source source = flow__source_of(&src);
        struct flow_origin origin;
        source.origin = flow_origin_of(b, key, &src, b, &origin);
        for (size_t i = 0; e == NULL && i < ARRAY_LEN(dropped); i++)
                e = without(&a, dropped[i], &o.custom);
        if (e == NULL)
                e = check_null_survives(n, b, name, id, &a);
        if (e == NULL)
                e = flow__write_anywhere(n, b, name, &o, &source, NULL);
        flow_object_close(&src);
        return e;
}

static struct err *read_file(void *fd, uint64_t offset, void *p, size_t n)
{
        struct err *e = file_pread_full(*(const int *)fd, p, n, (int64_t)offset);
        return err_code(e) == ERR_CORRUPT ? err_recode(e, ERR_PROMOTE_SOURCE, "the file was truncated while it was being read") : e;
}

static const struct flow_reader_ops file_ops = { .read = read_file };

/* The caller closes *ret_fd, also after an error. The source borrows it. */
static struct err *open_file(int dirfd, const char *path, int *ret_fd, struct flow_source *ret, struct flow_file_state *ret_state)
{
        struct stat st;
        TRY(file_open(dirfd, path, O_RDONLY | O_NONBLOCK, 0, ret_fd)); /* a pipe would wait for its writer */
        TRY(file_stat(*ret_fd, &st));
        if (!S_ISREG(st.st_mode))
                return err_new(ERR_PROMOTE_SOURCE, "%s is not a regular file", path);
        *ret = (struct flow_source){ .size = (uint64_t)st.st_size, .reader = { &file_ops, ret_fd } };
        *ret_state = (struct flow_file_state){ st.st_ino, ret->size, st.st_mtim };
        return NULL;
}

/* The ctime does not count, because removing another hard link changes it. */
bool flow_file_is_unchanged(const struct flow_file_state *then, const struct stat *now)
{
        return then->inode == now->st_ino && then->size == (uint64_t)now->st_size &&
               then->modified.tv_sec == now->st_mtim.tv_sec && then->modified.tv_nsec == now->st_mtim.tv_nsec;
}

bool flow_page_add_file(struct flow_page *p, struct str name, int dirfd, const char *path, struct flow_page_result *ret)
{
        AUTO_FD int fd = -1;
        struct flow_source source;
        AUTO_ERR struct err *e = open_file(dirfd, path, &fd, &source, &ret->file);
        return e == NULL && flow__page_add(p, name, STR_NONE, &source, ret);
}

struct err *flow_promote(struct node *n, const struct bucket *b, struct str name, int dirfd, const char *path,
                         bool overwrite, struct flow_file_state *ret)
{
        AUTO_FD int fd = -1;
        struct flow_source source;
        TRY(open_file(dirfd, path, &fd, &source, ret));
        struct flow_put_options o = { .size = (int64_t)source.size, .custom = STR(""), .has_custom = true, .custom_replace = true };
        if (!overwrite)
                o.cond.kind = COND_ABSENT;
        return flow__write_anywhere(n, b, name, &o, &source, NULL);
}

/* PRECONDITION: they differ. */
static struct err *check_same_bytes(const struct flow_source *a, const struct flow_source *b)
{
        constexpr size_t piece = 64 * 1024;
        if (a->size != b->size)
                return err_static(ERR_PRECONDITION);
        AUTO_FREE char *memory = malloc(2 * piece);
        if (memory == NULL)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < a->size; at += piece) {
                size_t size = (size_t)MIN(a->size - at, piece);
                TRY(flow__source_read(a, at, memory, size));
                TRY(flow__source_read(b, at, memory + piece, size));
                if (memcmp(memory, memory + piece, size) != 0)
                        return err_static(ERR_PRECONDITION);
        }
        return NULL;
}

struct err *flow_check_promoted(struct node *n, const struct bucket *b, struct str name, int dirfd, const char *path,
                                struct flow_file_state *ret)
{
        AUTO_FD int fd = -1;
        AUTO_ARENA struct arena a;
        struct flow_source file;
        struct flow_object object;
        arena_init(&a, 512, 0);
        TRY(open_file(dirfd, path, &fd, &file, ret));
        TRY(flow_open_input(n, b, name, (struct flow_input){ .latest = true, .at_once = true }, &a, &object));
        const struct flow_source stored = flow__source_of(&object);
        struct err *e = check_same_bytes(&file, &stored);
        flow_object_close(&object);
        return e;
}
