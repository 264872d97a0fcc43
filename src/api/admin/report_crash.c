/* api/admin/report_crash.c: see report_crash.h. A crash is no problem of the running cluster, so it
 * does not change the exit code of "orlop health". */
#include "api/admin/report_crash.h"

#include "os/clock.h"
#include "os/crash.h"
#include "os/date.h"

#define RECENT_S ((json_int_t)3 * 86400) /* longer than a weekend */

void report_crash_share(json_t *share)
{
        const struct crash_record last = crash_previous();
        char when[40];
        if (last.report.n == 0)
                return;
        struct str cause = crash_cause(last.report);
        json_int_t age_s = (date_now_ns() - last.time_ns) / NS_PER_SEC;
        json_object_set_new(share, "crash",
                            json_pack("{s:s, s:I, s:s%}", "time", clock_rfc3339(last.time_ns, when),
                                      "age_seconds", MAX(age_s, 0), "cause", cause.p, cause.n));
}

void report_crash_judge(const json_t *share, json_t *row, json_t *warnings)
{
        json_t *crash = json_object_get(share, "crash");
        if (crash == NULL)
                return;
        json_object_set(row, "crash", crash);
        if (json_integer_value(json_object_get(crash, "age_seconds")) >= RECENT_S)
                return;
        struct str node = json_str(json_object_get(row, "id"));
        struct str when = json_str(json_object_get(crash, "time"));
        struct str cause = json_str(json_object_get(crash, "cause"));
        json_array_append_new(warnings,
                              json_sprintf("node " STR_FMT " crashed at " STR_FMT " (" STR_FMT
                                           "): report it with \"orlop doctor --bundle FILE\"",
                                           STR_ARG(node), STR_ARG(when), STR_ARG(cause)));
}
