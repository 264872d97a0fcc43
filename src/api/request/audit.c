/* api/request/audit.c: see audit.h. */
#define LOG_FOLDER "audit"
#include "api/request/audit.h"

#include <endian.h>
#include <libgen.h>
#include <limits.h>
#include <stddef.h>
#include <stdlib.h>

#include "api/request/audit_hook.h"
#include "api/users/people.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/log.h"
#include "meta/name.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/logfile.h"

#define FILE_MOST ((uint64_t)64 << 20)
#define ALL_MOST ((uint64_t)512 << 20)
#define AT_ONCE ((size_t)256 * 1024)
#define AHEAD 256u /* bytes of a ring */
#define HELD_MOST ((size_t)64 << 20)
#define TEXT_MOST ((size_t)OBJECT_NAME_MAX)
#define TELL_EVERY_NS (10 * NS_PER_SEC)
#define BEGIN "{\"time\":\"2000-01-01T00:00:00.000000Z\""
#define BEGIN_DATE (sizeof("{\"time\":\"") - 1)
#define BEGIN_US (sizeof("{\"time\":\"2000-01-01T00:00:00.") - 1)

/* Texts of a note. Those before OBJECT, and all else but the time, are mostly the same as in a line
 * not long ago, which is then used again. */
enum { CLIENT, USER, KEY, OP, BUCKET, WHY, OBJECT, PATH, TEXTS };
struct note {
        int64_t start_ns;
        size_t effects;        /* length of that text, which follows the path */
        uint16_t object, path; /* lengths of these texts, which follow the others */
        uint16_t status;       /* from here on it is compared */
        uint16_t may;
        uint64_t token;
        uint16_t n[OBJECT];    /* lengths of the others */
        char texts[];
};
#define SAID_FROM offsetof(struct note, status)
#define SAID_SIZE (offsetof(struct note, texts) - SAID_FROM)
_Static_assert(SAID_SIZE == sizeof(uint64_t) + sizeof(uint16_t) * (2 + OBJECT),
               "what is compared has no gaps");

/* What a line says but for its time, object and path. */
struct said {
        size_t n;       /* 0: none */
        char note[256]; /* the part of the note that says so */
        struct buf line;
        size_t split;   /* object and path come here */
};
#define SAID_MAX 1024u

struct audit {
        struct logfile *file;    /* either this */
        struct audit_hook *hook; /* or that */
        bool required;
        struct cluster *_Atomic cluster; /* null: no login names */
        atomic_bool naming;              /* the thread may be using it */
        _Atomic bool stuck;      /* lines that are required can not be written now */
        _Atomic uint64_t lost;
        /* Of the thread that writes; what changes with each line lies far from what loops read. */
        struct said said[SAID_MAX + 1]; /* by hash; the last: of a note too long to be kept */
        const struct said *last;
        uint64_t untold;       /* of those lost: not in the log yet */
        int64_t told_ns;
        char failure[200];     /* of the last of them */
        struct buf lines;
        unsigned count;        /* of lines */
        int64_t wall_ns;       /* at 0 of the monotonic clock */
        int64_t second;        /* whose beginning of a line is: */
        char begin[sizeof(BEGIN)];
};

/* ---- on a loop ---- */

bool audit_is_required(const struct audit *a)
{
        return a->required;
}

/* What is under way finds room in the other half. */
bool audit_is_ready(const struct audit *a, const struct ring *r)
{
        return !a->required || (!atomic_load_explicit(&a->stuck, memory_order_relaxed) && ring_used(r) < r->size / 2);
}

void audit_note(struct ring *r, const struct http_req *rq, struct str client, int status)
{
        const struct http_subject *about = &rq->about;
        struct str texts[TEXTS] = {
                [CLIENT] = client,
                [USER] = about->user,
                [KEY] = about->key,
                [OP] = about->op.n > 0 ? about->op : rq->head->method_text,
                [BUCKET] = about->bucket,
                [WHY] = about->why != NULL ? str_of(about->why) : STR_NONE,
                [OBJECT] = about->object,
                [PATH] = about->bucket.n == 0 ? rq->path : STR_NONE,
        };
        size_t all = 0;
        for (unsigned i = 0; i < TEXTS; i++)
                all += texts[i].n;
        if (UNLIKELY(all > TEXT_MOST)) {
                all = 0;
                for (unsigned i = 0; i < TEXTS; i++)
                        all += texts[i].n = MIN(texts[i].n, TEXT_MOST);
        }
        size_t effects = about->effects != NULL ? strlen(about->effects) : 0;
        struct note *n = (void *)ring_begin(r, offsetof(struct note, texts) + all + effects);
        if (n == NULL)
                return;
        n->start_ns = rq->start_ns;
        n->object = (uint16_t)texts[OBJECT].n;
        n->path = (uint16_t)texts[PATH].n;
        n->status = (uint16_t)status;
        n->may = about->may;
        n->token = about->token;
        for (unsigned i = 0; i < OBJECT; i++)
                n->n[i] = (uint16_t)texts[i].n;
        char *to = n->texts;
        for (unsigned i = 0; i < TEXTS; to += texts[i++].n)
                if (texts[i].n > 0)
                        memcpy(to, texts[i].p, texts[i].n);
        n->effects = effects;
        if (effects > 0)
                memcpy(to, about->effects, effects);
        ring_end(r);
        __builtin_prefetch(to + AHEAD, 1);
}

/* ---- on the thread ---- */

static void lose(struct audit *a, uint64_t n, const char *failure)
{
        atomic_fetch_add_explicit(&a->lost, n, memory_order_relaxed);
        a->untold += n;
        str_copy(a->failure, sizeof(a->failure), str_of(failure));
}

static void tell(struct audit *a, int64_t now_ns)
{
        if (a->untold == 0 || (a->told_ns != 0 && now_ns < a->told_ns + TELL_EVERY_NS))
                return;
        log_error("%llu requests were not recorded: %s", (unsigned long long)a->untold, a->failure);
        a->untold = 0;
        a->told_ns = now_ns;
}

static struct err *write_lines(struct audit *a)
{
        TRY(buf_err(&a->lines));
        if (a->count == 0)
                return NULL;
        return a->file != NULL ? logfile_add(a->file, buf_str(&a->lines)) : audit_hook_add(a->hook, buf_str(&a->lines), a->count);
}

/* Required lines stay until they can be written: few come, since no more requests are taken. */
static void hold(struct audit *a, struct err *e)
{
        char text[sizeof(a->failure)];
        if (!atomic_exchange(&a->stuck, true))
                log_error("requests are refused until they can be recorded: %s", err_text(e, text, sizeof(text)));
        err_free(e);
}

static void flush(struct audit *a)
{
        char text[sizeof(a->failure)];
        struct err *e = write_lines(a);
        if (e != NULL && a->required && !a->lines.bad && a->lines.n < HELD_MOST) {
                hold(a, e);
                return;
        }
        if (e == NULL && atomic_exchange(&a->stuck, false))
                log_info("requests are recorded and accepted again");
        if (e != NULL)
                lose(a, a->count, err_text(e, text, sizeof(text)));
        err_free(e);
        buf_clear(&a->lines);
        a->count = 0;
}

static void two_digits(char *to, unsigned v)
{
        to[0] = (char)('0' + v / 10);
        to[1] = (char)('0' + v % 10);
}

/* Adds the beginning of a line, up to the object. */
static void begin_line(struct audit *a, int64_t wall_ns, const struct said *s)
{
        int64_t second = wall_ns / NS_PER_SEC;
        unsigned us = (unsigned)(wall_ns - second * NS_PER_SEC) / 1000;
        if (UNLIKELY(second != a->second)) {
                char text[40];
                clock_rfc3339(second * NS_PER_SEC, text);
                memcpy(a->begin, BEGIN, sizeof(BEGIN));
                memcpy(a->begin + BEGIN_DATE, text, BEGIN_US - 1 - BEGIN_DATE);
                a->second = second;
        }
        char *to = buf_reserve(&a->lines, sizeof(BEGIN) - 1 + s->split);
        if (to == NULL)
                return;
        memcpy(to, a->begin, sizeof(BEGIN) - 1);
        two_digits(to + BEGIN_US, us / 10000);
        two_digits(to + BEGIN_US + 2, us / 100 % 100);
        two_digits(to + BEGIN_US + 4, us % 100);
        memcpy(to + sizeof(BEGIN) - 1, s->line.p, s->split);
        a->lines.n += sizeof(BEGIN) - 1 + s->split;
}

static void add_text(struct buf *b, unsigned i, struct str text)
{
#define NAME(text) { text, sizeof(text) - 1 }
        static const struct str names[TEXTS] = {
                [CLIENT] = NAME(",\"client\":"), [USER] = NAME(",\"user\":"),
                [KEY] = NAME(",\"key\":"),       [OP] = NAME(",\"op\":"),
                [BUCKET] = NAME(",\"bucket\":"), [WHY] = NAME(",\"why\":"),
                [OBJECT] = NAME(",\"object\":"), [PATH] = NAME(",\"path\":"),
        };
#undef NAME
        if (text.n == 0 && i != CLIENT)
                return;
        buf_adds(b, names[i]);
        json_quote(b, text);
}

static void add_token(struct buf *b, uint64_t token)
{
        char text[17];
        uint64_t bytes = htobe64(token);
        str_to_hex(&bytes, sizeof(bytes), text);
        buf_adds(b, STR(",\"token\":\""));
        buf_add(b, text, 16);
        buf_addc(b, '"');
}

void audit_name_people(struct audit *a, struct cluster *c)
{
        atomic_store(&a->cluster, c);
        while (atomic_load(&a->naming))
                clock_sleep_ns(NS_PER_MS);
}

static void add_login(struct audit *audit, struct buf *b, struct str user)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 512, 0);
        atomic_store(&audit->naming, true);
        struct cluster *c = atomic_load(&audit->cluster);
        struct str login = c != NULL ? str_of(people_name(c, &a, user)) : user;
        atomic_store(&audit->naming, false);
        if (str_eq(login, user))
                return;
        buf_adds(b, STR(",\"login\":"));
        json_quote(b, login);
}

static void say(struct audit *a, struct said *s, const struct note *n)
{
        struct buf *b = &s->line;
        const char *p = n->texts;
        buf_clear(b);
        for (unsigned i = 0; i < OBJECT; p += n->n[i++]) {
                if (i == WHY) {
                        s->split = b->n;
                        buf_adds(b, STR(",\"status\":"));
                        buf_addu(b, n->status);
                        buf_adds(b, n->may ? STR(",\"allowed\":true") : STR(",\"allowed\":false"));
                }
                add_text(b, i, (struct str){ p, n->n[i] });
                if (i == USER && memchr(p, ':', n->n[i]) != NULL)
                        add_login(a, b, (struct str){ p, n->n[i] });
                if (i == KEY && n->token != 0)
                        add_token(b, n->token);
        }
        buf_adds(b, STR("}\n"));
}

static bool says(const struct said *s, const char *p, size_t n)
{
        return s->n == n && memcmp(s->note, p, n) == 0;
}

/* What this note says but for object and path, whose texts come after n bytes. */
static const struct said *said(struct audit *a, const struct note *note, size_t n)
{
        const char *p = (const char *)note + SAID_FROM;
        n += SAID_SIZE;
        if (says(a->last, p, n))
                return a->last;
        bool kept = n <= sizeof(a->said[0].note);
        struct said *s = &a->said[kept ? hash_xxh3(p, n) % SAID_MAX : SAID_MAX];
        a->last = s;
        if (says(s, p, n))
                return s;
        say(a, s, note);
        s->n = kept && !s->line.bad ? n : 0;
        memcpy(s->note, p, s->n);
        return s;
}

static void add_line(void *arg, struct str text)
{
        struct audit *a = arg;
        struct buf *b = &a->lines;
        const struct note *n = (const void *)text.p;
        size_t same = 0;
        __builtin_prefetch(text.p + AHEAD); /* notes lie in another processor's cache */
        for (unsigned i = 0; i < OBJECT; i++)
                same += n->n[i];
        const struct said *s = said(a, n, same);
        begin_line(a, a->wall_ns + n->start_ns, s);
        add_text(b, OBJECT, (struct str){ n->texts + same, n->object });
        add_text(b, PATH, (struct str){ n->texts + same + n->object, n->path });
        buf_add(b, n->texts + same + n->object + n->path, n->effects);
        buf_adds(b, str_skip(buf_str(&s->line), s->split));
        b->bad = b->bad || s->line.bad;
        a->count++;
        if (b->n >= AT_ONCE && !atomic_load_explicit(&a->stuck, memory_order_relaxed))
                flush(a);
}

/* Who is interrupted between the two clocks looks again. */
static int64_t wall_at_zero(void)
{
        int64_t before_ns, wall_ns;
        unsigned tries = 0;
        do {
                before_ns = clock_mono_ns();
                wall_ns = date_now_ns();
        } while (clock_mono_ns() > before_ns + 10 * NS_PER_US && ++tries < 10);
        return wall_ns - before_ns;
}

void audit_write(struct audit *a, struct ring *r)
{
        int64_t now_ns = clock_mono_ns();
        a->wall_ns = wall_at_zero();
        ring_take(r, add_line, a);
        flush(a);
        uint64_t dropped = ring_dropped(r);
        if (dropped > 0)
                lose(a, dropped, "requests arrive faster than the log is written");
        tell(a, now_ns);
}

/* ---- its life ---- */

static bool is_server(const char *to)
{
        return str_starts(str_of(to), STR("http://")) || str_starts(str_of(to), STR("https://"));
}

struct err *audit_check(const char *to)
{
        char copy[PATH_MAX];
        if (is_server(to))
                return err_wrap(audit_hook_check(to), "--audit URL");
        if (!str_copy(copy, sizeof(copy), str_of(to)))
                return err_new(ERR_INVALID, "--audit: the path is too long");
        struct str name = str_of(basename(copy));
        if (name.n <= 4 || !str_ends(name, STR(".log"))) /* a mistyped URL can have a secret in its query */
                return err_new(ERR_INVALID, "--audit %.*s: expecting a file whose name ends in .log, or an http[s]:// URL",
                               (int)strcspn(to, "?"), to);
        return NULL;
}

/* audit_check() has accepted the path. */
static struct err *open_file(const char *file, struct logfile **ret)
{
        char dir[PATH_MAX], base[PATH_MAX];
        str_copy(dir, sizeof(dir), str_of(file));
        str_copy(base, sizeof(base), str_of(file));
        char *name = basename(base);
        name[strlen(name) - 4] = '\0';
        const struct logfile_options o = {
                .dir = dirname(dir), .name = name, .alone = true,
                .max_size = FILE_MOST, .max_total = ALL_MOST,
        };
        return logfile_open(&o, ret);
}

struct err *audit_open(const char *to, bool required, struct audit **ret)
{
        TRY(audit_check(to));
        struct audit *a = calloc(1, sizeof(*a));
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        a->required = required;
        a->last = a->said;
        bool server = is_server(to);
        struct err *e = server ? audit_hook_start(to, &a->hook) : open_file(to, &a->file);
        if (e != NULL) {
                free(a);
                return err_wrap(e, "--audit %s", server ? "URL" : to);
        }
        *ret = a;
        return NULL;
}

void audit_close(struct audit *a)
{
        if (a == NULL)
                return;
        uint64_t unsent = audit_hook_stop(a->hook);
        if (unsent > 0)
                lose(a, unsent, "the server did not accept them before the shutdown");
        if (a->count > 0)
                lose(a, a->count, "they could not be written before the shutdown");
        a->told_ns = 0;
        tell(a, 0);
        if (a->file != NULL)
                logfile_close(a->file);
        buf_fini(&a->lines);
        for (unsigned i = 0; i <= SAID_MAX; i++)
                buf_fini(&a->said[i].line);
        free(a);
}

uint64_t audit_lost(const struct audit *a)
{
        return atomic_load_explicit(&a->lost, memory_order_relaxed);
}

struct err *audit_rotate(struct audit *a)
{
        return a->file != NULL ? logfile_rotate(a->file) : NULL;
}
