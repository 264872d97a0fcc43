/* jobs/kinds/promote_preview.c: see promote_preview.h. docs/format/jobs.md has the message. */
#include "jobs/kinds/promote_preview.h"

#include "jobs/core/ask.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/promote_shared.h"

#define PREVIEW_MAX ((size_t)32 << 20) /* bytes of all targets together */

struct err *job__promote_files(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        bool recursive = str_eq(str_cut(&message, ' '), STR("tree"));
        return job__promote_list(message, recursive, PREVIEW_MAX / MAX(snap->target_count, 1u),
                                 out);
}

struct err *job_promote_preview(struct jobs *js, struct str source, bool recursive, struct buf *out)
{
        AUTO_ARENA struct arena arena;
        AUTO_BUF struct buf message = BUF_INIT;
        struct job_report *reports;
        unsigned n;
        arena_init(&arena, 0, 0);
        while (source.n > 1 && str_ends(source, STR("/")))
                source.n--;
        buf_adds(&message, recursive ? STR("tree ") : STR("level "));
        buf_adds(&message, source);
        TRY(buf_err(&message));
        TRY(jobs__reports(js, JOB_PROMOTE_FILES, buf_str(&message), &arena, &reports, &n));
        buf_addc(out, '{');
        for (unsigned i = 0; i < n; i++) {
                buf_printf(out, "%s\"%s\":", i > 0 ? "," : "", reports[i].target);
                buf_adds(out, reports[i].json);
        }
        buf_addc(out, '}');
        return buf_err(out);
}
