/* mount/ask.c: what is asked of the server, and how long: while it is away or busy the same is asked again, until the
 * mount's patience ends or the caller's does. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/hash.h"
#include "meta/name.h"
#include "mount/priv.h"
#include "os/clock.h"

#define WAIT_FIRST_NS (20 * NS_PER_MS)
#define WAIT_MAX_NS (500 * NS_PER_MS)


_Thread_local const atomic_bool *mount__stop;

bool mount__interrupted(void *arg)
{
        const struct mount *m = arg;
        if (mount__stop)
                return atomic_load(mount__stop);
        return m->o.server.interrupted && m->o.server.interrupted(m->o.server.interrupted_arg);
}

bool mount__again(struct mount *m, struct backoff *p, int *error)
{
        if (*error != ETIMEDOUT)
                return false;
        if (p->failures == 0)
                *p = (struct backoff){ .first_ns = WAIT_FIRST_NS, .max_ns = WAIT_MAX_NS,
                                       .deadline_ns = clock_mono_ns() + (int64_t)m->o.patience_ms * NS_PER_MS };
        if (mount__interrupted(m))
                *error = EINTR;
        return *error != EINTR && backoff_wait(p);
}

int mount__errno(enum orlop_code code)
{
        switch (code) {
        case ORLOP_OK:
                return 0;
        case ORLOP_INVALID:
                return EINVAL;
        case ORLOP_NOT_FOUND:
                return ENOENT;
        case ORLOP_CONFLICT:
                return EBUSY;
        case ORLOP_DENIED:
                return EACCES;
        case ORLOP_NO_SPACE:
                return ENOSPC;
        case ORLOP_UNSUPPORTED:
                return ENOTSUP;
        case ORLOP_CONNECTION:
        case ORLOP_TIMEOUT:
        case ORLOP_BUSY:
                return ETIMEDOUT;
        case ORLOP_CANCELLED:
                return EINTR;
        case ORLOP_NO_MEMORY:
                return ENOMEM;
        default:
                return EIO;
        }
}

void mount__say(const struct mount *m, const char *fmt, ...)
{
        char text[ORLOP_OBJECT_MAX + 1200];
        va_list ap;
        va_start(ap, fmt);
        vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        m->o.say(text);
}

/* ---- facts ---- */

bool mount__join(struct name *ret, const char *a, const char *b)
{
        int n = snprintf(ret->text, sizeof(ret->text), "%s%s", a, b);
        return n < (int)sizeof(ret->text);
}

static uint64_t tag_of(const char *checksum, const char *version)
{
        const char *text = checksum[0] ? checksum : version;
        return text[0] ? hash_xxh64(text, strlen(text), 0) | 1 : 0;
}

/* Seconds since 1970 with a fraction, after the key in a text of metadata; 0 if there are none. */
static int64_t custom_mtime(const char *text)
{
        const char *at = strstr(text, MOUNT_MTIME);
        struct str s = at ? str_skip(str_of(at), sizeof(MOUNT_MTIME)) : STR_NONE;
        uint64_t seconds, ns = 0;
        size_t digits = 0;
        while (digits < s.n && s.p[digits] >= '0' && s.p[digits] <= '9')
                digits++;
        if (!str_u64((struct str){ s.p, digits }, &seconds) || seconds > INT64_MAX / (uint64_t)NS_PER_SEC - 1)
                return 0;
        s = str_skip(s, digits);
        if (s.n > 0 && s.p[0] == '.')
                for (uint64_t unit = 100000000, i = 1; i < s.n && s.p[i] >= '0' && s.p[i] <= '9'; i++, unit /= 10)
                        ns += unit * (uint64_t)(s.p[i] - '0');
        return (int64_t)(seconds * (uint64_t)NS_PER_SEC + ns);
}

void mount__time_text(int64_t mtime_ns, char ret[static 80])
{
        snprintf(ret, 80, MOUNT_MTIME "=%lld.%09lld", (long long)(mtime_ns / NS_PER_SEC), (long long)(mtime_ns % NS_PER_SEC));
}

static int64_t when(const char *text, const char *format)
{
        struct tm tm = { 0 };
        return strptime(text, format, &tm) ? (int64_t)timegm(&tm) * NS_PER_SEC : 0;
}

struct facts mount__facts(const struct orlop_info *info)
{
        struct facts f = { info->size, tag_of(info->cksum_value, info->version), 0 };
        const char *pair = info->custom;
        for (unsigned i = 0; i < info->ncustom && f.mtime_ns == 0; i++, pair += strlen(pair) + 1)
                f.mtime_ns = strncmp(pair, MOUNT_MTIME "=", sizeof(MOUNT_MTIME)) == 0 ? custom_mtime(pair) : 0;
        if (f.mtime_ns == 0)
                f.mtime_ns = when(info->last_modified, "%a, %d %b %Y %T GMT");
        return f;
}

struct facts mount__facts_listed(const struct orlop_entry *e)
{
        struct facts f = { e->size, tag_of(e->checksum, e->version), custom_mtime(e->custom) };
        if (f.mtime_ns == 0)
                f.mtime_ns = when(e->modified, "%Y-%m-%dT%TZ");
        return f;
}

bool mount__same(const struct facts *a, const struct facts *b)
{
        return a->size == b->size && (a->tag == b->tag || a->tag == 0 || b->tag == 0);
}

/* ---- questions ---- */

int mount__head(struct mount *m, const char *name, struct facts *ret)
{
        struct backoff p = { .failures = 0 };
        struct orlop_info info;
        int error;
        do
                error = mount__errno(orlop_head(m->h, &m->o.bucket, name, &info, NULL));
        while (mount__again(m, &p, &error));
        if (!error)
                *ret = mount__facts(&info);
        return error;
}

struct look {
        const char *name;
        unsigned n;
        bool object, marker, inside; /* "a", "a/", "a/…" */
        struct facts facts;
};

static bool note(void *arg, const struct orlop_entry *e)
{
        struct look *l = arg;
        size_t n = strlen(l->name);
        l->n++;
        if (strcmp(e->name, l->name) == 0) {
                l->object = true;
                l->facts = mount__facts_listed(e);
        } else if (strncmp(e->name, l->name, n) == 0 && e->name[n] == '/') {
                *(e->name[n + 1] ? &l->inside : &l->marker) = true;
        }
        return true;
}

static int look(struct mount *m, const char *prefix, struct look *l)
{
        struct backoff p = { .failures = 0 };
        const unsigned flags = ORLOP_LIST_RECURSIVE | ORLOP_LIST_FEW | ORLOP_LIST_CONTENT;
        int error;
        do {
                l->n = 0;
                error = mount__errno(orlop_list(m->h, &m->o.bucket, prefix, NULL, flags, note, l, NULL));
        } while (mount__again(m, &p, &error));
        return error;
}

static int look_in(struct mount *m, struct look *l)
{
        struct name prefix;
        return mount__join(&prefix, l->name, "/") ? look(m, prefix.text, l) : 0; /* nothing can lie in it */
}

int mount__look_in(struct mount *m, const char *folder, bool *ret_any, bool *ret_marker)
{
        struct look l = { .name = folder };
        int error = look_in(m, &l);
        *ret_any = l.inside;
        *ret_marker = l.marker;
        return error;
}

/* All names that begin so tell it at once, if there are few. */
int mount__ask(struct mount *m, const char *name, bool *ret_folder, struct facts *ret)
{
        struct look l = { .name = name };
        int error = look(m, name, &l);
        bool more = l.n >= ORLOP_FEW;
        if (!error && more && !l.inside && !l.marker)
                error = look_in(m, &l);
        *ret_folder = l.inside || l.marker;
        if (!error && more && !*ret_folder && !l.object) {
                error = mount__head(m, name, &l.facts);
                l.object = !error;
        }
        *ret = l.facts;
        return error || *ret_folder || l.object ? error : ENOENT;
}
