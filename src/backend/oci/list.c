/* backend/oci/list.c: buckets, and what they list. */
#include "backend/oci/oci.h"

#include "s3/when.h"

#define PAGE_MAX 1000u

struct err *oci_bucket_names(struct backends *be, const struct bck *of, struct arena *a, struct str **ret, unsigned *ret_n)
{
        struct bucket any = { .bck = { .provider = of->provider } };
        struct cloud_call c = { .be = be, .bucket = &any, .method = "GET", .path = STR("/b") };
        struct str next = STR("");
        struct oci_who who = { .tenancy = STR("") };
        struct str token;
        *ret = NULL;
        *ret_n = 0;
        if (be->oci != NULL && be->oci->compartment.n == 0)
                TRY(oci_who(be, a, &who, &token));
        do {
                AUTO_REPLY struct http_reply *r = NULL;
                AUTO_JSON json_t *page = NULL;
                struct str of_whom = str_percent_encode(a, be->oci != NULL ? backend__first(be->oci->compartment, who.tenancy) : STR(""), false);
                c.query = str_printf(a, "compartmentId=" STR_FMT "&limit=%u%s" STR_FMT, STR_ARG(of_whom), PAGE_MAX,
                                     next.n > 0 ? "&page=" : "", STR_ARG(next));
                c.ret_json = &page;
                TRY(oci_send(&c, a, &r));
                struct str *list = arena_alloc(a, (*ret_n + json_array_size(page) + 1) * sizeof(*list));
                if (list == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (*ret_n > 0)
                        memcpy(list, *ret, *ret_n * sizeof(*list));
                for (size_t i = 0; i < json_array_size(page); i++)
                        list[(*ret_n)++] = str_arena(a, json_str(json_object_get(json_array_get(page, i), "name")));
                *ret = list;
                next = str_percent_encode(a, http_reply_header(r, STR("opc-next-page")), false);
        } while (next.n > 0);
        return NULL;
}

/* ---- lists ---- */

static struct err *read_entry(const json_t *item, struct arena *a, struct backend_entry *ret)
{
        const json_t *size = json_object_get(item, "size");
        struct str etag = json_str(json_object_get(item, "etag"));
        struct backend_entry e = { .name = str_arena(a, json_str(json_object_get(item, "name"))) };
        if (e.name.n == 0 || !json_is_integer(size) || json_integer_value(size) < 0)
                return err_new(ERR_MALFORMED, "an entry without a name or a size");
        e.size = (uint64_t)json_integer_value(size);
        (void)s3_when_iso(json_str(json_object_get(item, "timeModified")), &e.mtime_ns); /* 0 then */
        e.etag = str_arena(a, etag.p != NULL ? etag : STR(""));
        e.cksum = cloud_hex(json_str(json_object_get(item, "md5")), 16, a);
        *ret = e;
        return NULL;
}

struct err *oci_entries(const json_t *page, struct arena *a, struct backend_entry **ret, unsigned *ret_n)
{
        return cloud_json_entries(page, "objects", read_entry, a, ret, ret_n);
}

static struct err *query_of(const struct backend_list *l, struct str start, struct arena *a, struct str *ret)
{
        struct str after = cloud_after(l, a);
        struct str prefix = str_percent_encode(a, l->prefix, false);
        struct str from = str_percent_encode(a, start.n > 0 ? start : after, false);
        if (from.p == NULL || prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = str_printf(a,
                          "fields=name%%2Csize%%2Cetag%%2Cmd5%%2CtimeModified&limit=%u%s%s" STR_FMT
                          "%s" STR_FMT,
                          MIN(l->max, PAGE_MAX), l->one_level ? "&delimiter=%2F" : "",
                          prefix.n > 0 ? "&prefix=" : "", STR_ARG(prefix),
                          from.n == 0   ? ""
                          : start.n > 0 ? "&start="
                                        : "&startAfter=",
                          STR_ARG(from));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *list_page(struct backends *be, const struct bucket *b, const struct backend_list *l, struct str token, struct arena *a,
                             struct cloud_page *ret)
{
        AUTO_JSON json_t *page = NULL;
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = { .be = be, .bucket = b, .method = "GET", .path = oci_path(b, "/o", STR_NONE, a), .ret_json = &page };
        TRY(query_of(l, token, a, &c.query));
        TRY(oci_send(&c, a, &r));
        TRY(oci_entries(page, a, &ret->entries, &ret->n));
        struct str next = json_str(json_object_get(page, "nextStartWith"));
        ret->more = next.n > 0;
        ret->next = ret->more ? str_arena(a, next) : STR("");
        return NULL;
}

struct err *oci_list(struct backends *be, const struct bucket *b, const struct backend_list *l, struct arena *a,
                     struct backend_entry **ret, unsigned *ret_n, bool *ret_more)
{
        return cloud_list(list_page, be, b, l, a, ret, ret_n, ret_more);
}
