/* api/s3/event_queue.c: see event_queue.h. A queue is a file of lines, "<time in ns> <message>". The taker writes its
 * position to "NAME.at" now and then, and empties the file when all is taken. The spare becomes the queue when the
 * first file is gone. */
#define LOG_FOLDER "api"
#include "api/s3/event_queue.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/control.h"
#include "store/slices.h"

#define QUEUE_MAX ((int64_t)64 << 20)
#define MARK_EVERY 64 /* events between two notes of the position */

/* ---- files ---- */

static void files_close(struct event_files *p)
{
        cleanup_fd(&p->fd);
        cleanup_fd(&p->dir);
        *p = (struct event_files){ -1, -1 };
}

static void mark(struct event_queue *q)
{
        char name[80], text[32];
        snprintf(name, sizeof(name), "%s.at", q->name);
        snprintf(text, sizeof(text), "%ld\n", (long)q->at);
        log_err(LOG_WARN, LOG_FOLDER, file_replace(q->first.dir, name, str_of(text), 0600), "events for %s", q->name);
        if (q->spare.dir >= 0)
                err_free(file_replace(q->spare.dir, name, str_of(text), 0600)); /* the store reports a failing disk */
}

static struct err *files_open(const char *disk, const char *name, struct event_files *ret, bool *ret_new)
{
        AUTO_BUF struct buf dir = BUF_INIT;
        struct stat st;
        buf_printf(&dir, "%s/orlop/s3-events", disk);
        TRY(buf_err(&dir));
        TRY(file_mkdir_all(buf_cstr(&dir), 0700));
        TRY(file_open_dir(AT_FDCWD, buf_cstr(&dir), &ret->dir));
        struct err *e = file_stat_at(ret->dir, name, &st);
        *ret_new = e != NULL;
        err_free(e);
        return file_open(ret->dir, name, O_RDWR | O_CREAT, 0600, &ret->fd);
}

/* Replaces the second queue with the first. */
static struct err *copy(const struct event_queue *q, const struct event_files *from, const struct event_files *to)
{
        AUTO_BUF struct buf events = BUF_INIT, at = BUF_INIT;
        char name[80];
        snprintf(name, sizeof(name), "%s.at", q->name);
        TRY(file_read_all(from->dir, q->name, (size_t)QUEUE_MAX + EVENT_LINE_MAX, &events));
        TRY(file_truncate(to->fd, 0));
        TRY(file_pwrite_full(to->fd, events.p, events.n, 0));
        struct err *e = file_read_all(from->dir, name, 64, &at);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        return file_replace(to->dir, name, buf_str(&at), 0600);
}

static struct err *open_both(struct event_queue *q, const char *state_dir, const char *other_disk)
{
        bool lost, new_spare;
        TRY(files_open(state_dir, q->name, &q->first, &lost));
        if (other_disk == NULL)
                return NULL;
        struct err *e = files_open(other_disk, q->name, &q->spare, &new_spare);
        if (e == NULL)
                e = lost && !new_spare ? copy(q, &q->spare, &q->first) : copy(q, &q->first, &q->spare);
        if (e != NULL)
                files_close(&q->spare);
        log_err(LOG_WARN, LOG_FOLDER, e, "events for %s cannot be copied to the second disk %s", q->name, other_disk);
        return NULL;
}

static bool is_on(struct str path, struct str disk)
{
        return str_starts(path, disk) && (path.n == disk.n || path.p[disk.n] == '/');
}

/* A disk of this node that does not hold the state; false: there is none. */
static bool find_other(struct store *s, const char *state_dir, char ret[static STORE_PATH_MAX])
{
        AUTO_FREE struct mountpath_info *list = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*list));
        unsigned n = 0;
        if (s == NULL || list == NULL)
                return false;
        err_free(store_mountpaths(s, list, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++)
                if (list[i].state == MOUNTPATH_ACTIVE && !is_on(str_of(state_dir), str_of(list[i].path)))
                        return str_copy(ret, STORE_PATH_MAX, str_of(list[i].path));
        return false;
}

struct err *event_queue_open(struct event_queue *q, const char *name, const char *state_dir, struct store *s)
{
        AUTO_BUF struct buf at = BUF_INIT;
        char at_name[80], other[STORE_PATH_MAX];
        struct stat st;
        *q = (struct event_queue){ .name = name, .first = { -1, -1 }, .spare = { -1, -1 } };
        mutex_init(&q->lock, "api.event-queue", RANK_LEAF);
        TRY(open_both(q, state_dir, find_other(s, state_dir, other) ? other : NULL));
        TRY(file_stat(q->first.fd, &st));
        q->size = st.st_size;
        snprintf(at_name, sizeof(at_name), "%s.at", name);
        struct err *e = file_read_all(q->first.dir, at_name, 64, &at);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        if (!str_i64(str_trim(buf_str(&at)), &q->at) || q->at < 0 || q->at > q->size)
                q->at = 0;
        return NULL;
}

void event_queue_close(struct event_queue *q)
{
        if (q->name == NULL)
                return;
        if (q->sent > 0)
                mark(q);
        files_close(&q->first);
        files_close(&q->spare);
        mutex_fini(&q->lock);
        q->name = NULL;
}

/* ---- messages ---- */

struct err *event_queue_add(struct event_queue *q, int64_t when_ns, struct str message)
{
        AUTO_BUF struct buf line = BUF_INIT;
        buf_printf(&line, "%ld " STR_FMT "\n", (long)when_ns, STR_ARG(message));
        TRY(buf_err(&line));
        LOCK_SCOPE(&q->lock);
        if (line.n > EVENT_LINE_MAX || q->size + (int64_t)line.n > QUEUE_MAX)
                return err_new(ERR_NO_SPACE, "the queue is full");
        TRY(file_pwrite_full(q->first.fd, line.p, line.n, q->size));
        if (q->spare.fd >= 0)
                err_free(file_pwrite_full(q->spare.fd, line.p, line.n, q->size));
        q->size += (int64_t)line.n;
        return NULL;
}

static struct err *read_line_locked(struct event_queue *q, int64_t at, struct queued_event *ret)
{
        size_t most = (size_t)MIN((int64_t)EVENT_LINE_MAX, q->size - at);
        TRY(file_pread_full(q->first.fd, ret->line, most, at));
        const char *end = memchr(ret->line, '\n', most);
        if (end == NULL)
                return err_static(ERR_CORRUPT);
        ret->length = (size_t)(end - ret->line) + 1;
        ret->message = (struct str){ ret->line, ret->length - 1 };
        if (!str_i64(str_cut(&ret->message, ' '), &ret->when_ns) || ret->when_ns < 0)
                ret->when_ns = 0;
        return NULL;
}

bool event_queue_peek_later(struct event_queue *q, size_t skip, struct queued_event *ret)
{
        LOCK_SCOPE(&q->lock);
        if (q->at + (int64_t)skip >= q->size)
                return false;
        AUTO_ERR struct err *e = read_line_locked(q, q->at + (int64_t)skip, ret);
        return e == NULL;
}

bool event_queue_peek(struct event_queue *q, struct queued_event *ret)
{
        LOCK_SCOPE(&q->lock);
        if (q->at < q->size) {
                struct err *e = read_line_locked(q, q->at, ret);
                if (e == NULL)
                        return true;
                /* torn by a crash, or unreadable: nothing after it can be found */
                log_err(LOG_ERROR, LOG_FOLDER, e, "events for %s are lost", q->name);
        }
        q->done = 0;
        if (q->size > 0) {
                log_err(LOG_WARN, LOG_FOLDER, file_truncate(q->first.fd, 0), "events for %s", q->name);
                if (q->spare.fd >= 0)
                        err_free(file_truncate(q->spare.fd, 0));
                q->size = q->at = 0;
                mark(q);
        }
        return false;
}

void event_queue_pop(struct event_queue *q, const struct queued_event *e)
{
        q->at += (int64_t)e->length;
        q->done >>= 1;
        if (++q->sent % MARK_EVERY == 0)
                mark(q);
}
