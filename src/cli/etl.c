/* cli/etl.c: transformations next to the data: programs that the nodes run on objects as they are read (docs/train/etl.md). */
#include "cli/data_jobs.h"
#include "cli/hosts.h"

#define ERRORS_SHOWN 20u

/* One call of /v1/etl…; the answer is dropped. */
static int act(struct cli *c, const char *method, const char *name, const char *verb, const char *json)
{
        AUTO_BUF struct buf path = BUF_INIT;
        struct orlop_reply *r;
        struct orlop_error error;
        buf_adds(&path, STR("/v1/etl"));
        if (name) {
                buf_addc(&path, '/');
                buf_add_percent(&path, str_of(name), false);
                buf_printf(&path, "%s", verb);
        }
        const struct orlop_call call = { .method = method, .path = buf_cstr(&path), .json = json };
        if (orlop_call(c->h, &call, &r, &error))
                return cli__fail(&error, "%s", name ? name : "etl");
        orlop_reply_free(r);
        return CLI_OK;
}

static int get(struct cli *c, const char *name, const char *what, json_t **ret)
{
        AUTO_BUF struct buf path = BUF_INIT;
        buf_adds(&path, STR("/v1/etl/"));
        buf_add_percent(&path, str_of(name), false);
        buf_printf(&path, "%s", what);
        int code = cli__find_json(c, buf_cstr(&path), what[0] ? NULL : "uuid=%2A", NULL, NULL, ret);
        if (code == CLI_NOT_FOUND)
                cli__error("there is no ETL \"%s\": \"orlop etl list\" lists them", name);
        return code;
}

int cli__run_etl_add(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const char *image = cli_opt(a, "image");
        struct json_w w;
        if (!image && a->npos < 2)
                return cli__usage(a, err_new(ERR_INVALID, "etl add: the command is missing: orlop etl add NAME -- COMMAND [ARGUMENT...]"));
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "name", a->pos[0]);
        jw_cstr(&w, "communication", image ? "hpush://" : "io://");
        if (cli_has(a, "object-timeout"))
                jw_cstr(&w, "obj_timeout", cli_opt(a, "object-timeout"));
        if (cli_has(a, "init-timeout"))
                jw_cstr(&w, "init_timeout", cli_opt(a, "init-timeout"));
        if (cli_has(a, "workers")) {
                jw_array(&w, "env");
                jw_object(&w, NULL);
                jw_cstr(&w, "name", "NUM_WORKERS");
                jw_cstr(&w, "value", cli_opt(a, "workers"));
                jw_object_end(&w);
                jw_array_end(&w);
        }
        if (cli_has(a, "results"))
                jw_cstr(&w, "results", cli_opt(a, "results"));
        jw_object(&w, "runtime");
        jw_cstr(&w, "image", image ? image : "command");
        if (a->npos > 1) {
                jw_array(&w, "command");
                for (unsigned i = 1; i < a->npos; i++)
                        jw_cstr(&w, NULL, a->pos[i]);
                jw_array_end(&w);
        }
        jw_object_end(&w);
        jw_object_end(&w);
        int code = act(c, "PUT", NULL, "", buf_cstr(&b));
        if (!code)
                cli__done(c, a->pos[0], "added");
        return code;
}

/* What it runs, as a line. */
static void print_command(const json_t *message)
{
        const json_t *runtime = json_object_get(message, "runtime");
        size_t i;
        json_t *word;
        const char *image = cli__field(runtime, "image");
        printf("runs      %s", strcmp(image, "command") == 0 ? "" : image);
        json_array_foreach((json_t *)(uintptr_t)json_object_get(runtime, "command"), i, word)
                printf(" %s", json_string_value(word));
        printf("\n");
        if (json_object_get(message, "results"))
                printf("results   %s\n", cli__field(message, "results"));
}

int cli__run_etl_list(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *list = NULL;
        size_t i;
        json_t *one;
        (void)a;
        int code = cli__get_json(c, "/v1/etl", NULL, NULL, NULL, &list);
        if (code)
                return code;
        json_array_foreach(list, i, one) {
                if (c->json)
                        cli__json_line(one);
                else
                        printf("%-32s  %-12s  %lld objects%s%s\n", cli__field(one, "id"),
                               cli__field(one, "stage"),
                               (long long)json_integer_value(json_object_get(one, "obj_count")),
                               cli__field(one, "owner")[0] ? "  of " : "",
                               cli__field(one, "owner"));
        }
        return CLI_OK;
}

int cli__run_etl_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *doc = NULL, *health = NULL;
        size_t i;
        json_t *one;
        int code = get(c, a->pos[0], "", &doc);
        if (!code)
                code = get(c, a->pos[0], "/health", &health);
        if (code)
                return code;
        if (c->json) {
                cli__json_line(doc);
                return CLI_OK;
        }
        printf("name      %s\n", a->pos[0]);
        print_command(json_object_get(doc, "init_msg"));
        json_array_foreach(health, i, one)
                printf("%-9s %s%s\n", cli__field(one, "target_id"), cli__field(one, "health_status"),
                       cli_hosts_in(c, cli__field(one, "target_id")));
        const json_t *errors = json_object_get(doc, "obj_errors");
        size_t n = json_array_size(errors);
        const char *job = "";
        for (i = n - MIN(n, (size_t)ERRORS_SHOWN); i < n; i++) {
                one = json_array_get(errors, i);
                cli__print_etl_failure(stdout, "error     ", one);
                if (cli__field(one, "job")[0] && cli__field(one, "obj_name")[0])
                        job = cli__field(one, "job");
        }
        if (n > ERRORS_SHOWN || job[0])
                printf("These are recent errors. \"orlop etl failures %s\" lists all failures of a job.\n", job[0] ? job : "JOB");
        return CLI_OK;
}

int cli__run_etl_logs(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *list = NULL;
        AUTO_ARENA struct arena arena;
        size_t i;
        json_t *one;
        arena_init(&arena, 4096, 0);
        int code = get(c, a->pos[0], "/logs", &list);
        if (code)
                return code;
        json_array_foreach(list, i, one) {
                struct str text = STR_NONE;
                if (c->json) {
                        cli__json_line(one);
                        continue;
                }
                err_free(str_base64_decode(&arena, json_str(json_object_get(one, "logs")), &text));
                if (json_array_size(list) > 1)
                        printf("==> %s <==\n", cli__field(one, "target_id"));
                while (text.n > 0) { /* a stranger's program wrote it */
                        printf("%s", str_arena(&arena, str_cut(&text, '\n')).p);
                        putchar('\n');
                }
        }
        return CLI_OK;
}

static int change(struct cli *c, const struct cli_args *a, const char *method, const char *verb, const char *done)
{
        int code = act(c, method, a->pos[0], verb, NULL);
        if (!code)
                cli__done(c, a->pos[0], done);
        return code;
}

int cli__run_etl_stop(struct cli *c, const struct cli_args *a)
{
        return change(c, a, "POST", "/stop", "stopped");
}

int cli__run_etl_start(struct cli *c, const struct cli_args *a)
{
        return change(c, a, "POST", "/start", "started");
}

int cli__run_etl_remove(struct cli *c, const struct cli_args *a)
{
        return change(c, a, "DELETE", "", "removed");
}
