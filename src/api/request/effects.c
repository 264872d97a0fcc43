/* api/request/effects.c: see effects.h. */
#include "api/request/effects.h"

#include "flow/crypt/data_key.h"
#include "flow/object/retention.h"
#include "flow/cloud/tags.h"
#include "flow/object/version_id.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/when.h"

#define AUDIT_MAX ((size_t)256 * 1024) /* bytes of the effects in one line */
#define CLOCK_SKEW_NS (60 * NS_PER_SEC)

struct noted {
        struct noted *next;
        struct str json;
};

struct effects {
        struct effect_keys keys;
        struct str values[S3_C_COUNT];
        struct effect_source source;
        struct str source_custom;
        struct effect_bucket *buckets;
        struct noted *first, *last;
        size_t noted_bytes;
        unsigned omitted;
};

static struct effects *effects_of(struct api_req *r)
{
        if (r->effects == NULL)
                r->effects = arena_new(r->arena, struct effects);
        return r->effects;
}

/* ---- describing ---- */

struct err *effects_set(struct api_req *r, enum s3_condition key, struct str value)
{
        struct effects *x = effects_of(r);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->values[key] = value;
        x->keys.known |= key == S3_C_REQUEST_TAG ? EFFECT_TAG_KEYS : UINT64_C(1) << key;
        return NULL;
}

/* A day that has begun counts, so that no limit can be exceeded by hours. */
struct str effects_retention_days(struct arena *a, int64_t until_ns)
{
        int64_t day_ns = S3_DAY_S * NS_PER_SEC, from_ns = date_now_ns() + CLOCK_SKEW_NS;
        return str_printf(a, "%ld",
                          until_ns > from_ns ? (long)((until_ns - from_ns) / day_ns) + 1 : 0);
}

struct str effects_encryption(struct arena *a, enum s3_condition key, const struct encryption *by)
{
        if (by->kind == ENCRYPTION_NAMED && key != S3_C_SSE_CUSTOMER)
                return key == S3_C_SSE ? STR("aws:kms") : str_arena(a, str_of(by->name));
        bool aes = key == S3_C_SSE ? by->kind == ENCRYPTION_MASTER
                                   : key == S3_C_SSE_CUSTOMER && by->kind == ENCRYPTION_CUSTOMER;
        return aes ? STR("AES256") : STR_NONE;
}

static struct str retention_value(struct arena *a, enum s3_condition key, struct str pair)
{
        struct str mode = str_cut(&pair, ' ');
        int64_t until_ns;
        char date[25];
        if (!str_i64(pair, &until_ns))
                return STR_NONE;
        if (key == S3_C_LOCK_UNTIL)
                return str_arena(a, str_of(s3_when_iso_text(until_ns, date)));
        return key == S3_C_LOCK_MODE ? mode : effects_retention_days(a, until_ns);
}

static struct str metadata_value(struct arena *a, enum s3_condition key, struct str custom)
{
        const struct encryption by = flow_object_encryption(custom);
        switch ((int)key) {
        case S3_C_REQUEST_TAG:
                return store_custom_get(custom, STR(S3_PAIR_TAGS));
        case S3_C_ACL:
                return store_custom_get(custom, STR(S3_PAIR_ACL));
        case S3_C_LOCK_HOLD:
                return store_custom_get(custom, STR(LOCK_HOLD));
        case S3_C_LOCK_MODE:
        case S3_C_LOCK_UNTIL:
        case S3_C_LOCK_DAYS:
                return retention_value(a, key, store_custom_get(custom, STR(LOCK_RETENTION)));
        case S3_C_SSE:
        case S3_C_SSE_KMS_KEY:
        case S3_C_SSE_CUSTOMER:
                return effects_encryption(a, key, &by);
        default:
                return STR_NONE;
        }
}

struct err *effects_set_metadata(struct api_req *r, uint64_t keys, struct str custom)
{
        for (enum s3_condition key = 0; key < S3_C_COUNT; key++) {
                if ((keys >> key & 1) == 0)
                        continue;
                struct str value = metadata_value(r->arena, key, custom);
                TRY(effects_set(r, key, value.n > 0 ? value : STR_NONE));
        }
        return NULL;
}

struct err *effects_set_source(struct api_req *r, const struct effect_source *source)
{
        struct effects *x = effects_of(r);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->source = *source;
        if (source->name.p == NULL) {
                x->keys.unknown = source->carried | S3_C_BIT(COPY_SOURCE);
                return NULL;
        }
        x->keys.unread = source->carried;
        struct str path =
                str_printf(r->arena, "/%s/" STR_FMT, source->bck.name, STR_ARG(source->name));
        return path.p != NULL ? effects_set(r, S3_C_COPY_SOURCE, path) : err_static(ERR_NO_MEMORY);
}

static struct err *head_source(struct api_req *r, const struct effect_source *s,
                               struct str *ret_custom, struct str *ret_tags)
{
        const struct bucket *b = snapshot_bucket(r->snap, &s->bck);
        AUTO_ERR struct err *invalid = object_stored_name_check(s->name);
        struct obj_meta m;
        if (b == NULL || invalid != NULL)
                return NULL;
        const struct bucket *behind = snapshot_bucket(r->snap, &b->props.backend_bck);
        b = behind != NULL ? behind : b;
        TRY(flow_head_named(r->node, b, s->name, s->version, r->arena, &m));
        *ret_custom = m.custom;
        return flow_tags_of(r->node, b, s->name, m.custom, r->arena, ret_tags);
}

static void apply_default_encryption(struct api_req *r, struct effects *x)
{
        const struct bucket *to = snapshot_bucket(r->snap, &x->source.to);
        if (to == NULL)
                return;
        const struct encryption by = flow_bucket_encryption(r->node, to);
        for (enum s3_condition key = 0; key < S3_C_COUNT; key++)
                if ((EFFECT_SSE_KEYS >> key & 1) != 0 &&
                    (by.kind != ENCRYPTION_NONE || !flow_can_encrypt(to)))
                        x->values[key] = effects_encryption(r->arena, key, &by);
}

struct err *effects_read_source(struct api_req *r)
{
        struct effects *x = r->effects;
        struct str tags = STR_NONE;
        if (x == NULL || x->keys.unread == 0)
                return NULL;
        struct err *e = head_source(r, &x->source, &x->source_custom, &tags);
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_NOT_IMPLEMENTED)
                TRY(e);
        err_free(e); /* the operation itself reports that */
        uint64_t keys = x->keys.unread;
        x->keys.unread = 0;
        TRY(effects_set_metadata(r, keys, x->source_custom));
        if ((keys & EFFECT_SSE_KEYS) != 0 &&
            flow_object_encryption(x->source_custom).kind != ENCRYPTION_CUSTOMER)
                apply_default_encryption(r, x);
        return (keys & EFFECT_TAG_KEYS) != 0 ? effects_set(r, S3_C_REQUEST_TAG, tags) : NULL;
}

struct str effects_source_pair(const struct api_req *r, const char *pair)
{
        if (r->effects == NULL)
                return STR_NONE;
        if (strcmp(pair, S3_PAIR_TAGS) == 0)
                return r->effects->values[S3_C_REQUEST_TAG];
        return store_custom_get(r->effects->source_custom, str_of(pair));
}

/* ---- for conditions ---- */

struct effect_keys effects_keys(const struct api_req *r, const char *action)
{
        if (r->effects == NULL)
                return (struct effect_keys){ 0, 0, 0 };
        if (str_starts(str_of(action), STR("s3:PutObject")))
                return r->effects->keys;
        uint64_t written = EFFECT_UPLOAD_KEYS | S3_C_BIT(COPY_SOURCE) | S3_C_BIT(CREATES_OBJECT);
        return (struct effect_keys){ .known = r->effects->keys.known & ~written };
}

/* Policies spell a source as clients do: with or without the first slash, percent-encoded or not. */
static bool source_value(const struct api_req *r, unsigned i, struct str *ret)
{
        struct str version = r->effects->source.version;
        if (i >= (version.n > 0 ? 6u : 4u))
                return false;
        *ret = str_skip(r->effects->values[S3_C_COPY_SOURCE], i % 2 == 0);
        if (i >= 2)
                *ret = str_percent_encode(r->arena, *ret, true);
        if (i >= 4)
                *ret = str_printf(r->arena, STR_FMT "?versionId=" STR_FMT, STR_ARG(*ret),
                                  STR_ARG(version));
        return true;
}

bool effects_value(const struct api_req *r, enum s3_condition key, struct str tag, unsigned i,
                   struct str *ret)
{
        const struct str *values = r->effects->values;
        if (key == S3_C_REQUEST_TAG || key == S3_C_REQUEST_TAG_KEYS)
                return s3_tag_value(r->arena, values[S3_C_REQUEST_TAG], tag, i, ret);
        if (key == S3_C_COPY_SOURCE)
                return source_value(r, i, ret);
        *ret = values[key];
        return i == 0 && ret->p != NULL;
}

/* ---- for bucket rules and rate limits ---- */

struct err *effects_use(struct api_req *r, const struct bck *bck, uint64_t rights)
{
        rights &= ACCESS_GET | ACCESS_PUT | ACCESS_APPEND | ACCESS_DELETE_OBJ;
        if (rights == 0 || bck == NULL || bck == &r->bck || bck_eq(bck, &r->bck))
                return NULL;
        if (effects_of(r) == NULL)
                return err_static(ERR_NO_MEMORY);
        struct effect_bucket **at = &r->effects->buckets;
        while (*at != NULL && !bck_eq(&(*at)->bck, bck))
                at = &(*at)->next;
        if (*at == NULL && (*at = arena_new(r->arena, struct effect_bucket)) == NULL)
                return err_static(ERR_NO_MEMORY);
        (*at)->bck = *bck;
        (*at)->rights |= rights;
        return NULL;
}

const struct effect_bucket *effects_buckets(const struct api_req *r)
{
        return r->effects != NULL ? r->effects->buckets : NULL;
}

/* ---- for the audit log ---- */

static void add_member(struct buf *b, const char *name, struct str value)
{
        buf_printf(b, "%c\"%s\":", b->n == 0 ? '{' : ',', name);
        json_quote(b, value);
}

static void keep(struct api_req *r, struct buf *b)
{
        struct effects *x = effects_of(r);
        buf_addc(b, '}');
        if (x == NULL || (x->last != NULL && str_eq(x->last->json, buf_str(b))))
                return;
        struct noted *n = !b->bad && x->noted_bytes + b->n < AUDIT_MAX
                                  ? arena_new(r->arena, struct noted)
                                  : NULL;
        if (n == NULL || (n->json = str_arena(r->arena, buf_str(b))).p == NULL) {
                x->omitted++;
                return;
        }
        *(x->last != NULL ? &x->last->next : &x->first) = n;
        x->last = n;
        x->noted_bytes += b->n + 1;
}

void effects_note(struct api_req *r, const struct effect *e)
{
        const struct bck *bck = e->bck;
        char text[192];
        if (r->api->audit == NULL || bck == NULL || e->action == NULL ||
            (bck_eq(bck, &r->bck) && str_eq(e->name, r->object) && e->version.n == 0))
                return;
        AUTO_BUF struct buf b = BUF_INIT;
        bool plain =
                bck->provider == PROVIDER_AIS && bck->ns_uuid[0] == '\0' && bck->ns_name[0] == '\0';
        add_member(&b, "action", str_of(e->action));
        add_member(&b, "bucket", str_of(plain ? bck->name : bck_text(bck, text)));
        if (e->name.n > 0)
                add_member(&b, e->prefix ? "prefix" : "object", e->name);
        if (e->version.n > 0)
                add_member(&b, "version", e->version);
        if (!e->allowed)
                buf_adds(&b, STR(",\"allowed\":false"));
        keep(r, &b);
}

void effects_note_name(struct api_req *r, const char *action, struct str name)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (r->api->audit == NULL || name.n == 0)
                return;
        add_member(&b, "action", str_of(action));
        add_member(&b, "name", name);
        keep(r, &b);
}

const char *effects_audit_text(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct effects *x = r->effects;
        if (x == NULL || x->first == NULL)
                return NULL;
        for (const struct noted *n = x->first; n != NULL; n = n->next) {
                buf_adds(&b, n == x->first ? STR(",\"effects\":[") : STR(","));
                buf_adds(&b, n->json);
        }
        buf_addc(&b, ']');
        if (x->omitted > 0)
                buf_printf(&b, ",\"effects_omitted\":%u", x->omitted);
        return b.bad ? NULL : str_arena(r->arena, buf_str(&b)).p;
}
