/* client/batch_answer.c: the answer to a get-batch request, into memory and taken apart.
 *
 * Members are the items, one for one, by name and checksum: anything else would mix them up. Each
 * is compared as soon as it is here, while it is in the processor's cache and the next ones are on
 * their way. */
#include <endian.h>

#include "archive/archive.h"
#include "base/hash.h"
#include "base/xxh_lanes.h"
#include "client/priv.h"

#define READ_SIZE ((size_t)1 << 20)

/* ---- bytes ---- */

struct answer {
        struct http_reply *reply;
        struct buf *to;
        bool plans; /* it may omit items */
        struct client_allowance *allowance;
        size_t allowed; /* the bytes that this response has taken from the allowance */
};

bool client__allowance_take(struct client_allowance *a, size_t bytes)
{
        size_t wanted = a ? atomic_fetch_add(&a->wanted, bytes) + bytes : 0;
        if (!a || wanted <= a->most)
                return true;
        a->exceeded = wanted;
        return false;
}

static struct err *allow(struct answer *x, size_t bytes)
{
        x->allowed += bytes;
        return client__allowance_take(x->allowance, bytes) ? NULL : err_new(ERR_TOO_LARGE, "the response exceeds its share of the memory");
}

/* Reads what has come; *ret_n = 0 at the end. */
static struct err *receive(struct answer *x, size_t most, size_t *ret_n)
{
        char *p = buf_reserve(x->to, most);
        TRY(p ? http_reply_read(x->reply, p, most, ret_n) : buf_err(x->to));
        x->to->n += *ret_n;
        return NULL;
}

/* Until so many bytes are here. The memory is there already, and stays where it is. */
static struct err *wait_for(struct answer *x, uint64_t end)
{
        for (size_t got = 1; x->to->n < end;) {
                if (got == 0)
                        return err_new(ERR_MALFORMED, "the response ends within a member");
                TRY(receive(x, MIN(READ_SIZE, x->to->cap - x->to->n), &got));
        }
        return NULL;
}

static struct err *read_archive(void *arg, uint64_t offset, void *p, size_t n)
{
        struct answer *x = arg;
        TRY(wait_for(x, offset + n));
        memcpy(p, x->to->p + offset, n);
        return NULL;
}

/* Memory for all of it. An answer that does not tell its length is read to its end for that. */
static struct err *make_room(struct answer *x, uint64_t *ret_size)
{
        int64_t length = http_reply_length(x->reply);
        buf_clear(x->to);
        if (length > 0) {
                TRY(allow(x, MIN((uint64_t)length, CLIENT_SAMPLE_MAX)));
                client__memory_take(x->to, (uint64_t)length);
        }
        for (size_t got = 1; length < 0 && got > 0;) {
                TRY(receive(x, READ_SIZE, &got));
                struct err *e = allow(x, got);
                if (e) { /* The rest is unknown. Guessing as much again keeps the attempts few. */
                        (void)client__allowance_take(x->allowance, x->to->n);
                        return e;
                }
        }
        *ret_size = length < 0 ? x->to->n : (uint64_t)length;
        return buf_err(x->to);
}

/* ---- checksums ---- */

/* Contents that wait for others, since XXH64 of several takes less. */
struct waiting {
        unsigned n;
        const char *objects[XXH_LANES];
        struct str contents[XXH_LANES], said[XXH_LANES];
        enum cksum_type types[XXH_LANES];
};

static struct err *compare(const char *object, enum cksum_type type, const char *sum,
                           struct str said)
{
        if (str_eq_nocase(said, str_of(sum)))
                return NULL;
        return err_new(ERR_BAD_CHECKSUM, "%s of \"%s\" is %s, the server says " STR_FMT,
                       cksum_type_name(type), object, sum, STR_ARG(said));
}

static struct err *check_waiting(struct waiting *w)
{
        uint64_t sums[XXH_LANES];
        xxh_lanes(w->contents, w->n, sums);
        for (unsigned i = 0; i < w->n; i++) {
                char sum[CKSUM_HEX_MAX];
                sums[i] = htobe64(sums[i]);
                str_to_hex(&sums[i], sizeof(sums[i]), sum);
                TRY(compare(w->objects[i], w->types[i], sum, w->said[i]));
        }
        w->n = 0;
        return NULL;
}

/* Against the checksum that the member's header has, if any; now or by check_waiting(). */
static struct err *check(struct waiting *w, const char *object, struct str content)
{
        struct str type_text, said;
        enum cksum_type type;
        archive_tar_owner_of(content.p, &type_text, &said);
        if (said.n == 0 || !cksum_type_parse(type_text, &type) || type == CKSUM_NONE)
                return NULL;
        if (type != CKSUM_XXHASH && type != CKSUM_XXHASH2) {
                char sum[CKSUM_HEX_MAX];
                cksum_of(type, content.p, content.n, sum);
                return compare(object, type, sum, said);
        }
        w->objects[w->n] = object;
        w->contents[w->n] = content;
        w->said[w->n] = said;
        w->types[w->n++] = type;
        return w->n == XXH_LANES ? check_waiting(w) : NULL;
}

/* ---- members ---- */

static bool eat(struct str *s, struct str head)
{
        if (!str_starts(*s, head))
                return false;
        *s = str_skip(*s, head.n);
        return true;
}

/* Whether a member is named as the answer to this item: "[FOLDER/]BUCKET/OBJECT[/MEMBER]". A bucket
 * can have the same name as such a folder. */
static bool is_answer(struct str name, struct str folder, const struct orlop_bucket *b,
                      const struct orlop_item *item)
{
        if (!eat(&name, folder) || !eat(&name, str_of(b->name)) || !eat(&name, STR("/")) ||
            !eat(&name, str_of(item->object)))
                return false;
        struct str member = str_of(item->member);
        if (member.n > 0 && member.p[0] != '/' && !eat(&name, STR("/")))
                return false;
        return str_eq(name, member);
}

static struct err *other_number(void)
{
        return err_new(ERR_MALFORMED, "the response has a different number of members than the request");
}

/* `content` is where the data of its empty member would begin. */
static struct err *take_omitted(const char *content, const struct orlop_item *item, struct str *ret)
{
        struct str user, group;
        uint64_t size;
        archive_tar_owner_of(content, &user, &group);
        if (str_of(item->member).n > 0 || item->offset != 0 || !str_u64(group, &size) || size == 0 || size > SIZE_MAX / 2)
                return err_new(ERR_MALFORMED, "the response omits \"%s\"", item->object);
        *ret = (struct str){ NULL, (size_t)size };
        return NULL;
}

/* The next member, which must be this item's. *ret: see client_part. */
static struct err *take(struct answer *x, struct archive_reader *r, const struct orlop_bucket *b,
                        const struct orlop_item *item, struct str *ret)
{
        struct archive_member m;
        bool end;
        TRY(archive_reader_next(r, &m, &end));
        if (end || !m.plain)
                return other_number();
        bool omitted = x->plans && is_answer(m.name, STR("__plan__/"), b, item);
        bool missing = is_answer(m.name, STR("__404__/"), b, item);
        if (!omitted && !missing && !is_answer(m.name, STR(""), b, item))
                return err_new(ERR_MALFORMED,
                               "the response has \"" STR_FMT "\" where \"%s\" was requested",
                               STR_ARG(m.name), item->object);
        TRY(wait_for(x, m.offset + m.size));
        if (omitted)
                return take_omitted(x->to->p + m.offset, item, ret);
        *ret = missing ? STR_NONE : (struct str){ x->to->p + m.offset, (size_t)m.size };
        return NULL;
}

static struct err *take_all(struct answer *x, const struct orlop_bucket *b, const struct client_part *part)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        struct archive_source source = { read_archive, x, 0 };
        struct waiting waiting = { .n = 0 };
        struct archive_member more;
        bool end;
        TRY(make_room(x, &source.size));
        TRY(archive_reader_in_memory(&source, &r));
        for (size_t i = 0; i < part->n; i++) {
                TRY(take(x, r, b, &part->items[i], &part->contents[i]));
                if (part->contents[i].p)
                        TRY(check(&waiting, part->items[i].object, part->contents[i]));
        }
        TRY(check_waiting(&waiting));
        TRY(archive_reader_next(r, &more, &end));
        return end ? wait_for(x, source.size) : other_number(); /* the connection serves again */
}

struct err *client__batch_answer(struct http_reply *reply, const struct orlop_bucket *b,
                                 const struct client_part *part, bool plans)
{
        struct answer x = { .reply = reply, .to = part->archive, .plans = plans, .allowance = part->allowance };
        struct err *e = take_all(&x, b, part);
        if (e && x.allowance) /* another response may replace this one */
                x.allowance->wanted -= x.allowed;
        return e;
}
