/* jobs/kinds/promote_shared.c: a directory that several targets see, as on a shared file system: each file is stored once, by the target that owns
 * its name, if that one sees the same file.
 *
 * Each target's part of the job walks the directory and asks the owners of what it finds, many files in a question: is the same file there,
 * and does your part of this job run? Who says so stores it. A file is the same if its path, inode, size and times are: two disks that
 * agree in all of these are copies of each other.
 *
 * A part waits for an owner that is restarting or has not begun. That owner's first attempt writes without a condition, so it would
 * replace another target's object, and any client's write after it. Only when the wait runs out does the finder store the file. */
#include "jobs/kinds/promote_shared.h"

#include <stdio.h>

#include "jobs/core/ask.h"
#include "jobs/core/attempt.h"
#include "jobs/core/core.h"
#include "os/clock.h"

#define ASK_NS (10 * NS_PER_SEC)
#define TRY_NS (50 * NS_PER_MS)

void job__file_text(const struct stat *st, char ret[static JOB_FILE_TEXT])
{
        snprintf(ret, JOB_FILE_TEXT, "%lx-%lx-%lx.%lx-%lx.%lx", (unsigned long)st->st_ino, (unsigned long)st->st_size,
                 (unsigned long)st->st_mtim.tv_sec, (unsigned long)st->st_mtim.tv_nsec, (unsigned long)st->st_ctim.tv_sec,
                 (unsigned long)st->st_ctim.tv_nsec);
}

struct question {
        const char *job;
        struct job_found *files;
        unsigned n;
};

static bool is_asked(void *arg, const struct cluster_node *target)
{
        const struct question *q = arg;

        for (unsigned i = 0; i < q->n; i++)
                if (q->files[i].owner == target)
                        return true;
        return false;
}

static void write_question(void *arg, const struct cluster_node *target, struct buf *b)
{
        const struct question *q = arg;
        struct json_w w;

        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "job", q->job);
        jw_array(&w, "files");
        for (unsigned i = 0; i < q->n; i++) {
                char hex[2 * JOB_PATH_MAX + 1]; /* names are bytes */

                if (q->files[i].owner != target)
                        continue;
                str_to_hex(q->files[i].path.p, q->files[i].path.n, hex);
                jw_object(&w, NULL);
                jw_cstr(&w, "path", hex);
                jw_cstr(&w, "is", q->files[i].is);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
}

/* False: it did not respond, or its part does not run yet. */
static bool take_answer(struct question *q, const struct job_answer *a)
{
        AUTO_JSON json_t *doc = NULL;

        if (a->err)
                return false;
        err_free(json_parse(buf_str(&a->body), SIZE_MAX, &doc));
        struct str same = json_str(json_object_get(doc, "same"));
        for (unsigned i = 0, k = 0; i < q->n; i++)
                if (q->files[i].owner == a->target) {
                        q->files[i].elsewhere = k < same.n && same.p[k] == '1';
                        q->files[i].answered = k < same.n;
                        k++;
                }
        return !json_is_false(json_object_get(doc, "runs"));
}

void job__ask_owners(struct job *j, const struct snapshot *snap, struct job_found *files, unsigned n)
{
        struct question q = { job__id(j), files, n };
        const struct job_ask ask = { .path = "/jobs/promote", .write = write_question, .wanted = is_asked, .arg = &q, .timeout_ns = ASK_NS };
        int64_t deadline = clock_mono_ns() + JOB_PATIENCE_NS;

        while (clock_mono_ns() < deadline) {
                struct job_answer *answers = NULL;
                unsigned count = 0;
                bool all = true;
                struct err *e = jobs__ask(job__jobs(j), snap, &ask, &answers, &count);

                for (unsigned i = 0; !e && i < count; i++)
                        all &= take_answer(&q, &answers[i]);
                jobs__answers_free(answers, count);
                err_free(e); /* nobody has it then */
                if (all || job__is_outdated(j) || !job__sleep(j, TRY_NS))
                        return;
        }
}

/* ---- the owner's side ---- */

static bool runs_here(struct jobs *js, struct str id)
{
        char text[40];

        return str_copy(text, sizeof(text), id) && jobs__knows(js, text);
}

static bool is_same(struct job_last_dir *last, const json_t *file)
{
        struct str hex = json_str(json_object_get(file, "path"));
        char path[JOB_PATH_MAX + 1], is[JOB_FILE_TEXT];
        struct stat st;

        if (hex.n % 2 || hex.n / 2 >= sizeof(path) || !str_from_hex(hex, path, hex.n / 2))
                return false;
        path[hex.n / 2] = '\0';
        struct err *e = job__promote_stat(last, path, hex.n / 2, &st);
        if (e) {
                err_free(e);
                return false;
        }
        job__file_text(&st, is);
        return str_eq(json_str(json_object_get(file, "is")), str_of(is));
}

/* {"job", "files": [{"path", "is"}]}; answers {"runs", "same"}. */
static struct err *answer(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf same = BUF_INIT;
        struct job_last_dir last = {};
        struct json_w w;

        TRY(json_parse(message, SIZE_MAX, &doc));
        const json_t *files = json_object_get(doc, "files");
        bool runs = runs_here(js, json_str(json_object_get(doc, "job")));
        for (size_t i = 0; runs && i < json_array_size(files); i++)
                buf_addc(&same, is_same(&last, json_array_get(files, i)) ? '1' : '0');
        job__last_dir_close(&last);
        TRY(buf_err(&same));
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_bool(&w, "runs", runs);
        jw_str(&w, "same", buf_str(&same));
        jw_object_end(&w);
        return buf_err(out);
}

const struct job_route job__promote_routes[] = {
        { .path = "/jobs/promote", .answer = answer, .max = (size_t)2 << 20 },
        { .path = JOB_PROMOTE_FILES, .answer = job__promote_files },
        { .path = NULL },
};
