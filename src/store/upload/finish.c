/* store/upload/finish.c: the end of an upload or an append.
 *
 * It is opened under its lock, so no part can change. A put can adopt its files: then one batch creates the
 * record and removes the rows, and there is always either the upload or the object. Otherwise the caller
 * copies the data, and drops the upload afterwards. After an error the upload stays as it was. */
#include "store/cache.h"
#include "store/commit/commit.h"
#include "store/disks/calls.h"
#include "store/disks/trash.h"
#include "store/mirror/mirror.h"
#include "store/upload/upload.h"

struct unfinished_file {
        struct content_id id;
        bool listed; /* it is part of the data */
};
struct unfinished {
        struct upload_lock lock;
        struct mountpath *mp;   /* held */
        struct arena keys;      /* of the rows */
        struct buf rows, files; /* arrays of struct commit_row and struct unfinished_file */
        struct record record;   /* says where the data is */
        struct buf chunks;
        const unsigned *wanted; /* while it is being opened: the listed parts */
        unsigned nwanted;
        struct content *data;
        bool adopted;
};

static struct err *add_row(struct unfinished *u, struct str key)
{
        struct commit_row row = { .family = RECORDS_UPLOADS,
                                  .key = str_arena(&u->keys, key),
                                  .remove = true };
        buf_add(&u->rows, &row, sizeof(row));
        return row.key.p ? buf_err(&u->rows) : err_static(ERR_NO_MEMORY);
}

static struct err *add_file(struct unfinished *u, struct str row_key, struct unfinished_file file)
{
        buf_add(&u->files, &file, sizeof(file));
        TRY(buf_err(&u->files));
        return add_row(u, row_key);
}

static struct err *add_part(void *arg, unsigned part, struct str key, const struct part_row *row)
{
        struct unfinished *u = arg;
        struct record *r = &u->record;
        bool listed = r->nchunks < u->nwanted && u->wanted[r->nchunks] == part;
        if (listed) {
                r->nchunks++;
                r->size += row->size;
                r->max_chunk_size = MAX(r->max_chunk_size, row->size);
                record_chunk_add(&u->chunks, &(struct record_chunk){ row->id, row->size });
        }
        return add_file(u, key, (struct unfinished_file){ row->id, listed });
}

static struct err *find_upload(struct store *s, const struct obj_key *key, struct str id,
                               struct unfinished *u)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct upload_key k = { .bid = key->bid, .kind = UPLOAD_ROW };
        char raw[UPLOAD_KEY_MAX];
        struct upload_row row;

        if (upload_id_valid(id))
                upload_lock(s->uploads, key->bid, id, 0, false, &u->lock);
        TRY(upload_open(s, key, id, &b, &row, &u->mp));
        TRY(upload_each_part(u->mp, key->bid, id, add_part, u));
        TRY(buf_err(&u->chunks));
        if (u->record.nchunks < u->nwanted)
                return err_new(ERR_INVALID, "part %u was not uploaded",
                               u->wanted[u->record.nchunks]);
        u->record.where = RECORD_CHUNKS;
        u->record.chunks = buf_str(&u->chunks);
        memcpy(k.id, id.p, UPLOAD_ID);
        return add_row(u, upload_row_key(&k, raw));
}

/* Moves the appended file from work/ to content/, unless an earlier flush has done so (append.c). */
static struct err *find_append(struct store *s, const struct obj_key *key, struct str id,
                               struct unfinished *u)
{
        AUTO_BUF struct buf b = BUF_INIT, self = BUF_INIT;
        struct append_row row;
        struct str row_key;

        if (upload_id_valid(id) && !upload_trylock(s->uploads, key->bid, id, 0, false, &u->lock))
                return err_new(ERR_BUSY, "append \"" STR_FMT "\" is in use by another request",
                               STR_ARG(id));
        TRY(append_find(s, key, id, &b, &row, &row_key, &u->mp));
        u->record = (struct record){ .where = RECORD_FILE, .id = row.id, .size = row.size };
        TRY(add_file(u, row_key, (struct unfinished_file){ row.id, true }));
        part_self_encode(key, id, 1, &self);
        TRY(buf_err(&self));
        struct err *e = disk_finish_append(u->mp, row.id, row.size, buf_str(&self));
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        struct content_file *f = NULL;
        e = content_file_open(u->mp->contents, row.id, row.size, &f);
        content_file_close(f);
        return err_code(e) == ERR_NOT_FOUND ? err_recode(e, ERR_CORRUPT, "appended data is missing")
                                            : e;
}

typedef struct err *find_fn(struct store *s, const struct obj_key *key, struct str id,
                            struct unfinished *u);

static struct err *open_unfinished(struct store *s, const struct obj_key *key, struct str id,
                                   find_fn *find, const unsigned *parts, unsigned n,
                                   struct unfinished **ret)
{
        struct unfinished *u = malloc(sizeof(*u));
        if (!u)
                return err_static(ERR_NO_MEMORY);
        *u = (struct unfinished){ .wanted = parts, .nwanted = n };
        arena_init(&u->keys, 0, 0);
        struct err *e = find(s, key, id, u);
        if (!e && (u->record.where == RECORD_FILE || n > 0))
                e = content__new(s, u->mp, key, obj_key_digest(key), &u->record, NULL, &u->data);
        if (e)
                return err_first(e, store_unfinished_close(u, false));
        *ret = u;
        return NULL;
}

struct err *store_upload_open(struct store *s, const struct obj_key *key, struct str id,
                              const unsigned *parts, unsigned n, struct unfinished **ret)
{
        return n > 0 ? open_unfinished(s, key, id, find_upload, parts, n, ret)
                     : err_new(ERR_INVALID, "no parts are listed");
}

struct err *store_append_open(struct store *s, const struct obj_key *key, struct str id,
                              struct unfinished **ret)
{
        return open_unfinished(s, key, id, find_append, NULL, 0, ret);
}

struct err *store_upload_abort(struct store *s, const struct obj_key *key, struct str id)
{
        struct unfinished *u = NULL;
        TRY(open_unfinished(s, key, id, find_upload, NULL, 0, &u));
        return store_unfinished_close(u, true);
}

struct content *store_unfinished_data(const struct unfinished *u)
{
        return u->data;
}

struct err *store_put_adopt(struct unfinished *u, struct put **ret)
{
        struct store *s = u->data->store;
        uint64_t limit = chunk_policy_of(s, &u->data->key, (int64_t)u->record.size).limit;
        if (limit > 0 &&
            u->record.size >= limit) /* the copy has the chunks that the bucket asks for */
                return err_static(ERR_UNSUPPORTED);
        AUTO_SET struct mp_set *set = store__set_enter(s);

        if (store__set_choose(set, u->data->digest) != u->mp ||
            (u->record.where == RECORD_FILE && u->record.size <= s->o.small_max))
                return err_static(ERR_UNSUPPORTED);
        TRY(store__put_new(s, PUT_ADOPTION, SPACE_FOR_CLIENT, &u->data->key, u->mp, -1, 0, ret));
        (*ret)->ext = u;
        (*ret)->size = u->record.size;
        return NULL;
}

struct err *upload_commit_adoption(struct put *p, const struct put_attrs *a, struct put_result *ret)
{
        struct unfinished *u = p->ext;
        struct commit_op op = { .rows = (struct commit_row *)u->rows.p,
                                .nrows = (unsigned)(u->rows.n / sizeof(*op.rows)) };

        struct err *e = store__commit_files(p, a, &u->record, &op);
        u->adopted = !e && op.happened;
        TRY(e);
        *ret = op.result;
        return NULL;
}

struct err *store_unfinished_close(struct unfinished *u, bool drop)
{
        if (!u)
                return NULL;
        const struct unfinished_file *files = (const struct unfinished_file *)u->files.p;
        struct err *e = NULL;

        if (u->data)
                content_unref(u->data);
        if (drop && !u->adopted)
                e = store__commit_rows(u->mp, (struct commit_row *)u->rows.p,
                                       (unsigned)(u->rows.n / sizeof(struct commit_row)), false);
        bool gone = u->adopted || (drop && !e);
        for (size_t i = 0; gone && i < u->files.n / sizeof(*files); i++)
                if (!u->adopted || !files[i].listed)
                        store__discard(u->mp, files[i].id);
        if (u->record.where == RECORD_FILE) {
                if (gone) /* cleanup finds what stays */
                        err_free(disk_work_remove(u->mp, u->record.id));
                content_settled(u->mp->contents, u->record.id);
        }
        if (u->mp)
                mountpath_leave(u->mp);
        upload_unlock(&u->lock);
        arena_fini(&u->keys);
        buf_fini(&u->rows);
        buf_fini(&u->files);
        buf_fini(&u->chunks);
        free(u);
        return e;
}
