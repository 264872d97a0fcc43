/* store/disks/health.c: errors of a mountpath's disk, and what a test of it finds.
 *
 * Errors are counted where they stop travelling inside the store; the moments of the last ones are kept, so that somebody
 * above can ask how many there were of late. A test writes, syncs, reads back and removes files, and reads some of those
 * that are there. What is bad but readable is no error of the disk: that is for readers and scrub to find. */
#include "store/disks/health.h"
#include "store/disks/handover.h"
#include "store/engine.h"
#include "store/faults.h"

#include <errno.h>
#include <unistd.h>

#define TEST_BYTES (256u * 1024u)

void store__pulse(struct mountpath *mp)
{
        AUTO_FD int fd = -1;
        struct err *e;
        struct mp_set *set = atomic_load(&mp->store->set);
        bool reading = set && atomic_load(&set->users) > 0; /* a reader that hangs stays in the set */
        if (atomic_load(&mp->users) <= 1 && !reading) /* the caller alone: a disk may sleep */
                return;
        e = file_open(mp->orlop_fd, ".", O_TMPFILE | O_RDWR, 0600, &fd);
        if (!e)
                e = file_pwrite_full(fd, "x", 1, 0);
        if (!e)
                e = file_datasync(fd);
        err_free(e); /* errors are told by those who write in earnest */
}

/* Since when a watched thread has waited without a sign of progress. 0: none waits. */
static int64_t stalled_since(struct mountpath *mp, int64_t now)
{
        int64_t commit = atomic_load(&mp->commit_ns), tend = atomic_load(&mp->tend_ns);
        int64_t since = commit && tend ? MIN(commit, tend) : MAX(commit, tend);
        if (atomic_exchange(&mp->read_is_slow, false) || (since && now - since >= PROGRESS_SLOW_NS))
                backlog_sample(&mp->backlog, mp->disk);
        int64_t batch = atomic_load(&mp->batch_ns), written = atomic_load(&mp->backlog.write_ns);
        if (commit - batch >= PROGRESS_SLOW_NS) /* the background may be waiting for this batch */
                since = commit;
        return since ? MAX(since, written) : 0;
}

void store__hangs_tick(struct store *s)
{
        int64_t now = clock_mono_ns();
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                int64_t since = stalled_since(mp, now), before = atomic_load(&mp->hangs_ns);
                if (since && now - since < DISK_HANG_NS)
                        since = 0;
                if (!since && atomic_load(&mp->stuck_reads) + atomic_load(&mp->stuck_writes) > 0)
                        since = before ? before : now - DISK_HANG_NS;
                atomic_store(&mp->hangs_ns, since);
                if (since && !before)
                        log_error("disk %s (%s) has not responded for %lld s: writes to it are refused until it does",
                                  mp->path, mp->disk, (long long)((now - since) / NS_PER_SEC));
                else if (!since && before)
                        log_warn("disk %s (%s) responds again after %lld s", mp->path, mp->disk,
                                 (long long)((now - before) / NS_PER_SEC));
        }
}

bool store_disk_hangs(struct store *s)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (atomic_load(&s->mp[i]->hangs_ns))
                        return true;
        return false;
}

bool store_mountpath_hangs(struct store *s, const char *path)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (atomic_load(&s->mp[i]->hangs_ns) && !strcmp(s->mp[i]->path, path))
                        return true;
        return false;
}

bool store__contents_missing(const struct mountpath *mp)
{
        return faccessat(mp->orlop_fd, "content/ff", F_OK, 0) != 0 && errno == ENOENT;
}

/* Writes to open files succeed after their deletion, so no request would notice it. */
void store__faults_tick(struct mountpath *mp)
{
        int sound = DISK_SOUND, active = MOUNTPATH_ACTIVE;
        if (!store__contents_missing(mp) && !records_missing(mp->orlop_fd)) {
                atomic_store(&mp->missed, 0);
        } else if (++mp->missed == STORE_MISSED_MAX) {
                log_error("the files of mountpath %s have vanished: it no longer accepts writes", mp->path);
                atomic_store(&mp->fault, DISK_VANISHED);
                (void)atomic_compare_exchange_strong(&mp->state, &active, MOUNTPATH_FAILED);
                store__io_error(mp);
        }
        if (records_damaged(mp->records) && atomic_compare_exchange_strong(&mp->fault, &sound, DISK_DAMAGED)) {
                log_error("the metadata database of mountpath %s is damaged: replace the disk, or stop the node and run "
                          "orlop fsck --rebuild", mp->path);
                store__io_error(mp);
        }
}

enum disk_fault store_mountpath_fault(struct store *s, unsigned index)
{
        const struct mountpath *mp = index < atomic_load(&s->nmp) ? s->mp[index] : NULL;
        if (!mp || !atomic_load(&mp->open) || atomic_load(&mp->closing))
                return DISK_SOUND;
        if (atomic_load(&mp->hangs_ns))
                return DISK_HUNG;
        enum disk_fault fault = (enum disk_fault)atomic_load(&mp->fault);
        bool failed = atomic_load(&mp->state) == MOUNTPATH_FAILED && !atomic_load(&mp->full);
        return failed && fault != DISK_VANISHED ? DISK_FAILING : fault;
}

bool store_disk_is_failing(struct store *s)
{
        bool failing = false;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                /* A damaged disk may be leaving service since the caller read from it. */
                failing |= atomic_load(&mp->open) && atomic_load(&mp->fault) == DISK_DAMAGED;
                if (!mountpath_enter(mp))
                        continue;
                failing |= store_mountpath_fault(s, i) != DISK_SOUND || records_damaged(mp->records) || store__contents_missing(mp);
                mountpath_leave(mp);
        }
        return failing;
}

const char *store_fault_text(enum disk_fault fault)
{
        static const char *const texts[] = { [DISK_SOUND] = "sound", [DISK_DAMAGED] = "damaged metadata", [DISK_FAILING] = "failed",
                                             [DISK_HUNG] = "not responding", [DISK_VANISHED] = "files vanished" };
        return texts[fault];
}

void store_mountpath_tested(struct store *s, const char *path, bool passed)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                int before = passed ? DISK_FAILING : DISK_SOUND;
                if (!strcmp(s->mp[i]->path, path))
                        (void)atomic_compare_exchange_strong(&s->mp[i]->fault, &before, passed ? DISK_SOUND : DISK_FAILING);
        }
}

struct err *store__writable(const struct mountpath *mp)
{
        return atomic_load(&mp->state) == MOUNTPATH_FAILED || atomic_load(&mp->hangs_ns) ? store__refused(mp) : NULL;
}

struct err *store__refused(const struct mountpath *mp)
{
        int64_t hangs = atomic_load(&mp->hangs_ns);
        if (hangs)
                return err_new(ERR_UNAVAILABLE, "disk %s of node %s has not responded for %lld s", mp->path,
                               mp->store->target_id, (long long)((clock_mono_ns() - hangs) / NS_PER_SEC));
        if (atomic_load(&mp->full))
                return err_new(ERR_NO_SPACE, "disk %s of node %s is full; writes resume when there is space", mp->path,
                               mp->store->target_id);
        return err_new(ERR_IO, "mountpath %s failed and no longer accepts writes", mp->path);
}

void store__io_error(struct mountpath *mp)
{
        unsigned n = atomic_fetch_add(&mp->io_errors, 1);
        atomic_store(&mp->io_error_ns[n % STORE_ERRORS_KEPT], clock_mono_ns());
        atomic_fetch_add(&mp->store->stat_io_errors, 1);
}

unsigned store_mountpath_errors(struct store *s, unsigned index, int64_t window_ns)
{
        unsigned n = 0;
        if (index >= atomic_load(&s->nmp))
                return 0;
        const struct mountpath *mp = s->mp[index];
        for (unsigned i = 0; i < MIN(atomic_load(&mp->io_errors), STORE_ERRORS_KEPT); i++)
                n += clock_mono_ns() - atomic_load(&mp->io_error_ns[i]) < window_ns;
        return n;
}

bool store_disk_errors(struct store *s)
{
        return atomic_load(&s->stat_io_errors) > 0;
}

bool store_disk_fault(struct store *s)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                const struct mountpath *mp = s->mp[i];
                if (!atomic_load(&mp->detached) &&
                    (atomic_load(&mp->unopened) || atomic_load(&mp->hangs_ns) || store_mountpath_fault(s, i) != DISK_SOUND))
                        return true;
        }
        return false;
}

static struct err *write_and_read(struct mountpath *mp, char *piece)
{
        struct content_writer *w;
        struct content_file *f;
        TRY(content_writer_new(mp->contents, TEST_BYTES, &w));
        struct content_id id = content_writer_id(w);
        struct err *e = content_writer_write(w, piece, TEST_BYTES);
        if (e) {
                content_writer_abort(w);
                return e;
        }
        TRY(content_writer_finish(w, STR_NONE, false));
        e = content_file_open(mp->contents, id, TEST_BYTES, &f);
        if (!e) {
                e = content_file_verify(f, 0, TEST_BYTES);
                content_file_close(f);
        }
        return err_first(e, content_remove(mp->contents, id));
}

struct sample {
        struct mountpath *mp;
        unsigned wanted, errors;
};

static struct err *read_one(void *arg, struct content_id id, const struct stat *st)
{
        struct sample *s = arg;
        struct content_file *f;
        (void)st;
        if (!s->wanted)
                return NULL;
        s->wanted--;
        struct err *e = content_file_open_any(s->mp->contents, id, &f);
        if (!e) {
                e = content_file_verify(f, 0, MIN(content_file_size(f), (uint64_t)TEST_BYTES));
                content_file_close(f);
        }
        s->errors += err_code(e) == ERR_IO;
        err_free(e);
        return NULL;
}

struct err *store_mountpath_test(struct store *s, const char *path, unsigned files, unsigned *ret_errors)
{
        ASSERT_MAY_BLOCK();
        struct sample sample = { .wanted = files };
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (!strcmp(s->mp[i]->path, path) && !atomic_load(&s->mp[i]->detached))
                        sample.mp = s->mp[i];
        if (!sample.mp)
                return err_new(ERR_MOUNTPATH_NOT_FOUND, "mountpath %s does not exist", path);
        AUTO_FREE char *piece = calloc(1, TEST_BYTES);
        if (!piece)
                return err_static(ERR_NO_MEMORY);
        if (!mountpath_enter(sample.mp))
                return err_new(ERR_BUSY, "mountpath %s is not open", path);
        for (unsigned i = 0; i < files; i++) {
                struct err *e = write_and_read(sample.mp, piece);
                sample.errors += e && err_code(e) != ERR_NO_SPACE;
                if (e)
                        log_err(LOG_WARN, LOG_FOLDER, e, "%s: test of the disk", path);
        }
        unsigned first = (unsigned)clock_mono_ns() % 256; /* another part each time */
        for (unsigned i = 0; i < 256 && sample.wanted; i++) {
                AUTO_ERR struct err *e = content_each_of(sample.mp->contents, (first + i) % 256, (first + i) % 256, read_one, &sample);
                sample.errors += e != NULL;
        }
        if (atomic_load(&sample.mp->state) == MOUNTPATH_FAILED && !atomic_load(&sample.mp->full))
                sample.errors += files; /* it takes no writes until it is opened anew */
        mountpath_leave(sample.mp);
        *ret_errors = sample.errors;
        return NULL;
}
