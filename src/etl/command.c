/* etl/command.c: a program that reads the object from its standard input and writes the result: one run for each object.
 * It may write before it has read all, or never read: all its pipes are looked after at once. */
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "etl/channel.h"
#include "etl/transformer.h"
#include "os/backoff.h"
#include "os/clock.h"

#define PIECE ((size_t)64 * 1024)
#define WORDS_MAX ((size_t)2000)
#define STATUS_DROP 99
#define BUSY_NS (20 * NS_PER_MS)

struct work {
        struct transformer *t;
        const struct etl_input *in;
        struct flow_spool *out;
        struct etl_run run;
        uint64_t read, size;   /* of the object, of the result */
        char *piece;           /* of the object: from `from` to `to` is yet to be written */
        size_t from, to;
        struct buf words;      /* on standard error */
        int status;            /* -1: it runs */
        enum etl_memory heavy;
};

static bool again(void)
{
        return errno == EAGAIN || errno == EINTR;
}

static struct err *feed(struct work *w)
{
        if (w->from == w->to) {
                w->from = 0;
                w->to = (size_t)MIN((uint64_t)PIECE, w->in->size - w->read);
                if (w->to > 0)
                        TRY(w->in->read(w->in->arg, w->read, w->piece, w->to));
                w->read += w->to;
        }
        ssize_t n = w->to == 0 ? 0 : write(w->run.in, w->piece + w->from, w->to - w->from);
        if (n > 0)
                w->from += (size_t)n;
        if (w->to == 0 || (n < 0 && !again())) /* all, or more than it wants to know */
                etl__close(&w->run.in);
        return NULL;
}

static struct err *take(struct work *w, char *room)
{
        ssize_t n = read(w->run.out, room, PIECE);
        if (n > 0)
                return etl__take(w->t, w->out, &w->size, room, (size_t)n);
        if (n == 0 || !again())
                etl__close(&w->run.out);
        return NULL;
}

static void listen_to(struct work *w, char *room)
{
        ssize_t n = read(w->run.err, room, PIECE);
        if (n > 0 && w->words.n < WORDS_MAX)
                buf_add(&w->words, room, MIN((size_t)n, WORDS_MAX - w->words.n));
        if (n == 0 || (n < 0 && !again()))
                etl__close(&w->run.err);
}

static void take_status(struct work *w)
{
        unsigned char s[2];
        ssize_t n = read(w->run.leash, s, sizeof(s));
        if (n == sizeof(s)) {
                w->heavy = (enum etl_memory)s[0];
                w->status = s[1];
        } else if (n >= 0 || !again())
                w->status = 255;
        if (w->status >= 0)
                etl__close(&w->run.leash);
}

/* Until the run has ended and its output was read to its end: something that it has left behind would hold that open,
 * but the warden ends it. */
static struct err *work(struct work *w, char *room, int64_t deadline_ns)
{
        while (w->status < 0 || w->run.out >= 0) {
                struct pollfd p[] = { { .fd = w->run.in, .events = POLLOUT },
                                      { .fd = w->run.out, .events = POLLIN },
                                      { .fd = w->run.err, .events = POLLIN },
                                      { .fd = w->run.leash, .events = POLLIN } };
                int64_t left_ms = (deadline_ns - clock_mono_ns()) / NS_PER_MS;
                if (left_ms <= 0)
                        return err_static(ERR_TIMEOUT);
                if (atomic_load(&w->t->over) || etl__is_cancelled(w->in))
                        return err_static(ERR_CANCELLED);
                if (poll(p, ARRAY_LEN(p), (int)MIN(left_ms, 200)) <= 0)
                        continue;
                if (p[0].revents != 0)
                        TRY(feed(w));
                if (p[1].revents != 0)
                        TRY(take(w, room));
                if (p[2].revents != 0)
                        listen_to(w, room);
                if (p[3].revents != 0)
                        take_status(w);
        }
        return NULL;
}

static struct err *judge(struct work *w)
{
        char most[32];
        if (w->heavy != ETL_MEMORY_FINE)
                return err_new(ERR_INVALID, "it uses more memory than %s", str_size_text(w->t->spec.start.memory, most));
        while (w->run.err >= 0 && w->status != 0) { /* its last words are in the pipe */
                char room[512];
                size_t before = w->words.n;
                ssize_t n = read(w->run.err, room, sizeof(room));
                if (n <= 0)
                        break;
                buf_add(&w->words, room, MIN((size_t)n, WORDS_MAX - MIN(before, WORDS_MAX)));
        }
        if (w->status == 0)
                return NULL;
        if (w->status == STATUS_DROP && w->size == 0)
                return err_static(ETL_DROPPED);
        struct str said = str_trim(buf_str(&w->words));
        return err_new(ERR_INVALID, "exit status %d%s" STR_FMT, w->status, said.n > 0 ? ": " : "", STR_ARG(said));
}

/* The command's words; "{}" in one of them is the client's argument. */
static struct err *write_words(const struct transformer *t, struct str args, struct buf *b)
{
        for (struct str rest = t->spec.command; rest.n > 0;) {
                struct str word = str_cut(&rest, '\0');
                ptrdiff_t at = str_find_str(word, STR("{}"));
                if (at >= 0) {
                        buf_add(b, word.p, (size_t)at);
                        buf_adds(b, args);
                        word = str_skip(word, (size_t)at + 2);
                }
                buf_adds(b, word);
                buf_addc(b, '\0');
        }
        return str_find(args, '\0') >= 0 ? err_new(ERR_INVALID, "etl_args: a NUL") : buf_err(b);
}

/* All runs may be taken for a moment. */
static struct err *start(struct transformer *t, struct str words, int64_t deadline_ns, struct etl_run *ret)
{
        struct backoff retry = { .first_ns = BUSY_NS, .deadline_ns = deadline_ns };
        struct err *e;
        do
                e = etl__warden_run(t->warden, words, ret);
        while (err_code(e) == ERR_OVERLOAD && backoff_retry(&retry, &e));
        return e;
}

struct err *etl__command(struct transformer *t, struct etl_attempt *a)
{
        AUTO_BUF struct buf words = BUF_INIT;
        AUTO_FREE char *room = malloc(2 * PIECE);
        struct work w = { .t = t, .in = a->in, .out = a->out, .piece = room, .status = -1 };
        if (room == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(write_words(t, a->args, &words));
        TRY(start(t, buf_str(&words), clock_mono_ns() + t->spec.object_ns, &w.run));
        struct err *e = work(&w, room + PIECE, clock_mono_ns() + t->spec.object_ns);
        a->suspect = w.heavy == ETL_MEMORY_SHARED;
        if (e == NULL)
                e = judge(&w);
        int *ends[] = { &w.run.in, &w.run.out, &w.run.err, &w.run.leash };
        for (size_t i = 0; i < ARRAY_LEN(ends); i++)
                etl__close(ends[i]);
        buf_fini(&w.words);
        return e;
}
