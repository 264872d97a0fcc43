/* cli/moment.c: see moment.h. s3_when_iso() reads a date with its clock time, and strptime() reads the zone. */
#include "cli/moment.h"

#include <stdlib.h>
#include <time.h>

#include "cli/priv.h"
#include "os/clock.h"
#include "s3/when.h"

#define DATE_LENGTH 10u  /* "2026-12-24" */
#define CLOCK_LENGTH 18u /* "06:44:00.123456789" */
#define AGE_DAYS_MAX 36500u

/* Cuts the longest run of these characters off the front. */
static struct str take(struct str *text, const char *characters)
{
        size_t n = 0;
        while (n < text->n && text->p[n] != '\0' && strchr(characters, text->p[n]) != NULL)
                n++;
        struct str run = { text->p, n };
        *text = str_skip(*text, n);
        return run;
}

static bool parse_age(struct str text, int64_t now_ns, int64_t *ret_ns)
{
        uint64_t days = 0;
        int64_t rest_ns = 0;
        if (str_ends(text, STR(" ago")))
                text.n -= STR(" ago").n;
        if (str_starts(text, STR("-")))
                text = str_skip(text, 1);
        bool has_days = str_find(text, 'd') >= 0;
        if (has_days && (!str_u64(str_cut(&text, 'd'), &days) || days > AGE_DAYS_MAX))
                return false;
        if (str_starts(text, STR("+")) || str_starts(text, STR("-")))
                return false;
        if ((!has_days || text.n > 0) && !str_duration(text, &rest_ns))
                return false;
        int64_t ns = MAX(now_ns - (int64_t)days * S3_DAY_S * NS_PER_SEC, 0) - rest_ns;
        *ret_ns = ns - ns % NS_PER_SEC;
        return true;
}

/* Reads the offset from UTC in seconds. No zone means UTC. */
static bool parse_zone(struct str zone, long *ret_s)
{
        char text[8];
        struct tm tm = { .tm_gmtoff = 0 };
        *ret_s = 0;
        if (zone.n == 0 || str_eq_nocase(zone, STR("Z")) || str_eq_nocase(zone, STR("UTC")) ||
            str_eq_nocase(zone, STR("GMT")))
                return true;
        if (!str_copy(text, sizeof(text), zone) || strptime(text, "%z", &tm) != text + zone.n)
                return false;
        *ret_s = tm.tm_gmtoff;
        return labs(tm.tm_gmtoff) < S3_DAY_S;
}

static struct err *not_a_time(struct str text)
{
        return err_new(ERR_INVALID,
                       "expected a time such as 2026-12-24, \"2026-12-24 06:44\" or "
                       "2026-12-24T06:44:00+01:00, or an age such as 90m, 2h or 3d, not \"" STR_FMT
                       "\"",
                       STR_ARG(text));
}

static struct err *parse_date(struct str text, struct cli_moment *ret)
{
        char strict[DATE_LENGTH + 1 + CLOCK_LENGTH + 1];
        long east_s;
        struct str rest = str_skip(text, DATE_LENGTH);
        struct str clock = STR("00:00");
        if (rest.n > 1 && (rest.p[0] == 'T' || rest.p[0] == ' ') && rest.p[1] >= '0' &&
            rest.p[1] <= '9') {
                rest = str_skip(rest, 1);
                clock = take(&rest, "0123456789:.");
        }
        rest = str_trim(rest);
        snprintf(strict, sizeof(strict), "%.10sT%.*s", text.p,
                 (int)MIN(clock.n, (size_t)CLOCK_LENGTH), clock.p);
        if (!s3_when_iso(str_of(strict), &ret->ns))
                return not_a_time(text);
        if (!parse_zone(rest, &east_s))
                return err_new(ERR_INVALID,
                               "\"" STR_FMT "\" is not a zone that orlop accepts: write UTC, or an "
                               "offset from UTC such as +01:00 or -0800",
                               STR_ARG(rest));
        if (__builtin_sub_overflow(ret->ns, east_s * NS_PER_SEC, &ret->ns))
                ret->ns = INT64_MAX;
        ret->lacks_zone = rest.n == 0;
        return NULL;
}

struct err *cli_moment_parse(struct str text, int64_t now_ns, struct cli_moment *ret)
{
        struct cli_moment moment = { .ns = 0 };
        text = str_trim(text);
        if (text.n >= DATE_LENGTH && text.p[4] == '-')
                TRY(parse_date(text, &moment));
        else if (!parse_age(text, now_ns, &moment.ns))
                return not_a_time(text);
        if (moment.ns <= 0)
                return err_new(ERR_INVALID, "the time must be later than 1970-01-01T00:00:00Z");
        *ret = moment;
        return NULL;
}

const char *cli_moment_text(int64_t ns, char buf[static CLI_MOMENT_TEXT])
{
        char seconds[25], fraction[16];
        size_t n = (size_t)snprintf(fraction, sizeof(fraction), ".%09d", (int)(ns % NS_PER_SEC));
        while (fraction[n - 1] == '0')
                n--;
        snprintf(buf, CLI_MOMENT_TEXT, "%.19s%.*sZ", s3_when_iso_text(ns, seconds),
                 n > 1 ? (int)MIN(n, (size_t)10) : 0, fraction);
        return buf;
}

/* Shows how to type the same date and clock time in the local zone. */
static void note_local_zone(int64_t ns)
{
        char utc[CLI_MOMENT_TEXT], zone[16];
        time_t seconds = (time_t)(ns / NS_PER_SEC);
        struct tm local;
        if (gmtime_r(&seconds, &local) == NULL)
                return;
        local.tm_isdst = -1;
        if (mktime(&local) == (time_t)-1 || local.tm_gmtoff == 0 ||
            strftime(zone, sizeof(zone), "%z", &local) == 0)
                return;
        cli_moment_text(ns, utc);
        cli__error("note: --at has no zone, so it means UTC; for this machine's local time, write "
                   "--at %.*s%.3s:%.2s",
                   (int)strlen(utc) - 1, utc, zone, zone + 3);
}

struct err *cli_moment_of(const struct cli_args *a, int64_t *ret_ns)
{
        struct cli_moment moment;
        TRY_WRAP(cli_moment_parse(str_of(cli_opt(a, "at")), clock_wall_ns(), &moment), "--at");
        if (moment.lacks_zone)
                note_local_zone(moment.ns);
        *ret_ns = moment.ns;
        return NULL;
}
