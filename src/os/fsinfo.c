/* What the kernel knows about a file system and its disk: statvfs, /proc/self/mountinfo, /sys/dev/block,
 * /proc/diskstats.
 *
 * Missing pieces (containers hide some) leave empty texts; only the capacity must be there. */
#include <errno.h>
#include <limits.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "os/file.h"
#include "os/file_priv.h"

enum { PROC_FILE_MAX = 4 * 1024 * 1024 };

/* Undoes mountinfo's \ooo in place of blanks. */
static void copy_unescaped(char *dst, size_t size, struct str s)
{
        size_t at = 0;

        for (size_t i = 0; i < s.n && at + 1 < size; i++) {
                if (s.p[i] == '\\' && i + 3 < s.n) {
                        dst[at++] = (char)((s.p[i + 1] - '0') * 64 + (s.p[i + 2] - '0') * 8 + (s.p[i + 3] - '0'));
                        i += 3;
                } else {
                        dst[at++] = s.p[i];
                }
        }
        dst[at] = 0;
}

/* Fills type and source from the line "id parent maj:min root mountpoint options [fields] - type source super". Of
 * several mounts the one whose device matches wins, else the one with the longest mount point above `path` (btrfs:
 * subvolumes have devices of their own). */
static void find_mount(struct str text, dev_t dev, struct str path, struct fs_usage *u)
{
        char want[32];
        size_t best = 0;

        (void)snprintf(want, sizeof(want), "%u:%u", major(dev), minor(dev));
        while (text.n > 0) {
                struct str line = str_cut(&text, '\n'), rest, dev_text, point, tail;
                ptrdiff_t dash = str_find_str(line, STR(" - "));
                size_t score = 0;

                if (dash < 0)
                        continue;
                rest = line;
                (void)str_cut(&rest, ' ');
                (void)str_cut(&rest, ' ');
                dev_text = str_cut(&rest, ' ');
                (void)str_cut(&rest, ' ');
                point = str_cut(&rest, ' ');
                if (str_eq(dev_text, str_of(want)))
                        score = PATH_MAX + 1;
                else if (str_starts(path, point) && (point.n == 1 || path.n == point.n || path.p[point.n] == '/'))
                        score = point.n;
                if (score <= best)
                        continue;
                best = score;
                tail = str_skip(line, (size_t)dash + 3);
                (void)str_copy(u->type, sizeof(u->type), str_cut(&tail, ' '));
                copy_unescaped(u->source, sizeof(u->source), str_cut(&tail, ' '));
        }
}

/* The whole disk's name behind a device number: "vda" also for its partition vda1. */
static void find_disk(dev_t dev, char *disk, size_t size)
{
        char path[64], target[PATH_MAX], *name;
        ssize_t n;

        (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(dev), minor(dev));
        n = readlink(path, target, sizeof(target) - 1);
        if (n <= 0)
                return;
        target[n] = 0;
        (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/partition", major(dev), minor(dev));
        if (access(path, F_OK) == 0 && (name = strrchr(target, '/')))
                *name = 0;
        name = strrchr(target, '/');
        (void)str_copy(disk, size, str_of(name ? name + 1 : target));
}

/* The type by the file system's magic number (statfs(2)): for when its mount is not to be seen, as in a chroot. */
static const char *type_by_magic(uint64_t magic)
{
        static const struct {
                uint64_t magic;
                const char *type;
        } known[] = {
                { 0xef53, "ext4" },        { 0x58465342, "xfs" },   { 0x9123683e, "btrfs" }, { 0x01021994, "tmpfs" },
                { 0x794c7630, "overlay" }, { 0x2fc12fc1, "zfs" },   { 0xf2f52010, "f2fs" },  { 0x65735546, "fuse" },
                { 0x6969, "nfs" },         { 0xca451a4e, "bcachefs" },
        };
        for (size_t i = 0; i < ARRAY_LEN(known); i++)
                if (known[i].magic == magic)
                        return known[i].type;
        return "unknown";
}

/* statfs has another id for each subvolume, though all share one space. */
static void find_btrfs(int fd, uint64_t fsid[static 2])
{
        struct btrfs_ioctl_fs_info_args info = { .num_devices = 0 };

        if (ioctl(fd, BTRFS_IOC_FS_INFO, &info) == 0)
                memcpy(fsid, info.fsid, 2 * sizeof(fsid[0]));
}

struct err *fs_usage(int fd, struct fs_usage *ret)
{
        struct fs_usage u = { .total = 0 };
        struct statfs s;
        struct stat st;
        AUTO_BUF struct buf mounts = BUF_INIT;
        char self[64], path[PATH_MAX];
        ssize_t n;
        int r;
        uint64_t unit;

        CALL(r, "statfs", false, NULL, fstatfs(fd, &s));
        if (r != 0)
                return err_sys(errno, "statfs");
        TRY(file_stat(fd, &st));
        unit = (uint64_t)(s.f_frsize ? s.f_frsize : s.f_bsize);
        u.total = s.f_blocks * unit;
        u.used = (s.f_blocks - s.f_bfree) * unit;
        u.avail = s.f_bavail * unit;
        u.fsid[0] = (uint32_t)s.f_fsid.__val[0];
        u.fsid[1] = (uint32_t)s.f_fsid.__val[1];
        u.files = s.f_files;
        u.files_free = s.f_ffree;
        if ((uint64_t)s.f_type == BTRFS_SUPER_MAGIC)
                find_btrfs(fd, u.fsid);
        u.dev = st.st_dev;
        (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
        n = readlink(self, path, sizeof(path));
        /* Advice for people: what can not be read stays empty. */
        err_free(file_read_all(AT_FDCWD, "/proc/self/mountinfo", PROC_FILE_MAX, &mounts));
        find_mount(buf_str(&mounts), st.st_dev, (struct str){ path, n > 0 ? (size_t)n : 0 }, &u);
        if (u.type[0] == '\0')
                (void)str_copy(u.type, sizeof(u.type), str_of(type_by_magic((uint64_t)s.f_type)));
        /* The device number of btrfs is not that of a block device. */
        struct stat source;
        bool by_source = major(st.st_dev) == 0 && str_starts(str_of(u.source), STR("/dev/")) && stat(u.source, &source) == 0 &&
                         S_ISBLK(source.st_mode);
        find_disk(by_source ? source.st_rdev : st.st_dev, u.disk, sizeof(u.disk));
        *ret = u;
        return NULL;
}

bool fs_same(const struct fs_usage *a, const struct fs_usage *b)
{
        if (a->fsid[0] || a->fsid[1])
                return a->fsid[0] == b->fsid[0] && a->fsid[1] == b->fsid[1];
        return a->dev == b->dev;
}

/* The next number of a blank-separated line. */
static uint64_t next_number(struct str *rest)
{
        uint64_t v = 0;

        *rest = str_trim(*rest);
        (void)str_u64(str_cut(rest, ' '), &v);
        return v;
}

/* Whether `name` is a path of an NVMe namespace, as nvme0c2n1 is of nvme0n1. */
static bool is_path_of(struct str name, const char *disk)
{
        struct str subsystem = str_cut(&name, 'c');

        while (name.n > 0 && name.p[0] >= '0' && name.p[0] <= '9')
                name = str_skip(name, 1);
        return name.n > 0 && str_starts(subsystem, STR("nvme")) && str_starts(str_of(disk), subsystem) &&
               str_eq(str_skip(str_of(disk), subsystem.n), name);
}

/* With NVMe multipath, older kernels count only at the paths. */
struct err *disk_stats(const char *disk, struct disk_stats *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct disk_stats own = { .reads = 0 }, paths = own;
        struct str text;
        bool found = false;

        TRY(file_read_all(AT_FDCWD, "/proc/diskstats", PROC_FILE_MAX, &b));
        text = buf_str(&b);
        while (text.n > 0) {
                struct str line = str_trim(str_cut(&text, '\n'));
                uint64_t f[10];

                (void)next_number(&line);
                (void)next_number(&line);
                line = str_trim(line);
                struct str name = str_cut(&line, ' ');
                struct disk_stats *s = str_eq(name, str_of(disk)) ? &own : is_path_of(name, disk) ? &paths : NULL;
                if (!s)
                        continue;
                found = true;
                for (unsigned i = 0; i < ARRAY_LEN(f); i++)
                        f[i] = next_number(&line);
                /* reads, merged, sectors, ms, writes, merged, sectors, ms, in flight, ms; a sector is 512 bytes here */
                s->reads += f[0];
                s->read_bytes += f[2] * 512;
                s->read_ms += f[3];
                s->writes += f[4];
                s->written_bytes += f[6] * 512;
                s->write_ms += f[7];
                s->io_ms = MAX(s->io_ms, f[9]);
        }
        if (!found)
                return err_new(ERR_NOT_FOUND, "disk %s", disk);
        *ret = own.reads + own.writes > 0 ? own : paths;
        return NULL;
}
