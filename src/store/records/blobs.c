/* store/records/blobs.c: see blobs.h. */
#include "store/records/blobs.h"

#include <stdlib.h>

#include "base/buf.h"
#include "os/file.h"

struct blob_file {
        uint64_t number, size;
};
struct listing {
        int dir;
        struct buf *files;
};

static struct err *add_file(void *arg, const char *name, unsigned char type)
{
        struct listing *l = arg;
        struct stat st;
        (void)type;
        if (!str_ends(str_of(name), STR(".blob")))
                return NULL;
        AUTO_ERR struct err *deleted = file_stat_at(l->dir, name, &st);
        if (deleted != NULL)
                return NULL;
        struct blob_file file = { strtoull(name, NULL, 10), (uint64_t)st.st_size };
        buf_add(l->files, &file, sizeof file);
        return buf_err(l->files);
}

static struct err *list_files(const char *path, struct buf *files)
{
        AUTO_FD int dir = -1;
        TRY(file_open_dir(AT_FDCWD, path, &dir));
        return file_each(AT_FDCWD, path, add_file, &(struct listing){ dir, files });
}

static int by_number(const void *a, const void *b)
{
        const struct blob_file *x = a, *y = b;
        return (x->number > y->number) - (x->number < y->number);
}

struct blob_choice blobs_choose(const char *dir, uint64_t wanted, uint64_t most)
{
        AUTO_BUF struct buf list = BUF_INIT;
        AUTO_ERR struct err *e = list_files(dir, &list);
        struct blob_file *files = (void *)list.p;
        struct blob_choice choice = { 0 };
        size_t n = list.n / sizeof *files, taken = 0;
        if (e != NULL || n == 0)
                return choice;
        qsort(files, n, sizeof *files, by_number);
        while (taken < n && choice.bytes + files[taken].size <= (taken == 0 ? most : wanted))
                choice.bytes += files[taken++].size;
        choice.last = taken > 0 ? files[taken - 1].number : 0;
        choice.share = MIN(((double)taken + 0.5) / (double)n, 1.0); /* RocksDB rounds down */
        return choice;
}

uint64_t blobs_replaced(const char *dir, struct blob_choice choice)
{
        AUTO_BUF struct buf list = BUF_INIT;
        AUTO_ERR struct err *e = list_files(dir, &list);
        const struct blob_file *files = (void *)list.p;
        uint64_t left = 0;
        for (size_t i = 0; i < list.n / sizeof *files; i++)
                left += files[i].number <= choice.last ? files[i].size : 0;
        return e != NULL ? 0 : choice.bytes - MIN(left, choice.bytes);
}
