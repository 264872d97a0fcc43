/* cli/call.c: calls of the interface that liborlop has no function for, with their failures told. */
#include <string.h>

#include "cli/priv.h"
#include "cli/settings.h"

static enum orlop_code get_text(struct cli *c, const char *path, const char *query, const char *node, const char *body, struct orlop_reply **ret,
                                struct orlop_error *e)
{
        const struct orlop_call call = { .method = "GET", .path = path, .query = query, .node_id = node, .json = body,
                                         .header = { "Accept: application/json" } };
        return orlop_call(c->h, &call, ret, e);
}

int cli__find_json(struct cli *c, const char *path, const char *query, const char *node, const char *body, json_t **ret)
{
        struct orlop_reply *r = NULL;
        struct orlop_error error;
        size_t n;
        enum orlop_code code = get_text(c, path, query, node, body, &r, &error);
        if (code == ORLOP_NOT_FOUND)
                return CLI_NOT_FOUND;
        if (code)
                return cli__fail(&error, "%s", c->command);
        const char *text = orlop_reply_body(r, &n);
        struct err *e = json_parse((struct str){ text, n }, SIZE_MAX, ret);
        orlop_reply_free(r);
        return e ? cli__fail_err(err_wrap(e, "response of the server to %s", path)) : CLI_OK;
}

int cli__get_json(struct cli *c, const char *path, const char *query, const char *node, const char *body, json_t **ret)
{
        int code = cli__find_json(c, path, query, node, body, ret);
        if (code == CLI_NOT_FOUND)
                cli__error("%s: not found", c->command);
        return code;
}

int cli__act(struct cli *c, const char *method, const char *path, const char *query, const char *node, const char *action, const char *name,
             const char *value, char **ret_text)
{
        struct orlop_reply *r;
        struct orlop_error error;
        const struct orlop_call call = { .method = method, .path = path, .query = query, .node_id = node, .action = action, .name = name, .value = value };
        if (orlop_call(c->h, &call, &r, &error))
                return cli__fail(&error, "%s", c->command);
        bool lost = ret_text && (*ret_text = strdup(orlop_reply_body(r, NULL))) == NULL;
        orlop_reply_free(r);
        if (lost)
                cli__error("out of memory");
        return lost ? CLI_FAILED : CLI_OK;
}

int cli__target(struct cli *c, const struct cli_args *a, char ret[static 64])
{
        AUTO_JSON json_t *smap = NULL;
        const char *named = cli_opt(a, "node"), *id;
        json_t *node;
        if (named) {
                str_copy(ret, 64, str_of(named));
                return CLI_OK;
        }
        int code = cli__get_json(c, "/v1/daemon", "what=smap", NULL, NULL, &smap);
        if (code)
                return code;
        json_t *targets = json_object_get(smap, "tmap");
        if (json_object_size(targets) != 1) {
                cli__error("there are %zu targets: name one with --node; \"orlop status\" lists them", json_object_size(targets));
                return CLI_USAGE;
        }
        json_object_foreach(targets, id, node)
                str_copy(ret, 64, str_of(id));
        return CLI_OK;
}

void cli__target_add(struct cli_target *t, const char *key, const char *value)
{
        buf_printf(&t->query, "%s%s=", t->query.n > 0 ? "&" : "", key);
        buf_add_percent(&t->query, str_of(value), false);
}

void cli__target_of(const char *resource, const struct orlop_bucket *b, const char *object, const char *version, struct cli_target *t)
{
        snprintf(t->path, sizeof(t->path), "/v1/%s/%s", resource, b->name);
        cli__target_add(t, "provider", b->provider);
        if (b->namespace_[0] != '\0')
                cli__target_add(t, "namespace", b->namespace_);
        if (object[0] != '\0')
                cli__target_add(t, "object", object);
        if (version != NULL)
                cli__target_add(t, "version", version);
}
