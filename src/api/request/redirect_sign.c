/* api/request/redirect_sign.c: see redirect_sign.h. What is signed is written into a buffer on the
 * stack, each part with its length, so that no two requests give the same text; then one HMAC,
 * compared whole. */
#include "api/request/redirect_sign.h"

#include "api/state.h"
#include "base/hash.h"
#include "cluster/state/pepper.h"
#include "os/clock.h"
#include "os/random.h"

#define KEYS_ACCEPTED 2 /* a key serves on while redirects that it signed are under way */
#define REPEATED_MAX 16u
#define VERSION_LINE "orlop redirect 1\n"

/* ---- the text that is signed ---- */

struct text {
        char p[SIGN_TEXT_MAX];
        size_t n;
        bool bad; /* too long, or an escape that means nothing */
};

static void add(struct text *t, const void *p, size_t n)
{
        t->bad = t->bad || n > sizeof(t->p) - t->n;
        if (!t->bad && n > 0) {
                memcpy(t->p + t->n, p, n);
                t->n += n;
        }
}

static void add_number(struct text *t, uint64_t v)
{
        unsigned char b[8];
        for (unsigned i = 0; i < sizeof(b); i++)
                b[i] = (unsigned char)(v >> (8 * i));
        add(t, b, sizeof(b));
}

static int hex_digit(char c)
{
        if (c >= '0' && c <= '9')
                return c - '0';
        c = (char)(c | 0x20);
        return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Length and bytes of a text as it is meant: clients may write an escape in another way than we
 * did. */
static void add_decoded(struct text *t, struct str s, bool plus)
{
        size_t at = t->n;
        add_number(t, 0);
        for (size_t i = 0; i < s.n && !t->bad; i++) {
                char c = s.p[i];
                if (plus && c == '+') {
                        c = ' ';
                } else if (c == '%') {
                        int hi = i + 2 < s.n ? hex_digit(s.p[i + 1]) : -1;
                        int lo = i + 2 < s.n ? hex_digit(s.p[i + 2]) : -1;
                        t->bad = t->bad || hi < 0 || lo < 0;
                        c = (char)(unsigned char)((unsigned)hi << 4 | (unsigned)lo);
                        i += 2;
                }
                add(t, &c, 1);
        }
        if (t->bad)
                return;
        size_t end = t->n;
        t->n = at;
        add_number(t, end - at - 8);
        t->n = end;
}

/* The method class: what answers GET answers HEAD too. */
static struct str method_class(enum http_method m)
{
        return m == HTTP_HEAD ? STR("GET") : str_of(http_method_name(m));
}

static bool has_body(enum http_method m)
{
        return m != HTTP_GET && m != HTTP_HEAD;
}

/* Whether the parameter stands in the query before the signature, too. The Python SDK over https
 * adds its own once more behind a redirect's. */
static bool is_repeated(struct str query, struct str key, struct str value)
{
        struct str k, v;
        while (http_query_next(&query, &k, &v) && !str_eq(k, STR("u")))
                if (str_eq(k, key) && str_eq(v, value))
                        return true;
        return false;
}

/* *ret_count: how often the signature's own parameter was met. */
static void write_text(struct text *t, const struct sign_request *rq, struct str query, unsigned *ret_count)
{
        struct str m = method_class(rq->method), rest = query, key, value;
        unsigned repeated = 0;
        t->n = 0;
        t->bad = false;
        *ret_count = 0;
        add(t, VERSION_LINE, sizeof(VERSION_LINE) - 1);
        add_decoded(t, m, false);
        add_decoded(t, str_of(rq->target), false);
        add_number(t, has_body(rq->method) ? (uint64_t)rq->length : 0);
        add_decoded(t, rq->path, false);
        while (!t->bad && http_query_next(&rest, &key, &value)) {
                if (str_eq(key, STR("u"))) {
                        ++*ret_count;
                        continue;
                }
                if (*ret_count > 0 && repeated++ < REPEATED_MAX && is_repeated(query, key, value))
                        continue;
                add_decoded(t, key, true);
                add_decoded(t, value, true);
        }
}

static void sign(const struct cluster_key *key, const struct text *t, char out[static SIGN_HMAC_CHARS])
{
        static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        unsigned char mac[HASH_SHA256_BYTES + 1];
        hash_hmac_sha256(key->secret, sizeof(key->secret), t->p, t->n, mac);
        mac[HASH_SHA256_BYTES] = 0;
        for (unsigned i = 0, bit = 0; i < SIGN_HMAC_CHARS; i++, bit += 6) {
                unsigned at = bit / 8;
                unsigned two = (unsigned)mac[at] << 8 | (at + 1 < sizeof(mac) ? mac[at + 1] : 0u);
                out[i] = digits[two >> (10 - bit % 8) & 63];
        }
}

/* ---- the parameters ---- */

bool api__query_has(struct str query, const char *key)
{
        struct str k, v;
        while (http_query_next(&query, &k, &v))
                if (str_eq(k, str_of(key)))
                        return true;
        return false;
}

struct str api__query_value(struct str query, const char *key)
{
        struct str k, v;
        while (http_query_next(&query, &k, &v))
                if (str_eq(k, str_of(key)))
                        return v;
        return STR_NONE;
}

uint64_t api__sign_number(struct str query, const char *key)
{
        uint64_t v;
        return str_from_base36(api__query_value(query, key), &v) ? v : 0;
}

struct str api__sign_user(struct arena *a, struct str query)
{
        struct str raw = api__query_value(query, "who"), user;
        if (raw.n == 0)
                return STR_NONE;
        struct err *e = str_percent_decode(a, raw, true, &user);
        err_free(e);
        return e == NULL ? user : STR_NONE;
}

/* x: "<nonce>-<expiry>-<hops>-<index>-<key id>". */
static bool parse_x(struct str x, struct sign_claims *ret, struct str *ret_key)
{
        struct str nonce = str_cut(&x, '-'), expiry = str_cut(&x, '-'), hops = str_cut(&x, '-'),
                   index = str_cut(&x, '-');
        uint64_t e, h;
        if (nonce.n == 0 || !str_from_base36(expiry, &e) || !str_from_base36(hops, &h) ||
            !str_from_base36(index, &ret->index) || e > INT64_MAX / (uint64_t)NS_PER_SEC || h > 99)
                return false;
        ret->expiry_s = (int64_t)e;
        ret->hops = (unsigned)h;
        *ret_key = x;
        return true;
}

static const struct cluster_key *find_key(const struct snapshot *s, struct str id)
{
        for (unsigned i = 0; i < MIN(s->key_count, KEYS_ACCEPTED); i++)
                if (str_eq(id, str_of(s->keys[i].id)))
                        return &s->keys[i];
        return NULL;
}

/* A tag names a pepper. Its low half is a checksum, which tells an altered tag from that of an unknown pepper. */
static uint64_t tag_of(uint32_t name)
{
        return (uint64_t)name << 32 | (uint32_t)(name * UINT32_C(2654435761) + 1);
}

/* Mixes a pepper into a copy of the key, and returns the tag; 0: there is no such pepper. */
static uint64_t complete(const struct cluster_key *key, enum pepper_slot slot, struct cluster_key *ret)
{
        unsigned char pepper[PEPPER_BYTES];
        *ret = *key;
        if (key->peppers == NULL || !cluster_pepper_get(key->peppers, slot, pepper))
                return 0;
        for (size_t i = 0; i < sizeof(ret->secret); i++)
                ret->secret[i] ^= pepper[i];
        return tag_of((uint32_t)hash_xxh64(pepper, sizeof(pepper), 0));
}

/* name: "<key id>" or "<key id>.<tag>". */
static enum sign_result choose_key(const struct snapshot *s, struct str name, uint64_t index, struct cluster_key *ret)
{
        const struct cluster_key *key = find_key(s, str_cut(&name, '.'));
        uint64_t tag;
        if (key == NULL)
                return index > s->index ? SIGN_RETRY : SIGN_BAD;
        *ret = *key;
        if (key->peppers == NULL)
                return SIGN_GOOD;
        if (!str_from_base36(name, &tag) || tag != tag_of((uint32_t)(tag >> 32)))
                return SIGN_BAD;
        return complete(key, PEPPER_CURRENT, ret) == tag || complete(key, PEPPER_OTHER, ret) == tag ? SIGN_GOOD : SIGN_RETRY;
}

/* ---- checking and signing ---- */

enum sign_result api__sign_check(const struct snapshot *s, const struct sign_request *rq, int64_t now_ns,
                                 struct sign_claims *ret)
{
        struct sign_claims c = { .hops = 0 };
        struct str id;
        struct text t;
        unsigned count;
        char expected[SIGN_HMAC_CHARS];
        struct str u = api__query_value(rq->query, "u");
        if (u.p == NULL)
                return SIGN_NONE;
        if (!parse_x(api__query_value(rq->query, "x"), &c, &id) ||
            !str_from_base36(api__query_value(rq->query, "vpams"), &c.smap_version))
                return SIGN_BAD;
        struct cluster_key key;
        enum sign_result known = choose_key(s, id, c.index, &key);
        ret->key_awaited = known == SIGN_RETRY && now_ns / NS_PER_SEC < c.expiry_s;
        if (known != SIGN_GOOD)
                return known;
        if (u.n != SIGN_HMAC_CHARS)
                return SIGN_BAD;
        write_text(&t, rq, rq->query, &count);
        if (t.bad || count != 1)
                return SIGN_BAD;
        sign(&key, &t, expected);
        if (!hash_equal_ct(expected, u.p, SIGN_HMAC_CHARS) || c.hops == 0)
                return SIGN_BAD;
        /* The time is looked at last: until here it is only what somebody claims. */
        if (now_ns / NS_PER_SEC >= c.expiry_s || (key.expires_ns != 0 && now_ns >= key.expires_ns))
                return SIGN_RETRY;
        *ret = c;
        return SIGN_GOOD;
}

bool api__sign_add(const struct snapshot *s, const struct sign_request *rq, unsigned hops, int64_t now_ns,
                   struct buf *url, size_t query_at)
{
        struct text t;
        unsigned count;
        char version[16], nonce[16], expiry[16], hop[16], index[16], hmac[SIGN_HMAC_CHARS];
        if (s->key_count == 0)
                return true;
        struct cluster_key key;
        uint64_t tag = complete(&s->keys[0], PEPPER_CURRENT, &key);
        int64_t life_s = key.signature_life_ns > 0 ? MAX(key.signature_life_ns / NS_PER_SEC, INT64_C(2)) : SIGN_LIFE_S;
        buf_printf(url, "&vpams=%s&x=%s-%s-%s-%s-%s", str_base36(s->smap_version, version),
                   str_base36(random_u64(), nonce), str_base36((uint64_t)(now_ns / NS_PER_SEC + life_s), expiry),
                   str_base36(hops, hop), str_base36(s->index, index), key.id);
        if (tag != 0)
                buf_printf(url, ".%s", str_base36(tag, nonce));
        if (url->bad)
                return false;
        write_text(&t, rq, (struct str){ url->p + query_at, url->n - query_at }, &count);
        if (t.bad || count != 0)
                return false;
        sign(&key, &t, hmac);
        buf_add(url, "&u=", 3);
        buf_add(url, hmac, sizeof(hmac));
        return !url->bad;
}

enum sign_result api__sign_of(struct api *a, const struct snapshot *s, const struct http_req *rq,
                              struct sign_claims *ret)
{
        if (s->target == NULL || s->key_count == 0 || rq->query.n == 0)
                return SIGN_NONE;
        struct sign_request sr = { rq->method, rq->path, rq->query, rq->body_length,
                                   s->target->id };
        return api__sign_check(s, &sr, cluster_time_ns(a->node->cluster), ret);
}

enum sign_result api__route_permits(struct api *a, const struct snapshot *s,
                                    const struct http_req *rq, uint64_t *ret_bits)
{
        struct sign_claims c;
        enum sign_result sign = api__sign_of(a, s, rq, &c);
        *ret_bits = sign == SIGN_GOOD ? api__sign_number(rq->query, "may") : 0;
        return sign;
}
