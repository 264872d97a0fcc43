/* mount/scratch.c: files in the scratch directory, and sending ranges of them. */
#include <endian.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "mount/priv.h"
#include "os/file.h"

#define STEP ((size_t)64 << 10)

int mount__scratch_new(const struct mount *m, int *ret_fd)
{
        int fd = open(m->o.scratch, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        if (fd < 0 && errno == EOPNOTSUPP) {
                char path[4096];
                snprintf(path, sizeof(path), "%s/orlop-mount.XXXXXX", m->o.scratch);
                fd = mkostemp(path, O_CLOEXEC);
                if (fd >= 0)
                        (void)unlink(path);
        }
        if (fd < 0) {
                int error = errno;
                mount__say(m, "cannot create a file in %s (--scratch): %s", m->o.scratch,
                           strerror(error));
                return error == ENOSPC ? ENOSPC : EIO;
        }
        *ret_fd = fd;
        return 0;
}

void mount__scratch_freed(struct file *f, uint64_t n)
{
        ASSERT(n <= f->draft.space);
        f->draft.space -= n;
        if (n > 0)
                mount__quota_return(f->m->quota, n);
}

int mount__scratch_write(int fd, const void *p, size_t n, uint64_t at)
{
        AUTO_ERR struct err *e = file_pwrite_full(fd, p, n, (int64_t)at);
        if (!e)
                return 0;
        return e->code == ERR_NO_SPACE ? ENOSPC : EIO;
}

int mount__scratch_read(int fd, void *p, size_t n, uint64_t at)
{
        size_t done = 0;
        for (size_t got = 1; fd >= 0 && done < n && got > 0; done += got) {
                AUTO_ERR struct err *e =
                        file_pread(fd, (char *)p + done, n - done, (int64_t)(at + done), &got);
                if (e)
                        return EIO;
        }
        memset((char *)p + done, 0, n - done);
        return 0;
}

static bool body_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct body *b = arg;
        *ret_n = 0;
        if (b->index == b->n)
                return true;
        struct byte_range r = b->ranges[b->index];
        const struct edit_header header = { htole64((uint64_t)((int64_t)r.start + b->shift)),
                                            htole64(r.end - r.start) };
        uint64_t head = b->framed ? sizeof(header) : 0, total = head + r.end - r.start;
        *ret_n = MIN(n, (b->done < head ? head : total) - b->done);
        if (b->done < head)
                memcpy(p, (const char *)&header + b->done, *ret_n);
        else if (mount__scratch_read(b->fd, p, *ret_n, r.start + b->done - head))
                return false;
        b->done += *ret_n;
        if (b->done == total) {
                b->index++;
                b->done = 0;
        }
        return true;
}

static bool body_rewind(void *arg)
{
        struct body *b = arg;
        b->index = b->done = 0;
        return true;
}

int mount__body_prepare(struct body *b)
{
        body_rewind(b);
        if (b->cksum[0])
                return 0;
        AUTO_FREE char *p = malloc(STEP);
        struct orlop_cksum *sum = p ? orlop_cksum_new(CLIENT_EDIT_CKSUM) : NULL;
        if (!sum)
                return ENOMEM;
        b->source = (struct orlop_source){ 0, body_read, body_rewind, b };
        for (size_t n; b->index < b->n; b->source.length += (int64_t)n) {
                if (!body_read(b, p, STEP, &n)) {
                        orlop_cksum_free(sum);
                        return EIO;
                }
                orlop_cksum_update(sum, p, n);
        }
        orlop_cksum_final(sum, b->cksum);
        body_rewind(b);
        return 0;
}
