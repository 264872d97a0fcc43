/* gateway/wire.c: see wire.h. Fields are separated by blanks, and numbers are hexadecimal. Parsers
 * ignore further fields, so that later releases can add some. */
#include "gateway/wire.h"

#include "base/hash.h"
#include "host/choice.h"
#include "meta/placement.h"

#include <inttypes.h>

#define NUMBER " %" PRIx64
#define OBJECT_MAX (UINT64_C(1) << 46) /* so that the lengths of a batch's items can be added */

enum { MARK_S3 = 1, MARK_INSECURE = 2, MARK_TLS = 4 };
enum { PLACEMENT_SLICED = 1, PLACEMENT_BY_HOST = 2 };
enum { EXTENT_ARRIVING = 1 };

static const char hex_digits[] = "0123456789abcdef";

static bool cut_number(struct str *rest, uint64_t *ret)
{
        return rest->n > 0 && str_hex64(str_cut(rest, ' '), ret);
}

static bool cut_key(struct str *rest, struct host_key *ret)
{
        return cut_number(rest, &ret->high) && cut_number(rest, &ret->low);
}

/* ---- routing ---- */

void gateway_mark_write(struct buf *b, const struct gateway_mark *m)
{
        unsigned flags = (m->s3 ? MARK_S3 : 0u) | (m->insecure ? MARK_INSECURE : 0u);
        flags |= m->tls ? MARK_TLS : 0u;
        buf_printf(b, GATEWAY_HEADER ": %x" NUMBER NUMBER NUMBER "\r\n", flags, m->cluster, m->map,
                   m->placement);
}

bool gateway_mark_parse(struct str value, struct gateway_mark *ret)
{
        uint64_t flags;
        if (!cut_number(&value, &flags))
                return false;
        *ret = (struct gateway_mark){ .s3 = flags & MARK_S3, .insecure = flags & MARK_INSECURE };
        ret->tls = flags & MARK_TLS;
        return cut_number(&value, &ret->cluster) && cut_number(&value, &ret->map) &&
               cut_number(&value, &ret->placement);
}

void gateway_placement_write(struct buf *b, const struct gateway_placement *p)
{
        char origin[192];
        unsigned flags =
                (p->sliced ? PLACEMENT_SLICED : 0u) | (p->by_host ? PLACEMENT_BY_HOST : 0u);
        buf_printf(b, GATEWAY_PLACEMENT_HEADER ":" NUMBER " %x %x %s\r\n", p->tag, p->readers,
                   flags, bck_uname(&p->origin, origin));
}

bool gateway_placement_parse(struct str value, struct gateway_placement *ret)
{
        uint64_t readers, flags;
        if (!cut_number(&value, &ret->tag) || !cut_number(&value, &readers) ||
            !cut_number(&value, &flags) || readers == 0)
                return false;
        ret->readers = (unsigned)MIN(readers, (uint64_t)HOST_CANDIDATES_MAX);
        ret->sliced = flags & PLACEMENT_SLICED;
        ret->by_host = flags & PLACEMENT_BY_HOST;
        AUTO_ERR struct err *e = uname_parse(str_cut(&value, ' '), &ret->origin, NULL);
        return e == NULL;
}

void gateway_target_add(struct buf *b, const struct gateway_target *t)
{
        buf_printf(b, " " STR_FMT ",%x,%x,%" PRIx64 "," STR_FMT, STR_ARG(t->id), t->weight,
                   t->domain, t->label, STR_ARG(t->url));
}

bool gateway_target_cut(struct str *rest, struct gateway_target *ret)
{
        struct str fields = str_cut(rest, ' ');
        uint64_t weight, domain;
        ret->id = str_cut(&fields, ',');
        if (!str_hex64(str_cut(&fields, ','), &weight) ||
            !str_hex64(str_cut(&fields, ','), &domain) ||
            !str_hex64(str_cut(&fields, ','), &ret->label))
                return false;
        ret->weight = (uint32_t)weight;
        ret->domain = (unsigned)domain;
        ret->url = str_cut(&fields, ',');
        return ret->id.n > 0 && weight > 0 && weight <= PLACEMENT_WEIGHT_MAX;
}

uint64_t gateway_tag(struct str text)
{
        return text.n > 0 ? hash_xxh3(text.p, text.n) : 0;
}

/* ---- reads ---- */

void gateway_want_write(struct buf *b, const struct gateway_want *w)
{
        buf_printf(b, GATEWAY_CACHED_HEADER ":" NUMBER NUMBER, w->from, w->to);
        if (!w->any_version)
                buf_printf(b, NUMBER NUMBER, w->key.high, w->key.low);
        buf_adds(b, STR("\r\n"));
}

bool gateway_want_parse(struct str value, struct gateway_want *ret)
{
        if (!cut_number(&value, &ret->from) || !cut_number(&value, &ret->to))
                return false;
        ret->any_version = value.n == 0;
        return ret->any_version || cut_key(&value, &ret->key);
}

void gateway_narrow(const struct gateway_extent *x, const struct gateway_want *w,
                    uint64_t *ret_offset, uint64_t *ret_length)
{
        uint64_t from = x->offset, to = x->offset + x->length;
        if (w->any_version || host_key_eq(w->key, x->key)) {
                from = MAX(from, w->from);
                to = MIN(to, w->to);
        }
        *ret_offset = from < to ? from : x->offset;
        *ret_length = from < to ? to - from : 0;
}

void gateway_extent_write(struct buf *b, const struct gateway_extent *x)
{
        char secret[2 * HOST_SECRET_SIZE + 1] = "-";
        if (x->caching == CACHING_ENCRYPTED)
                str_to_hex(x->secret, sizeof(x->secret), secret);
        buf_printf(b, GATEWAY_CACHED_HEADER ": %x" NUMBER NUMBER NUMBER NUMBER NUMBER " %s %x\r\n",
                   (unsigned)x->caching, x->key.high, x->key.low, x->size, x->offset, x->length,
                   secret, x->is_arriving ? EXTENT_ARRIVING : 0u);
}

static bool is_within_object(const struct gateway_extent *x)
{
        return x->size <= INT64_MAX && x->offset <= x->size && x->length <= x->size - x->offset;
}

bool gateway_extent_parse(struct str value, struct gateway_extent *ret)
{
        uint64_t caching, flags;
        if (!cut_number(&value, &caching) || !cut_key(&value, &ret->key) ||
            !cut_number(&value, &ret->size) || !cut_number(&value, &ret->offset) ||
            !cut_number(&value, &ret->length) || !is_within_object(ret))
                return false;
        ret->caching = caching <= CACHING_ENCRYPTED ? (enum gateway_caching)caching : CACHING_NEVER;
        struct str secret = str_cut(&value, ' ');
        ret->is_arriving = cut_number(&value, &flags) && (flags & EXTENT_ARRIVING);
        return ret->caching != CACHING_ENCRYPTED ||
               str_from_hex(secret, ret->secret, sizeof(ret->secret));
}

/* ---- batches ---- */

static unsigned value_of(char digit)
{
        return (unsigned)MAX(str_find(STR(hex_digits), digit), (ptrdiff_t)0);
}

void gateway_set_add(char *set, unsigned item)
{
        set[item / 4] = hex_digits[value_of(set[item / 4]) | 1u << item % 4];
}

bool gateway_set_has(struct str set, unsigned item)
{
        return item / 4 < set.n && (value_of(set.p[item / 4]) >> item % 4 & 1);
}

void gateway_item_add(struct buf *b, const struct gateway_item *item)
{
        const struct gateway_extent *x = &item->extent;
        buf_add_lstr(b, item->name);
        buf_add_u64(b, item->stamp);
        buf_add_varint(b, x->length);
        buf_addc(b, (char)x->caching);
        if (x->caching == CACHING_NEVER)
                return;
        buf_add_u64(b, x->key.high);
        buf_add_u64(b, x->key.low);
        buf_add_varint(b, x->size);
        buf_add_varint(b, x->offset);
        if (x->caching == CACHING_ENCRYPTED)
                buf_add(b, x->secret, sizeof(x->secret));
}

bool gateway_item_read(struct buf_reader *r, struct gateway_item *ret)
{
        struct gateway_extent *x = &ret->extent;
        *ret = (struct gateway_item){ .name = buf_get_lstr(r) };
        ret->stamp = buf_get_u64(r);
        x->size = x->length = buf_get_varint(r);
        unsigned caching = buf_get_u8(r);
        if (caching > CACHING_ENCRYPTED || x->length > OBJECT_MAX)
                return false;
        x->caching = (enum gateway_caching)caching;
        if (caching != CACHING_NEVER) {
                x->key.high = buf_get_u64(r);
                x->key.low = buf_get_u64(r);
                x->size = buf_get_varint(r);
                x->offset = buf_get_varint(r);
        }
        if (caching == CACHING_ENCRYPTED) {
                struct str secret = buf_get_bytes(r, sizeof(x->secret));
                if (!r->bad)
                        memcpy(x->secret, secret.p, sizeof(x->secret));
        }
        return !r->bad && is_within_object(x);
}
