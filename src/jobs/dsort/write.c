/* jobs/dsort/write.c: writing output shards. The message for a target has, for each of its shards, the name and the members
 * in order, each with the target that holds its bytes.
 *
 * A shard is one put: it is there as a whole or not at all, and written again after a failure. The bytes of other targets
 * come as one stream from each, in the order in which they are needed, so that nothing is kept here. A stream is opened
 * when it is first needed, and anew where it was cut off: one that has to wait for the others may be. */
#include "jobs/dsort/dsort.h"

#include <stdio.h>

#include "flow/object/condition.h"
#include "jobs/core/attempt.h"
#include "jobs/core/walk.h"

#define PIECE (256u << 10)
#define STREAM_TRIES 3
#define ORIGIN CUSTOM_CONTENT "sort" /* of an output shard: "<job id> <hash of its member list>" */

/* ---- at the target that ordered them ---- */

static struct err *add_members(struct buf *b, const struct dsort_records *all, const struct dsort_shards *s,
                               const struct dsort_shard *shard)
{
        AUTO_BUF struct buf list = BUF_INIT;
        uint64_t n = 0;

        for (size_t i = shard->first; i < shard->first + shard->count; i++) {
                const struct dsort_record *r = &all->list[s->order[i]];

                buf_add_varint(&list, r->target);
                buf_add_varint(&list, r->n);
                buf_adds(&list, r->members);
                n += r->n;
        }
        TRY(buf_err(&list));
        buf_add_lstr(b, shard->name);
        buf_add_varint(b, shard->size);
        buf_add_varint(b, n);
        buf_add_lstr(b, buf_str(&list));
        return buf_err(b);
}

struct err *dsort__share_out(struct dsort *d, const struct snapshot *snap, const struct bucket *out,
                             const struct dsort_records *all, const struct dsort_shards *shards)
{
        for (size_t i = 0; i < shards->n; i++) {
                const struct cluster_node *owner = snapshot_owner_of(snap, snapshot_digest(out, shards->list[i].name));
                unsigned at = 0;

                while (owner && at < d->ntargets && strcmp(d->targets[at], owner->id) != 0)
                        at++;
                if (!owner || at == d->ntargets)
                        return err_new(ERR_CONFLICT, "dsort stopped because the set of targets has changed");
                TRY(add_members(&d->work[at], all, shards, &shards->list[i]));
        }
        return NULL;
}

/* ---- at those that write ---- */

/* One shard of the message. */
struct item {
        struct str name, members;
        uint64_t size;
        size_t n;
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
        struct item *items; /* by name */
        size_t n;
};

static struct err *read_wants(const struct writing *w, const struct item *item, struct want *list)
{
        struct str rest = item->members;
        size_t n = 0;

        while (rest.n > 0) {
                struct buf_reader r = buf_reader_of(rest);
                uint64_t target = buf_get_varint(&r), members = buf_get_varint(&r);

                rest = (struct str){ (const char *)r.p, (size_t)(r.end - r.p) };
                if (r.bad || target >= w->d->ntargets || members > item->n - n)
                        return err_new(ERR_CORRUPT, "dsort: the list of a shard's members");
                for (uint64_t i = 0; i < members; i++, n++) {
                        TRY(dsort_member_next(&rest, &list[n].m));
                        list[n].target = (unsigned)target;
                }
        }
        return n == item->n ? NULL : err_new(ERR_CORRUPT, "dsort: the list of a shard's members ends early");
}

/* What another target has of one shard. */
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

static struct err *write_members(const struct writing *w, const struct want *list, size_t n, struct stream *streams,
                                 struct flow_put *put)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *out = NULL;
        AUTO_FREE char *piece = malloc(PIECE);

        if (!piece)
                return err_static(ERR_NO_MEMORY);
        TRY(archive_writer_new(w->d->spec.out_format, to_put, put, &out));
        for (size_t i = 0; i < n; i++) {
                const struct dsort_member *m = &list[i].m;

                TRY(archive_writer_member(out, m->name, m->size, m->mode, m->mtime_s));
                TRY(copy_member(w, &list[i], &streams[list[i].target], piece, out));
        }
        return archive_writer_finish(out);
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

static struct err *put_shard(const struct writing *w, const struct item *item, const struct want *list,
                             struct stream *streams)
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
        for (size_t i = 0; i < item->n; i++)
                hash = hash_xxh64(list[i].m.name.p, list[i].m.name.n, hash + list[i].m.size);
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
        e = write_members(w, list, item->n, streams, put);
        if (e) {
                flow_put_abort(put);
                return e;
        }
        return flow_put_commit(put, &a, &meta, &noop);
}

static struct err *write_shard(const struct writing *w, const struct item *item)
{
        AUTO_FREE struct want *list = calloc(item->n + 1, sizeof(*list));
        AUTO_FREE struct stream *streams = calloc(w->d->ntargets, sizeof(*streams));
        struct err *e;

        if (!list || !streams)
                return err_static(ERR_NO_MEMORY);
        TRY(read_wants(w, item, list));
        e = make_streams(w, list, item->n, streams);
        if (!e)
                e = put_shard(w, item, list, streams);
        free_streams(w, streams);
        return e;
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

static struct err *read_items(struct str work, struct writing *w)
{
        struct buf_reader r = buf_reader_of(work);
        size_t cap = 0;

        while (r.p < r.end) {
                struct item one = { .name = buf_get_lstr(&r) };

                one.size = buf_get_varint(&r);
                one.n = buf_get_varint(&r);
                one.members = buf_get_lstr(&r);
                if (r.bad || one.name.n == 0 || one.n > one.members.n)
                        return err_new(ERR_CORRUPT, "dsort: the list of shards");
                if (w->n == cap) {
                        struct item *more = realloc(w->items, (cap = MAX(2 * cap, (size_t)64)) * sizeof(*more));

                        if (!more)
                                return err_static(ERR_NO_MEMORY);
                        w->items = more;
                }
                w->items[w->n++] = one;
        }
        if (w->n > 0)
                qsort(w->items, w->n, sizeof(*w->items), by_name);
        return NULL;
}

static struct err *write_all(struct writing *w, struct str work)
{
        struct job_walk walk = { .fn = visit, .arg = w, .workers = w->d->spec.write_workers };
        AUTO_FREE struct str *names = NULL;

        TRY(read_items(work, w));
        names = calloc(w->n + 1, sizeof(*names));
        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < w->n; i++)
                names[i] = w->items[i].name;
        atomic_store(&w->d->info->to_write, w->n);
        job__set_total(w->job, w->n, 0);
        return w->n > 0 ? job__crew_run(w->job, &walk, w->out, names, (unsigned)w->n) : NULL;
}

struct err *dsort__write_shards(struct job *j, struct dsort *d, struct str work)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        struct writing w = { .job = j, .d = d, .out = snapshot_bucket(snap, &d->spec.out) };
        struct err *e;

        if (!w.out && !d->spec.dry_run)
                return err_new(ERR_BUCKET_NOT_FOUND, "the output bucket was destroyed while the job was running");
        e = write_all(&w, work);
        free(w.items);
        return e;
}
