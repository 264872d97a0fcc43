/* mount/main.c: orlop-mount, which `orlop mount` and mount(8) start: options, and what is said to whom. */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include "base/json.h"
#include "mount/call.h"
#include "mount/kernel.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/sysinfo.h"
#include "os/unmount.h"

#define MEMORY_PART 128u /* of the machine's or the cgroup's is for read-ahead */
#define MEMORY_LEAST (UINT64_C(256) << 20)
#define MEMORY_MAX (UINT64_C(4) << 30)
#define GRACE_MS 10000u /* longer than a failover */
#define NO_ID UINT32_MAX
#define FROZEN_S (365.0 * 86400)

/* Exit codes are those of orlop, and two more with the CSI driver's --auth-exit-codes. */
enum {
        FAILED = 1,
        USAGE = 2,
        NOT_FOUND = 3,
        NO_CONNECTION = 5,
        UNAUTHENTICATED = 6,
        FORBIDDEN = 7
};

struct settings {
        char *endpoint, *token_file, *ca_file, *prefix, *cache, *wait, *scratch, *timeout, *file_mode, *dir_mode;
        char *scratch_limit, *scratch_reserve;
        int insecure, foreground, frozen, json, quiet, help, version, read_only, any_user;
        int auth_exit_codes, allow_offline;
        bool ro; /* as an option for libfuse */
        unsigned uid, gid;
        const char *source;
        char *at;
};

/* As "--name…" and, for mount(8) and fstab, as "-o name…". */
#define OPTION(text, member) { "--" text, offsetof(struct settings, member), 1 }, { text, offsetof(struct settings, member), 1 }
static const struct fuse_opt options[] = {
        OPTION("endpoint=%s", endpoint),
        OPTION("token-file=%s", token_file),
        OPTION("ca-file=%s", ca_file),
        OPTION("insecure", insecure),
        OPTION("prefix=%s", prefix),
        OPTION("cache=%s", cache),
        OPTION("wait=%s", wait),
        OPTION("timeout=%s", timeout),
        OPTION("scratch=%s", scratch),
        OPTION("scratch-limit=%s", scratch_limit),
        OPTION("scratch-reserve=%s", scratch_reserve),
        OPTION("any-user", any_user),
        OPTION("file-mode=%s", file_mode),
        OPTION("dir-mode=%s", dir_mode),
        OPTION("frozen", frozen),
        OPTION("allow-offline", allow_offline),
        OPTION("uid=%u", uid),
        OPTION("gid=%u", gid),
        { "--foreground", offsetof(struct settings, foreground), 1 },
        { "--read-only", offsetof(struct settings, read_only), 1 },
        { "--auth-exit-codes", offsetof(struct settings, auth_exit_codes), 1 },
        { "--json", offsetof(struct settings, json), 1 },
        { "--quiet", offsetof(struct settings, quiet), 1 },
        { "--help", offsetof(struct settings, help), 1 },
        { "--version", offsetof(struct settings, version), 1 },
        { "_netdev", UINT32_MAX, FUSE_OPT_KEY_DISCARD }, /* what fstab says to others */
        { "nofail", UINT32_MAX, FUSE_OPT_KEY_DISCARD },
        FUSE_OPT_END,
};

static bool in_background;

static void say(const char *text)
{
        if (in_background)
                syslog(LOG_WARNING, "%s", text);
        else
                fprintf(stderr, "orlop-mount: %s\n", text);
}

static int fail(int code, const char *what, const char *why)
{
        fprintf(stderr, "orlop-mount: %s: %s\n", what, why);
        return code;
}

static bool remove_dead_mounts(const char *at)
{
        while (unmount_is_needed(at)) {
                if (!unmount_lazily(at)) {
                        fail(0, at, "an earlier mount there has lost its process: remove it with \"umount -l\" as root, and mount again");
                        return false;
                }
                fprintf(stderr, "orlop-mount: %s: removed an earlier mount that had lost its process\n", at);
        }
        return true;
}

static int take_word(void *arg, const char *word, int key, struct fuse_args *out)
{
        struct settings *s = arg;
        (void)out;
        if (key == FUSE_OPT_KEY_OPT && (strcmp(word, "ro") == 0 || strcmp(word, "rw") == 0))
                s->ro = word[1] == 'o';
        if (key == FUSE_OPT_KEY_OPT)
                return strncmp(word, "x-", 2) != 0; /* the rest is libfuse's */
        if (!s->source)
                s->source = word;
        else if (s->at)
                return fail(-1, word, "unexpected argument after URI and DIR");
        else if (remove_dead_mounts(word))
                s->at = realpath(word, NULL);
        else
                return -1;
        if (s->source != word && !s->at)
                return fail(-1, word, strerror(errno));
        return 0;
}

static bool duration(const char *name, const char *text, int64_t *ns)
{
        if (!text || (str_duration(str_of(text), ns) && *ns >= 0))
                return true;
        fprintf(stderr, "orlop-mount: %s: expected a duration like 30s or 5m, not \"%s\"\n", name, text);
        return false;
}

static bool mode(const char *name, const char *text, mode_t *bits)
{
        char *end;
        if (!text)
                return true;
        unsigned long value = strtoul(text, &end, 8);
        *bits = (mode_t)value;
        if (end > text && !*end && value <= 0777)
                return true;
        fprintf(stderr, "orlop-mount: %s: expected an octal mode from 0 to 777, not \"%s\"\n", name, text);
        return false;
}

static bool space(const char *name, const char *text, struct mount_space *ret)
{
        uint64_t percent;
        if (!text)
                return true;
        struct str s = str_of(text);
        if (str_ends(s, STR("%")) && str_u64((struct str){ s.p, s.n - 1 }, &percent) &&
            percent <= 100) {
                ret->percent = (unsigned)percent;
                return true;
        }
        if (str_size(s, &ret->bytes))
                return true;
        fprintf(stderr,
                "orlop-mount: %s: expected a size like 4GiB or a percentage like 15%%, not "
                "\"%s\"\n",
                name, text);
        return false;
}

/* "a/b" and "a/b/" are the folder "a/b/"; below it the URI may name another one. */
static bool make_prefix(const char *in_uri, const char *more, char ret[static ORLOP_OBJECT_MAX + 1])
{
        struct str a = str_of(in_uri), b = str_of(more ? more : "");
        while (a.n > 0 && a.p[a.n - 1] == '/')
                a.n--;
        while (b.n > 0 && b.p[b.n - 1] == '/')
                b.n--;
        int n = snprintf(ret, ORLOP_OBJECT_MAX + 1, STR_FMT "%s" STR_FMT "%s", STR_ARG(a), a.n ? "/" : "", STR_ARG(b), b.n ? "/" : "");
        return n <= ORLOP_OBJECT_MAX;
}

/* No object's name has such a part. */
static bool has_dots(const char *prefix)
{
        for (struct str rest = str_of(prefix); rest.n > 0;)
                if (str_eq(str_cut(&rest, '/'), STR("..")))
                        return true;
        return false;
}

static void ready(void *arg)
{
        const struct settings *s = arg;
        AUTO_BUF struct buf b = BUF_INIT;
        if (s->json) {
                struct json_w w;
                jw_init(&w, &b, false);
                jw_object(&w, NULL);
                jw_cstr(&w, "name", s->source);
                jw_cstr(&w, "mounted", s->at);
                jw_object_end(&w);
                printf("%s\n", buf_cstr(&b));
        } else if (!s->quiet) {
                printf("%s mounted at %s\n", s->source, s->at);
        }
        fflush(stdout);
        in_background = !s->foreground;
        if (in_background)
                crash_use_syslog();
}

static int exit_code(const struct settings *s, enum orlop_code code, int status)
{
        if (s->auth_exit_codes && code == ORLOP_DENIED && status != 0)
                return status == 401 ? UNAUTHENTICATED : FORBIDDEN;
        return code == ORLOP_NOT_FOUND ? NOT_FOUND : code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT ? NO_CONNECTION : FAILED;
}

static int run(const struct settings *s, struct fuse_args *args)
{
        char prefix[ORLOP_OBJECT_MAX + 1], object[ORLOP_OBJECT_MAX + 1], name[2 * ORLOP_OBJECT_MAX], *more = NULL;
        int64_t cache = 10 * NS_PER_SEC, wait = 120 * NS_PER_SEC, timeout = 60 * NS_PER_SEC;
        struct orlop_error error = { .status = 0 };
        struct mount *m;
        struct mount_options o = {
                .server = { .endpoint = s->endpoint,
                            .token_file = s->token_file,
                            .ca_file = s->ca_file,
                            .insecure = s->insecure },
                .prefix = prefix,
                .scratch = s->scratch ? s->scratch : "/var/tmp",
                .frozen = s->frozen,
                .allow_offline = s->allow_offline,
                .grace_ms = GRACE_MS,
                .memory = (size_t)MIN(MAX(sysinfo_memory_limit() / MEMORY_PART, MEMORY_LEAST), MEMORY_MAX),
                .uid = s->uid == NO_ID ? getuid() : s->uid,
                .gid = s->gid == NO_ID ? getgid() : s->gid,
                .file_mode = 0644,
                .folder_mode = 0755,
                .say = say,
                .caller = kernel_call_caller,
                .dismiss = kernel_call_dismiss,
        };
        if (orlop_uri_parse(s->source, &o.bucket, object, &error))
                return fail(USAGE, s->source, error.message);
        if (!o.bucket.name[0])
                return fail(USAGE, s->source, "names no bucket");
        if (!make_prefix(object, s->prefix, prefix))
                return fail(USAGE, "--prefix", "too long");
        if (has_dots(prefix))
                return fail(USAGE, prefix, "the folder to mount cannot contain \"..\"");
        if (!duration("--cache", s->cache, &cache) || !duration("--wait", s->wait, &wait) ||
            !duration("--timeout", s->timeout, &timeout) || !mode("--file-mode", s->file_mode, &o.file_mode) ||
            !mode("--dir-mode", s->dir_mode, &o.folder_mode))
                return USAGE;
        if (!space("--scratch-limit", s->scratch_limit, &o.scratch_limit) ||
            !space("--scratch-reserve", s->scratch_reserve, &o.scratch_reserve))
                return USAGE;
        if (o.scratch_limit.bytes > 0 && o.scratch_limit.bytes < MOUNT_SCRATCH_MIN)
                return fail(USAGE, "--scratch-limit", "must be at least 64MiB, or 0 for no limit");
        if (s->any_user && (s->uid != NO_ID || s->gid != NO_ID))
                return fail(USAGE, "--any-user", "cannot be combined with uid or gid");
        /* In the background, the working directory is "/". */
        AUTO_FREE char *scratch = o.scratch[0] == '/' ? NULL : realpath(o.scratch, NULL);
        if (scratch)
                o.scratch = scratch;
        o.server.timeout_ms = (unsigned)MIN(timeout / NS_PER_MS + 1, (int64_t)INT32_MAX);
        o.patience_ms = (unsigned)MIN(wait / NS_PER_MS, (int64_t)INT32_MAX);
        enum orlop_code code = mount_new(&o, &m, &error);
        if (code)
                return fail(exit_code(s, code, error.status), s->source, error.message);
        if ((s->read_only || s->ro) && mount_is_missing(m))
                fprintf(stderr,
                        "orlop-mount: warning: bucket %s has no objects in \"%s\", so the mount is "
                        "empty: check the prefix\n",
                        o.bucket.name, prefix);
        const struct kernel_mount k = { .m = m,
                                        .at = s->at,
                                        .cache_s =
                                                s->frozen ? FROZEN_S : (double)cache / NS_PER_SEC,
                                        .foreground = s->foreground,
                                        .read_only = s->read_only || s->ro,
                                        .any_user = s->any_user,
                                        .ready = ready,
                                        .arg = (void *)(uintptr_t)s };
        /* `mount -a` finds what is mounted already by comparing this name with the first field of fstab. */
        snprintf(name, sizeof(name), "fsname=%s", s->source);
        bool ok =
                fuse_opt_add_opt_escaped(&more, name) == 0 &&
                fuse_opt_add_opt(&more, s->read_only ? "subtype=orlop,ro" : "subtype=orlop") == 0 &&
                fuse_opt_add_opt(&more, s->any_user ? "allow_other" : "default_permissions") == 0 &&
                fuse_opt_add_arg(args, "-o") == 0 && fuse_opt_add_arg(args, more) == 0 &&
                kernel_serve(args, &k);
        free(more);
        mount_free(m);
        return ok ? 0 : FAILED;
}

int main(int argc, char **argv)
{
        struct fuse_args args = FUSE_ARGS_INIT(argc, argv);
        struct settings s = { .uid = NO_ID, .gid = NO_ID };
        crash_setup("orlop-mount", orlop_version());
        signal(SIGUSR1, SIG_IGN); /* schedulers warn all processes of a job with these */
        signal(SIGUSR2, SIG_IGN);
        if (fuse_opt_parse(&args, &s, options, take_word))
                return USAGE;
        if (s.version)
                return printf("orlop-mount %s\n", orlop_version()) < 0;
        if (s.help)
                return printf("usage: orlop-mount URI DIR [-o OPTIONS]\n\"orlop mount --help\" explains it.\n") < 0;
        if (!s.source || !s.at)
                return fail(USAGE, "usage", "orlop-mount URI DIR [-o OPTIONS]; \"orlop mount --help\" explains it");
        mallopt(M_ARENA_MAX, 1); /* otherwise each thread keeps its own freed buffers */
        openlog("orlop-mount", LOG_PID, LOG_DAEMON);
        int code = run(&s, &args);
        char *const texts[] = { s.endpoint,       s.token_file, s.ca_file,
                                s.prefix,         s.cache,      s.wait,
                                s.scratch,        s.timeout,    s.at,
                                s.file_mode,      s.dir_mode,   s.scratch_limit,
                                s.scratch_reserve };
        for (size_t i = 0; i < ARRAY_LEN(texts); i++)
                free(texts[i]);
        fuse_opt_free_args(&args);
        return code;
}
