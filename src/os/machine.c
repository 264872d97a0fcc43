/* os/machine.c: see machine.h. */
#include "os/machine.h"

#include <sys/resource.h>
#include <sys/timex.h>
#include <sys/utsname.h>

#include <openssl/crypto.h>

#include "os/clock.h"
#include "os/file.h"
#include "os/missing.h"
#include "os/sysinfo.h"

/* JSON cannot hold bytes that are not UTF-8. */
static json_t *text_of(struct str s)
{
        AUTO_BUF struct buf b = BUF_INIT;
        buf_add_text(&b, s);
        return json_string(b.n > 0 && buf_cstr(&b) != NULL ? b.p : "");
}

static json_t *missing_features(void)
{
        json_t *list = json_array();
        const struct missing *m;
        for (unsigned i = 0; (m = missing_at(i)) != NULL; i++)
                json_array_append_new(list, json_pack("{s:o, s:s, s:b}", "text", text_of(str_of(m->text)), "advice", m->advice, "minor", m->minor));
        return list;
}

/* OpenSSL has AES-GCM for these instructions since 3.1. */
static bool has_unused_vaes(void)
{
#ifdef __x86_64__
        return OPENSSL_version_major() == 3 && OPENSSL_version_minor() == 0 && __builtin_cpu_supports("vaes") &&
               __builtin_cpu_supports("vpclmulqdq") && __builtin_cpu_supports("avx512vl") &&
               __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512dq");
#else
        return false;
#endif
}

json_t *machine_boot_id(void)
{
        AUTO_BUF struct buf boot = BUF_INIT;
        err_free(file_read_all(AT_FDCWD, "/proc/sys/kernel/random/boot_id", 64, &boot));
        struct str lines = buf_str(&boot);
        return text_of(str_cut(&lines, '\n'));
}

json_t *machine_facts(void)
{
        struct utsname name = { .nodename = "" };
        struct rlimit files = { 0, 0 };
        int64_t now = clock_wall_ns();
        (void)uname(&name);
        (void)getrlimit(RLIMIT_NOFILE, &files);
        return json_pack("{s:o, s:o, s:o, s:i, s:I, s:I, s:I, s:s, s:b, s:o, s:[]}", "host",
                         text_of(str_of(name.nodename)), "kernel", text_of(str_of(name.release)),
                         "boot_id", machine_boot_id(), "cpus", (int)sysinfo_cpus(),
                         "memory", (json_int_t)sysinfo_memory_limit(), "open_files",
                         (json_int_t)MIN(files.rlim_max, (rlim_t)INT32_MAX), "time_ns",
                         (json_int_t)now, "openssl", OpenSSL_version(OPENSSL_VERSION_STRING),
                         "unused_vaes", has_unused_vaes(), "missing", missing_features(), "dirs");
}

void machine_add_dir(json_t *facts, const char *path, const struct fs_usage *fs)
{
        json_t *id = fs->fsid[0] != 0 || fs->fsid[1] != 0
                             ? json_sprintf("%llx:%llx", (unsigned long long)fs->fsid[0], (unsigned long long)fs->fsid[1])
                             : json_sprintf("%llx", (unsigned long long)fs->dev);
        json_array_append_new(json_object_get(facts, "dirs"),
                              json_pack("{s:o, s:o, s:o, s:I, s:I, s:I, s:I}", "path", text_of(str_of(path)), "type", text_of(str_of(fs->type)),
                                        "file_system", id, "size", (json_int_t)fs->used + (json_int_t)fs->avail, "available", (json_int_t)fs->avail,
                                        "inodes", (json_int_t)fs->files, "inodes_free", (json_int_t)fs->files_free));
}

bool machine_clock_is_adrift(void)
{
        struct timex t = { .modes = 0 };
        return adjtimex(&t) == TIME_ERROR;
}
