/* cli/rights.c: see rights.h. */
#include "cli/rights.h"

#include <string.h>

/* An object's name with a final slash means all objects in that folder. *ret_error has a code
 * if the question itself was refused, such as for a bucket that does not exist. */
static bool is_refused(const struct cli *c, const char *permission, const struct cli_uri *u,
                       struct orlop_error *ret_error)
{
        AUTO_BUF struct buf query = BUF_INIT;
        AUTO_JSON json_t *answer = NULL;
        struct orlop_reply *reply = NULL;
        size_t n;
        buf_printf(&query, "self=true&access=%s&bucket=%s&provider=%s&namespace=", permission,
                   u->bucket.name, u->bucket.provider);
        buf_add_percent(&query, str_of(u->bucket.namespace_), false);
        buf_adds(&query, STR("&object="));
        buf_add_percent(&query, str_of(u->object), false);
        const struct orlop_call call = { .method = "GET",
                                         .path = "/v1/orlop/can",
                                         .query = buf_cstr(&query) };
        ret_error->code = orlop_call(c->h, &call, &reply, ret_error);
        if (ret_error->code)
                return ret_error->status == 403 || ret_error->code == ORLOP_NOT_FOUND;
        const char *text = orlop_reply_body(reply, &n);
        err_free(json_parse((struct str){ text, n }, SIZE_MAX, &answer));
        orlop_reply_free(reply);
        return json_is_false(json_object_get(json_object_get(answer, "native"), "allowed")) &&
               json_array_size(json_object_get(answer, "unknown")) == 0;
}

int cli__check_right(const struct cli *c, struct cli_rights *known, const char *permission,
                     const struct orlop_bucket *b, const char *object)
{
        struct cli_uri u = { .bucket = *b };
        struct orlop_error error;
        char uri[ORLOP_OBJECT_MAX + 256];
        const char *slash = strrchr(object, '/');
        snprintf(u.object, sizeof(u.object), "%.*s", slash ? (int)(slash + 1 - object) : 0, object);
        if (known->permission && strcmp(known->permission, permission) == 0 &&
            cli__same_bucket(b, &known->folder.bucket) &&
            strcmp(u.object, known->folder.object) == 0)
                return CLI_OK;
        if (!is_refused(c, permission, &u, &error)) {
                *known = (struct cli_rights){ permission, u };
                return CLI_OK;
        }
        str_copy(u.object, sizeof(u.object), str_of(object));
        if (!is_refused(c, permission, &u, &error))
                return CLI_OK;
        orlop_uri_text(b, object, uri, sizeof(uri));
        if (error.code)
                return cli__fail(&error, "%s to %s", c->command, uri);
        cli__error("%s: no permission for %s: it requires %s", c->command, uri, permission);
        return CLI_FAILED;
}
