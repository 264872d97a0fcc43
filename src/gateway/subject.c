/* gateway/subject.c: see subject.h. */
#include "gateway/subject.h"

#include "base/hash.h"

static uint64_t add_hash(uint64_t seed, struct str text)
{
        return text.n > 0 ? hash_xxh64(text.p, text.n, seed) : seed;
}

static bool cut_prefix(struct str *path, struct str prefix)
{
        if (!str_starts(*path, prefix))
                return false;
        *path = str_skip(*path, prefix.n);
        return true;
}

static enum subject_kind cut_kind(struct str *path, bool s3_port)
{
        if (cut_prefix(path, s3_port ? STR("/") : STR("/s3/")))
                return SUBJECT_S3;
        if (cut_prefix(path, STR("/v1/objects/")) || cut_prefix(path, STR("/ais/")))
                return SUBJECT_NATIVE;
        if (cut_prefix(path, STR("/v1/ml/moss")))
                return SUBJECT_BATCH;
        if (cut_prefix(path, STR("/hf/")))
                return SUBJECT_HUB;
        if (str_starts(*path, STR("/v1/")) || str_starts(*path, STR("/ui")))
                return SUBJECT_OTHER;
        *path = str_skip(*path, 1);
        return SUBJECT_S3; /* a cluster can serve it at the root */
}

static bool is_for_owner(struct str parameter)
{
        static const char *const prefixes[] = { "arch",     "etl_",       "latest-ver",
                                                "x-orlop-", "uploadId",   "tagging",
                                                "acl",      "attributes", "versionId" };
        for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
                if (str_starts(parameter, str_of(prefixes[i])))
                        return true;
        return false;
}

static void read_query(struct str query, struct gateway_subject *s)
{
        for (struct str key, value; http_query_next(&query, &key, &value);) {
                s->needs_owner |= is_for_owner(key);
                s->is_about_part |= is_for_owner(key) && !str_eq(key, STR("versionId")) &&
                                    !str_eq(key, STR("latest-ver"));
                if (str_eq(key, STR("provider")) || str_eq(key, STR("namespace")))
                        s->bucket += add_hash(0, value);
                else if (str_eq(key, STR("versionId")))
                        s->version = add_hash(s->name, value);
                else if (str_eq(key, STR("partNumber")))
                        (void)str_u64(value, &s->part);
                else if (str_eq(key, STR("tid")))
                        s->target = value;
        }
}

/* Clients name the same file by a branch or by a commit, so the revision is left out. */
static uint64_t name_of_hub_file(struct str path)
{
        ptrdiff_t at = str_find_str(path, STR("/resolve/"));
        if (at < 0)
                return add_hash(0, path);
        struct str file = str_skip(path, (size_t)at + strlen("/resolve/"));
        (void)str_cut(&file, '/');
        return add_hash(add_hash(0, (struct str){ path.p, (size_t)at }), file);
}

struct gateway_subject gateway__subject_of(const struct http_head *h, bool s3_port, struct arena *a)
{
        struct str path = h->path, decoded;
        struct gateway_subject s = { .kind = cut_kind(&path, s3_port) };
        if (s.kind == SUBJECT_OTHER && h->method == HTTP_PUT && str_eq(path, STR("/v1/pages")))
                s.kind = SUBJECT_PAGE;
        AUTO_ERR struct err *e = str_percent_decode(a, path, false, &decoded);
        if (e != NULL)
                return s;
        s.name = s.kind == SUBJECT_HUB ? name_of_hub_file(decoded) : add_hash(0, decoded);
        if (s3_port) {
                s.host_bucket = add_hash(1, h->host);
                s.host_object = decoded;
        }
        if (s.kind == SUBJECT_NATIVE || s.kind == SUBJECT_S3) {
                s.bucket = add_hash(0, str_cut(&decoded, '/'));
                s.object = decoded;
        }
        s.version = s.name;
        read_query(h->query, &s);
        return s;
}
