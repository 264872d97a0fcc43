/* daemon/ais_disks.c: see ais_disks.h. There an object is the file "@PROVIDER/BUCKET/%ob/NAME". */
#define LOG_FOLDER "daemon"
#include "daemon/ais_disks.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "os/file.h"

#define NAMED_MAX 5 /* of the buckets; the others are counted */

struct found {
        struct buf names;
        unsigned n;
        const char *provider;
};

static struct err *note_bucket(void *arg, const char *name, unsigned char type)
{
        struct found *f = arg;
        (void)type;
        if (f->n++ < NAMED_MAX)
                buf_printf(&f->names, "%s%s://%s", f->names.n > 0 ? ", " : "", f->provider, name);
        return NULL;
}

void ais_disks_tell(const char *dir)
{
        static const char *const providers[] = { "ais", "aws", "gcp", "azure", "oci" };
        struct found f = { .names = BUF_INIT };
        AUTO_FD int fd = -1;
        struct err *e = file_open_dir(AT_FDCWD, dir, &fd);
        bool is_one = e == NULL && (faccessat(fd, ".ais.vmd", F_OK, 0) == 0 || faccessat(fd, ".ais.bmd", F_OK, 0) == 0);
        for (size_t i = 0; is_one && i < ARRAY_LEN(providers); i++) {
                char path[16] = "@";
                f.provider = providers[i];
                str_copy(path + 1, sizeof(path) - 1, str_of(providers[i]));
                err_free(file_each(fd, path, note_bucket, &f)); /* most have none */
        }
        if (is_one)
                log_warn("%s belonged to an AIStore node: its %u buckets (%s%s) are left alone, and not served; docs/migrate/importing-data.md says how to import them",
                         dir, f.n, buf_cstr(&f.names), f.n > NAMED_MAX ? ", …" : "");
        err_free(e);
        buf_fini(&f.names);
}
