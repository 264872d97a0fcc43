/* mount/ask.c: requests for metadata, and the facts in their responses. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "mount/priv.h"
#include "os/clock.h"
#include "s3/when.h"

#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

void mount__say(const struct mount *m, const char *fmt, ...)
{
        char text[ORLOP_OBJECT_MAX + 1200];
        va_list ap;
        va_start(ap, fmt);
        vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        m->o.say(text);
}

int mount__errno_logged(struct mount *m, enum orlop_code code, const struct orlop_error *why)
{
        if (code == ORLOP_CONNECTION && clock_mono_ns() >= m->outage.quiet_until_ns) {
                m->outage.quiet_until_ns = clock_mono_ns() + LOG_INTERVAL_NS;
                mount__say(m, "waiting for the cluster: %s", why->message);
        }
        return mount__errno(code);
}

/* ---- facts ---- */

bool mount__join(struct path *ret, const char *a, const char *b)
{
        int n = snprintf(ret->text, sizeof(ret->text), "%s%s", a, b);
        return n < (int)sizeof(ret->text);
}

static uint64_t digest(const char *text)
{
        return text[0] ? hash_xxh64(text, strlen(text), 0) | 1 : 0;
}

/* In a listing, a value ends at a space or a bracket. */
static uint64_t tag_digest(const char *text)
{
        size_t n = strcspn(text, " ]");
        return n > 0 ? hash_xxh64(text, n, 0) | 1 : 0;
}

/* Parses seconds since 1970, with a fraction. -1: the text does not begin with a time. */
static int64_t parse_time(const char *text)
{
        struct str s = str_of(text);
        uint64_t seconds, ns = 0;
        size_t digits = 0;
        while (digits < s.n && s.p[digits] >= '0' && s.p[digits] <= '9')
                digits++;
        if (!str_u64((struct str){ s.p, digits }, &seconds) || seconds > INT64_MAX / (uint64_t)NS_PER_SEC - 1)
                return -1;
        s = str_skip(s, digits);
        if (s.n > 0 && s.p[0] == '.')
                for (uint64_t unit = 100000000, i = 1; i < s.n && s.p[i] >= '0' && s.p[i] <= '9'; i++, unit /= 10)
                        ns += unit * (uint64_t)(s.p[i] - '0');
        return (int64_t)(seconds * (uint64_t)NS_PER_SEC + ns);
}

void mount__time_text(int64_t mtime_ns, char ret[static TIME_TEXT])
{
        snprintf(ret, TIME_TEXT, FILE_MTIME "=%lld.%09lld", (long long)(mtime_ns / NS_PER_SEC), (long long)(mtime_ns % NS_PER_SEC));
}

const char *mount__custom(const struct orlop_info *info, const char *key)
{
        const char *pair = info->custom;
        size_t n = strlen(key);
        for (unsigned i = 0; i < info->ncustom; i++, pair += strlen(pair) + 1)
                if (strncmp(pair, key, n) == 0 && pair[n] == '=')
                        return pair + n + 1;
        return "";
}

static struct facts facts_of(uint64_t size, const char *cksum, const char *version, const char *mtime, bool link)
{
        int64_t mtime_ns = parse_time(mtime);
        return (struct facts){ .kind = link && size > 0 && size < MOUNT_LINK_MAX ? KIND_LINK : KIND_FILE,
                               .size = size,
                               .cksum = digest(cksum),
                               .cksum_length = strlen(cksum),
                               .version = digest(version),
                               .mtime_ns = mtime_ns,
                               .exact_time = mtime_ns >= 0 };
}

struct facts mount__facts(const struct orlop_info *info)
{
        struct facts f = facts_of(info->size, info->cksum_value, info->version, mount__custom(info, FILE_MTIME),
                                  mount__custom(info, FILE_LINK)[0] == '1');
        f.tag = tag_digest(mount__custom(info, "ETag"));
        if (!info->present) /* the cloud's checksum ends when the object is cached */
                f.cksum = 0;
        int64_t seconds;
        if (!f.exact_time)
                f.mtime_ns = s3_when_http(str_of(info->last_modified), &seconds)
                                     ? MIN(seconds, INT64_MAX / NS_PER_SEC) * NS_PER_SEC
                                     : 0;
        return f;
}

struct facts mount__facts_at(const struct orlop_info *info, const char *path)
{
        struct facts f = mount__facts(info);
        f.etag = digest(info->etag);
        f.path = digest(path);
        return f;
}

struct facts mount__facts_listed(const struct orlop_entry *e)
{
        const char *mtime = strstr(e->custom, FILE_MTIME ":");
        struct facts f = facts_of(e->size, e->checksum, e->version, mtime ? mtime + sizeof(FILE_MTIME) : "",
                                  strstr(e->custom, FILE_LINK ":1") != NULL);
        const char *tag = strstr(e->custom, "[ETag:");
        if (!tag)
                tag = strstr(e->custom, " ETag:");
        f.tag = tag ? tag_digest(tag + strlen(" ETag:")) : 0;
        f.brief = f.tag && !f.exact_time && !strstr(e->custom, "LastModified:");
        if (!f.exact_time && !s3_when_iso(str_of(e->modified), &f.mtime_ns))
                f.mtime_ns = 0;
        return f;
}

static bool have_cksums(const struct facts *a, const struct facts *b)
{
        return a->cksum && b->cksum && (a->cksum_length == b->cksum_length || !a->tag || !b->tag);
}

bool mount__same(const struct facts *a, const struct facts *b)
{
        if (a->kind != b->kind || a->size != b->size || a->unmatched || b->unmatched)
                return false;
        if (a->size == 0)
                return true;
        if (have_cksums(a, b))
                return a->cksum == b->cksum;
        if (a->tag && b->tag && a->tag != b->tag)
                return false;
        if (a->exact_time && b->exact_time && a->mtime_ns != b->mtime_ns)
                return false;
        return a->version == b->version || !a->version || !b->version;
}

bool mount__is_cloud(const struct mount *m)
{
        return strcmp(m->o.bucket.provider, "ais") != 0;
}

bool mount__is_ambiguous(const struct mount *m, const struct facts *facts)
{
        return !facts->cksum && facts->size > 0 && !mount__is_cloud(m);
}

bool mount__unchanged(const struct mount *m, const struct facts *old, const struct facts *now)
{
        if (!mount__same(old, now))
                return false;
        if (old->size == 0 || have_cksums(old, now))
                return true;
        if (old->etag && now->etag && old->path == now->path)
                return old->etag == now->etag;
        /* A write drops the stored time. A cloud's listings lack it. */
        return now->exact_time || !old->exact_time || mount__is_cloud(m);
}

bool mount__is_result(const struct facts *object, const struct facts *sent)
{
        return object->exact_time && sent->exact_time && object->mtime_ns == sent->mtime_ns &&
               object->size == sent->size;
}

/* ---- requests ---- */

int mount__require_edits(struct mount *m)
{
        struct backoff p = { .failures = 0 };
        int error;
        if (m->can_edit)
                return 0;
        do
                error = mount__errno(client_edit_probe(m->h, &m->o.bucket));
        while (mount__again(m, &p, &error));
        m->can_edit = !error;
        return error;
}

int mount__replace_time(struct mount *m, const char *path, int64_t mtime_ns)
{
        struct backoff p = { .failures = 0 };
        char pair[TIME_TEXT];
        const char *custom[] = { pair, NULL };
        int error;
        mount__time_text(mtime_ns, pair);
        do
                error = mount__errno(orlop_set_custom(m->h, &m->o.bucket, path, custom, false, NULL));
        while (mount__again(m, &p, &error));
        return error;
}

int mount__head(struct mount *m, const char *path, struct facts *ret, struct orlop_info *ret_info)
{
        struct orlop_error why;
        struct backoff p = { .failures = 0 };
        struct orlop_info own, *info = ret_info ? ret_info : &own;
        int error;
        do
                error = mount__errno_logged(m, orlop_head(m->h, &m->o.bucket, path, info, &why),
                                            &why);
        while (mount__again(m, &p, &error));
        *ret = error ? (struct facts){ .kind = KIND_ABSENT } : mount__facts_at(info, path);
        return error == ENOENT ? 0 : error;
}

static bool is_open(struct mount *m, const struct facts *object)
{
        MOUNT_SCOPE(m);
        LIST_FOREACH (l, &m->files) {
                const struct facts *stored = &LIST_ENTRY(l, struct file, link)->inode->stored;
                if (stored->size > 0 && mount__same(stored, object))
                        return true;
        }
        return false;
}

/* New metadata can change a cloud's ETag, which an open file would take for another client's write. */
int mount__store_time(struct mount *m, const char *path, int64_t mtime_ns)
{
        struct facts now;
        if (!m->latest)
                return mount__replace_time(m, path, mtime_ns);
        int error = mount__head(m, path, &now, NULL);
        if (error || now.exact_time || is_open(m, &now))
                return error;
        return mount__replace_time(m, path, mtime_ns);
}

static bool discard(void *arg, const void *p, size_t n)
{
        (void)arg;
        (void)p;
        (void)n;
        return true;
}

/* Only a read makes the cluster drop a stale copy. */
int mount__head_latest(struct mount *m, const char *path, struct facts *ret,
                       struct orlop_info *ret_info)
{
        const struct orlop_get_options one = { .length = 1 };
        struct backoff p = { .failures = 0 };
        struct orlop_info own, *info = ret_info ? ret_info : &own;
        int error = mount__head(m, path, ret, info);
        if (error || !m->latest || ret->kind == KIND_ABSENT || !info->present)
                return error;
        do {
                enum orlop_code code =
                        orlop_get(m->latest, &m->o.bucket, path, &one, discard, NULL, NULL, NULL);
                error = code == ORLOP_RANGE || code == ORLOP_NOT_FOUND ? 0 : mount__errno(code);
        } while (mount__again(m, &p, &error));
        return error ? error : mount__head(m, path, ret, info);
}

struct look {
        const char *path;
        unsigned entries, inside;
        struct facts object, folder;
};

/* A folder has the time of its marker, or else the latest time of its first objects. */
static bool note(void *arg, const struct orlop_entry *e)
{
        struct look *l = arg;
        struct facts facts = mount__facts_listed(e);
        size_t n = strlen(l->path);
        l->entries++;
        if (strcmp(e->name, l->path) == 0) {
                l->object = facts;
        } else if (strncmp(e->name, l->path, n) == 0 && e->name[n] == '/') {
                l->folder.kind = KIND_FOLDER;
                if (!l->folder.marked)
                        l->folder.mtime_ns = MAX(l->folder.mtime_ns, facts.mtime_ns);
                if (e->name[n + 1])
                        l->inside++;
                else
                        l->folder.marked = true;
        }
        return true;
}

static int look(struct mount *m, const char *suffix, struct look *l)
{
        struct orlop_error why;
        struct backoff p = { .failures = 0 };
        const unsigned flags = ORLOP_LIST_RECURSIVE | ORLOP_LIST_FEW | ORLOP_LIST_CONTENT;
        struct path prefix;
        int error;
        if (!mount__join(&prefix, l->path, suffix))
                return 0; /* no name is that long */
        do {
                l->entries = l->inside = 0;
                error = mount__errno_logged(
                        m, orlop_list(m->h, &m->o.bucket, prefix.text, NULL, flags, note, l, &why),
                        &why);
        } while (mount__again(m, &p, &error));
        return error;
}

int mount__look_in(struct mount *m, const char *folder, unsigned *ret_objects, bool *ret_marker)
{
        struct look l = { .path = folder };
        int error = look(m, "/", &l);
        *ret_objects = l.inside;
        *ret_marker = l.folder.marked;
        return error;
}

/* One listing is enough if few names begin with the path. */
int mount__ask(struct mount *m, const char *path, struct facts *ret)
{
        struct look l = { .path = path };
        int error = look(m, "", &l);
        bool more = l.entries >= ORLOP_FEW;
        if (!error && more && l.folder.kind == KIND_ABSENT)
                error = look(m, "/", &l);
        *ret = l.folder.kind == KIND_FOLDER ? l.folder : l.object;
        bool unknown = ret->kind == KIND_ABSENT ? more : ret->brief && m->latest;
        return !error && unknown ? mount__head(m, path, ret, NULL) : error;
}
