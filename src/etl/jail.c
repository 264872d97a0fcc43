/* etl/jail.c: the namespaces of a transformer, from within.
 *
 * The new root is made on a file system in memory that is mounted over /sys, since no transformer
 * lies there. What is shown is bound into it at its own path; then the old root goes. Rights over
 * the namespaces are given up last, with the change of user: exec does the rest.
 * Sources: user_namespaces(7), pivot_root(2), mount_setattr(2), landlock(7), seccomp(2), proc_pid_stat(5). */
#include "etl/jail.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <mntent.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "os/file.h"
#include "os/sock.h"

#define NEW_ROOT "/sys"
#define PATH_MAX_HERE 4096

int etl__jail_namespaces(bool network)
{
        return CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | (network ? 0 : CLONE_NEWNET) | CLONE_NEWIPC | CLONE_NEWUTS;
}

static struct err *write_text(const char *path, const char *text)
{
        AUTO_FD int fd = open(path, O_WRONLY | O_CLOEXEC);
        if (fd < 0 || write(fd, text, strlen(text)) < 0)
                return err_sys(errno, "%s", path);
        return NULL;
}

/* Root makes the file system, and nobody lives in it. Other users have but themselves to give. */
struct err *etl__jail_users(int pid)
{
        static const char *const files[] = { "uid_map", "gid_map" };
        char path[64], map[96];
        snprintf(path, sizeof(path), "/proc/%d/setgroups", pid);
        if (geteuid() != 0)
                TRY(write_text(path, "deny"));
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
                unsigned own = i == 0 ? geteuid() : getegid();
                if (geteuid() == 0)
                        snprintf(map, sizeof(map), "0 0 1\n%u %u 1\n", ETL_NOBODY, ETL_NOBODY);
                else
                        snprintf(map, sizeof(map), "%u %u 1\n", own, own);
                snprintf(path, sizeof(path), "/proc/%d/%s", pid, files[i]);
                TRY(write_text(path, map));
        }
        return NULL;
}

/* ---- files ---- */

/* The system's programs and libraries, and what of /etc they want: no keys, no passwords. */
static const char *const system_paths[] = {
        "/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32", "/etc/alternatives", "/etc/ld.so.cache",
        "/etc/ld.so.conf", "/etc/ld.so.conf.d", "/etc/passwd", "/etc/group", "/etc/nsswitch.conf", "/etc/hosts",
        "/etc/localtime", "/etc/mime.types", "/etc/magic", "/etc/ssl/certs", "/etc/ssl/openssl.cnf", "/etc/fonts",
        "/etc/ImageMagick-6", "/etc/ImageMagick-7", "/etc/python3",
};
static const char *const devices[] = { "/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom" };

static struct err *make_parents(char *path)
{
        for (char *slash = path + strlen(NEW_ROOT) + 1; (slash = strchr(slash, '/')) != NULL; slash++) {
                *slash = '\0';
                int made = mkdir(path, 0755);
                *slash = '/';
                if (made != 0 && errno != EEXIST)
                        return err_sys(errno, "%s", path);
        }
        return NULL;
}

static struct err *show_link(const char *path, const char *at)
{
        char to[PATH_MAX_HERE];
        ssize_t n = readlink(path, to, sizeof(to) - 1);
        if (n < 0)
                return err_sys(errno, "%s", path);
        to[n] = '\0';
        return symlink(to, at) == 0 || errno == EEXIST ? NULL : err_sys(errno, "%s", at);
}

/* Adds flags to one mount. Its present restrictions are repeated, because a user namespace cannot lift them. */
static int restrict_mount(const char *at, unsigned long flags)
{
        struct statvfs now;
        if (statvfs(at, &now) != 0)
                return -1;
        flags |= now.f_flag & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC); /* these equal the MS_ flags */
        return mount(NULL, at, NULL, MS_REMOUNT | MS_BIND | flags, NULL);
}

/* Adds flags to a mount and to all mounts below it. Before Linux 5.12, that takes a call for each. */
static struct err *restrict_mounts(const char *at, unsigned long flags)
{
        struct mount_attr a = { .attr_set = flags }; /* the four MS_ flags above equal the MOUNT_ATTR_ flags */
        char top[PATH_MAX_HERE];
        if (syscall(SYS_mount_setattr, AT_FDCWD, at, AT_RECURSIVE, &a, sizeof(a)) == 0)
                return NULL;
        if (realpath(at, top) == NULL || restrict_mount(top, flags) != 0)
                return err_sys(errno, "restricting the mount");
        FILE *mounts = setmntent("/proc/self/mounts", "re");
        if (mounts == NULL)
                return err_sys(errno, "/proc/self/mounts");
        struct err *e = NULL;
        size_t n = strlen(top);
        /* ENOENT and EINVAL mean that another mount covers this one. */
        for (const struct mntent *m; e == NULL && (m = getmntent(mounts)) != NULL;)
                if (strncmp(m->mnt_dir, top, n) == 0 && m->mnt_dir[n] == '/' && restrict_mount(m->mnt_dir, flags) != 0 &&
                    errno != ENOENT && errno != EINVAL)
                        e = err_sys(errno, "restricting the mount %s", m->mnt_dir + strlen(NEW_ROOT));
        endmntent(mounts);
        return e;
}

/* Has a path of the old root be seen in the new one; one that is absent is passed over. */
static struct err *show(const char *path, unsigned long flags)
{
        char at[PATH_MAX_HERE + sizeof(NEW_ROOT)];
        struct stat st;
        if (lstat(path, &st) != 0)
                return errno == ENOENT ? NULL : err_sys(errno, "%s", path);
        snprintf(at, sizeof(at), "%s%s", NEW_ROOT, path);
        TRY(make_parents(at));
        if (S_ISLNK(st.st_mode))
                return show_link(path, at);
        if (S_ISDIR(st.st_mode) ? mkdir(at, 0755) != 0 && errno != EEXIST : mknod(at, S_IFREG | 0644, 0) != 0 && errno != EEXIST)
                return err_sys(errno, "%s", at);
        if (mount(path, at, NULL, MS_BIND | MS_REC, NULL) != 0)
                return err_sys(errno, "bind-mounting %s", path);
        return err_wrap(restrict_mounts(at, flags), "bind-mounting %s", path);
}

static struct err *mount_memory(const char *at, const char *options)
{
        if (mkdir(at, 0755) != 0 && errno != EEXIST)
                return err_sys(errno, "%s", at);
        return mount("tmpfs", at, "tmpfs", MS_NOSUID | MS_NODEV, options) == 0 ? NULL : err_sys(errno, "mounting %s", at);
}

static struct err *make_devices(void)
{
        for (size_t i = 0; i < ARRAY_LEN(devices); i++)
                TRY(show(devices[i], MS_NOSUID | MS_NOEXEC));
        TRY(mount_memory(NEW_ROOT "/dev/shm", "mode=1777,size=64m"));
        if (symlink("/proc/self/fd", NEW_ROOT "/dev/fd") != 0 || symlink("/proc/self/fd/0", NEW_ROOT "/dev/stdin") != 0 ||
            symlink("/proc/self/fd/1", NEW_ROOT "/dev/stdout") != 0 || symlink("/proc/self/fd/2", NEW_ROOT "/dev/stderr") != 0)
                return err_sys(errno, "/dev");
        return NULL;
}

/* Calls fn for each file that matches one of the patterns. */
static struct err *each_device(struct str patterns, struct err *(*fn)(const char *path, int arg), int arg)
{
        struct err *e = NULL;
        while (e == NULL && patterns.n > 0) {
                const char *pattern = str_cut(&patterns, '\0').p;
                glob_t found;
                if (glob(pattern, 0, NULL, &found) != 0)
                        return err_new(ERR_INVALID, "this node has no device %s: see \"devices\" in the --etl file", pattern);
                for (size_t i = 0; e == NULL && i < found.gl_pathc; i++)
                        e = fn(found.gl_pathv[i], arg);
                globfree(&found);
        }
        return e;
}

/* Shows a path, and what it leads to if it is a link. */
static struct err *show_with_target(const char *path, int flags)
{
        char target[PATH_MAX_HERE];
        TRY(show(path, (unsigned long)flags));
        return realpath(path, target) != NULL && strcmp(target, path) != 0 ? show(target, (unsigned long)flags) : NULL;
}

static struct err *check_device(const char *path, int mode)
{
        struct stat st;
        if (stat(path, &st) == 0 && (S_ISDIR(st.st_mode) || access(path, mode) == 0))
                return NULL;
        return err_new(ERR_INVALID, "the transformer's user (%u) cannot open the device %s: change its mode or group", geteuid(), path);
}

/* The libraries of GPUs find their hardware in /sys. `sys` was opened before the new root covered it. */
static struct err *show_hardware(int sys)
{
        static const char *const folders[] = { "bus", "class", "dev", "devices", "module" };
        char from[64], at[64];
        for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
                snprintf(from, sizeof(from), "/proc/self/fd/%d/%s", sys, folders[i]);
                snprintf(at, sizeof(at), NEW_ROOT "/sys/%s", folders[i]);
                if (access(from, F_OK) != 0)
                        continue;
                TRY(make_parents(at));
                if (mkdir(at, 0755) != 0 || mount(from, at, NULL, MS_BIND | MS_REC, NULL) != 0)
                        return err_sys(errno, "bind-mounting /sys/%s", folders[i]);
                TRY(restrict_mounts(at, MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC));
        }
        return NULL;
}

static struct err *make_root(const struct etl_jail *j)
{
        char options[64];
        if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
                return err_sys(errno, "creating a mount namespace");
        AUTO_FD int sys = open("/sys", O_PATH | O_CLOEXEC);
        TRY(mount_memory(NEW_ROOT, "mode=0755,size=1m"));
        snprintf(options, sizeof(options), "mode=1777,size=%llu", (unsigned long long)j->scratch);
        TRY(mount_memory(NEW_ROOT "/tmp", options));
        for (size_t i = 0; i < ARRAY_LEN(system_paths); i++)
                TRY(show(system_paths[i], MS_RDONLY | MS_NOSUID | MS_NODEV));
        TRY(make_devices());
        TRY(each_device(j->devices, show_with_target, MS_NOSUID | MS_NOEXEC));
        if (j->devices.n > 0)
                TRY(show_hardware(sys));
        if (j->network)
                TRY(show_with_target("/etc/resolv.conf", MS_RDONLY | MS_NOSUID | MS_NODEV));
        for (struct str rest = j->see; rest.n > 0;)
                TRY(show(str_cut(&rest, '\0').p, MS_RDONLY | MS_NOSUID | MS_NODEV));
        if (mkdir(NEW_ROOT "/proc", 0755) != 0 ||
            mount("proc", NEW_ROOT "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0)
                return err_sys(errno, "mounting /proc");
        return NULL;
}

static struct err *change_root(void)
{
        if (chdir(NEW_ROOT) != 0 || syscall(SYS_pivot_root, ".", ".") != 0 || umount2(".", MNT_DETACH) != 0 || chdir("/") != 0)
                return err_sys(errno, "changing the root");
        if (restrict_mount("/", MS_RDONLY) != 0)
                return err_sys(errno, "making the root read-only");
        return NULL;
}

/* ---- files, without namespaces ---- */

#define FS_FILE_READS (LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE)
#define FS_READS (FS_FILE_READS | LANDLOCK_ACCESS_FS_READ_DIR)
#define FS_TRUNCATE (1ull << 14)  /* LANDLOCK_ACCESS_FS_TRUNCATE, the last right of version 3 */
#define FS_ALL (2 * FS_TRUNCATE - 1)
#define FS_FILE_RIGHTS (FS_FILE_READS | LANDLOCK_ACCESS_FS_WRITE_FILE | FS_TRUNCATE)
#define SCOPE_SIGNAL (1ull << 1)  /* LANDLOCK_SCOPE_SIGNAL, since version 6 */

static long landlock_version(void)
{
        return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

/* Under earlier versions a program could still truncate the node's files. */
struct err *etl__jail_can_confine(void)
{
        if (landlock_version() >= 3)
                return NULL;
        return err_new(ERR_UNSUPPORTED, "with \"open\" a transformer runs as the node's own user, and only Landlock keeps it from the "
                                        "node's keys and objects: that requires Linux 6.2 or later with Landlock enabled");
}

static struct err *allow(int rules, const char *path, uint64_t rights)
{
        AUTO_FD int fd = open(path, O_PATH | O_CLOEXEC);
        struct stat st;
        if (fd < 0 || fstat(fd, &st) != 0)
                return NULL; /* absent, as in show() */
        struct landlock_path_beneath_attr a = { .allowed_access = S_ISDIR(st.st_mode) ? rights : rights & FS_FILE_RIGHTS, .parent_fd = fd };
        return syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &a, 0) == 0 ? NULL : err_sys(errno, "Landlock: %s", path);
}

static struct err *allow_device(const char *path, int rules)
{
        return allow(rules, path, FS_READS | LANDLOCK_ACCESS_FS_WRITE_FILE);
}

struct err *etl__jail_confine(struct str see, struct str own_devices, const char *scratch)
{
        static const char *const also[] = { "/etc/resolv.conf", "/proc/cpuinfo", "/proc/meminfo", "/sys/devices/system/cpu" };
        /* struct landlock_ruleset_attr of version 6; older kernels accept the members that they lack if those are 0 */
        const uint64_t handled[3] = { FS_ALL, 0, landlock_version() >= 6 ? SCOPE_SIGNAL : 0 };
        AUTO_FD int rules = (int)syscall(SYS_landlock_create_ruleset, handled, sizeof(handled), 0);
        if (rules < 0)
                return err_sys(errno, "Landlock");
        for (size_t i = 0; i < ARRAY_LEN(system_paths); i++)
                TRY(allow(rules, system_paths[i], FS_READS));
        for (size_t i = 0; i < ARRAY_LEN(also); i++)
                TRY(allow(rules, also[i], FS_READS));
        for (size_t i = 0; i < ARRAY_LEN(devices); i++)
                TRY(allow(rules, devices[i], FS_FILE_RIGHTS));
        while (see.n > 0)
                TRY(allow(rules, str_cut(&see, '\0').p, FS_READS));
        TRY(each_device(own_devices, allow_device, rules));
        if (own_devices.n > 0)
                TRY(allow(rules, "/sys", FS_READS));
        TRY(allow(rules, scratch, FS_ALL));
        return syscall(SYS_landlock_restrict_self, rules, 0) == 0 ? NULL : err_sys(errno, "Landlock");
}

/* ---- the rest ---- */

struct err *etl__jail_forget_daemon(void)
{
        enum { FIRST_AFTER_NAME = 3, ARG_START = 48 }; /* numbers of fields; arg_end, env_start and env_end follow */
        char text[2048];
        uint64_t at[4];
        AUTO_FD int fd = open("/proc/self/stat", O_RDONLY | O_CLOEXEC);
        ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
        text[MAX(n, 0)] = '\0';
        const char *name_end = strrchr(text, ')');
        struct str rest = name_end != NULL && name_end[1] == ' ' ? str_of(name_end + 2) : STR("");
        for (unsigned field = FIRST_AFTER_NAME; field < ARG_START; field++)
                (void)str_cut(&rest, ' ');
        for (size_t i = 0; i < ARRAY_LEN(at); i++)
                if (!str_u64(str_cut(&rest, ' '), &at[i]) || at[i] == 0)
                        return err_new(ERR_IO, "/proc/self/stat does not say where the command line is");
        clearenv();
        memset((void *)(uintptr_t)at[0], 0, at[1] - at[0]);
        memset((void *)(uintptr_t)at[2], 0, at[3] - at[2]);
        return NULL;
}

#if defined(__x86_64__)
#define FILTER_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define FILTER_ARCH AUDIT_ARCH_AARCH64
#endif

/* Any process may widen its own affinity, so that call fails from now on. So do all calls of other ABIs, where it has other
 * numbers. */
static struct err *fix_cpus(void)
{
#ifdef FILTER_ARCH
        struct sock_filter f[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FILTER_ARCH, 0, 4),
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 0x40000000u, 2, 0), /* x32 */
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_sched_setaffinity, 1, 0),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        };
        const struct sock_fprog program = { .len = ARRAY_LEN(f), .filter = f };
        return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0 ? NULL : err_sys(errno, "\"cpus\" requires seccomp");
#else
        return err_new(ERR_UNSUPPORTED, "\"cpus\" cannot be enforced on this architecture");
#endif
}

static struct err *limit(__rlimit_resource_t what, uint64_t value)
{
        struct rlimit l;
        if (getrlimit(what, &l) != 0)
                return err_sys(errno, "limits");
        l.rlim_cur = l.rlim_max = MIN((rlim_t)value, l.rlim_max);
        return setrlimit(what, &l) == 0 ? NULL : err_sys(errno, "limits");
}

/* Of each process; the sums are watched (warden.c). */
static struct err *take_limits(const struct etl_jail *j)
{
        cpu_set_t have, want;
        TRY(limit(RLIMIT_CORE, 0));
        TRY(limit(RLIMIT_DATA, j->memory));
        CPU_ZERO(&want);
        if (j->cpus > 0 && sched_getaffinity(0, sizeof(have), &have) == 0) {
                /* From the core that the scheduler has chosen, so that transformers do not all share the first ones. */
                int here = sched_getcpu();
                for (unsigned i = 0, n = 0; i < CPU_SETSIZE && n < j->cpus; i++) {
                        unsigned cpu = ((unsigned)MAX(here, 0) + i) % CPU_SETSIZE;
                        if (CPU_ISSET(cpu, &have)) {
                                CPU_SET(cpu, &want);
                                n++;
                        }
                }
                if (sched_setaffinity(0, sizeof(want), &want) != 0)
                        return err_sys(errno, "CPUs");
        }
        /* Where memory ends, it ends first. */
        return write_text("/proc/self/oom_score_adj", "1000");
}

static struct err *become_nobody(void)
{
        struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
        struct __user_cap_data_struct none[2] = { { 0 } };
        if (geteuid() == 0 && (setgroups(0, NULL) != 0 || setresgid(ETL_NOBODY, ETL_NOBODY, ETL_NOBODY) != 0 ||
                               setresuid(ETL_NOBODY, ETL_NOBODY, ETL_NOBODY) != 0))
                return err_sys(errno, "dropping root privileges");
        if (syscall(SYS_capset, &head, none) != 0)
                return err_sys(errno, "capset");
        return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 ? NULL : err_sys(errno, "no_new_privs");
}

struct err *etl__jail_enter(const struct etl_jail *j)
{
        TRY(take_limits(j));
        if (!j->network)
                TRY(sock_raise_loopback());
        TRY(make_root(j));
        TRY(change_root());
        if (!j->network)
                TRY(write_text("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0")); /* all ports are its own */
        /* Without this, it would be root again in a namespace of its own making. */
        TRY(write_text("/proc/sys/user/max_user_namespaces", "0"));
        TRY(limit(RLIMIT_NPROC, j->processes));
        TRY(become_nobody());
        TRY(each_device(j->devices, check_device, R_OK | W_OK));
        return j->cpus > 0 ? fix_cpus() : NULL;
}

struct err *etl__jail_without(const struct etl_jail *j)
{
        TRY(take_limits(j));
        TRY(become_nobody());
        TRY(each_device(j->devices, check_device, R_OK | W_OK));
        return j->cpus > 0 ? fix_cpus() : NULL;
}
