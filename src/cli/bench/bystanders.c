/* cli/bench/bystanders.c: whether other people use the bucket. A job that lists it during a run
 * takes the test objects for its own, and the bucket's webhooks get an event for each. */
#include <string.h>
#include <unistd.h>

#include "base/xml.h"
#include "cli/bench/bench.h"
#include "cli/bench/s3.h"
#include "cli/settings.h"

#define RUNS_MAX 1000 /* of other hosts, whose folders a search skips */

enum finding { FOUND_NONE, FOUND_SOME, FOUND_UNKNOWN };

struct search {
        bool in_run;                      /* the first entry is in a run's folder */
        char after[ORLOP_OBJECT_MAX + 2]; /* sorts after all names in that folder */
};

/* The length of the name up to the end of a run's folder, or 0 if it is in none. */
static size_t run_folder_length(const char *name)
{
        const size_t word = sizeof(BENCH_FOLDER) - 1;
        for (const char *part = name, *slash; (slash = strchr(part, '/')) != NULL; part = slash + 1)
                if ((size_t)(slash - part) == word + BENCH_ID_LENGTH &&
                    strncmp(part, BENCH_FOLDER, word) == 0)
                        return (size_t)(slash + 1 - name);
        return 0;
}

static bool note_first(void *arg, const struct orlop_entry *entry)
{
        struct search *s = arg;
        size_t n = run_folder_length(entry->name);
        s->in_run = n > 0;
        snprintf(s->after, sizeof(s->after), "%.*s~", (int)n, entry->name);
        return false;
}

/* Passes the first object after s->after to note_first(), if there is one. */
static enum finding find_next(const struct bench *b, struct search *s)
{
        const struct search before = *s;
        if (b->other_store) {
                char name[ORLOP_OBJECT_MAX + 1];
                AUTO_ERR struct err *e = bench_s3_first_name(b->s3, "", before.after, name);
                if (e != NULL || name[0] == '\0')
                        return e != NULL ? FOUND_UNKNOWN : FOUND_NONE;
                note_first(s, &(struct orlop_entry){ .name = name });
                return FOUND_SOME;
        }
        enum orlop_code code =
                orlop_list(b->cli->h, &b->at.bucket, NULL, before.after[0] ? before.after : NULL,
                           ORLOP_LIST_RECURSIVE | ORLOP_LIST_FEW, note_first, s, NULL);
        return code == ORLOP_CANCELLED ? FOUND_SOME : code == ORLOP_OK ? FOUND_NONE : FOUND_UNKNOWN;
}

static enum finding find_other_objects(const struct bench *b)
{
        struct search s = { .after = "" };
        for (unsigned runs = 0; runs < RUNS_MAX; runs++) {
                enum finding next = find_next(b, &s);
                if (next != FOUND_SOME || !s.in_run)
                        return next;
        }
        return FOUND_UNKNOWN;
}

static enum finding find_s3_notifications(const struct bench *b)
{
        static const char *const kinds[] = { "TopicConfiguration", "QueueConfiguration",
                                             "CloudFunctionConfiguration",
                                             "EventBridgeConfiguration" };
        AUTO_ARENA struct arena a;
        const struct xml_node *setting;
        arena_init(&a, 4096, 0);
        const struct backend_s3_call call = { .method = "GET",
                                              .query = STR("notification="),
                                              .root = "NotificationConfiguration",
                                              .ret_xml = &setting };
        AUTO_ERR struct err *e = bench_s3_call(b->s3, 0, &call, &a);
        for (size_t i = 0; e == NULL && i < ARRAY_LEN(kinds); i++)
                if (xml_child(setting, kinds[i]) != NULL)
                        return FOUND_SOME;
        return e == NULL ? FOUND_NONE : FOUND_UNKNOWN;
}

static enum finding find_notifications(const struct bench *b)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_JSON json_t *settings = NULL;
        struct orlop_reply *reply;
        const char *kind;
        json_t *list;
        cli__target_of("settings", &b->at.bucket, "", NULL, &t);
        cli__target_add(&t, "name", "notifications");
        const struct orlop_call call = { .method = "GET",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query) };
        if (b->at.bucket.namespace_[0]) /* only buckets that S3 can name have notifications */
                return FOUND_NONE;
        if (orlop_call(b->cli->h, &call, &reply, NULL))
                return FOUND_UNKNOWN;
        err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &settings));
        orlop_reply_free(reply);
        json_object_foreach (json_object_get(settings, "notifications"), kind, list)
                if (json_array_size(list) > 0)
                        return FOUND_SOME;
        return settings != NULL ? FOUND_NONE : FOUND_UNKNOWN;
}

/* A script that redirects the output, or runs the command in the background, gets no question. */
static bool has_person(const struct cli *c)
{
        return c->tty_out && c->tty_err && !c->json && tcgetpgrp(STDIN_FILENO) == getpgrp();
}

int bench_check_bystanders(const struct bench *b)
{
        enum finding objects = find_other_objects(b);
        enum finding notifications =
                (b->other_store ? find_s3_notifications : find_notifications)(b);
        char bucket[256];
        if (objects == FOUND_NONE && notifications == FOUND_NONE)
                return CLI_OK;
        orlop_uri_text(&b->at.bucket, NULL, bucket, sizeof(bucket));
        if (objects != FOUND_NONE)
                cli__error("warning: %s %s: a job that lists the bucket during the run gets the "
                           "test objects too, and fails when they are deleted",
                           bucket,
                           objects == FOUND_SOME
                                   ? "has other objects"
                                   : "could not be listed, and may have other objects");
        if (notifications != FOUND_NONE)
                cli__error("warning: %s %s: their receivers can get an event for each test object",
                           bucket,
                           notifications == FOUND_SOME
                                   ? "has notifications"
                                   : "may have notifications, which could not be read");
        cli__error("hint: use a bucket of its own, such as a new one from \"orlop bucket create "
                   "ais://bench\"");
        if (b->cli->dry || cli_has(b->args, "yes") ||
            (has_person(b->cli) && cli__confirm("Write the test objects there anyway?")))
                return CLI_OK;
        cli__error("nothing was written; --yes writes the test objects there anyway");
        return cli__interrupted() ? CLI_INTERRUPTED : CLI_FAILED;
}
