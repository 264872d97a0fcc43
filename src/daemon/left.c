/* daemon/left.c: see left.h. The directories are set aside first and the state last: as long as it lies there, the rest is done again. A state that
 * lies there beside one that was set aside is that of a return that was not finished: it has joined. */
#define LOG_FOLDER "daemon"
#include "daemon/left.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "api/api.h"
#include "base/log.h"
#include "cluster/control.h"
#include "os/clock.h"
#include "os/file.h"

#define REST_NS (60 * NS_PER_SEC)
#define HOOK_S 30 /* longer than one round of dist/image/orlop-leaves */

static struct err *path_of(const char *dir, const char *name, const char *more, char ret[static PATH_MAX])
{
        return snprintf(ret, PATH_MAX, "%s/%s%s", dir, name, more) < PATH_MAX ? NULL : err_new(ERR_INVALID, "%s: the path is too long", dir);
}

static bool word(struct str *rest, char *ret, size_t size)
{
        struct str w = str_cut(rest, ' ');
        return str_copy(ret, size, str_eq(w, STR("-")) ? STR("") : w);
}

static struct err *read_note(const char *state_dir, struct left *l)
{
        AUTO_BUF struct buf text = BUF_INIT;
        char path[PATH_MAX];
        TRY(path_of(state_dir, API_LEFT_NOTE, "", path));
        struct err *e = file_read_all(AT_FDCWD, path, 4096, &text);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        struct str rest = str_trim(buf_str(&text));
        l->here = word(&rest, l->member, sizeof(l->member)) && word(&rest, l->proxy, sizeof(l->proxy)) && word(&rest, l->target, sizeof(l->target)) &&
                  l->member[0] != '\0';
        return l->here ? NULL : err_new(ERR_CORRUPT, "%s is damaged", path);
}

static struct err *set_aside(const char *dir, const char *member)
{
        char from[PATH_MAX], to[PATH_MAX];
        TRY(path_of(dir, "orlop", "", from));
        TRY(path_of(dir, "orlop.left-", member, to));
        if (access(from, F_OK) != 0 || access(to, F_OK) == 0)
                return NULL;
        TRY(file_rename(AT_FDCWD, from, AT_FDCWD, to));
        log_info("the data that this node had as %s was moved to %s", member, to);
        return NULL;
}

/* The state last: until then it can be done again. */
static struct err *set_all_aside(const struct settings *s, const char *state_dir, const char *name)
{
        for (unsigned i = 0; i < s->ndirs; i++)
                if (strcmp(s->dirs[i].p, state_dir) != 0)
                        TRY(set_aside(s->dirs[i].p, name));
        return set_aside(state_dir, name);
}

/* Directories were set aside and a new node lives there: a return that has joined, and was cut short. */
static struct err *has_returned(const struct left *l, const char *state_dir, bool *ret)
{
        char aside[PATH_MAX], identity[PATH_MAX];
        TRY(path_of(state_dir, "orlop.left-", l->member, aside));
        TRY(path_of(state_dir, "orlop", "/control/identity.json", identity));
        *ret = access(aside, F_OK) == 0 && access(identity, F_OK) == 0;
        return NULL;
}

bool left_is_new(const char *state_dir)
{
        struct left l = { .here = false };
        char identity[PATH_MAX], uuid[CLUSTER_UUID_MAX + 1];
        bool returned = false;
        struct err *e = read_note(state_dir, &l);
        if (e == NULL && l.here)
                e = has_returned(&l, state_dir, &returned);
        if (e == NULL)
                e = path_of(state_dir, "orlop", "/control/identity.json", identity);
        bool is_new = e == NULL && ((l.here && !returned) || access(identity, F_OK) != 0 || cluster_is_unused(state_dir, uuid));
        err_free(e); /* what is wrong there is told by left_begin() */
        return is_new;
}

int64_t left_rests_ns(const char *state_dir)
{
        char path[PATH_MAX];
        struct stat st;
        struct err *e = path_of(state_dir, API_LEFT_NOTE, "", path);
        if (e == NULL)
                e = file_stat_at(AT_FDCWD, path, &st);
        int64_t since = e == NULL ? clock_wall_ns() - (int64_t)st.st_mtim.tv_sec * NS_PER_SEC : REST_NS;
        err_free(e);
        return since >= 0 && since < REST_NS ? REST_NS - since : 0;
}

bool left_knows(const char *state_dir)
{
        char note[PATH_MAX];
        struct err *e = path_of(state_dir, API_LEFT_NOTE, "", note);
        bool there = e == NULL && access(note, F_OK) == 0;
        err_free(e);
        return there;
}

/* The note is as old as the last sign of life: the state is written every ten seconds. */
struct err *left_learn(const char *state_dir)
{
        char ids[3][NODE_ID_MAX + 1], note[PATH_MAX], state[PATH_MAX];
        struct stat st;
        TRY(cluster_ids(state_dir, ids));
        TRY(path_of(state_dir, API_LEFT_NOTE, "", note));
        TRY(path_of(state_dir, "orlop", "/control/state.json", state));
        TRY(file_stat_at(AT_FDCWD, state, &st));
        TRY(api_left_note(state_dir, ids[0], ids[1], ids[2]));
        const struct timespec times[2] = { st.st_mtim, st.st_mtim };
        return utimensat(AT_FDCWD, note, times, 0) == 0 ? NULL : err_sys(errno, "%s", note);
}

struct err *left_begin(const struct settings *s, const char *state_dir, struct left *ret)
{
        struct left l = { .here = false };
        char uuid[CLUSTER_UUID_MAX + 1];
        bool returned;
        TRY(read_note(state_dir, &l));
        if (!l.here && s->join.n > 0 && cluster_is_unused(state_dir, uuid))
                return set_all_aside(s, state_dir, uuid);
        if (!l.here)
                return NULL;
        TRY(has_returned(&l, state_dir, &returned));
        if (returned)
                return left_end(&l, state_dir);
        if (s->join.n == 0 && s->discover.n == 0)
                return err_new(ERR_LEFT, "this node has left its cluster permanently: rejoin it with --join TOKEN (orlop cluster token)");
        TRY(set_all_aside(s, state_dir, l.member));
        *ret = l;
        return NULL;
}

struct err *left_end(const struct left *l, const char *state_dir)
{
        char path[PATH_MAX];
        if (!l->here)
                return NULL;
        TRY(path_of(state_dir, API_LEFT_NOTE, "", path));
        return file_unlink(AT_FDCWD, path);
}

void left_await_hook(const char *state_dir)
{
        const struct timespec longest = { .tv_sec = HOOK_S };
        sigset_t ends;
        sigemptyset(&ends);
        sigaddset(&ends, SIGTERM);
        sigaddset(&ends, SIGINT);
        if (getpid() == 1 && left_knows(state_dir))
                (void)sigtimedwait(&ends, NULL, &longest);
}
