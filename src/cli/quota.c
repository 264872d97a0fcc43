/* cli/quota.c: how much buckets and users may store, and how fast they may ask. */
#include <string.h>

#include "cli/people.h"
#include "cli/priv.h"

#define PATH "/v1/orlop/quotas"
#define USER "user:"

/* The option of a number, and its name in the message. */
static const struct {
        const char *option, *name;
        bool size;
} numbers[] = { { "size", "bytes", true }, { "objects", "objects", false }, { "requests", "requests", false }, { "traffic", "traffic", true } };

static int write_whose(const char *arg, struct json_w *w)
{
        struct cli_uri u;
        const char *kind = cli_holder_kind(arg);
        if (kind != NULL) {
                jw_cstr(w, kind, arg + strlen(kind) + 1);
                return CLI_OK;
        }
        int code = cli__uri_bucket(arg, &u);
        if (!code)
                cli__write_bucket(w, "bucket", &u.bucket);
        return code;
}

static int set(struct cli *c, const char *whose, const uint64_t *values, const bool *given)
{
        AUTO_BUF struct buf value = BUF_INIT;
        AUTO_FREE char *text = NULL;
        struct json_w w;
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        int code = write_whose(whose, &w);
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
                if (given[i])
                        jw_uint(&w, numbers[i].name, values[i]);
        jw_object_end(&w);
        if (!code)
                code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "set-quota", "", buf_cstr(&value), &text);
        AUTO_JSON json_t *response = NULL;
        struct err *e = !code && str_of(text).n > 0 ? json_parse(str_of(text), SIZE_MAX, &response) : NULL;
        if (e)
                return cli__fail_err(e);
        if (cli__field(response, "warning")[0])
                cli__error("warning: %s", cli__field(response, "warning"));
        return code;
}

int cli__run_quota_set(struct cli *c, const struct cli_args *a)
{
        uint64_t values[ARRAY_LEN(numbers)] = { 0 };
        bool given[ARRAY_LEN(numbers)], any = false;
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
                const char *text = cli_opt(a, numbers[i].option);
                given[i] = text != NULL;
                any = any || given[i];
                if (text != NULL && !(numbers[i].size ? str_size(str_of(text), &values[i]) : str_u64(str_of(text), &values[i])))
                        return cli__usage(a, err_new(ERR_INVALID, "--%s %s: expecting %s", numbers[i].option, text,
                                                     numbers[i].size ? "a size such as 10GiB" : "a number"));
                if (values[i] > INT64_MAX)
                        return cli__usage(a, err_new(ERR_INVALID, "--%s %s: too large", numbers[i].option, text));
        }
        if (!any)
                return cli__usage(a, err_new(ERR_INVALID, "expecting --size, --objects, --requests or --traffic"));
        int code = set(c, a->pos[0], values, given);
        if (!code && str_starts(str_of(a->pos[0]), STR(USER)))
                cli_check_user(c, a->pos[0] + strlen(USER));
        if (!code && str_starts(str_of(a->pos[0]), STR("group:")))
                cli_check_group(c, a->pos[0] + strlen("group:"));
        if (!code)
                cli__done_as(c, a->pos[0], "limited", "quota set");
        return code;
}

int cli__run_quota_rm(struct cli *c, const struct cli_args *a)
{
        const uint64_t none[ARRAY_LEN(numbers)] = { 0 };
        const bool all[ARRAY_LEN(numbers)] = { true, true, true, true };
        int code = CLI_OK;
        for (unsigned i = 0; i < a->npos && !code; i++) {
                code = set(c, a->pos[i], none, all);
                if (!code)
                        cli__done_as(c, a->pos[i], "not limited any more", "quota removed");
        }
        return code;
}

/* "USED of LIMIT" */
static void put_part(const json_t *one, const char *name, bool size, char buf[static 80])
{
        uint64_t limit = cli__number(one, name), used = cli__number(json_object_get(one, "used"), name);
        char most[32], now[32];
        if (size) {
                cli__bytes(limit, most);
                cli__bytes(used, now);
        } else {
                cli__count(limit, most);
                cli__count(used, now);
        }
        if (limit == 0)
                snprintf(buf, 80, "-");
        else if (json_object_get(one, "used") == NULL)
                snprintf(buf, 80, "%s", most);
        else
                snprintf(buf, 80, "%s of %s", now, most);
}

static void print_one(const json_t *one)
{
        char whose[300], space[80], objects[80], requests[32] = "-", traffic[32] = "-";
        const char *kind = cli__field(one, "role")[0]    ? "role"
                           : cli__field(one, "group")[0] ? "group"
                                                         : "user";
        uint64_t asks = cli__number(one, "requests"), bytes = cli__number(one, "traffic");
        if (json_object_get(one, "bucket") != NULL)
                cli__json_uri(json_object_get(one, "bucket"), whose);
        else
                snprintf(whose, sizeof(whose), "%s:%s", kind, cli_login_or(one, kind));
        put_part(one, "bytes", true, space);
        put_part(one, "objects", false, objects);
        if (asks > 0)
                cli__count(asks, requests);
        if (bytes > 0)
                cli__bytes(bytes, traffic);
        printf("%-32s %-24s %-20s %-10s %s\n", whose, space, objects, requests, traffic);
}

int cli__run_quota_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, PATH, "own=true", NULL, NULL, &all);
        (void)a;
        if (!code && !c->json && json_array_size(all) > 0)
                printf("%-32s %-24s %-20s %-10s %s\n", "bucket or user", "space", "objects", "requests/s", "bytes/s");
        for (size_t i = 0; !code && i < json_array_size(all); i++)
                if (c->json)
                        cli__json_line(json_array_get(all, i));
                else
                        print_one(json_array_get(all, i));
        return code;
}
