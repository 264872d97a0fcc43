/* client/folder.c: see folder.h. */
#include "client/folder.h"

#include <string.h>

#include "base/json.h"
#include "client/priv.h"

static bool is_cached(const struct orlop_bucket *b, const char *props)
{
        AUTO_JSON json_t *j = NULL;
        if (strcmp(b->provider, "ais") != 0)
                return strcmp(b->provider, "hf") != 0;
        AUTO_ERR struct err *e = json_parse(str_of(props), SIZE_MAX, &j);
        const json_t *backend = json_object_get(j, "backend_bck");
        return e || json_str(json_object_get(backend, "name")).n > 0 || b->namespace_[0] == '@';
}

enum orlop_code client_folder_show(struct orlop *h, const struct orlop_bucket *b,
                                   const char *prefix, struct client_folder *ret,
                                   struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT, reply = BUF_INIT;
        AUTO_JSON json_t *j = NULL;
        client__request_init(&rq, "GET", "/v1/buckets");
        client__path_add(&rq, b->name);
        client__query_bucket(&rq, b);
        client__query_add(&rq, "prefix", prefix);
        client__envelope(&body, "show-folder", "", NULL);
        rq.body = buf_str(&body);
        enum orlop_code code = client__do(h, &rq, &reply, NULL, ret_error);
        if (code)
                return code;
        struct err *e = json_parse(buf_str(&reply), SIZE_MAX, &j);
        if (e)
                return client__error_of(ret_error, err_wrap(e, "response of the server"));
        ret->cached = !json_is_false(json_object_get(j, "cached"));
        ret->keeps_versions = !json_is_false(json_object_get(j, "keeps_versions"));
        if (!str_copy(ret->redundancy, sizeof(ret->redundancy),
                      json_str(json_object_get(j, "redundancy"))))
                ret->redundancy[0] = '\0';
        return ORLOP_OK;
}

/* Every release serves the HEAD. A node of 0.8.0 does not know the other request, and then the
 * refusal of the HEAD is the error that helps. */
enum orlop_code client_folder_is_cached(struct orlop *h, const struct orlop_bucket *b,
                                        const char *prefix, bool *ret,
                                        struct orlop_error *ret_error)
{
        AUTO_FREE char *props = NULL;
        struct client_folder folder;
        struct orlop_error error;
        enum orlop_code code = orlop_bucket_props(h, b, &props, ret_error);
        if (!code)
                *ret = is_cached(b, props);
        if (code != ORLOP_DENIED)
                return code;
        code = client_folder_show(h, b, prefix, &folder, &error);
        if (!code)
                *ret = folder.cached;
        if (code == ORLOP_INVALID)
                return ORLOP_DENIED;
        if (code && ret_error)
                *ret_error = error;
        return code;
}
