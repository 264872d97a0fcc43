/* cli/hosts.c: see hosts.h. */
#include "cli/hosts.h"

#include <string.h>

static const json_t *members(const struct cli *c)
{
        static json_t *state;
        static bool asked;
        const struct orlop_call call = { .method = "GET", .path = "/v1/orlop/cluster" };
        struct orlop_reply *r;
        if (!asked && c->h && !orlop_call(c->h, &call, &r, NULL)) {
                err_free(json_parse(str_of(orlop_reply_body(r, NULL)), SIZE_MAX, &state));
                orlop_reply_free(r);
        }
        asked = true;
        return json_object_get(state, "members");
}

const char *cli_host_of(const json_t *member)
{
        static char text[272];
        const char *host = cli__field(member, "host");
        snprintf(text, sizeof(text), strchr(host, ':') ? "[%s]:%u" : "%s:%u", host,
                 (unsigned)cli__number(member, "port"));
        return host[0] ? text : "";
}

static const char *mention(const json_t *member, const char *text)
{
        static const char *const keys[] = { "id", "target", "proxy" };
        for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
                const char *id = cli__field(member, keys[i]);
                if (id[0] && strstr(text, id))
                        return id;
        }
        return NULL;
}

const char *cli_hosts_in(const struct cli *c, const char *text)
{
        static struct buf result;
        if (!text || !text[0])
                return "";
        const json_t *all = members(c);
        buf_clear(&result);
        for (size_t i = 0; i < json_array_size(all); i++) {
                const char *id = mention(json_array_get(all, i), text),
                           *host = cli_host_of(json_array_get(all, i));
                if (id && host[0] && strcmp(id, text) == 0)
                        buf_printf(&result, " [%s]", host);
                else if (id && host[0])
                        buf_printf(&result, " [%s is at %s]", id, host);
        }
        return result.n > 0 && buf_cstr(&result) ? result.p : "";
}

void cli_warn_of_down_targets(const struct cli *c)
{
        const json_t *all = members(c);
        for (size_t i = 0; i < json_array_size(all); i++) {
                const json_t *member = json_array_get(all, i);
                if (cli__field(member, "target")[0] && json_is_false(json_object_get(member, "up")))
                        cli__error("warning: target %s [%s] is down, and is not shown",
                                   cli__field(member, "target"), cli_host_of(member));
        }
}

void cli_warn_of_missing_targets(const struct cli *c, const json_t *shown)
{
        const json_t *all = members(c);
        for (size_t i = 0; i < json_array_size(all); i++) {
                const json_t *member = json_array_get(all, i);
                const char *id = cli__field(member, "target");
                if (id[0] && !json_object_get(shown, id))
                        cli__error("warning: target %s [%s] is down or out of service, and is not "
                                   "shown",
                                   id, cli_host_of(member));
        }
}

const char *cli_host_of_target(const struct cli *c, const char *id)
{
        const json_t *all = members(c);
        for (size_t i = 0; i < json_array_size(all); i++)
                if (strcmp(cli__field(json_array_get(all, i), "target"), id) == 0)
                        return cli__field(json_array_get(all, i), "host");
        return "";
}
