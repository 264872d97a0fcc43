/* api/s3/intake.c: see intake.h. */
#include "api/s3/intake.h"

#include "api/s3/encrypt.h"
#include "api/s3/sums.h"
#include "api/state.h"
#include "flow/write/writer.h"
#include "os/clock.h"
#include "os/random.h"
#include "store/put_direct.h"
#include "store/put_hold.h"
#include "store/unstored.h"

#define COMPANY 4u /* concurrent uploads on this node that justify computing their MD5s together */
#define COMPANY_NS (2 * NS_PER_SEC)
#define LATE_LEAST ((int64_t)256 << 10)
#define LATE_MOST ((int64_t)64 << 20) /* a larger object may have left the page cache before its MD5 is computed */

/* Whether enough uploads are running to fill the SIMD lanes of MD5 (sums.h). Uploads that are hashed together also finish
 * together, so their clients' next uploads find an idle node. The result therefore stays true for COMPANY_NS. */
static bool has_company(struct api *a)
{
        int64_t now = clock_mono_coarse_ns();
        if (atomic_load_explicit(&a->uploads, memory_order_relaxed) >= COMPANY)
                atomic_store_explicit(&a->s3_company_ns, now + COMPANY_NS, memory_order_relaxed);
        return now < atomic_load_explicit(&a->s3_company_ns, memory_order_relaxed);
}

void s3_intake_begin(struct s3_intake *in, const struct api_req *r, const struct s3_body_rules *rules,
                     struct put *put, sink_fn *sink, void *arg)
{
        digest_init(&in->md5, DIGEST_MD5);
        in->promised = rules->has_md5 ? rules->md5 : NULL;
        in->put = put;
        in->skips_md5 = in->promised == NULL && r->bucket->props.skip_md5;
        bool late = in->promised == NULL && !in->skips_md5 && put != NULL && rules->length >= LATE_LEAST &&
                    rules->length <= LATE_MOST && has_company(r->api);
        in->sums = late ? &r->api->s3_sums : NULL;
        if (late) /* the MD5 is computed from the page cache */
                store_put_set_direct(put, false);
        in->sink = sink;
        in->arg = arg;
}

struct err *s3_intake_write(void *intake, const void *p, size_t n)
{
        struct s3_intake *in = intake;
        if (in->promised == NULL && !in->skips_md5 && in->sums == NULL)
                digest_update(&in->md5, p, n);
        return in->sink(in->arg, p, n);
}

static struct err *read_put(void *put, uint64_t offset, void *p, size_t n)
{
        return store_put_read(put, offset, p, n);
}

static struct err *sum_late(struct s3_intake *in)
{
        struct s3_sum sum = {
                .read = read_put, .arg = in->put, .size = store_put_size(in->put), .md5 = &in->md5
        };
        char first;
        if (!store_put_is_complete(in->put))
                return err_static(ERR_IO);
        /* The first read of a file can block to update its access time. Do it here, where it delays no other upload. */
        TRY(store_put_read(in->put, 0, &first, 1));
        s3_sum_offer(in->sums, &sum);
        store_put_write_back(in->put); /* writeback runs while the MD5 is computed */
        return s3_sum_finish(in->sums, &sum);
}

static struct err *add_to_md5(void *md5, const void *p, size_t n)
{
        digest_update(md5, p, n);
        return NULL;
}

/* Takes e, the failure to read this node's copy. */
static struct err *sum_elsewhere(struct s3_intake *in, struct err *e)
{
        unsigned char partial[DIGEST_MAX];
        (void)digest_final(&in->md5, partial);
        digest_init(&in->md5, DIGEST_MD5);
        return flow_writer_read_elsewhere(in->writer, e, add_to_md5, &in->md5);
}

struct err *s3_intake_end(struct s3_intake *in, struct err *e, char ret_etag[static S3_INTAKE_ETAG_MAX])
{
        unsigned char md5[DIGEST_MAX];
        if (e == NULL && in->sums != NULL) { /* without an error, the body has its declared length */
                e = sum_late(in);
                if (e != NULL && in->writer != NULL)
                        e = sum_elsewhere(in, e);
                if (err_code(e) == ERR_IO)
                        e = store_unstored(e);
        }
        size_t n = digest_final(&in->md5, md5);
        if (in->skips_md5) {
                random_bytes(md5, n);
                str_to_hex(md5, n, ret_etag);
                memcpy(ret_etag + 2 * n, S3_NO_MD5, sizeof(S3_NO_MD5));
        } else {
                str_to_hex(in->promised != NULL ? in->promised : md5, n, ret_etag);
                s3_seal_etag(&in->key, ret_etag);
        }
        flow_key_wipe(&in->key);
        return e;
}
