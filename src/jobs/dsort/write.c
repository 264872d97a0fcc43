/* jobs/dsort/write.c: writing output shards. The message for a target has, for each of its shards, the name and the members
 * in order, each with the target that holds its bytes.
 *
 * A shard is one put: it is there as a whole or not at all, and written again after a failure. The bytes of other targets
 * come as one stream from each, in the order in which they are needed, so that nothing is kept here. A stream is opened
 * when it is first needed, and anew where it was cut off: one that has to wait for the others may be.
 * The shards, and the members of each, are read from the message in batches. */
#include "jobs/dsort/dsort.h"

#include <stdio.h>

#include "flow/object/condition.h"
#include "jobs/core/attempt.h"
#include "jobs/core/walk.h"

#define PIECE (256u << 10)
#define STREAM_TRIES 3
#define SHARDS_AT_ONCE 1024u
#define MEMBERS_AT_ONCE 4096u
#define LIST_AT_ONCE (3 * DSORT_PAGE) /* bytes of encoded members */
#define GROUP_HEAD_MAX 20u            /* bytes of a target's number and of a number of members */
#define ORIGIN CUSTOM_CONTENT "sort" /* of an output shard: "<job id> <hash of its member list>" */

/* One shard of the message. */
struct item {
        struct str name;
        uint64_t size, n;
        uint64_t list_at, list_size; /* the range of the shard's members in the message */
};
/* One member that is to be written. */
struct want {
        struct dsort_member m;
        unsigned target;
};
struct writing {
        struct job *job;
        struct dsort *d;
        const struct bucket *out;
        struct dsort_cursor *work;
        struct item *items; /* the current batch, by name */
        size_t n;
};
/* Reads the list of one shard. */
struct members {
        struct dsort_cursor cursor;
        uint64_t left;     /* members of the shard */
        uint64_t in_group; /* members that are left of those which `target` has in a row */
        unsigned target;
        struct want *batch; /* the names are in the cursor's window */
        size_t n;
};

static struct err *members_init(struct members *m, const struct writing *w, const struct item *item)
{
        *m = (struct members){ .cursor = dsort_cursor_range(w->work, item->list_at, item->list_size), .left = item->n };
        m->batch = calloc((size_t)MIN(item->n, (uint64_t)MEMBERS_AT_ONCE) + 1, sizeof(*m->batch));
        return m->batch ? NULL : err_static(ERR_NO_MEMORY);
}

static void members_fini(struct members *m)
{
        dsort_cursor_fini(&m->cursor);
        free(m->batch);
}

static struct err *read_want(const struct writing *w, struct members *m, struct str *rest)
{
        if (m->in_group == 0) {
                struct buf_reader r = buf_reader_of(*rest);
                uint64_t target = buf_get_varint(&r);

                m->in_group = buf_get_varint(&r);
                if (r.bad || target >= w->d->ntargets || m->in_group == 0 || m->in_group > m->left)
                        return err_new(ERR_CORRUPT, "dsort: the list of a shard's members");
                m->target = (unsigned)target;
                *rest = (struct str){ (const char *)r.p, (size_t)(r.end - r.p) };
        }
        TRY(dsort_member_next(rest, &m->batch[m->n].m));
        m->batch[m->n++].target = m->target;
        m->in_group--;
        m->left--;
        return NULL;
}

/* Reads the next batch, which has at least one member. */
static struct err *members_next(const struct writing *w, struct members *m)
{
        struct str bytes;

        TRY(dsort_check_job(w->job));
        TRY(dsort_cursor_peek(&m->cursor, LIST_AT_ONCE, &bytes));
        struct str rest = bytes;
        bool is_last = bytes.n == dsort_cursor_left(&m->cursor);
        m->n = 0;
        while (m->left > 0 && m->n < MEMBERS_AT_ONCE && (is_last || rest.n >= GROUP_HEAD_MAX + DSORT_MEMBER_MAX))
                TRY(read_want(w, m, &rest));
        dsort_cursor_skip(&m->cursor, bytes.n - rest.n);
        if (m->left == 0 && dsort_cursor_left(&m->cursor) > 0)
                return err_new(ERR_CORRUPT, "dsort: the list of a shard's members is too long");
        return NULL;
}

/* The pieces of one batch of members that another target has. */
struct stream {
        struct dsort_piece *left; /* the first is what is read next */
        size_t n, cap;
        struct dsort_piece *all;
        struct http_reply *reply; /* null: not open */
};

static struct err *make_streams(const struct writing *w, const struct want *list, size_t n, struct stream *streams)
{
        for (size_t i = 0; i < n; i++)
                streams[list[i].target].cap++;
        for (unsigned t = 0; t < w->d->ntargets; t++) {
                if (t == w->d->self || streams[t].cap == 0)
                        continue;
                streams[t].left = streams[t].all = calloc(streams[t].cap, sizeof(struct dsort_piece));
                if (!streams[t].all)
                        return err_static(ERR_NO_MEMORY);
        }
        for (size_t i = 0; i < n; i++) {
                struct stream *s = &streams[list[i].target];

                if (s->all && list[i].m.size > 0)
                        s->all[s->n++] = (struct dsort_piece){ list[i].m.offset, list[i].m.size, list[i].m.source };
        }
        return NULL;
}

static void free_streams(const struct writing *w, struct stream *streams)
{
        for (unsigned t = 0; t < w->d->ntargets; t++) {
                http_reply_close(streams[t].reply);
                free(streams[t].all);
                streams[t] = (struct stream){ .reply = NULL };
        }
}

/* The next bytes of a stream, at most `n` and at most what is left of its piece. */
static struct err *read_stream(const struct writing *w, unsigned target, struct stream *s, void *p, size_t n,
                               size_t *ret_n)
{
        struct err *e = NULL;

        ASSERT(s->n > 0);
        for (unsigned i = 0; i < STREAM_TRIES; i++) {
                err_free(e);
                if (!s->reply)
                        TRY(dsort__ask_pieces(w->d, target, s->left, s->n, &s->reply));
                *ret_n = 0;
                e = http_reply_read(s->reply, p, (size_t)MIN(s->left->size, (uint64_t)n), ret_n);
                if (!e && *ret_n > 0)
                        break;
                http_reply_close(s->reply);
                s->reply = NULL;
        }
        TRY(e);
        if (*ret_n == 0)
                return err_new(ERR_UNAVAILABLE, "dsort: a stream of members was cut off");
        s->left->offset += *ret_n;
        s->left->size -= *ret_n;
        if (s->left->size == 0) {
                s->left++;
                s->n--;
        }
        return NULL;
}

static struct err *copy_member(const struct writing *w, const struct want *m, struct stream *s, char *piece,
                               struct archive_writer *out)
{
        size_t n;

        for (uint64_t at = 0; at < m->m.size; at += n) {
                n = (size_t)MIN(m->m.size - at, (uint64_t)PIECE);
                if (m->target == w->d->self)
                        TRY(dsort__read_bytes(w->d, m->m.source, m->m.offset + at, piece, n));
                else
                        TRY(read_stream(w, m->target, s, piece, n, &n));
                TRY(archive_writer_write(out, piece, n));
        }
        return NULL;
}

static struct err *to_put(void *arg, const void *p, size_t n)
{
        return flow_put_write(arg, p, n);
}

static struct err *copy_members(const struct writing *w, const struct members *batch, struct stream *streams, char *piece,
                                struct archive_writer *out)
{
        TRY(make_streams(w, batch->batch, batch->n, streams));
        for (size_t i = 0; i < batch->n; i++) {
                const struct want *want = &batch->batch[i];

                TRY(archive_writer_member(out, want->m.name, want->m.size, want->m.mode, want->m.mtime_s));
                TRY(copy_member(w, want, &streams[want->target], piece, out));
        }
        return NULL;
}

static struct err *write_members(const struct writing *w, const struct item *item, struct flow_put *put)
{
        __attribute__((cleanup(members_fini))) struct members m = { .batch = NULL };
        AUTO_ARCHIVE_WRITER struct archive_writer *out = NULL;
        AUTO_FREE struct stream *streams = calloc(w->d->ntargets, sizeof(*streams));
        AUTO_FREE char *piece = malloc(PIECE);

        if (!streams || !piece)
                return err_static(ERR_NO_MEMORY);
        TRY(members_init(&m, w, item));
        TRY(archive_writer_new(w->d->spec.out_format, to_put, put, &out));
        while (m.left > 0) {
                TRY(members_next(w, &m));
                struct err *e = copy_members(w, &m, streams, piece, out);
                free_streams(w, streams);
                TRY(e);
        }
        return archive_writer_finish(out);
}

static struct err *hash_members(const struct writing *w, const struct item *item, uint64_t *ret)
{
        __attribute__((cleanup(members_fini))) struct members m = { .batch = NULL };

        TRY(members_init(&m, w, item));
        for (*ret = 0; m.left > 0;) {
                TRY(members_next(w, &m));
                for (size_t i = 0; i < m.n; i++)
                        *ret = hash_xxh64(m.batch[i].m.name.p, m.batch[i].m.name.n, *ret + m.batch[i].m.size);
        }
        return NULL;
}

/* A shard of an earlier attempt stays, so it must have the members that this attempt would give it. */
static struct err *check_unwritten(const struct writing *w, struct str name, struct str origin, struct arena *a)
{
        struct err *e = job__check_unwritten(w->job, w->out, name, NULL);
        struct obj_meta m;

        if (!job__was_done(e))
                return e;
        err_free(e);
        TRY(flow_head(job_node(w->job), w->out, name, a, &m));
        struct str found = store_custom_get(m.custom, STR(ORIGIN));
        if (str_starts(found, str_of(w->d->id)) && !str_eq(found, origin))
                return err_new(ERR_INVALID, "dsort cannot start over, because its input has changed");
        return err_static(ERR_PRECONDITION);
}

static struct err *write_shard(const struct writing *w, const struct item *item)
{
        struct flow_put_options o = { .size = -1 };
        AUTO_ARENA struct arena a;
        struct flow_put *put;
        struct obj_meta meta;
        struct err *e;
        bool noop;
        AUTO_BUF struct buf custom = BUF_INIT;
        uint64_t hash = 0;
        char origin[64];

        arena_init(&a, 512, 0);
        TRY(hash_members(w, item, &hash));
        snprintf(origin, sizeof(origin), "%s %016lx", w->d->id, (unsigned long)hash);
        TRY(check_unwritten(w, item->name, str_of(origin), &a));
        if (flow_is_authoritative(w->out)) {
                buf_add_lstr(&custom, STR(ORIGIN));
                buf_add_lstr(&custom, str_of(origin));
                TRY(buf_err(&custom));
                o.custom = buf_str(&custom);
                o.has_custom = true;
        } else if (job__repeats()) { /* a cloud does not store the origin, so the data must be equal */
                o.cond.kind = COND_NOT_CKSUM;
        }
        TRY(flow_put_begin(job_node(w->job), w->out, item->name, &o, &put));
        e = write_members(w, item, put);
        if (e) {
                flow_put_abort(put);
                return e;
        }
        return flow_put_commit(put, &a, &meta, &noop);
}

static int by_name(const void *a, const void *b)
{
        const struct item *x = a, *y = b;
        size_t n = MIN(x->name.n, y->name.n);
        int order = memcmp(x->name.p, y->name.p, n);

        return order ? order : x->name.n < y->name.n ? -1 : x->name.n > y->name.n;
}

static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        const struct writing *w = arg;
        struct item key = { .name = name };
        const struct item *item = bsearch(&key, w->items, w->n, sizeof(*w->items), by_name);

        (void)b;
        ASSERT(item != NULL); /* names are those of the items */
        struct err *e = w->d->spec.dry_run ? NULL : write_shard(w, item);
        bool kept = job__was_done(e);
        if (job__is_in_doubt(e)) /* the output is of no use without this shard */
                return err_recode(e, ERR_INVALID, "dsort cannot start over");
        if (!kept)
                TRY_WRAP(e, "shard " STR_FMT, STR_ARG(name));
        err_free(e);
        atomic_fetch_add(&w->d->info->written, 1);
        if (w->d->spec.dry_run || kept)
                job_progress(j, 1, item->size);
        else
                job__stored(j, w->out->bid, item->size);
        return NULL;
}

/* Reads the head of the next shard, and skips its members. The name is in the cursor's window. */
static struct err *next_item(struct dsort_cursor *work, struct item *ret)
{
        struct str head;

        TRY(dsort_cursor_peek(work, OBJECT_KEY_MAX + 64, &head));
        struct buf_reader r = buf_reader_of(head);
        ret->name = buf_get_lstr(&r);
        ret->size = buf_get_varint(&r);
        ret->n = buf_get_varint(&r);
        ret->list_size = buf_get_varint(&r);
        dsort_cursor_skip_read(work, &r);
        ret->list_at = work->at;
        if (r.bad || ret->name.n == 0 || ret->n > ret->list_size || ret->list_size > dsort_cursor_left(work))
                return err_new(ERR_CORRUPT, "dsort: the list of shards");
        dsort_cursor_skip(work, ret->list_size);
        return NULL;
}

static struct err *count_items(const struct writing *w)
{
        AUTO_DSORT_CURSOR struct dsort_cursor all = dsort_cursor_range(w->work, w->work->at, dsort_cursor_left(w->work));
        uint64_t n = 0;

        for (struct item item; dsort_cursor_left(&all) > 0; n++)
                TRY(next_item(&all, &item));
        atomic_store(&w->d->info->to_write, n);
        job__set_total(w->job, n, 0);
        return NULL;
}

static struct err *write_batch(struct writing *w, struct str *names)
{
        struct job_walk walk = { .fn = visit, .arg = w, .workers = w->d->spec.write_workers };
        AUTO_ARENA struct arena a;

        arena_init(&a, 16 << 10, 0);
        for (w->n = 0; w->n < SHARDS_AT_ONCE && dsort_cursor_left(w->work) > 0; w->n++) {
                struct item *item = &w->items[w->n];

                TRY(next_item(w->work, item));
                item->name = str_arena(&a, item->name);
                if (!item->name.p)
                        return err_static(ERR_NO_MEMORY);
        }
        qsort(w->items, w->n, sizeof(*w->items), by_name);
        for (size_t i = 0; i < w->n; i++)
                names[i] = w->items[i].name;
        return job__crew_run(w->job, &walk, w->out, names, (unsigned)w->n);
}

struct err *dsort__write_shards(struct job *j, struct dsort *d, struct dsort_cursor *work)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        AUTO_FREE struct item *items = calloc(SHARDS_AT_ONCE, sizeof(*items));
        AUTO_FREE struct str *names = calloc(SHARDS_AT_ONCE, sizeof(*names));
        struct writing w = { .job = j, .d = d, .out = snapshot_bucket(snap, &d->spec.out), .work = work, .items = items };

        if (!items || !names)
                return err_static(ERR_NO_MEMORY);
        if (!w.out && !d->spec.dry_run)
                return err_new(ERR_BUCKET_NOT_FOUND, "the output bucket was destroyed while the job was running");
        TRY(count_items(&w));
        while (dsort_cursor_left(work) > 0)
                TRY(write_batch(&w, names));
        return NULL;
}
