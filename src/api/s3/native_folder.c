/* api/s3/native_folder.c: see native_folder.h. */
#include "api/s3/native_folder.h"

#include "api/request/access.h"
#include "api/request/bucket_find.h"
#include "api/request/reply.h"
#include "api/s3/rules.h"
#include "meta/evictable.h"

static bool versions_expire(const struct s3_life *life, struct str prefix)
{
        for (unsigned i = 0; life != NULL && i < life->n; i++) {
                const struct s3_life_rule *rule = &life->rules[i];
                if (rule->enabled && rule->noncurrent_days > 0 && rule->tags.n == 0 &&
                    (rule->prefix.n == 0 || str_starts(prefix, rule->prefix)))
                        return true;
        }
        return false;
}

/* A Deny of the S3 action that reads the same setting leaves the member out. */
static void write_unless_denied(struct api_req *r, struct json_w *w, const char *action,
                                const char *member, bool value)
{
        if (!api_is_denied(r, &r->bck, action))
                jw_bool(w, member, value);
}

struct err *api__folder_show(struct api_req *r)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct str prefix = api_param(r, "prefix");
        struct s3_rules rules;
        struct json_w w;
        char redundancy[24];
        TRY(api_permit_prefix(r, &r->bck, prefix, ACCESS_LIST));
        r->itself = r->looks = true;
        TRY(api__find_bucket(r));
        const struct bucket *b = r->bucket;
        TRY(s3_rules_read(r->node->cluster, b->bid, r->arena, &rules));
        api__json(r, &w, &out);
        jw_object(&w, NULL);
        jw_bool(&w, "cached", bucket_is_cache(b) || b->props.backend_bck.name[0] != '\0');
        if (b->props.redundancy > 0)
                jw_cstr(&w, "redundancy", bucket_redundancy_text(&b->props, redundancy));
        write_unless_denied(r, &w, "s3:GetBucketVersioning", "keeps_versions",
                            bucket_versions(&b->props) == VERSIONS_ON);
        write_unless_denied(r, &w, "s3:GetLifecycleConfiguration", "expires_versions",
                            versions_expire(rules.parsed_lifecycle, prefix));
        jw_object_end(&w);
        return api_reply_json(r, &out);
}
