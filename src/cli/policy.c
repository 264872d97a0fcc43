/* cli/policy.c: see policy.h. The server checks the policy. */
#include "cli/policy.h"

#include "os/file.h"

#define FILE_MAX ((size_t)1 << 20)

/* A prefix is plain text: what policies take for a wildcard or a variable is escaped. */
static void add_escaped(struct buf *b, struct str text)
{
        for (size_t i = 0; i < text.n; i++)
                if (text.p[i] == '*' || text.p[i] == '?' || text.p[i] == '$')
                        buf_printf(b, "${%c}", text.p[i]);
                else
                        buf_addc(b, text.p[i]);
}

static json_t *allow(const char *actions)
{
        json_t *list = json_array();
        for (struct str rest = str_of(actions); rest.n > 0;) {
                struct str name = str_cut(&rest, ' ');
                json_array_append_new(list, json_pack("s+%", "s3:", name.p, name.n));
        }
        return json_pack("{s:s, s:o, s:[]}", "Effect", "Allow", "Action", list, "Resource");
}

static int add_resource(json_t *statement, struct str bucket, struct str pattern)
{
        return json_array_append_new(json_object_get(statement, "Resource"),
                                     json_pack("s+%++%", "arn:aws:s3:::", bucket.p, bucket.n, pattern.n > 0 ? "/" : "", pattern.p, pattern.n));
}

/* All prefixes share their statements, so that several hundred fit into a policy. */
struct generated {
        json_t *reading, *writing, *location;
        json_t *listings; /* by bucket */
};

static int add_listing(struct generated *g, struct str bucket, struct str pattern)
{
        json_t *listing = json_object_getn(g->listings, bucket.p, bucket.n);
        int failed = 0;
        if (listing == NULL) {
                listing = allow("ListBucket ListBucketVersions ListBucketMultipartUploads");
                failed |= json_object_set_new(listing, "Condition", json_pack("{s:{s:[]}}", "StringLike", "s3:prefix"));
                failed |= add_resource(listing, bucket, STR("")) | add_resource(g->location, bucket, STR(""));
                if (json_object_setn_new(g->listings, bucket.p, bucket.n, listing) != 0)
                        return -1;
        }
        json_t *prefixes = json_object_get(json_object_get(json_object_get(listing, "Condition"), "StringLike"), "s3:prefix");
        if (str_eq(pattern, STR("*"))) /* the whole bucket, also without a prefix in the request */
                json_object_del(listing, "Condition");
        else if (prefixes != NULL)
                failed |= json_array_append_new(prefixes, json_stringn(pattern.p, pattern.n));
        return failed;
}

/* option: "BUCKET/PREFIX=ro" or "…=rw" */
static struct err *add_prefix(struct generated *g, const char *option)
{
        AUTO_BUF struct buf pattern = BUF_INIT;
        struct str place = str_of(option);
        bool writes = str_ends(place, STR("=rw"));
        if (!writes && !str_ends(place, STR("=ro")))
                return err_new(ERR_INVALID, "--prefix %s: expecting BUCKET/PREFIX=ro or BUCKET/PREFIX=rw", option);
        place.n -= 3;
        struct str prefix = str_starts(place, STR("ais://")) ? str_skip(place, 6) : place, bucket = str_cut(&prefix, '/');
        if (bucket.n == 0 || str_find(bucket, ':') >= 0 || str_find(bucket, '*') >= 0 || str_find(bucket, '?') >= 0)
                return err_new(ERR_INVALID, "--prefix %s: expecting the name of one bucket before the first slash", option);
        if (str_ends(prefix, STR("*")) || str_find_str(place, STR("${")) >= 0)
                return err_new(ERR_INVALID, "--prefix %s: a prefix is plain text; for wildcards and variables use --policy", option);
        add_escaped(&pattern, prefix);
        if (prefix.n > 0 && !str_ends(prefix, STR("/"))) /* a prefix is a folder: team-a excludes team-abc */
                buf_addc(&pattern, '/');
        buf_addc(&pattern, '*');
        TRY(buf_err(&pattern));
        int failed = add_resource(g->reading, bucket, buf_str(&pattern)) | add_listing(g, bucket, buf_str(&pattern));
        if (writes)
                failed |= add_resource(g->writing, bucket, buf_str(&pattern));
        return failed == 0 ? NULL : err_new(ERR_INVALID, "--prefix %s: expecting UTF-8 text", option);
}

static struct err *add_prefixes(const struct cli_args *a, json_t *statements)
{
        AUTO_JSON json_t *reading = allow("GetObject GetObjectVersion GetObjectTagging GetObjectAttributes");
        AUTO_JSON json_t *writing = allow("PutObject PutObjectTagging DeleteObject DeleteObjectTagging AbortMultipartUpload ListMultipartUploadParts");
        AUTO_JSON json_t *location = allow("GetBucketLocation"), *listings = json_object();
        struct generated g = { reading, writing, location, listings };
        const char *text;
        json_t *listing;
        for (unsigned i = 0; (text = cli_opt_nth(a, "prefix", i)) != NULL; i++)
                TRY(add_prefix(&g, text));
        int failed = json_array_append(statements, reading);
        if (json_array_size(json_object_get(writing, "Resource")) > 0)
                failed |= json_array_append(statements, writing);
        json_object_foreach(listings, text, listing)
                failed |= json_array_append(statements, listing);
        failed |= json_array_append(statements, location);
        return failed == 0 ? NULL : err_new(ERR_INVALID, "--prefix: the policy's \"Statement\" is not a list");
}

static struct err *read_file(const char *path, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(file_read_all(AT_FDCWD, path, FILE_MAX, &text));
        TRY(json_parse_file(buf_str(&text), FILE_MAX, ret));
        return json_object_get(*ret, "Statement") != NULL ? NULL : err_new(ERR_INVALID, "expecting an object with \"Statement\"");
}

struct err *cli__write_policy(const struct cli_args *a, struct json_w *w)
{
        AUTO_JSON json_t *policy = NULL;
        const char *path = cli_opt(a, "policy");
        if (path == NULL && !cli_has(a, "prefix"))
                return NULL;
        if (path != NULL)
                TRY_WRAP(read_file(path, &policy), "--policy %s", path);
        else
                policy = json_pack("{s:s, s:[]}", "Version", "2012-10-17", "Statement");
        if (json_is_object(json_object_get(policy, "Statement")))
                json_object_set_new(policy, "Statement", json_pack("[O]", json_object_get(policy, "Statement")));
        if (cli_has(a, "prefix"))
                TRY(add_prefixes(a, json_object_get(policy, "Statement")));
        jw_json(w, "policy", policy);
        return NULL;
}
