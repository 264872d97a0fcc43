/* cli/multipart_etag.c: see multipart_etag.h. The ETag is the MD5 of the parts' MD5s, a dash, and their number. */
#include "cli/multipart_etag.h"

#include <fcntl.h>
#include <string.h>

#include "base/digest.h"
#include "cli/s3_call.h"
#include "os/file.h"

#define PIECE ((size_t)1 << 20)
#define USUAL_PART ((uint64_t)8 << 20) /* of aws and boto3 */
#define MD5_DIGITS 32u
#define SIGNATURE_S 300

/* Only the S3 API reports this ETag and the sizes of parts. Without tokens, it may require an access key. */
static bool head_first_part(const struct cli *c, const struct orlop_bucket *b, const char *object,
                            struct orlop_reply **ret)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        struct orlop_call call = { .method = "HEAD",
                                   .path = cli_s3_path(&a, b, str_of(object)).p,
                                   .query = "partNumber=1" };
        const struct cli_s3_key key = cli_s3_key_of_environment();
        if (call.path == NULL || !cli_s3_reaches(c, b))
                return false;
        enum orlop_code code = orlop_call(c->h, &call, ret, NULL);
        if (code == ORLOP_DENIED && key.access.n > 0 &&
            !cli_s3_presign(c, &a, &key, SIGNATURE_S, &call))
                code = orlop_call(c->h, &call, ret, NULL);
        return code == ORLOP_OK;
}

static struct err *add_part(int fd, uint64_t at, uint64_t end, char *piece, struct digest *all)
{
        unsigned char sum[DIGEST_MAX];
        struct digest one;
        digest_init(&one, DIGEST_MD5);
        for (; at < end; at += PIECE) {
                size_t n = (size_t)MIN(end - at, (uint64_t)PIECE);
                TRY(cli__interrupted() ? err_static(ERR_CANCELLED)
                                       : file_pread_full(fd, piece, n, (int64_t)at));
                digest_update(&one, piece, n);
        }
        digest_update(all, sum, digest_final(&one, sum));
        return NULL;
}

static bool file_has(const char *path, uint64_t size, uint64_t part, struct str want)
{
        AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        AUTO_FREE char *piece = malloc(PIECE);
        unsigned char sum[DIGEST_MAX];
        char hex[MD5_DIGITS + 1];
        struct digest all;
        if (fd < 0 || piece == NULL)
                return false;
        digest_init(&all, DIGEST_MD5);
        for (uint64_t at = 0; at < size; at += part) {
                AUTO_ERR struct err *e = add_part(fd, at, MIN(at + part, size), piece, &all);
                if (e != NULL)
                        return false;
        }
        (void)digest_final(&all, sum);
        for (size_t i = 0; i < MD5_DIGITS / 2; i++)
                snprintf(hex + 2 * i, 3, "%02x", sum[i]);
        return str_eq(str_of(hex), want);
}

bool cli_multipart_etag_matches(const struct cli *c, const struct orlop_bucket *b,
                                const char *object, const char *path, uint64_t size)
{
        struct orlop_reply *reply;
        uint64_t parts, part = 0;
        char etag[80];
        if (size == 0 || !head_first_part(c, b, object, &reply))
                return false;
        str_copy(etag, sizeof(etag), str_of(orlop_reply_header(reply, "ETag")));
        (void)str_u64(str_of(orlop_reply_header(reply, "Content-Length")), &part);
        orlop_reply_free(reply);
        struct str rest = str_of(etag + (etag[0] == '"')), md5 = str_cut(&rest, '-');
        if (md5.n != MD5_DIGITS || !str_u64(str_cut(&rest, '"'), &parts) || part == 0)
                return false;
        if (parts > 1 && part == size) /* the parts of a cloud's object are not known */
                part = USUAL_PART;
        return (size - 1) / part + 1 == parts && file_has(path, size, part, md5);
}
