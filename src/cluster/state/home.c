/* cluster/state/home.c: before a node lives: which of its directories has its newest state.
 *
 * The newest set of files is told by the counter of starts (local.json), then by the round, then by the index of the
 * state. An older program writes the state directory alone; it counts its starts there, so that its files win. */
#define LOG_FOLDER "cluster"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "base/log.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"
#include "os/file.h"

#define LOG_FILE_MAX ((size_t)1 << 30) /* more than the largest snapshot */

struct found_set {
        const char *disk;
        int dir;                       /* -1: nothing to read there */
        bool whole, home, raft;        /* home: it was a state directory, not a copy */
        uint64_t starts, round, outage, index;
        struct identity id;
};

static struct err *read_set(struct found_set *f)
{
        struct local local = { .starts = 0 };
        struct state s = { .created_ns = 0 };
        AUTO_BUF struct buf keys = BUF_INIT;
        TRY(cluster__identity_read(f->dir, &f->id));
        TRY(cluster__state_index(f->dir, &f->index));
        struct err *e = cluster__local_read(f->dir, f->id.uuid, &local, &s);
        cluster__state_fini(&s);
        if (err_code(e) == ERR_NOT_FOUND && f->index == 0) { /* the first format had none */
                err_free(e);
                e = NULL;
        }
        TRY(e);
        e = cluster__file_read(f->dir, "keys.json", &keys);
        if (e && err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        f->starts = local.starts;
        f->round = cluster__places_round(f->dir);
        f->outage = cluster__places_outage(f->dir);
        return NULL;
}

static void look(const char *disk, const char *sub, struct found_set *ret)
{
        char path[PATH_MAX];
        *ret = (struct found_set){ .disk = disk, .dir = -1 };
        snprintf(path, sizeof path, "%s/orlop/control%s", disk, sub);
        struct err *e = file_open_dir(AT_FDCWD, path, &ret->dir);
        if (!e) {
                ret->home = !*sub && cluster__places_has(ret->dir, "lock");
                ret->raft = !*sub && cluster__places_has(ret->dir, "../raft/voter");
                e = read_set(ret);
        }
        ret->whole = !e;
        err_free(e); /* what is damaged everywhere is reported by the start itself */
}

static int newer(const struct found_set *a, const struct found_set *b)
{
        if (a->starts != b->starts)
                return a->starts < b->starts ? -1 : 1;
        if (a->round != b->round)
                return a->round < b->round ? -1 : 1;
        return a->index < b->index ? -1 : a->index > b->index;
}

static struct err *newest(const struct found_set *list, unsigned n, const struct found_set **ret)
{
        *ret = NULL;
        for (unsigned i = 0; i < n; i++) {
                const struct found_set *f = &list[i];
                if (!f->whole)
                        continue;
                if (*ret && (strcmp((*ret)->id.uuid, f->id.uuid) != 0 || strcmp((*ret)->id.member, f->id.member) != 0))
                        return err_new(ERR_FOREIGN, "%s belongs to node %s of cluster %s, %s to node %s of cluster %s",
                                       (*ret)->disk, (*ret)->id.member, (*ret)->id.uuid, f->disk, f->id.member, f->id.uuid);
                if (!*ret || newer(f, *ret) > 0)
                        *ret = f;
        }
        return NULL;
}

/* The home directory is written first: one that knows less than another disk of its round is an older
 * copy, and so is its log, by which a voter would forget votes. In a later round the other disks have
 * continued without it, so it only needs the start count that it had then. */
static bool log_is_old(const struct found_set *have, const struct found_set *from)
{
        if (have->whole && have->round < from->round)
                return have->starts < MIN(from->outage, from->starts);
        return have->whole && (have->starts < from->starts || (have->starts == from->starts &&
                                                               have->round == from->round &&
                                                               have->index < from->index));
}

/* The newest set becomes that of the home directory. */
static struct err *restore(const char *home, const struct found_set *have, const struct found_set *from)
{
        AUTO_FD int top = -1, orlop = -1, control = -1, source = -1;
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/orlop", from->disk);
        TRY(file_open_dir(AT_FDCWD, path, &source));
        TRY_WRAP(file_lock(source), "%s", from->disk);
        TRY(file_mkdir_all(home, 0700));
        TRY(file_open_dir(AT_FDCWD, home, &top));
        TRY(cluster__places_sub(top, "orlop", &orlop));
        TRY(cluster__places_sub(orlop, "control", &control));
        if (log_is_old(have, from))
                TRY(cluster__places_old_log(orlop));
        TRY_WRAP(cluster__places_copy(from->dir, control), "update the state directory %s from %s", home, from->disk);
        TRY(file_sync(orlop));
        log_warn("the state of node %s in %s is restored from %s", from->id.member, home, from->disk);
        return file_sync(top);
}

/* The disk with the voter's current log, if it has only missed some writes; else null. */
static const struct found_set *lagging_home(const struct found_set *list, unsigned n, const struct found_set *best)
{
        for (const struct found_set *f = list; f < list + n; f++)
                if (f->whole && f->home && f->raft && f->round < best->round && !log_is_old(f, best))
                        return f;
        return NULL;
}

struct log_copy {
        int from, to;
};

static struct err *copy_log_file(void *arg, const char *name, unsigned char type)
{
        const struct log_copy *c = arg;
        AUTO_BUF struct buf content = BUF_INIT;
        if (type == DT_DIR)
                return NULL;
        TRY(file_read_all(c->from, name, LOG_FILE_MAX, &content));
        return file_replace(c->to, name, buf_str(&content), 0600);
}

/* The old log is set aside before the copy gets its name, because two usable logs could vote twice. */
static struct err *move_log(const char *disk, const char *home)
{
        AUTO_FD int source = -1, orlop = -1, from = -1, to = -1;
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/orlop", disk);
        TRY(file_open_dir(AT_FDCWD, path, &source));
        TRY(file_lock(source));
        TRY(file_open_dir(source, "raft", &from));
        snprintf(path, sizeof path, "%s/orlop", home);
        TRY(file_open_dir(AT_FDCWD, path, &orlop));
        if (cluster__places_has(orlop, "raft.new"))
                TRY(file_remove_tree(orlop, "raft.new"));
        TRY(cluster__places_sub(orlop, "raft.new", &to));
        TRY(file_each(from, ".", copy_log_file, &(struct log_copy){ from, to }));
        TRY(cluster__places_old_log(orlop));
        TRY(cluster__places_old_log(source));
        TRY(file_rename(orlop, "raft.new", orlop, "raft"));
        log_info("the Raft log has moved from %s to %s", disk, home);
        return file_sync(orlop);
}

/* If --state is new, the voter's current log is on the disk that was the state directory. Without it, a cluster in which
 * most voters get that option at once would have no majority. */
static struct err *fetch_log(const char *home, const struct found_set *list, unsigned n,
                             const struct found_set *best)
{
        for (const struct found_set *f = list; f < list + n; f++)
                if (f->whole && f->home && f->raft && f->starts == best->starts &&
                    !log_is_old(f, best))
                        return err_wrap(move_log(f->disk, home), "move the Raft log from %s to %s",
                                        f->disk, home);
        return NULL;
}

/* `control recover` may have been run on any disk of the node. */
static struct err *collect_promotion(const char *home, const struct found_set *f)
{
        char path[PATH_MAX];
        if (!cluster__places_has(f->dir, PROMOTE_FILE) || strcmp(f->disk, home) == 0)
                return NULL;
        snprintf(path, sizeof path, "%s/orlop/control/" PROMOTE_FILE, home);
        TRY(file_unlink(f->dir, PROMOTE_FILE));
        TRY(file_sync(f->dir));
        return file_replace(AT_FDCWD, path, STR("\n"), 0600);
}

struct err *cluster_home(const char *state_dir, const char *const *disks, unsigned n, const char **ret)
{
        struct found_set *list = calloc(2 * (size_t)n + 2, sizeof *list);
        const struct found_set *best, none = { .dir = -1 }, *have = &none;
        unsigned found = 0;
        if (!list)
                return err_static(ERR_NO_MEMORY);
        if (state_dir) {
                look(state_dir, "", &list[found++]);
                look(state_dir, "/" PLACES_COPY, &list[found++]);
        }
        for (unsigned i = 0; i < n; i++) {
                look(disks[i], "", &list[found++]);
                look(disks[i], "/" PLACES_COPY, &list[found++]);
        }
        struct err *e = newest(list, found, &best);
        const char *home = state_dir ? state_dir : !e && best ? best->disk : disks[0];
        for (unsigned i = 0; !state_dir && !e && best && i < found; i++)
                if (list[i].whole && list[i].home && list[i].starts == best->starts && (!have->home || list[i].raft > have->raft)) {
                        have = &list[i];
                        home = have->disk;
                }
        const struct found_set *lagging = !state_dir && !e && best && !have->home ? lagging_home(list, found, best) : NULL;
        if (lagging)
                home = lagging->disk;
        for (unsigned i = 0; i < found; i += 2) /* the originals */
                if (!strcmp(list[i].disk, home)) {
                        have = &list[i];
                        break;
                }
        if (!e && best && (!have->whole || newer(have, best) < 0))
                e = restore(home, have, best);
        if (lagging && err_code(e) == ERR_IO) {
                log_err(LOG_WARN, LOG_FOLDER, e, "%s still fails, so %s becomes the state directory", home, best->disk);
                home = best->disk;
                e = NULL;
        }
        if (!e && best && state_dir && !have->raft)
                e = fetch_log(home, list, found, best);
        for (unsigned i = 0; !e && best && i < found; i++)
                if (list[i].whole && list[i].starts == best->starts)
                        e = collect_promotion(home, &list[i]);
        for (unsigned i = 0; i < found; i++)
                cleanup_fd(&list[i].dir);
        free(list);
        if (!e)
                *ret = home;
        return e;
}
