/* cli/recover_version.c: see recover_version.h. */
#include "cli/recover_version.h"

#include "base/hash.h"

/* A request body with one entry: its head, its data and its tail. */
struct entry {
        struct buf frame; /* the head, and then the tail too */
        size_t sent, head_size;
        const struct orlop_source *data;
        uint64_t left;
        uint32_t crc;
};

static bool read_entry(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct entry *x = arg;
        if (x->sent == x->head_size && x->left > 0) {
                if (!x->data->read(x->data->arg, p, n, ret_n))
                        return false;
                x->crc = hash_crc32c(x->crc, p, *ret_n);
                x->left -= *ret_n;
                return true;
        }
        if (x->sent == x->head_size)
                s3_transfer_tail(&x->frame, x->crc, 0);
        if (x->frame.bad)
                return false;
        *ret_n = MIN(n, x->frame.n - x->sent);
        memcpy(p, x->frame.p + x->sent, *ret_n);
        x->sent += *ret_n;
        return true;
}

static bool collect(void *arg, const void *p, size_t n)
{
        struct buf *b = arg;
        buf_add(b, p, n);
        return !b->bad;
}

/* Appends what the operation returns to *ret. */
static struct err *send_entry(struct cli *c, const struct orlop_bucket *b,
                              const struct s3_transfer *t, const struct orlop_source *data,
                              struct buf *ret)
{
        AUTO_BUF struct buf query = BUF_INIT, response = BUF_INIT;
        struct entry x = { .frame = BUF_INIT, .data = data, .left = s3_transfer_data_size(t) };
        struct s3_transfer_result result;
        struct orlop_error error;
        char path[ORLOP_BUCKET_MAX + 16];
        snprintf(path, sizeof(path), "/v1/versions/%s", b->name);
        buf_printf(&query, "provider=%s&namespace=", b->provider);
        for (const char *p = b->namespace_; *p != '\0'; p++)
                buf_printf(&query, "%%%02X", (unsigned char)*p);
        TRY(buf_err(&query));
        s3_transfer_head(&x.frame, t);
        x.head_size = x.frame.n;
        const struct orlop_call call = { .method = "PUT", .path = path, .query = buf_cstr(&query) };
        const struct orlop_source body = { .length = (int64_t)(x.head_size + x.left +
                                                               S3_TRANSFER_TAIL),
                                           .read = read_entry,
                                           .arg = &x };
        enum orlop_code code = orlop_call_stream(c->h, &call, &body, collect, &response, &error);
        buf_fini(&x.frame);
        if (code != ORLOP_OK)
                return err_new(ERR_UNAVAILABLE, "%s", error.message);
        struct buf_reader r = buf_reader_of(buf_str(&response));
        if (!s3_transfer_result_next(&r, &result))
                return err_new(ERR_MALFORMED, "the cluster's response is incomplete");
        if (result.code != ERR_NONE)
                return err_new(result.code, STR_FMT, STR_ARG(result.text));
        buf_adds(ret, result.text);
        return buf_err(ret);
}

static uint64_t id_of(const struct s3_transfer *version)
{
        return version->has_id ? version->born : 0;
}

struct err *cli__version_ids(struct cli *c, const struct orlop_bucket *b, struct str name,
                             struct buf *ret)
{
        AUTO_BUF struct buf list = BUF_INIT;
        TRY(send_entry(c, b, &(struct s3_transfer){ .op = TRANSFER_LIST, .name = name }, NULL,
                       &list));
        buf_clear(ret);
        for (struct buf_reader r = buf_reader_of(buf_str(&list)); r.p != r.end;) {
                struct s3_transfer version;
                uint32_t size = buf_get_u32(&r);
                TRY(s3_transfer_parse(buf_get_bytes(&r, size), &version));
                buf_add_u64(ret, id_of(&version));
        }
        return buf_err(ret);
}

bool cli__version_is_listed(struct str ids, const struct s3_transfer *version)
{
        for (struct buf_reader r = buf_reader_of(ids); r.p != r.end;)
                if (buf_get_u64(&r) == id_of(version))
                        return true;
        return false;
}

struct err *cli__version_write(struct cli *c, const struct orlop_bucket *b,
                               const struct s3_transfer *version, const struct orlop_source *data)
{
        AUTO_BUF struct buf checksum = BUF_INIT;
        return send_entry(c, b, version, data, &checksum);
}
