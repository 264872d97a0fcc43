/* api/admin/report_time.c: see report_time.h. */
#include "api/admin/report_time.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/state.h"
#include "cluster/date.h"
#include "jobs/kinds/lifecycle.h"
#include "store/upkeep.h"

#define SCRUB_OVERDUE_S (2 * STORE_SCRUB_EVERY_NS / NS_PER_SEC)

static json_int_t seconds(int64_t ns)
{
        return ns / NS_PER_SEC;
}

static struct err *add_scrubs(struct store *store, json_t *ages)
{
        AUTO_FREE struct mountpath_info *disks = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*disks));
        unsigned n;
        if (disks == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(store, disks, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++)
                if (disks[i].state == MOUNTPATH_ACTIVE)
                        json_object_set_new(
                                ages, disks[i].path,
                                json_integer(seconds(store_scrub_age_ns(store, disks[i].index))));
        return NULL;
}

struct err *report_time_share(struct api *a, json_t *share)
{
        const struct cluster_date_status d = cluster_date_status();
        json_t *time = json_pack("{s:I, s:b, s:b, s:I, s:I, s:I, s:b, s:{}}", "clock_skew_seconds",
                                 seconds(d.skew_ns), "clock_wrong", d.wrong, "date_guessed",
                                 d.guessed, "jump_seconds", seconds(d.jump_ns), "hold_seconds",
                                 seconds(d.hold_ns), "lifecycle_age_seconds",
                                 seconds(jobs_lifecycle_age_ns()), "lifecycle_overdue",
                                 jobs_lifecycle_is_overdue(a->node), "scrub_age_seconds");
        if (json_object_set_new(share, "time", time) != 0)
                return err_static(ERR_NO_MEMORY);
        return a->node->store != NULL
                       ? add_scrubs(a->node->store, json_object_get(time, "scrub_age_seconds"))
                       : NULL;
}

/* The size of a number of seconds, rounded: "3 days". */
static const char *span_text(const json_t *number, char text[static 32])
{
        static const struct {
                long long seconds;
                const char *name;
        } units[] = { { 86400, "days" }, { 3600, "hours" }, { 60, "minutes" }, { 1, "seconds" } };
        long long s = llabs(json_integer_value(number));
        size_t i = 0;
        while (i + 1 < ARRAY_LEN(units) && s < 2 * units[i].seconds)
                i++;
        (void)snprintf(text, 32, "%lld %s", (s + units[i].seconds / 2) / units[i].seconds,
                       units[i].name);
        return text;
}

static void judge_clock(const json_t *time, const char *node, json_t *problems, json_t *warnings)
{
        const json_t *skew = json_object_get(time, "clock_skew_seconds"),
                     *jump = json_object_get(time, "jump_seconds"),
                     *hold = json_object_get(time, "hold_seconds");
        char size[32], left[32];
        if (json_is_true(json_object_get(time, "clock_wrong")))
                json_array_append_new(
                        problems,
                        json_sprintf("the clock of node %s is %s %s the cluster's date, and is "
                                     "ignored: check the time service with "
                                     "\"timedatectl\" on that machine or, if its clock is right, "
                                     "on the proxies; no restart is needed",
                                     node, span_text(skew, size),
                                     json_integer_value(skew) > 0 ? "ahead of" : "behind"));
        if (json_is_true(json_object_get(time, "date_guessed")))
                json_array_append_new(
                        warnings,
                        json_sprintf("node %s deletes and unlocks nothing by date, because no "
                                     "majority of the voters agrees on the date: "
                                     "start the proxies that are down, and correct their clocks",
                                     node));
        if (json_integer_value(hold) > 0)
                json_array_append_new(
                        warnings,
                        json_sprintf("the date of node %s has moved %s %s, and no other voter can "
                                     "confirm it: deletions by date and "
                                     "Object Lock use the earlier date for %s more. If the clock "
                                     "is wrong, correct it before then; "
                                     "otherwise no action is needed",
                                     node, span_text(jump, size),
                                     json_integer_value(jump) > 0
                                             ? "forward (a clock jump, or the node was off)"
                                             : "back",
                                     span_text(hold, left)));
}

void report_time_judge(const json_t *share, json_t *row, json_t *problems, json_t *warnings)
{
        json_t *time = json_object_get(share, "time"), *age;
        const char *node = json_string_value(json_object_get(row, "id")), *path;
        char text[32];
        if (time == NULL || node == NULL)
                return;
        json_object_set(row, "time", time);
        judge_clock(time, node, problems, warnings);
        json_object_foreach (json_object_get(time, "scrub_age_seconds"), path, age)
                if (json_integer_value(age) > SCRUB_OVERDUE_S)
                        json_array_append_new(
                                warnings,
                                json_sprintf("the last whole scrub of mountpath %s of node %s was "
                                             "%s ago: if \"orlop job ls\" shows no running "
                                             "scrub, run \"orlop job start scrub --wait\"",
                                             path, node, span_text(age, text)));
        if (json_is_true(json_object_get(time, "lifecycle_overdue")))
                json_array_append_new(
                        warnings,
                        json_sprintf(
                                "node %s has not applied all lifecycle rules for %s: start the "
                                "nodes that are down, then run "
                                "\"orlop job start lifecycle --wait\" to see any error",
                                node,
                                span_text(json_object_get(time, "lifecycle_age_seconds"), text)));
}
