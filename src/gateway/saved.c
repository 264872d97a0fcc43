/* gateway/saved.c: see saved.h. The file's first line is a checksum of the origin and the rest. */
#include "gateway/saved.h"

#include "base/hash.h"
#include "os/file.h"

#include <inttypes.h>
#include <unistd.h>

#define FILE_NAME "proxies"
#define FILE_MAX ((size_t)1 << 20)

const char *gateway_state_dir(struct arena *a, const char *parent)
{
        struct stat st;
        const char *dir = str_printf(a, "%s/orlop-gateway", parent).p;
        AUTO_ERR struct err *e =
                dir != NULL ? file_mkdir_all(dir, 0700) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = file_stat_at(AT_FDCWD, dir, &st);
        /* Whoever can write there chooses the addresses that get the clients' credentials. */
        bool is_own = e == NULL && st.st_uid == geteuid() && !(st.st_mode & S_IWOTH);
        return is_own && access(dir, W_OK) == 0 ? dir : NULL;
}

static uint64_t checksum_of(struct str origin, struct str text)
{
        return hash_xxh64(text.p, text.n, hash_fingerprint(origin.p, origin.n));
}

struct err *gateway_saved_write(const char *dir, struct str origin, struct str text)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_FD int fd = -1;
        if (dir == NULL)
                return NULL;
        buf_printf(&b, "%016" PRIx64 "\n" STR_FMT, checksum_of(origin, text), STR_ARG(text));
        TRY(buf_err(&b));
        TRY(file_mkdir_all(dir, 0700));
        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        return file_replace(fd, FILE_NAME, buf_str(&b), 0600);
}

static struct err *read_file(const char *dir, struct buf *ret)
{
        AUTO_FD int fd = -1;
        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        return file_read_all(fd, FILE_NAME, FILE_MAX, ret);
}

void gateway_saved_read(const char *dir, struct str origin, struct buf *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ERR struct err *e = dir != NULL ? read_file(dir, &b) : NULL;
        struct str text = buf_str(&b);
        uint64_t checksum;
        if (e == NULL && text.n > 0 && str_hex64(str_cut(&text, '\n'), &checksum) &&
            checksum == checksum_of(origin, text))
                buf_adds(ret, text);
}
