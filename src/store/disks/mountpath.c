/* store/disks/mountpath.c: one directory: opening and closing what lies in it. */
#include "os/large_io.h"
#include "store/commit/commit.h"
#include "store/commit/counts.h"
#include "store/disks/health.h"
#include "store/disks/mountpath.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/faults.h"

#include "store/disks/reserve.h"

#include <stdio.h>
#include <unistd.h>

static struct err *load_hlc(struct mountpath *mp)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, STR("hlc"), &v);
        if (err_code(e) == ERR_NOT_FOUND)
                return NULL;
        TRY(e);
        uint64_t hlc;
        if (v.data.n != sizeof hlc)
                return err_new(ERR_CORRUPT, "newest timestamp of the disk");
        memcpy(&hlc, v.data.p, sizeof hlc);
        store__stamp_seen(mp->store, (struct stamp){ hlc, 0 });
        return NULL;
}

static struct err *load_unrepaired(struct mountpath *mp)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        uint64_t count = 0;
        struct err *e = records_get(mp->records, RECORDS_META, STR("unrepaired"), &v);
        if (!e && v.data.n == sizeof count)
                memcpy(&count, v.data.p, sizeof count);
        atomic_store(&mp->unrepaired, count);
        return err_code(e) == ERR_NOT_FOUND ? NULL : e;
}

/* See store/lost.c. */
static struct err *find_lost_notes(struct mountpath *mp)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("lost/"), STR("lost0"), false, &it));
        records_iter_seek(it, STR_NONE);
        mp->lost_changes += records_iter_valid(it);
        struct err *e = records_iter_error(it);
        records_iter_free(it);
        return e;
}

static struct err *open_parts(struct mountpath *mp)
{
        char dir[600];
        enum mountpath_lacks lacks;
        TRY(store__reserve_begin(mp));
        TRY(mountpath_lacks(mp->orlop_fd, &lacks));
        if (lacks == LACKS_UNKNOWN)
                return err_new(ERR_CORRUPT, "the rebuild of its metadata was interrupted or refused; orlop fsck --rebuild completes it");
        if (records_missing(mp->orlop_fd) && !store__contents_missing(mp)) /* the database is created first */
                return err_new(ERR_CORRUPT, "its metadata database, or that database's file CURRENT, is missing; orlop fsck "
                                            "--rebuild restores what it can");
        snprintf(dir, sizeof dir, "%s/orlop/records", mp->path);
        TRY(records_open(mp->store->env, dir, true, &mp->records));
        records_keep_twice(mp->records);
        log_err(LOG_ERROR, LOG_FOLDER, records_check_files(mp->records), "%s: check the files of the metadata database", mp->path);
        store__reserve_opened(mp);
        TRY(file_sync(mp->orlop_fd));
        TRY(content_dir_open(mp->orlop_fd, &mp->contents));
        disk_guard_files(mp);
        content_dir_stop_by(mp->contents, &mp->store->stopping);
        TRY(load_hlc(mp));
        TRY(load_unrepaired(mp));
        TRY(find_lost_notes(mp));
        TRY(counts_load(mp));
        return committer_start(mp, &mp->committer);
}

/* Makes the directory if there is none, with its names on stable storage. */
static struct err *make_directory(const char *path)
{
        struct stat st;
        char parent[512];
        struct err *e = file_stat_at(AT_FDCWD, path, &st);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        TRY(file_mkdir_all(path, 0755));
        str_copy(parent, sizeof parent, str_of(path));
        for (char *slash = strrchr(parent, '/'); slash; slash = strrchr(parent, '/')) {
                AUTO_FD int fd = -1;
                slash[slash == parent] = 0;
                e = file_open(AT_FDCWD, parent, O_RDONLY | O_DIRECTORY, 0, &fd);
                if (!e)
                        TRY(file_sync(fd));
                err_free(e); /* one that may not be read was not made by us */
                if (slash == parent)
                        break;
        }
        return NULL;
}

struct err *mountpath__open(struct mountpath *mp, enum mountpath_make make)
{
        struct store *s = mp->store;
        struct mountpath_identity id;
        struct fs_usage fs;
        if (make == MOUNTPATH_MAKE_ALL)
                TRY_WRAP(make_directory(mp->path), "mountpath %s", mp->path);
        struct err *e = mountpath_lock(mp->path, make != MOUNTPATH_MAKE_NOTHING, s->cluster_uuid, s->target_id,
                                       &mp->orlop_fd, &id);
        if (err_code(e) == ERR_NOT_FOUND && make == MOUNTPATH_MAKE_NOTHING)
                return err_wrap(e, "mountpath %s was in use before; is its disk mounted?", mp->path);
        TRY(e);
        if (*mp->id && strcmp(mp->id, id.id) != 0)
                e = err_new(ERR_FOREIGN, "another file system is now mounted at %s", mp->path);
        if (!e)
                err_free(mountpath__identity_keep(mp->orlop_fd, &id)); /* a full disk opens without */
        if (!e)
                e = fs_usage(mp->orlop_fd, &fs);
        if (!e) {
                str_copy(mp->id, sizeof mp->id, str_of(id.id));
                str_copy(mp->disk, sizeof mp->disk, str_of(fs.disk));
                mp->dev = fs.dev;
                atomic_store(&mp->rotational, large_io_is_rotational(fs.disk));
                atomic_store(&mp->speed_score, 0);
                mp->size = fs.total;
                mp->digest = hash_xxh64(mp->id, strlen(mp->id), 0);
                e = open_parts(mp);
        }
        if (e) {
                mountpath__close(mp);
                return err_wrap(e, "mountpath %s", mp->path);
        }
        atomic_store(&mp->closing, false);
        atomic_store(&mp->state, MOUNTPATH_ACTIVE);
        atomic_store(&mp->unopened, false);
        atomic_store(&mp->fault, DISK_SOUND);
        atomic_store(&mp->missed, 0);
        atomic_store(&mp->abandoned, false);
        atomic_store(&mp->uncleaned_ns, clock_wall_ns());
        atomic_store(&mp->open, true);
        return NULL;
}

void mountpath__close(struct mountpath *mp)
{
        atomic_store(&mp->open, false);
        store__reserve_closed(mp);
        committer_stop(mp->committer);
        mp->committer = NULL;
        if (mp->contents)
                content_dir_close(mp->contents);
        mp->contents = NULL;
        if (atomic_load(&mp->state) == MOUNTPATH_FAILED || atomic_load(&mp->unopened))
                records_close_abruptly(mp->records); /* Nothing more is written to it. */
        else
                records_close(mp->records);
        mp->records = NULL;
        if (mp->orlop_fd >= 0)
                close(mp->orlop_fd);
        mp->orlop_fd = -1;
}

struct err *mountpath__new(struct store *s, const char *path, const char *label, struct mountpath **ret)
{
        unsigned index = atomic_load(&s->nmp);
        if (index == STORE_MOUNTPATHS_MAX)
                return err_new(ERR_INVALID, "more than %u mountpaths", STORE_MOUNTPATHS_MAX);
        struct mountpath *mp = calloc(1, sizeof *mp);
        if (!mp)
                return err_static(ERR_NO_MEMORY);
        mp->store = s;
        mp->index = index;
        mp->orlop_fd = -1;
        mp->state = MOUNTPATH_DISABLED;
        struct str p = str_of(path);
        while (p.n > 1 && p.p[p.n - 1] == '/')
                p.n--;
        if (!p.n || p.p[0] != '/' || !str_copy(mp->path, sizeof mp->path - 16, p)) {
                free(mp);
                return err_new(ERR_INVALID, "mountpath \"%s\": expecting an absolute path of less than 496 bytes", path);
        }
        str_copy(mp->label, sizeof mp->label, str_of(label ? label : ""));
        read_queue_init(&mp->read_queue);
        mutex_init(&mp->spills_lock, "scratch files of a disk", RANK_LEAF);
        list_init(&mp->spills);
        mutex_init(&mp->reserve_lock, "reserve of a disk", RANK_LEAF);
        mutex_init(&mp->counts.lock, "usage of buckets", RANK_OS); /* records are read under it */
        *ret = mp;
        return NULL;
}

bool mountpath__nested(const char *a, const char *b)
{
        size_t na = strlen(a), nb = strlen(b), n = MIN(na, nb);
        return memcmp(a, b, n) == 0 && (na == nb || n == 1 || (na > nb ? a : b)[n] == '/');
}

struct err *store_owner(const char *path, char ret_cluster[static 64], char ret_target[static 64])
{
        struct mountpath_identity id;
        int fd;
        TRY(mountpath_lock(path, false, NULL, NULL, &fd, &id));
        close(fd);
        memcpy(ret_cluster, id.cluster_uuid, sizeof id.cluster_uuid);
        memcpy(ret_target, id.target_id, sizeof id.target_id);
        return NULL;
}
