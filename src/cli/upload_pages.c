/* cli/upload_pages.c: see upload_pages.h. The worker that completes a share of files sends it. Files that no page has
 * stored return to the queue, so that all workers send them. */
#include "cli/upload_pages.h"

#include <fcntl.h>

#include "os/clock.h"
#include "os/file.h"

struct waiting_file {
        struct waiting_file *next;
        struct cli_uploads *uploads;
        size_t size;
        struct stat before;
        int code;           /* of a refusal */
        const char *object; /* behind the path */
        char path[];
};

static int put_singly(struct cli_uploads *u, const char *path, const char *object)
{
        struct stat before;
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        bool is_known = stat(path, &before) == 0;
        int code = cli__put_file(u->work, u->how, path, u->bucket, object);
        return u->uploaded(u->work, path, is_known ? &before : NULL, code);
}

static int put_left_out(struct cli_work *w, struct cli_item *item)
{
        (void)w;
        return put_singly(item->shared, item->from, item->to);
}

/* A file that has changed or cannot be read is left to the single upload, which says why. */
static bool read_file(const struct orlop_paged_put *put, void *p)
{
        struct waiting_file *f = put->arg;
        AUTO_FD int fd = cli__interrupted() ? -1 : open(f->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        size_t got = 0;
        if (fd < 0 || fstat(fd, &f->before) != 0 || !S_ISREG(f->before.st_mode) ||
            (uint64_t)f->before.st_size != f->size)
                return false;
        AUTO_ERR struct err *e = file_pread(fd, p, f->size, 0, &got);
        return !e && got == f->size;
}

static void report_refusal(const struct orlop_paged_put *put, const struct orlop_error *error)
{
        struct waiting_file *f = put->arg;
        char uri[ORLOP_OBJECT_MAX + 256];
        f->code = cli__fail(error, "put %s",
                            orlop_uri_text(f->uploads->bucket, f->object, uri, sizeof(uri)));
}

static int end_file(struct waiting_file *f, enum orlop_paged result, int64_t start_ns)
{
        struct cli_uploads *u = f->uploads;
        if (result == ORLOP_PAGED_LEFT_OUT || result == ORLOP_PAGED_UNKNOWN) {
                const struct cli_item item = { .fn = put_left_out,
                                               .from = f->path,
                                               .to = (char *)(uintptr_t)f->object,
                                               .shared = u };
                return cli__work_add_first(u->work, &item) ? CLI_OK : CLI_FAILED;
        }
        if (result == ORLOP_PAGED_STORED)
                atomic_fetch_add(&u->work->progress.bytes, f->size);
        cli__work_done(u->work, result == ORLOP_PAGED_STORED, start_ns);
        return u->uploaded(u->work, f->path, &f->before, f->code);
}

static bool describe(struct waiting_file *first, struct arena *a, struct orlop_paged_put *puts)
{
        for (struct waiting_file *f = first; f; f = f->next, puts++) {
                const struct cli_put_how *how = f->uploads->how;
                *puts = (struct orlop_paged_put){ .object = f->object,
                                                  .size = f->size,
                                                  .cksum_type = cli__put_cksum(how),
                                                  .arg = f };
                if (!cli__put_custom(how, f->object, a, &puts->custom))
                        return false;
        }
        return true;
}

/* Sends and frees the item's list of `number` files. */
static int send_files(struct cli_work *w, struct cli_item *item)
{
        static const struct orlop_paged_calls calls = { read_file, report_refusal };
        AUTO_ARENA struct arena arena;
        struct waiting_file *f = item->shared;
        int64_t start_ns = clock_mono_ns();
        int first = CLI_OK;
        arena_init(&arena, 64 << 10, 0);
        struct orlop_paged_put *puts = arena_alloc(&arena, item->number * sizeof(*puts));
        bool is_sent = puts && describe(f, &arena, puts) && !cli__interrupted();
        if (is_sent)
                orlop_put_paged(w->cli->h, f->uploads->bucket, puts, item->number, &calls);
        for (unsigned i = 0; f; i++) {
                struct waiting_file *next = f->next;
                int code = end_file(f, is_sent ? puts[i].result : ORLOP_PAGED_LEFT_OUT, start_ns);
                first = first ? first : code;
                free(f);
                f = next;
        }
        return first;
}

/* Takes the first n files, at least one. */
static struct cli_item take_locked(struct cli_uploads *u, size_t n)
{
        const struct cli_item item = { .fn = send_files,
                                       .shared = u->first,
                                       .number = (unsigned)n };
        struct waiting_file **end = &u->first;
        for (u->count -= n; n > 0; n--, end = &(*end)->next)
                u->bytes -= (*end)->size;
        struct waiting_file *rest = *end;
        *end = NULL;
        u->first = rest;
        if (!rest)
                u->last = &u->first;
        return item;
}

void cli__uploads_begin(struct cli_uploads *u, struct cli_work *w, const struct cli_put_how *how,
                        const struct orlop_bucket *b, cli_uploaded_fn *uploaded)
{
        *u = (struct cli_uploads){
                .work = w, .how = how, .bucket = b, .uploaded = uploaded, .last = &u->first
        };
        mutex_init(&u->lock, "cli.uploads", RANK_LEAF);
}

int cli__uploads_add(struct cli_uploads *u, const char *path, const char *object, uint64_t size)
{
        size_t path_n = strlen(path) + 1, object_n = strlen(object) + 1;
        struct waiting_file *f =
                size <= ORLOP_PAGED_MAX ? calloc(1, sizeof(*f) + path_n + object_n) : NULL;
        struct cli_item full = { .number = 0 };
        if (!f)
                return put_singly(u, path, object);
        f->uploads = u;
        f->size = (size_t)size;
        memcpy(f->path, path, path_n);
        f->object = memcpy(f->path + path_n, object, object_n);
        mutex_lock(&u->lock);
        if (orlop_paged_share(u->count + 1, u->bytes + size, 1) <= u->count)
                full = take_locked(u, u->count);
        *u->last = f;
        u->last = &f->next;
        u->count++;
        u->bytes += size;
        mutex_unlock(&u->lock);
        return full.number > 0 ? send_files(u->work, &full) : CLI_OK;
}

void cli__uploads_end(struct cli_uploads *u, unsigned threads)
{
        cli__work_wait(u->work); /* so no worker adds a file any more */
        size_t share = orlop_paged_share(u->count, u->bytes, threads);
        while (u->count > 0) {
                struct cli_item item = take_locked(u, MIN(share, u->count));
                if (!cli__work_add_first(u->work, &item))
                        (void)send_files(u->work, &item); /* the work has failed already */
        }
        cli__work_wait(u->work);
        mutex_fini(&u->lock);
}
