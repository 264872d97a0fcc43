/* api/objects/headers.c: an object's metadata as header lines, and back. */
#include <ctype.h>

#include "api/api.h"
#include "api/objects/content_type.h"
#include "api/objects/objects.h"
#include "api/request/request.h"
#include "flow/crypt/plaintext.h"
#include "os/clock.h"
#include "s3/when.h"
#include "store/custom_limit.h"

static void line(struct buf *out, const char *name, struct str value)
{
        buf_adds(out, str_of(name));
        buf_add(out, ": ", 2);
        buf_adds(out, value);
        buf_add(out, "\r\n", 2);
}

static void custom_line(struct buf *out, struct str key, struct str value)
{
        buf_add(out, "Ais-Custom-Md: ", 15);
        buf_adds(out, key);
        buf_addc(out, '=');
        buf_adds(out, value);
        buf_add(out, "\r\n", 2);
}

/* A cloud's date is stored as HTTP writes it. AIStore's SDK splits these headers at commas, so LastModified is sent in
 * RFC 3339, as AIStore sends it. False: this is no such date. */
static bool cloud_date_line(struct buf *out, struct str custom, struct str date)
{
        struct str source = store_custom_get(custom, STR("source"));
        int64_t seconds;
        char text[25];
        if (source.n == 0 || str_eq(source, STR("web")) || !s3_when_http(date, &seconds) || seconds > INT64_MAX / NS_PER_SEC)
                return false;
        buf_printf(out, "Ais-Custom-Md: LastModified=%.19sZ\r\n", s3_when_iso_text(seconds * NS_PER_SEC, text));
        return true;
}

void api__object_headers(const struct obj_meta *m, struct buf *out)
{
        buf_add(out, "Ais-Atime: ", 11);
        buf_addi(out, m->atime_ns);
        buf_add(out, "\r\n", 2);
        if (m->cksum_type != CKSUM_NONE && m->cksum.n > 0) {
                line(out, "Ais-Checksum-Type", str_of(cksum_type_name(m->cksum_type)));
                line(out, "Ais-Checksum-Value", m->cksum);
        }
        if (m->version > 0) {
                buf_add(out, "Ais-Version: ", 13);
                buf_addu(out, m->version);
                buf_add(out, "\r\n", 2);
        }
        struct str of_cloud = m->version == 0 ? store_custom_get(m->custom, STR("version")) : STR_NONE, rest = m->custom, key, value;
        if (of_cloud.n > 0)
                line(out, "Ais-Version", of_cloud);
        while (store_custom_next(&rest, &key, &value)) {
                if (store_custom_is_content(key))
                        continue;
                if (str_eq(key, STR("Last-Modified")) && store_custom_get(m->custom, STR("LastModified")).n == 0)
                        cloud_date_line(out, m->custom, value);
                if (!str_eq(key, STR("LastModified")) || !cloud_date_line(out, m->custom, value))
                        custom_line(out, key, value);
        }
}

void api__add_etag(const struct obj_meta *m, struct buf *out)
{
        char text[32];
        struct str own = store_custom_get(m->custom, STR("ETag"));
        if (own.n > 0)
                buf_printf(out, "\"" STR_FMT "\"", STR_ARG(own));
        else
                buf_printf(out, "\"v1-" STR_FMT "-%s\"", STR_ARG(m->cksum), str_base36((uint64_t)m->mtime_ns, text));
}

void api__read_headers(const struct obj_meta *meta, const struct obj_meta *whole, struct buf *out)
{
        if (flow_is_encrypted(meta) && !meta->plaintext)
                return; /* not to be served as it is stored */
        api__type_headers(api__stored_type(meta->custom), out);
        api__object_headers(meta, out);
        struct str etag = store_custom_get(meta->custom, STR("ETag"));
        buf_adds(out, STR("Etag: "));
        if (etag.n > 0) /* without quotes, which released clients compare */
                buf_adds(out, etag);
        else
                api__add_etag(whole, out);
        buf_adds(out, STR("\r\n"));
        /* A deleted name begins again at version 1. A cloud's object would get a new ID with each fetch. */
        bool has_cksum = meta->cksum_type != CKSUM_NONE && meta->cksum.n > 0;
        if (!has_cksum && meta->born != 0 && store_custom_get(meta->custom, STR("source")).n == 0)
                buf_printf(out, "Orlop-Data-Id: %llx\r\n", (unsigned long long)meta->born);
}

void api_render_object(const struct obj_key *key, const struct obj_meta *meta, struct buf *out)
{
        (void)key;
        api__read_headers(meta, meta, out);
}

struct err *api__checksum_headers(struct api_req *r, bool *ret_has, enum cksum_type *ret_type, struct str *ret_value)
{
        struct str type = http_req_header(r->rq, STR("Ais-Checksum-Type"));
        struct str value = http_req_header(r->rq, STR("Ais-Checksum-Value"));
        *ret_has = false;
        if (type.n == 0)
                return NULL; /* wire: a value without a type is ignored */
        if (!cksum_type_parse(type, ret_type))
                return err_new(ERR_INVALID,
                               "invalid checksum type \"" STR_FMT
                               "\" (expecting [crc32c md5 sha256 sha512 xxhash xxhash2 none])",
                               STR_ARG(type));
        if (value.n == 0 || *ret_type == CKSUM_NONE)
                return NULL;
        static const size_t hex_length[] = { [CKSUM_XXHASH] = 16, [CKSUM_XXHASH2] = 16, [CKSUM_MD5] = 32,
                                             [CKSUM_CRC32C] = 8,  [CKSUM_SHA256] = 64,  [CKSUM_SHA512] = 128 };
        if (value.n > hex_length[*ret_type])
                return err_new(ERR_INVALID, "checksum: " STR_FMT " must be %zu hex chars", STR_ARG(type),
                               hex_length[*ret_type]);
        *ret_value = value;
        *ret_has = true;
        return NULL;
}

/* Appends the X-Amz-Meta-* headers as pairs with the keys that the S3 API gives them, and returns their number. */
static unsigned add_amz_metadata(const struct http_head *h, struct buf *b)
{
        unsigned n = 0;
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++) {
                if (!str_starts_nocase(x->name, STR("x-amz-meta-")))
                        continue;
                buf_add_lstr(b, x->name);
                for (size_t i = b->n - x->name.n; !b->bad && i < b->n; i++)
                        b->p[i] = (char)tolower((unsigned char)b->p[i]);
                buf_add_lstr(b, x->value);
                n++;
        }
        return n;
}

struct err *api__custom_headers(struct api_req *r, bool *ret_has, struct str *ret_packed)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str v;
        unsigned n = 0;
        for (unsigned i = 0; http_req_header_next(r->rq, STR("Ais-Custom-Md"), &i, &v);) {
                struct str value = v;
                struct str key = str_trim(str_cut(&value, '='));
                if (key.n == 0 || key.n == v.n || store_custom_is_content(key))
                        return err_new(ERR_INVALID, "invalid custom metadata \"" STR_FMT "\" (expecting key=value)",
                                       STR_ARG(v));
                buf_add_lstr(&b, key);
                buf_add_lstr(&b, str_trim(value));
                n++;
        }
        n += add_amz_metadata(r->rq->head, &b);
        if (b.n > CUSTOM_USER_MAX)
                return err_new(ERR_INVALID, "custom metadata is too large (%zu bytes, at most %u)", b.n, CUSTOM_USER_MAX);
        TRY(buf_err(&b));
        *ret_has = n > 0;
        *ret_packed = n > 0 ? str_arena(r->arena, buf_str(&b)) : STR_NONE;
        return NULL;
}
