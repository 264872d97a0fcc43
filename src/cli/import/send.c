/* cli/import/send.c: see send.h.
 *
 * Data that does not match its ETag is read again. If the second read gives the same bytes, they are what the source has,
 * and are imported with a note. The cluster commits a large version only when its tail arrives, which follows that check. */
#include "cli/import/send.h"

#include "cli/import/fetch.h"
#include "meta/imported.h"
#include "meta/version.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "s3/transfer.h"

#define SMALL_MAX ((uint64_t)1 << 20)
#define BODY_FULL ((size_t)4 << 20)
#define TRIES 7u /* about 20 seconds */
#define FIRST_PAUSE_NS (300 * NS_PER_MS)

void import_sender_fini(struct import_sender *s)
{
        buf_fini(&s->body);
        buf_fini(&s->names);
}

void import_give_up(struct import_bucket *b, struct import_version *v, struct err *e)
{
        bool moving = e->code == ERR_NOT_FOUND || e->code == ERR_PRECONDITION;
        v->given_up = true;
        if (moving && !b->import->final) {
                atomic_fetch_add(&b->counts[IMPORT_MOVING], 1);
                err_free(e);
                return;
        }
        import_report_version(b, v->name, v->id, moving ? err_wrap(e, "it has changed since it was listed, so a client may still be writing") : e);
}

/* ---- requests ---- */

static bool collect(void *arg, const void *p, size_t n)
{
        struct buf *b = arg;
        buf_add(b, p, n);
        return !b->bad;
}

static struct err *post(struct import_bucket *b, const struct orlop_source *body, struct buf *ret)
{
        struct orlop_error error;
        char path[ORLOP_BUCKET_MAX + 16];
        snprintf(path, sizeof(path), "/v1/versions/%s", b->to.name);
        const struct orlop_call call = { .method = "PUT", .path = path, .query = "provider=ais" };
        buf_clear(ret);
        return import_error(orlop_call_stream(b->import->cli->h, &call, body, collect, ret, &error), &error);
}

static struct err *next_result(struct buf_reader *r)
{
        struct s3_transfer_result result;
        if (!s3_transfer_result_next(r, &result))
                return err_new(ERR_MALFORMED, "the cluster's response is incomplete");
        if (result.code == ERR_NONE)
                return NULL;
        return err_new(err_code_retry(result.code) ? ERR_UNAVAILABLE : ERR_INVALID, "the cluster refuses it: " STR_FMT, STR_ARG(result.text));
}

static bool is_stopped(void *import)
{
        return import_stopped(import);
}

static struct backoff retries(struct import *m)
{
        return (struct backoff){ .first_ns = FIRST_PAUSE_NS, .max_ns = 10 * NS_PER_SEC, .attempts = TRIES, .cancelled = is_stopped, .arg = m };
}

static void count(struct import_bucket *b, const struct import_entry *entry)
{
        atomic_store(&b->import->failures_in_a_row, 0);
        if (entry->counts_as != IMPORT_COUNT_KINDS)
                atomic_fetch_add(&b->counts[entry->counts_as], 1);
        if (entry->counts_as == IMPORT_COPIED)
                atomic_fetch_add(&b->counts[IMPORT_BYTES], entry->version->size);
        if (entry->unproven)
                atomic_fetch_add(&b->counts[IMPORT_NO_MD5], 1);
}

static bool has_passing_failure(struct str response, unsigned n)
{
        struct buf_reader r = buf_reader_of(response);
        bool any = false;
        for (unsigned i = 0; i < n; i++) {
                AUTO_ERR struct err *e = next_result(&r);
                any = any || err_code(e) == ERR_UNAVAILABLE;
        }
        return any;
}

/* Entries can be repeated without harm, so the whole request is. */
static struct err *post_gathered(struct import_sender *s, struct buf *response)
{
        TRY(err_first(buf_err(&s->body), buf_err(&s->names)));
        for (struct backoff retry = retries(s->bucket->import);;) {
                struct orlop_memory memory = { s->body.p, s->body.n, 0 };
                const struct orlop_source body = orlop_source_memory(&memory);
                struct err *e = post(s->bucket, &body, response);
                bool passing = e != NULL ? e->code == ERR_UNAVAILABLE : has_passing_failure(buf_str(response), s->n);
                if (!passing || !backoff_wait(&retry))
                        return e;
                err_free(e);
        }
}

void import_send_flush(struct import_sender *s)
{
        AUTO_BUF struct buf response = BUF_INIT;
        struct import_bucket *b = s->bucket;
        if (s->n == 0)
                return;
        struct err *e = post_gathered(s, &response);
        struct buf_reader results = buf_reader_of(buf_str(&response)), names = buf_reader_of(buf_str(&s->names));
        for (unsigned i = 0; e == NULL && i < s->n; i++) {
                struct str name = buf_get_lstr(&names), id = buf_get_lstr(&names);
                struct err *refused = next_result(&results);
                if (refused == NULL)
                        count(b, &s->entries[i]);
                else if (s->entries[i].version != NULL)
                        import_give_up(b, s->entries[i].version, refused);
                else
                        import_report_version(b, name, id, err_wrap(refused, "it is gone at the source, and cannot be deleted here"));
        }
        if (e != NULL)
                import_fail(b->import, err_wrap(e, "write to ais://%s", b->to.name));
        s->n = 0;
        buf_clear(&s->body);
        buf_clear(&s->names);
}

/* After the entry has been added to the body. */
static void gathered(struct import_sender *s, const struct import_version *v, struct import_entry entry)
{
        buf_add_lstr(&s->names, v->name);
        buf_add_lstr(&s->names, v->id);
        s->entries[s->n++] = entry;
        if (s->n == IMPORT_SEND_MAX || s->body.n >= BODY_FULL)
                import_send_flush(s);
}

static struct s3_transfer transfer_of(enum s3_transfer_op op, const struct import_version *v, struct str pairs)
{
        return (struct s3_transfer){ .op = op, .has_id = v->has_id, .marker = v->marker, .born = v->born, .mtime_ns = MAX(v->mtime_ns, 0),
                                     .size = op == TRANSFER_WRITE ? v->size : 0, .name = v->name, .pairs = pairs };
}

void import_send_labels(struct import_sender *s, struct import_version *v)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        buf_adds(&pairs, v->twin->pairs);
        import_labels_pack(&v->labels, &pairs);
        const struct s3_transfer t = transfer_of(TRANSFER_PAIRS, v, buf_str(&pairs));
        s->body.bad = s->body.bad || pairs.bad;
        s3_transfer_add(&s->body, &t, STR_NONE, 0);
        gathered(s, v, (struct import_entry){ .counts_as = IMPORT_UPDATED, .version = v });
}

void import_send_delete(struct import_sender *s, const struct import_version *have, bool counted)
{
        const struct s3_transfer t = transfer_of(TRANSFER_DROP, have, STR_NONE);
        s3_transfer_add(&s->body, &t, STR_NONE, 0);
        gathered(s, have, (struct import_entry){ .counts_as = counted ? IMPORT_DELETED : IMPORT_COUNT_KINDS });
}

/* ---- one version ---- */

struct copy {
        struct import_sender *sender;
        struct import_version *version;
        struct import_fetch fetch;
        enum import_proof proof;
        unsigned mismatches;
        uint32_t mismatch_crc32c;
        /* While a large version is sent: */
        struct buf frame; /* the head, and later the tail */
        size_t frame_at;
        bool tail;
        struct err *failure; /* of the source */
};

static struct err *add_head(struct copy *c, struct buf *b)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        const struct import_version *v = c->version;
        struct str origin = imported_pair(c->sender->arena, v->born, v->id, str_of(c->sender->bucket->source));
        if (origin.p == NULL)
                return err_static(ERR_NO_MEMORY);
        buf_adds(&pairs, buf_str(&c->fetch.pairs));
        buf_add_lstr(&pairs, STR(IMPORTED_PAIR));
        buf_add_lstr(&pairs, origin);
        import_labels_pack(&v->labels, &pairs);
        const struct s3_transfer t = transfer_of(TRANSFER_WRITE, v, buf_str(&pairs));
        s3_transfer_head(b, &t);
        return err_first(buf_err(&pairs), buf_err(b));
}

/* BAD_CHECKSUM: read it again. */
static struct err *add_tail(struct copy *c, struct buf *b)
{
        c->proof = c->version->marker ? IMPORT_PROVEN : import_fetch_proof(&c->fetch);
        if (c->proof == IMPORT_MISMATCH && (c->mismatches++ == 0 || c->mismatch_crc32c != c->fetch.crc32c)) {
                c->mismatch_crc32c = c->fetch.crc32c;
                return err_new(ERR_BAD_CHECKSUM, "its data does not match its ETag, and differs from read to read");
        }
        s3_transfer_tail(b, c->fetch.crc32c, 0);
        return buf_err(b);
}

static struct err *read_some(struct copy *c, void *p, size_t n, size_t *ret_n)
{
        TRY(import_fetch_read(&c->fetch, p, n, ret_n));
        atomic_fetch_add(&c->sender->bucket->work.progress.bytes, *ret_n);
        return NULL;
}

static struct err *add_small(struct copy *c, struct buf *body)
{
        TRY(add_head(c, body));
        for (size_t left = (size_t)c->version->size, n = 0; left > 0; left -= n) {
                char *p = buf_reserve(body, left);
                if (p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(read_some(c, p, left, &n));
                body->n += n;
        }
        return add_tail(c, body);
}

static bool read_large(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct copy *c = arg;
        if (c->frame_at == c->frame.n && c->fetch.at < c->version->size) {
                c->failure = read_some(c, p, n, ret_n);
                return c->failure == NULL;
        }
        if (c->frame_at == c->frame.n && !c->tail) {
                c->tail = true;
                c->failure = add_tail(c, &c->frame);
        }
        *ret_n = MIN(n, c->frame.n - c->frame_at);
        memcpy(p, c->frame.p + c->frame_at, *ret_n);
        c->frame_at += *ret_n;
        return c->failure == NULL;
}

static struct err *send_large(struct copy *c)
{
        AUTO_BUF struct buf response = BUF_INIT;
        buf_clear(&c->frame);
        c->frame_at = 0;
        c->tail = false;
        TRY(add_head(c, &c->frame));
        const struct orlop_source body = { (int64_t)(c->frame.n + c->version->size + S3_TRANSFER_TAIL), read_large, NULL, c };
        struct err *e = post(c->sender->bucket, &body, &response);
        if (c->failure != NULL) {
                err_free(e);
                e = c->failure;
                c->failure = NULL;
                return e;
        }
        if (e != NULL)
                return e->code == ERR_NOT_FOUND ? err_recode(e, ERR_INVALID, "the cluster refuses it") : e;
        struct buf_reader r = buf_reader_of(buf_str(&response));
        return next_result(&r);
}

static struct err *try_copy(struct copy *c, bool small, bool *ret_again)
{
        struct import_sender *s = c->sender;
        size_t start = s->body.n;
        *ret_again = false;
        if (!c->version->marker)
                TRY(import_fetch_open(&c->fetch, s->bucket, c->version, s->arena)); /* it has retried already */
        struct err *e = small ? add_small(c, &s->body) : send_large(c);
        if (e == NULL)
                return NULL;
        s->body.n = start;
        atomic_fetch_sub(&s->bucket->work.progress.bytes, c->fetch.at);
        *ret_again = e->code == ERR_UNAVAILABLE || (e->code == ERR_BAD_CHECKSUM && c->mismatches < 3);
        return e;
}

static void note_oddities(const struct copy *c)
{
        const struct import_version *v = c->version;
        struct import_bucket *b = c->sender->bucket;
        uint64_t own;
        bool lost_id = v->has_id && version_id_parse(v->id, &own) && own != v->born;
        if (c->proof != IMPORT_MISMATCH && !lost_id)
                return;
        struct str subject = str_printf(c->sender->arena, "%s/%s", b->from, v->name.p), id = b->versioned ? v->id : STR_NONE;
        if (c->proof == IMPORT_MISMATCH)
                import_report(b->import, IMPORT_NOTE, subject, id, "its data does not match its ETag at the source; it was copied as the source serves it");
        if (lost_id)
                import_report(b->import, IMPORT_NOT_CARRIED, subject, id, "the version has the new ID %016llx, because its old ID has the form of Orlop's own",
                              (unsigned long long)v->born);
}

void import_send_copy(struct import_sender *s, struct import_version *v)
{
        struct copy c = { .sender = s, .version = v };
        bool small = v->size <= SMALL_MAX, again;
        struct err *e;
        if (!small) /* older versions of the name go first */
                import_send_flush(s);
        for (struct backoff retry = retries(s->bucket->import);; err_free(e)) {
                e = try_copy(&c, small, &again);
                import_fetch_close(&c.fetch);
                if (!again || (e->code != ERR_BAD_CHECKSUM && !backoff_wait(&retry)))
                        break;
        }
        buf_fini(&c.frame);
        if (e != NULL) {
                import_give_up(s->bucket, v, e);
                return;
        }
        note_oddities(&c);
        const struct import_entry entry = { .counts_as = IMPORT_COPIED, .version = v, .unproven = c.proof == IMPORT_UNPROVEN };
        if (small)
                gathered(s, v, entry);
        else
                count(s->bucket, &entry);
}
