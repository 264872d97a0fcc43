/* A log that keeps up, and one that is blocked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/log_queue.h"

#define LINES 5000u /* more than the queue holds */

struct destination {
        atomic_bool blocked, reported;
        atomic_uint writes;
        struct buf text;
};

static void write_lines(void *arg, struct str lines)
{
        struct destination *d = arg;
        while (d->blocked)
                clock_sleep_ns(NS_PER_MS);
        buf_adds(&d->text, lines);
        d->reported = d->reported || str_find_str(lines, STR("were dropped")) >= 0;
        d->writes++;
}

static void to_queue(void *q, enum log_level level, const char *line, size_t n)
{
        (void)level;
        log_queue_add(q, (struct str){ line, n });
}

static struct log_queue *start(struct destination *d)
{
        struct log_queue *q = NULL;
        assert_null(log_queue_start("the test", write_lines, d, &q));
        log_set_sink(to_queue, q);
        return q;
}

static void stop(struct log_queue *q)
{
        log_set_sink(NULL, NULL);
        assert_true(log_queue_stop(q));
}

/* Removes the lines that are numbered from 0 on, and returns their count. */
static unsigned cut_numbered(struct str *text)
{
        for (unsigned n = 0;; n++) {
                char end[32];
                struct str rest = *text;
                (void)snprintf(end, sizeof(end), ": line %u", n);
                if (!str_ends(str_cut(&rest, '\n'), str_of(end)))
                        return n;
                *text = rest;
        }
}

static void test_a_line_is_written_before_the_call_returns(void **state)
{
        struct destination d = { .text = BUF_INIT };
        struct log_queue *q = start(&d);
        bool was_stuck = false; /* on a starved machine */
        (void)state;
        for (unsigned i = 0; i < LINES / 2; i++) {
                int64_t began = clock_mono_ns();
                log_info("line %u", i);
                was_stuck = was_stuck || clock_mono_ns() - began >= 100 * NS_PER_MS;
                assert_true(was_stuck || d.writes == i + 1);
        }
        stop(q);
        struct str text = buf_str(&d.text);
        assert_int_equal(cut_numbered(&text), LINES / 2);
        buf_fini(&d.text);
}

static void test_a_blocked_log_drops_lines_and_says_so(void **state)
{
        struct destination d = { .blocked = true, .text = BUF_INIT };
        struct log_queue *q = start(&d);
        char report[80];
        (void)state;
        for (unsigned i = 0; i < LINES; i++)
                log_info("line %u", i);
        assert_true(log_queue_is_stuck(q));
        d.blocked = false;
        while (!d.reported)
                clock_sleep_ns(NS_PER_MS);
        log_info("afterwards");
        stop(q);
        struct str text = buf_str(&d.text);
        unsigned kept = cut_numbered(&text);
        assert_in_range(kept, 1000, LINES - 1);
        (void)snprintf(report, sizeof(report),
                       " %u log lines were dropped, because the test was blocked", LINES - kept);
        assert_true(str_ends(str_cut(&text, '\n'), str_of(report)));
        assert_true(str_ends(text, STR("afterwards\n")));
        buf_fini(&d.text);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_line_is_written_before_the_call_returns),
                cmocka_unit_test(test_a_blocked_log_drops_lines_and_says_so),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
