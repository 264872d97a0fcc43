/* cli/import/version.c: reads versions from the listings of the source and of the cluster. */
#include "cli/import/version.h"

#include <stdio.h>
#include <stdlib.h>

#include "meta/imported.h"
#include "os/clock.h"
#include "s3/when.h"

#define TAGS_MAX 64u
#define RETENTION "s3:retention"
#define HOLD "s3:legal-hold"

static struct err *keep(struct arena *a, struct str *text)
{
        *text = str_arena(a, text->n > 0 ? *text : STR(""));
        return text->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *import_version_copy(const struct import_version *v, struct arena *a, struct import_version *ret)
{
        *ret = *v;
        TRY(keep(a, &ret->name));
        TRY(keep(a, &ret->id));
        TRY(keep(a, &ret->etag));
        TRY(keep(a, &ret->source));
        TRY(keep(a, &ret->storage_class));
        return keep(a, &ret->labels.tags);
}

struct str import_etag(struct str text)
{
        text = str_trim(text);
        return text.n >= 2 && text.p[0] == '"' && text.p[text.n - 1] == '"' ? (struct str){ text.p + 1, text.n - 2 } : text;
}

/* ---- tags and locks ---- */

void import_labels_pack(const struct import_labels *labels, struct buf *pairs)
{
        char text[64];
        if (labels->tags.n > 0) {
                buf_add_lstr(pairs, STR(S3_PAIR_TAGS));
                buf_add_lstr(pairs, labels->tags);
        }
        if (labels->retention.mode != S3_LOCK_NONE) {
                snprintf(text, sizeof(text), "%s %ld", s3_lock_mode_name(labels->retention.mode), (long)labels->retention.until_ns);
                buf_add_lstr(pairs, STR(RETENTION));
                buf_add_lstr(pairs, str_of(text));
        }
        if (labels->hold) {
                buf_add_lstr(pairs, STR(HOLD));
                buf_add_lstr(pairs, STR("ON"));
        }
}

static int by_key(const void *a, const void *b)
{
        return str_cmp(((const struct s3_tag *)a)->key, ((const struct s3_tag *)b)->key);
}

static struct err *tags_text(struct s3_tag *tags, size_t n, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        qsort(tags, n, sizeof(*tags), by_key);
        for (size_t i = 0; i < n; i++) {
                if (i > 0)
                        buf_addc(&text, '&');
                buf_add_percent(&text, tags[i].key, false);
                buf_addc(&text, '=');
                buf_add_percent(&text, tags[i].value, false);
        }
        TRY(buf_err(&text));
        *ret = buf_str(&text);
        return keep(a, ret);
}

struct err *import_tags_normalize(struct str query, struct arena *a, struct str *ret)
{
        struct s3_tag tags[TAGS_MAX];
        size_t n = 0;
        while (query.n > 0) {
                struct str value = str_cut(&query, '&'), key = str_cut(&value, '=');
                if (key.n == 0)
                        continue;
                if (n == TAGS_MAX)
                        return err_new(ERR_MALFORMED, "an object has more than %u tags", TAGS_MAX);
                TRY(str_percent_decode(a, key, true, &tags[n].key));
                TRY(str_percent_decode(a, value, true, &tags[n].value));
                n++;
        }
        return tags_text(tags, n, a, ret);
}

struct err *import_tags_read(const struct xml_node *root, struct arena *a, struct str *ret)
{
        struct s3_tag tags[TAGS_MAX];
        const struct xml_node *set = xml_child(root, "TagSet");
        size_t n = 0;
        for (const struct xml_node *x = set != NULL ? xml_child(set, "Tag") : NULL; x != NULL; x = xml_same(x)) {
                if (n == TAGS_MAX)
                        return err_new(ERR_MALFORMED, "an object has more than %u tags", TAGS_MAX);
                tags[n++] = (struct s3_tag){ .key = xml_child_text(x, "Key"), .value = xml_child_text(x, "Value") };
        }
        return tags_text(tags, n, a, ret);
}

struct err *import_lock_read(struct str header, struct str value, struct import_labels *labels)
{
        bool valid = true;
        if (value.n == 0)
                return NULL;
        if (str_eq_nocase(header, STR("x-amz-object-lock-legal-hold"))) {
                labels->hold = str_eq_nocase(value, STR("ON"));
        } else if (str_eq_nocase(header, STR("x-amz-object-lock-retain-until-date"))) {
                valid = s3_when_iso(value, &labels->retention.until_ns);
                labels->retention.until_ns -= labels->retention.until_ns % NS_PER_MS; /* headers have no more digits */
        } else if (str_eq_nocase(header, STR("x-amz-object-lock-mode"))) {
                valid = s3_lock_mode_parse(str_eq_nocase(value, STR("compliance")) ? STR("COMPLIANCE") :
                                           str_eq_nocase(value, STR("governance")) ? STR("GOVERNANCE") : value, &labels->retention.mode);
        }
        return valid ? NULL : err_new(ERR_MALFORMED, STR_FMT " has the invalid value \"" STR_FMT "\"", STR_ARG(header), STR_ARG(value));
}

bool import_retention_same(struct s3_retention a, struct s3_retention b, int64_t now_ns)
{
        bool a_holds = a.mode != S3_LOCK_NONE && a.until_ns > now_ns, b_holds = b.mode != S3_LOCK_NONE && b.until_ns > now_ns;
        return a_holds == b_holds && (!a_holds || (a.mode == b.mode && a.until_ns / NS_PER_MS == b.until_ns / NS_PER_MS));
}

/* ---- ACLs ---- */

/* Empty if the element is missing or names nobody, as in the fixed ACL that MinIO returns. */
static struct str identity_of(const struct xml_node *parent, const char *element)
{
        static const char *const forms[] = { "ID", "URI", "EmailAddress" };
        const struct xml_node *x = xml_child(parent, element);
        struct str identity = STR_NONE;
        for (size_t i = 0; x != NULL && i < ARRAY_LEN(forms) && identity.n == 0; i++)
                identity = xml_child_text(x, forms[i]);
        return identity;
}

void import_grants_describe(const struct xml_node *root, struct buf *text)
{
        const struct xml_node *list = xml_child(root, "AccessControlList");
        struct str owner = identity_of(root, "Owner");
        for (const struct xml_node *x = list != NULL ? xml_child(list, "Grant") : NULL; x != NULL; x = xml_same(x)) {
                struct str grantee = identity_of(x, "Grantee");
                if (grantee.n > 0 && !str_eq(grantee, owner))
                        buf_printf(text, "%s" STR_FMT " to " STR_FMT, text->n > 0 ? ", " : "", STR_ARG(xml_child_text(x, "Permission")), STR_ARG(grantee));
        }
}

/* ---- the source's listing ---- */

static struct err *read_labels(const struct xml_node *entry, struct arena *a, struct import_labels *ret)
{
        for (const struct xml_node *x = xml_child(entry, "UserMetadata")->first; x != NULL; x = x->next)
                TRY(import_lock_read(x->name, x->text, ret));
        return import_tags_normalize(xml_child_text(entry, "UserTags"), a, &ret->tags);
}

static struct err *read_entry(const struct xml_node *x, bool encoded, struct arena *a, struct import_version *ret)
{
        struct import_version v = { .name = xml_child_text(x, "Key"), .id = xml_child_text(x, "VersionId"),
                                    .storage_class = xml_child_text(x, "StorageClass"), .marker = str_eq(x->name, STR("DeleteMarker")) };
        if (encoded)
                TRY(str_percent_decode(a, v.name, true, &v.name));
        if (v.name.n == 0 || !s3_when_iso(xml_child_text(x, "LastModified"), &v.mtime_ns) ||
            (!v.marker && (!str_u64(xml_child_text(x, "Size"), &v.size) || v.size > INT64_MAX / 2)))
                return err_new(ERR_MALFORMED, "the listing has an entry without a valid name, date or size: \"" STR_FMT "\"", STR_ARG(v.name));
        if (v.id.n == 0)
                v.id = STR("null");
        if (!v.marker)
                v.etag = import_etag(xml_child_text(x, "ETag"));
        v.has_id = !str_eq(v.id, STR("null"));
        v.labeled = v.marker;
        if (!v.marker && xml_child(x, "UserMetadata") != NULL) {
                AUTO_ERR struct err *unreadable = read_labels(x, a, &v.labels); /* then the object's own headers decide */
                v.labeled = unreadable == NULL;
        }
        return import_version_copy(&v, a, ret);
}

/* Until the page is planned, `born` is the position in it. */
static int by_name_and_date(const void *a, const void *b)
{
        const struct import_version *x = a, *y = b;
        int order = str_cmp(x->name, y->name);
        if (order == 0 && x->mtime_ns != y->mtime_ns)
                order = x->mtime_ns > y->mtime_ns ? -1 : 1;
        return order != 0 ? order : (x->born > y->born) - (x->born < y->born);
}

/* Some services list the delete markers after all versions, and MinIO misplaces names that end in a slash. */
static void sort_page(struct import_page *p)
{
        bool sorted = true;
        for (size_t i = 0; i < p->n; i++) {
                p->versions[i].born = i;
                sorted = sorted && (i == 0 || str_cmp(p->versions[i - 1].name, p->versions[i].name) <= 0);
        }
        if (!sorted)
                qsort(p->versions, p->n, sizeof(*p->versions), by_name_and_date);
}

struct err *import_page_read(const struct xml_node *root, struct arena *a, struct import_page *ret)
{
        bool encoded = str_eq_nocase(xml_child_text(root, "EncodingType"), STR("url"));
        struct import_page p = { .versions = arena_alloc(a, ((size_t)root->count + 1) * sizeof(*p.versions)),
                                 .more = str_eq_nocase(str_trim(xml_child_text(root, "IsTruncated")), STR("true")),
                                 .next = xml_child_text(root, "NextKeyMarker"),
                                 .next_id = xml_child_text(root, "NextVersionIdMarker") };
        if (p.versions == NULL)
                return err_static(ERR_NO_MEMORY);
        for (const struct xml_node *x = root->first; x != NULL; x = x->next)
                if (str_eq(x->name, STR("Version")) || str_eq(x->name, STR("DeleteMarker")) || str_eq(x->name, STR("Contents")))
                        TRY(read_entry(x, encoded, a, &p.versions[p.n++]));
        if (p.next.n == 0)
                p.next = xml_child_text(root, "NextContinuationToken");
        else if (encoded)
                TRY(str_percent_decode(a, p.next, true, &p.next));
        if (p.more && p.next.n == 0)
                return err_new(ERR_MALFORMED, "the listing is truncated, but does not say where it continues");
        /* MinIO names no version if the page ends with the "null" version, and would then skip the older ones. */
        if (p.more && p.next_id.n == 0 && p.n > 0)
                p.next_id = p.versions[p.n - 1].id;
        sort_page(&p);
        *ret = p;
        return NULL;
}

/* ---- the cluster's listing ---- */

static struct err *other_pairs(json_t *pairs, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf packed = BUF_INIT;
        const char *name;
        json_t *text;
        json_object_foreach(pairs, name, text) {
                struct str key, value;
                TRY(str_from_text(a, str_of(name), &key));
                TRY(str_from_text(a, json_str(text), &value));
                if (str_eq(key, STR(S3_PAIR_TAGS)) || str_eq(key, STR(RETENTION)) || str_eq(key, STR(HOLD)) || str_starts(key, STR("s3:sse")))
                        continue;
                buf_add_lstr(&packed, key);
                buf_add_lstr(&packed, value);
        }
        TRY(buf_err(&packed));
        *ret = buf_str(&packed);
        return keep(a, ret);
}

struct err *import_record_read(const json_t *record, struct arena *a, struct import_version *ret)
{
        json_t *pairs = json_object_get(record, "custom");
        struct str until = json_str(json_object_get(pairs, RETENTION)), mode = str_cut(&until, ' ');
        struct import_version v = { .etag = json_str(json_object_get(pairs, "s3:etag")),
                                    .size = (uint64_t)json_integer_value(json_object_get(record, "size")),
                                    .mtime_ns = json_integer_value(json_object_get(record, "time")),
                                    .stamp = (uint64_t)json_integer_value(json_object_get(record, "stamp")),
                                    .marker = json_is_true(json_object_get(record, "marker")),
                                    .has_id = json_is_true(json_object_get(record, "id")),
                                    .encrypted = json_object_get(pairs, "s3:sse") != NULL,
                                    .labeled = true,
                                    .labels.hold = str_eq(json_str(json_object_get(pairs, HOLD)), STR("ON")) };
        TRY(str_from_text(a, json_str(json_object_get(record, "name")), &v.name));
        if (v.name.n == 0 || !str_hex64(json_str(json_object_get(record, "born")), &v.born))
                return err_new(ERR_MALFORMED, "the cluster's listing has an entry without a name or a version");
        v.id = imported_id(json_str(json_object_get(pairs, IMPORTED_PAIR)), v.born);
        if (!s3_lock_mode_parse(mode, &v.labels.retention.mode) || !str_i64(until, &v.labels.retention.until_ns))
                v.labels.retention.mode = S3_LOCK_NONE;
        if (v.id.n > 0) {
                v.source = imported_source(json_str(json_object_get(pairs, IMPORTED_PAIR)));
                TRY(import_tags_normalize(json_str(json_object_get(pairs, S3_PAIR_TAGS)), a, &v.labels.tags));
                TRY(other_pairs(pairs, a, &v.pairs));
        }
        return import_version_copy(&v, a, ret);
}
