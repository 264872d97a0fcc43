/* api/objects/batch_reply.c: the answer to a get-batch request: an archive whose members are the
 * items, in their order and number, whatever became of them.
 *
 * Errors are judged before the first byte: what is missing is an error of the whole, or, if asked
 * for, an empty member below "__404__/". So a 200 that has begun ends well, or the connection
 * breaks.
 *
 * A TAR leaves as it lies: headers in memory, contents by reference, its length announced. The
 * packed formats are made piece by piece. */
#include <stdio.h>
#include <unistd.h>

#include "api/objects/batch.h"
#include "api/request/gateway.h"
#include "api/request/request.h"
#include "archive/archive.h"
#include "gateway/wire.h"
#include "os/random.h"

#define MISSING "__404__/"
#define OMITTED "__plan__/" /* docs/format/read-plan.md */
#define TAR_BLOCK 512u
#define TAR_END ((size_t)2 * TAR_BLOCK)
#define GEN_STEP ((size_t)64 * 1024)

struct batch_reply {
        struct batch_msg m;
        const struct snapshot *snap; /* the items' buckets are its */
        struct flow_batch *content;
        struct flow_parts parts;
        struct jobs *jobs;
        char id[40]; /* of the job that it belongs to */
        struct buf before, after; /* of a multipart answer: what surrounds the archive */
        struct buf head, name;    /* scratch */
        unsigned next;            /* item */
        bool begun, ended, told;  /* its header is out; all of them are; `before` is */
        unsigned padding;         /* that the member before still needs */
        struct archive_writer *packer;
        struct buf *packed;       /* where it writes to, during a call */
};

static void reply_free(void *arg)
{
        struct batch_reply *b = arg;
        archive_writer_free(b->packer);
        flow_batch_close(b->content);
        flow_parts_fini(&b->parts);
        buf_fini(&b->before);
        buf_fini(&b->after);
        buf_fini(&b->head);
        buf_fini(&b->name);
        json_decref(b->m.doc);
        cluster_unpin(b->snap);
        free(b);
}

/* ---- names ---- */

/* "BUCKET/OBJECT[/MEMBER]", without the bucket if so asked; what is missing lies in a folder of its
 * own. */
static struct str member_name(struct batch_reply *b, unsigned i)
{
        const struct batch_in *in = &b->m.in[i];
        struct buf *n = &b->name;
        buf_clear(n);
        if (flow_batch_err(b->content, i))
                buf_adds(n, STR(MISSING));
        else if (flow_batch_omitted(b->content, i) > 0)
                buf_adds(n, STR(OMITTED));
        if (!b->m.only_objname) {
                buf_adds(n, str_of(b->m.items[i].bucket->bck.name));
                buf_addc(n, '/');
        }
        buf_adds(n, in->objname);
        if (in->archpath.n > 0 && in->archpath.p[0] != '/')
                buf_addc(n, '/');
        buf_adds(n, in->archpath);
        return buf_str(n);
}

/* ---- TAR ---- */

/* The checksum of the object becomes the owner of the file: user its type, group the value. One
 * that is too long for that is left out. */
static struct err *add_sum(struct batch_reply *b)
{
        enum cksum_type type;
        struct str sum;
        TRY(flow_batch_sum(b->content, &type, &sum));
        if (sum.n > 0 && sum.n <= 32)
                archive_tar_owner(&b->head, str_of(cksum_type_name(type)), sum);
        return NULL;
}

static void add_omitted_size(struct batch_reply *b)
{
        char text[24];
        snprintf(text, sizeof(text), "%llu", (unsigned long long)flow_batch_omitted(b->content, b->next));
        archive_tar_owner(&b->head, STR("size"), str_of(text));
}

/* The end of the member before, and the header of this one. */
static struct err *begin_member(struct batch_reply *b)
{
        static const char zeros[TAR_BLOCK];
        buf_clear(&b->head);
        buf_add(&b->head, zeros, b->padding);
        archive_tar_head(&b->head, member_name(b, b->next), flow_batch_size(b->content, b->next), 0, 0);
        if (flow_batch_omitted(b->content, b->next) > 0)
                add_omitted_size(b);
        else if (b->m.sums && !flow_batch_err(b->content, b->next))
                TRY(add_sum(b));
        TRY(buf_err(&b->name));
        TRY(buf_err(&b->head));
        char *to = flow_parts_reserve(&b->parts, b->head.n);
        if (!to)
                return err_static(ERR_NO_MEMORY);
        memcpy(to, b->head.p, b->head.n);
        flow_parts_commit(&b->parts, b->head.n);
        b->padding = (unsigned)(-flow_batch_size(b->content, b->next) % TAR_BLOCK);
        b->begun = true;
        return NULL;
}

static struct err *end_tar(struct batch_reply *b)
{
        size_t n = b->padding + TAR_END;
        char *to = flow_parts_reserve(&b->parts, n + b->after.n);
        if (!to)
                return err_static(ERR_NO_MEMORY);
        memset(to, 0, n);
        if (b->after.n > 0)
                memcpy(to + n, b->after.p, b->after.n);
        flow_parts_commit(&b->parts, n + b->after.n);
        b->ended = true;
        return NULL;
}

static struct err *tar_next(void *arg, const struct body_part **ret, unsigned *ret_n)
{
        struct batch_reply *b = arg;
        struct flow_parts *p = &b->parts;
        flow_parts_clear(p);
        flow_batch_sent(b->content);
        TRY(jobs_demand_check(b->jobs, b->id));
        if (!b->told && b->before.n > 0)
                p->list[p->n++] = (struct body_part){ -1, 0, (int64_t)b->before.n, b->before.p };
        b->told = true;
        while (b->next < b->m.n && !flow_parts_full(p)) {
                bool end = true;
                if (!b->begun && b->m.form == BATCH_ARCHIVE) {
                        TRY(begin_member(b));
                        continue; /* the header may have taken the last room */
                }
                if (!flow_batch_err(b->content, b->next))
                        TRY(flow_batch_take(b->content, p, &end));
                b->begun = !end;
                b->next += end;
        }
        if (b->next == b->m.n && !flow_parts_full(p) && b->m.form == BATCH_ARCHIVE)
                TRY(end_tar(b));
        *ret = p->list;
        *ret_n = p->n;
        return NULL;
}

static uint64_t tar_length(struct batch_reply *b)
{
        uint64_t sum = TAR_END;
        for (unsigned i = 0; i < b->m.n; i++) {
                uint64_t size = flow_batch_size(b->content, i);
                sum += archive_tar_head_size(member_name(b, i), size, 0) + size + -size % TAR_BLOCK;
        }
        return sum;
}

/* ---- packed ---- */

static struct err *pack(void *arg, const void *p, size_t n)
{
        struct batch_reply *b = arg;
        buf_add(b->packed, p, n);
        return buf_err(b->packed);
}

static struct err *pack_file(struct archive_writer *w, const struct body_part *p)
{
        char piece[16 * 1024];
        for (int64_t at = 0; at < p->length;) {
                ssize_t n = pread(p->fd, piece, (size_t)MIN(p->length - at, (int64_t)sizeof(piece)), p->offset + at);
                if (n <= 0)
                        return err_new(ERR_IO, "an object cannot be read");
                TRY(archive_writer_write(w, piece, (size_t)n));
                at += n;
        }
        return NULL;
}

static struct err *pack_some(struct batch_reply *b)
{
        struct flow_parts *p = &b->parts;
        bool end = true;
        if (!b->begun)
                TRY(archive_writer_member(b->packer, member_name(b, b->next), flow_batch_size(b->content, b->next), 0, 0));
        flow_parts_clear(p);
        if (!flow_batch_err(b->content, b->next))
                TRY(flow_batch_take(b->content, p, &end));
        for (unsigned i = 0; i < p->n; i++) {
                const struct body_part *x = &p->list[i];
                TRY(x->mem ? archive_writer_write(b->packer, x->mem, (size_t)x->length) : pack_file(b->packer, x));
        }
        flow_batch_sent(b->content);
        b->begun = !end;
        b->next += end;
        return NULL;
}

static struct err *packed_next(void *arg, struct buf *out, bool *ret_end)
{
        struct batch_reply *b = arg;
        b->packed = out;
        TRY(jobs_demand_check(b->jobs, b->id));
        size_t most = out->n + GEN_STEP;
        if (!b->told)
                buf_adds(out, buf_str(&b->before));
        b->told = true;
        while (b->next < b->m.n && out->n < most)
                TRY(pack_some(b));
        *ret_end = b->next == b->m.n;
        if (!*ret_end)
                return NULL;
        TRY(archive_writer_finish(b->packer));
        buf_adds(out, buf_str(&b->after));
        return NULL;
}

/* ---- multipart ---- */

static void write_metadata(const struct batch_reply *b, struct buf *out)
{
        struct json_w w;
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "uuid", b->id);
        jw_array(&w, "out");
        for (unsigned i = 0; i < b->m.n; i++) {
                const struct batch_in *in = &b->m.in[i];
                const struct err *e = flow_batch_err(b->content, i);
                char text[1024];
                jw_object(&w, NULL);
                jw_str(&w, "objname", in->objname);
                if (in->archpath.n > 0)
                        jw_str(&w, "archpath", in->archpath);
                jw_cstr(&w, "bucket", b->m.items[i].bucket->bck.name);
                jw_cstr(&w, "provider", provider_name(b->m.items[i].bucket->bck.provider));
                if (e)
                        jw_cstr(&w, "err_msg", err_text(e, text, sizeof(text)));
                if (in->opaque.n > 0)
                        jw_str(&w, "opaque", in->opaque);
                jw_uint(&w, "size", flow_batch_size(b->content, i));
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
}

/* Two parts: a form field with the metadata, and a file that is the archive. */
static void wrap(struct api_req *r, struct batch_reply *b)
{
        char boundary[41];
        random_id(boundary, 40);
        http_resp_headerf(r->rs, "Content-Type", "multipart/mixed; boundary=%s", boundary);
        buf_printf(&b->before, "--%s\r\nContent-Disposition: form-data; name=\"metadata\"\r\n\r\n", boundary);
        write_metadata(b, &b->before);
        buf_printf(&b->before,
                   "\n\r\n--%s\r\nContent-Disposition: form-data; name=\"archive\"; filename=\"get-batch[%s]\"\r\n"
                   "Content-Type: application/octet-stream\r\n\r\n",
                   boundary, b->id);
        buf_printf(&b->after, "\r\n--%s--\r\n", boundary);
}

/* ---- the answer ---- */

/* The first error that the batch can not have, or too many that it could. */
/* What is wrong with one entry alone: it is not there, or its archive is none or has it in a way
 * that can not be read. */
static bool is_of_the_entry(enum err_code code)
{
        return code == ERR_NOT_FOUND || code == ERR_INVALID || code == ERR_UNSUPPORTED ||
               code == ERR_TOO_LARGE;
}

static struct err *judge(const struct batch_reply *b, unsigned *ret_missing)
{
        int64_t most = config_int_at(b->snap->config, CONFIG_O_GET_BATCH_MAX_SOFT_ERRS);
        unsigned missing = 0;
        for (unsigned i = 0; i < b->m.n; i++) {
                const struct err *e = flow_batch_err(b->content, i);
                char text[1024];
                if (!e)
                        continue;
                if (!b->m.continue_on_error || !is_of_the_entry(err_code(e)))
                        return err_new(err_code(e), "%s", err_text(e, text, sizeof(text)));
                missing++;
        }
        ASSERT(missing >= b->m.dropped);
        missing -= b->m.dropped; /* a filter may drop any number */
        *ret_missing = missing;
        if (missing > most)
                return err_new(ERR_NOT_FOUND, "%u entries of the batch do not exist (get_batch.max_soft_errs is %ld)",
                               missing, (long)most);
        return NULL;
}

/* By bucket, once for each run of entries of one bucket. */
static void count_bytes(struct flow_stats *s, const struct batch_reply *b)
{
        for (unsigned i = 0; i < b->m.n;) {
                const struct bucket *bucket = b->m.items[i].bucket;
                uint64_t bytes[2] = { 0, 0 };
                for (; i < b->m.n && b->m.items[i].bucket == bucket; i++)
                        bytes[b->m.in[i].archpath.n > 0] += flow_batch_size(b->content, i);
                struct stat_series *of = stat_series(s, bucket != NULL ? bucket->bid : 0, NULL);
                stat_add_of(s, of, STAT_GETBATCH_OBJ_SIZE, (int64_t)bytes[0]);
                stat_add_of(s, of, STAT_GETBATCH_FILE_SIZE, (int64_t)bytes[1]);
        }
}

/* In the node's counters, and for the job that stands for all of them. */
static struct err *count(struct api_req *r, struct batch_reply *b, unsigned missing)
{
        struct flow_stats *s = &r->node->stats;
        struct flow_batch_work work = flow_batch_work(b->content);
        uint64_t n[2] = { 0, 0 }, bytes[2] = { 0, 0 };
        for (unsigned i = 0; i < b->m.n; i++) {
                bool member = b->m.in[i].archpath.n > 0;
                n[member] += !flow_batch_err(b->content, i) && flow_batch_omitted(b->content, i) == 0;
                bytes[member] += flow_batch_size(b->content, i);
        }
        b->jobs = r->api->jobs;
        if (b->m.form == BATCH_DESCRIPTION) /* only data that is sent counts */
                return jobs_demand(b->jobs, "get-batch", "gbt-", &r->bck, 0, 0, b->id);
        stat_add(s, STAT_GETBATCH_N, 1);
        stat_add(s, STAT_GETBATCH_OBJ_N, (int64_t)n[0]);
        stat_add(s, STAT_GETBATCH_FILE_N, (int64_t)n[1]);
        count_bytes(s, b);
        stat_add(s, STAT_GETBATCH_RXWAIT_NS, work.waited_ns);
        stat_add(s, STAT_GETBATCH_GFN_N, work.again);
        stat_add(s, STAT_ERR_SOFT_GETBATCH_N, missing);
        TRY(jobs_demand(b->jobs, "get-batch", "gbt-", &r->bck, n[0] + n[1], bytes[0] + bytes[1], b->id));
        if (r->api->is_gateway && !b->m.streaming) /* a streamed batch does not wait for a target's ID */
                api__gateway_batch_job(r, n[0] + n[1], bytes[0] + bytes[1], b->id);
        return NULL;
}

/* For these two, see batch_omit.c. */
static struct err *send_description(struct api_req *r, struct batch_reply *b)
{
        buf_add_lstr(&b->head, buf_str(&b->before));
        buf_add_lstr(&b->head, buf_str(&b->after));
        buf_add_u32(&b->head, b->m.n);
        for (unsigned i = 0; i < b->m.n; i++)
                api__batch_describe(r, &b->m, b->content, i, member_name(b, i), &b->head);
        TRY(err_first(buf_err(&b->head), buf_err(&b->name)));
        TRY(api__reserve_response(r, b->head.n));
        http_resp_mem(r->rs, buf_str(&b->head), reply_free, b);
        return NULL;
}

static struct err *send_data(struct api_req *r, struct batch_reply *b)
{
        uint64_t length = 0;
        buf_clear(&b->before);
        for (unsigned i = 0; i < b->m.n; i++) {
                buf_add_u64(&b->before, api__batch_stamp(&b->m, b->content, i));
                length += flow_batch_size(b->content, i);
        }
        TRY(buf_err(&b->before));
        http_resp_parts(r->rs, tar_next, (int64_t)(b->before.n + length), reply_free, b);
        return NULL;
}

static struct err *send(struct api_req *r, struct batch_reply *b, enum archive_format f)
{
        static const char *const types[] = { [ARCHIVE_TAR] = "application/x-tar",
                                             [ARCHIVE_TGZ] = "application/gzip",
                                             [ARCHIVE_TLZ4] = "application/x-lz4",
                                             [ARCHIVE_ZIP] = "application/zip" };
        unsigned missing;
        TRY(judge(b, &missing));
        struct err *e = api__reserve_held(r, flow_batch_held(b->content) + FLOW_PARTS_ROOM);
        if (err_code(e) == ERR_OVERLOAD)
                return err_recode(e, ERR_RATE_LIMIT, "too many batches are in progress");
        TRY_WRAP(e, "the batch is too large: split it");
        TRY(count(r, b, missing));
        http_resp_header(r->rs, "Ais-Xaction-Id", str_of(b->id));
        if (b->m.streaming)
                http_resp_header(r->rs, "Content-Type", str_of(types[f]));
        else
                wrap(r, b);
        TRY(buf_err(&b->before));
        TRY(buf_err(&b->after));
        http_resp_status(r->rs, 200);
        if (b->m.form != BATCH_ARCHIVE) {
                http_resp_head_raw(r->rs, STR(GATEWAY_BATCH_HEADER ": yes\r\nVary: " GATEWAY_BATCH_HEADER "\r\n"));
                return b->m.form == BATCH_DATA ? send_data(r, b) : send_description(r, b);
        }
        if (f == ARCHIVE_TAR) {
                uint64_t length = b->before.n + tar_length(b) + b->after.n;
                http_resp_parts(r->rs, tar_next, (int64_t)length, reply_free, b);
                return NULL;
        }
        TRY(archive_writer_new(f, pack, b, &b->packer));
        http_resp_gen(r->rs, packed_next, -1, reply_free, b);
        return NULL;
}

struct err *api__batch_reply(struct api_req *r, struct batch_msg *m, struct flow_batch *content)
{
        enum archive_format f = m->mime.n > 0 ? archive_format_of_mime(m->mime) : ARCHIVE_TAR;
        struct batch_reply *b = f == ARCHIVE_NONE ? NULL : calloc(1, sizeof(*b));
        if (!b) {
                flow_batch_close(content);
                return f == ARCHIVE_NONE ? err_new(ERR_INVALID, "unknown format \"" STR_FMT "\"", STR_ARG(m->mime)) :
                                           err_static(ERR_NO_MEMORY);
        }
        b->m = *m;
        b->m.doc = NULL; /* ours only when it is sent */
        b->snap = snapshot_ref(r->snap);
        b->content = content;
        struct err *e = send(r, b, f);
        if (e) {
                http_resp_reset(r->rs);
                reply_free(b);
                return e;
        }
        b->m.doc = m->doc;
        m->doc = NULL;
        return NULL;
}
