/* api/s3/intake.c: see intake.h. */
#include "api/s3/intake.h"

#include "api/s3/encrypt.h"
#include "api/state.h"
#include "base/md5_lanes.h"
#include "os/clock.h"
#include "os/random.h"

#define COMPANY_NS (2 * NS_PER_SEC)
#define DEFERRED_MIN ((int64_t)256 << 10)

/* The concurrent uploads that justify computing their MD5s together. Only with AVX-512 do all lanes take no longer than one. */
static unsigned company(void)
{
        return md5_vectors_best() == MD5_VECTORS_AVX512 ? 2 : 3;
}

/* Whether enough uploads are running to fill the SIMD lanes of MD5 (sums.h). Uploads that are hashed together also finish
 * together, so their clients' next uploads find an idle node. The result therefore stays true for COMPANY_NS. */
static bool has_company(struct api *a)
{
        int64_t now = clock_mono_coarse_ns();
        int64_t until = atomic_load_explicit(&a->s3_company_ns, memory_order_relaxed);
        if (atomic_load_explicit(&a->uploads, memory_order_relaxed) < company())
                return now < until;
        if (until != now + COMPANY_NS) /* all workers read this cache line for each piece */
                atomic_store_explicit(&a->s3_company_ns, now + COMPANY_NS, memory_order_relaxed);
        return true;
}

void s3_intake_begin(struct s3_intake *in, const struct api_req *r,
                     const struct s3_body_rules *rules, sink_fn *sink, void *arg)
{
        s3_sum_begin(&r->api->s3_sums, &in->md5);
        in->api = r->api;
        in->promised = rules->has_md5 ? rules->md5 : NULL;
        in->skips_md5 = in->promised == NULL && r->bucket->props.skip_md5;
        in->may_defer = rules->length < 0 || rules->length >= DEFERRED_MIN;
        in->sink = sink;
        in->arg = arg;
}

struct err *s3_intake_write(void *intake, const void *p, size_t n)
{
        struct s3_intake *in = intake;
        if (in->promised == NULL && !in->skips_md5)
                s3_sum_add(&in->md5, p, n, in->may_defer && has_company(in->api));
        return in->sink(in->arg, p, n);
}

struct err *s3_intake_end(struct s3_intake *in, struct err *e, char ret_etag[static S3_INTAKE_ETAG_MAX])
{
        unsigned char md5[DIGEST_MAX] = { 0 };
        size_t n = digest_size(DIGEST_MD5);
        if (e == NULL)
                (void)s3_sum_finish(&in->md5, md5);
        else
                s3_sum_abort(&in->md5);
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
