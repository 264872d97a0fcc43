/* meta/bucket_json.c: a bucket's properties as the wire's document, and back out of our own stored state.
 *
 * Reading back is as strict as an update of a client, but all members may be there: a row that is missing is
 * ERR_MALFORMED unless it may be left out, so that a damaged or foreign document is not taken for defaults. */
#include "meta/bucket_brief.h"
#include "meta/bucket_priv.h"

#define MINUTE_NS INT64_C(60000000000)

/* What the short form omits. This is a stored format: it must not follow changes of the configuration's defaults. A row
 * that the full form omits when it is zero must be zero here. */
static const struct bucket_props common = {
        .write_policy_data = "immediate",
        .write_policy_md = "immediate",
        .checksum.type = CKSUM_XXHASH2,
        .rate_limit.backend = { .interval_ns = MINUTE_NS, .max_tokens = 1000, .num_retries = 3 },
        .rate_limit.frontend = { .interval_ns = MINUTE_NS, .max_tokens = 1000, .burst_size = 375 },
        .ec = { .compression = "never", .bundle_multiplier = 2, .burst_buffer = 512, .objsize_limit = 262144, .data_slices = 2,
                .parity_slices = 2 },
        .chunks.max_monolithic_size = UINT64_C(1) << 40,
        .mirror = { .copies = 2, .burst_buffer = 512 },
        .lru = { .dont_evict_time_ns = 120 * MINUTE_NS, .capacity_upd_time_ns = 10 * MINUTE_NS },
        .access = UINT64_MAX,
        .versioning.enabled = true,
};

static void json_write_plain(struct json_w *w, const char *key, const struct prop *p, const struct bucket_props *b)
{
        const struct option *o = bucket__prop_option(p);
        const void *at = (const char *)b + p->offset;
        int64_t i = 0;
        const char *s = NULL;
        if (p->kind == PROP_TEXT)
                s = at;
        else if (p->kind == PROP_CKSUM)
                s = cksum_type_name(*(const enum cksum_type *)at);
        else
                i = bucket__prop_int(p, b);
        if ((o->flags & F_OMIT) && (s ? !s[0] : i == 0))
                return;
        option__write(o, w, key, i, s);
}

static void json_write_prop(struct json_w *w, const char *key, const struct prop *p, const struct bucket *b)
{
        switch (p->kind) {
        case PROP_BACKEND:
                bck_json(w, key, &b->props.backend_bck);
                break;
        case PROP_PROVIDER:
                jw_cstr(w, key, provider_name(b->bck.provider));
                break;
        case PROP_RENAMED:
                jw_cstr(w, key, "");
                break;
        case PROP_BID:
                jw_u64s(w, key, b->bid);
                break;
        case PROP_CREATED:
                jw_i64s(w, key, b->created_ns);
                break;
        case PROP_FAST:
                if (b->props.fast)
                        jw_cstr(w, key, "fast");
                break;
        case PROP_REDUNDANCY:
                if (b->props.redundancy != 0)
                        jw_cstr(w, key, bucket_redundancy_text(&b->props, (char[24]){ 0 }));
                break;
        default:
                json_write_plain(w, key, p, &b->props);
        }
}

static bool is_common(const struct prop *p, const struct bucket_props *b)
{
        const char *have = (const char *)b + p->offset, *usual = (const char *)&common + p->offset;
        if (p->kind < PROP_BACKEND)
                return (p->kind == PROP_TEXT ? strcmp(have, usual) : memcmp(have, usual, p->size)) == 0;
        return p->kind == PROP_PROVIDER || p->kind == PROP_RENAMED || (p->kind == PROP_BACKEND && b->backend_bck.name[0] == '\0');
}

static void json_write(struct json_w *w, const char *key, const struct bucket *b, bool brief)
{
        struct option_nest nest = { .w = w };
        jw_object(w, key);
        for (size_t i = 0; i < bucket__prop_count(); i++) {
                const struct prop *p = bucket__prop(i);
                if (!brief || !is_common(p, &b->props))
                        json_write_prop(w, option__nest_to(&nest, bucket__prop_option(p)->path), p, b);
        }
        option__nest_end(&nest);
        jw_object_end(w);
}

void bucket_props_json(struct json_w *w, const char *key, const struct bucket *b)
{
        json_write(w, key, b, false);
}

void bucket_brief_json(struct json_w *w, const char *key, const struct bucket *b)
{
        json_write(w, key, b, true);
}

struct json_bucket {
        struct bucket b;
        bool seen[128]; /* by row */
};

static enum option_what json_find(void *arg, struct str path)
{
        (void)arg;
        if (bucket__prop_find(path) >= 0)
                return OPTION_LEAF;
        return bucket__prop_is_section(path) ? OPTION_SECTION : OPTION_UNKNOWN;
}

static struct err *json_set(void *arg, struct str path, const json_t *j)
{
        struct json_bucket *in = arg;
        int i = bucket__prop_find(path);
        ASSERT(i >= 0);
        in->seen[i] = true;
        const struct prop *p = bucket__prop((size_t)i);
        int64_t created;
        switch (p->kind) {
        case PROP_PROVIDER:
                if (!str_eq(json_str(j), str_of(provider_name(in->b.bck.provider))))
                        return err_new(ERR_MALFORMED, "bucket of another provider");
                return NULL;
        case PROP_RENAMED:
                return NULL;
        case PROP_BID:
                if (!str_u64(json_str(j), &in->b.bid))
                        return err_new(ERR_MALFORMED, "invalid bucket id");
                return NULL;
        case PROP_CREATED:
                if (!str_i64(json_str(j), &created))
                        return err_new(ERR_MALFORMED, "invalid creation time");
                in->b.created_ns = created;
                return NULL;
        default:
                return bucket__prop_set_json(p, &in->b.props, j);
        }
}

static struct err *json_read(const json_t *j, const struct bck *bck, bool brief, struct bucket *ret)
{
        struct json_bucket in;
        memset(&in, 0, sizeof(in));
        in.b.bck = in.b.origin = *bck;
        if (brief)
                memcpy(&in.b.props, &common, sizeof(common));
        ASSERT(bucket__prop_count() <= ARRAY_LEN(in.seen));
        const struct option_patch walk = { json_find, json_set, &in };
        TRY(option__patch_walk(j, &walk));
        for (size_t i = 0; i < bucket__prop_count(); i++) {
                const struct prop *p = bucket__prop(i);
                const struct option *o = bucket__prop_option(p);
                bool required = brief ? p->kind == PROP_BID || p->kind == PROP_CREATED : !(o->flags & F_OMIT) && p->kind != PROP_FAST;
                if (required && !in.seen[i])
                        return err_new(ERR_MALFORMED, "bucket properties without %s", o->path);
        }
        in.b.coding = bucket_coding_of(&in.b.props, in.b.bid);
        *ret = in.b;
        return NULL;
}

struct err *bucket_from_json(const json_t *j, const struct bck *bck, struct bucket *ret)
{
        return json_read(j, bck, false, ret);
}

struct err *bucket_from_brief(const json_t *j, const struct bck *bck, struct bucket *ret)
{
        return json_read(j, bck, true, ret);
}
