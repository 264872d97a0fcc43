/* api/s3/kms.c: see kms.h. */
#include "api/s3/kms.h"

#include "api/request/ask.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/s3/request.h"
#include "base/json.h"
#include "cluster/document.h"
#include "flow/crypt/data_key.h"
#include "s3/policy.h"

struct str s3_kms_name(struct str id)
{
        id = s3_policy_kms_name(id);
        return id.n > 0 ? id : STR(ENCRYPTION_DEFAULT_NAME);
}

struct err *api__s3_kms_add(struct api_req *r)
{
        if (r->nitems != 1)
                return api__bad_uri(r);
        TRY(flow_named_key_add(r->node, r->env.name));
        api__buckets_spread(r);
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *write_key(void *arg, struct str key, struct str body)
{
        struct json_w *j = arg;
        json_t *doc;
        TRY(json_parse(body, SIZE_MAX, &doc));
        jw_object(j, NULL);
        jw_str(j, "name", str_skip(key, sizeof(NAMED_KEY_DOC) - 1));
        jw_int(j, "created", json_integer_value(json_object_get(doc, "created")));
        jw_object_end(j);
        json_decref(doc);
        return NULL;
}

struct err *api__s3_kms_list(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w j;
        api__json(r, &j, &b);
        jw_object(&j, NULL);
        jw_array(&j, "keys");
        TRY(cluster_doc_each(r->node->cluster, STR(NAMED_KEY_DOC), write_key, &j));
        jw_array_end(&j);
        jw_object_end(&j);
        return api_reply_json(r, &b);
}
