/* flow/object/version_id.c: see version_id.h. */
#include "flow/object/version_id.h"

#include "flow/list/scoped.h"
#include "flow/object/versions.h"
#include "meta/imported.h"

#define PAGE 1000u
#define USUAL_LENGTH 32u /* IDs of Amazon S3 and MinIO have at least so many characters */

static struct str id_of(const struct obj_meta *m)
{
        return m->has_id ? imported_id(store_custom_get(m->custom, STR(IMPORTED_PAIR)), m->born) : STR_NONE;
}

struct str flow_version_text(const struct obj_meta *m, char buf[static 17])
{
        struct str id = id_of(m);
        uint64_t unused;
        return id.n > 0 && !version_id_parse(id, &unused) ? id : str_of(version_id_text(obj_version_id(m), buf));
}

struct search {
        struct str name, text;
        uint64_t found;
        bool over;
};

static void visit(void *arg, const struct flow_list_entry *e)
{
        struct search *s = arg;
        bool same_name = str_eq(object_name_of(e->name), s->name);
        if (same_name && str_eq(id_of(e->meta), s->text))
                s->found = e->meta->born;
        s->over = !same_name || s->found != FLOW_VERSION_UNKNOWN;
}

static bool is_over(void *arg)
{
        const struct search *s = arg;
        return s->over;
}

/* Unlike a read, a listing shows delete markers to any node. */
static struct err *search_list(struct node *n, const struct bucket *b, struct str prefix, size_t page, struct arena *a, struct search *s)
{
        struct flow_list_options o = { .prefix = prefix, .page_size = page, .present = true, .full = true, .versions = true, .stop = is_over };
        struct str last;
        bool more = true;
        s->over = false;
        do {
                TRY(flow_list_name(n, b, s->name, &o, visit, s, a, &more, &last));
                o.start_after = last;
        } while (more && !s->over && page > 1);
        return NULL;
}

static struct err *search(struct node *n, const struct bucket *b, struct search *s)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        struct str older = str_printf(&a, STR_FMT "%c", STR_ARG(s->name), '\0');
        if (older.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(search_list(n, b, s->name, 1, &a, s));
        if (s->found == FLOW_VERSION_UNKNOWN)
                TRY(search_list(n, b, older, PAGE, &a, s));
        /* It may have become the current version meanwhile. */
        return s->found == FLOW_VERSION_UNKNOWN ? search_list(n, b, s->name, 1, &a, s) : NULL;
}

struct err *flow_version_resolve(struct node *n, const struct bucket *b, struct str name, struct str text, uint64_t *ret)
{
        struct search s = { .name = name, .text = text, .found = FLOW_VERSION_UNKNOWN };
        if (version_id_parse(text, ret))
                return NULL;
        bool possible = imported_id_valid(text);
        if (possible && name.n > 0 && name.n <= OBJECT_NAME_MAX && bucket_versions(&b->props) != VERSIONS_OFF)
                TRY(search(n, b, &s));
        if (s.found == FLOW_VERSION_UNKNOWN && (!possible || text.n < USUAL_LENGTH))
                return err_new(ERR_INVALID, "invalid version ID \"" STR_FMT "\" (expecting 16 hex digits, an imported ID, or null)", STR_ARG(text));
        *ret = s.found;
        return NULL;
}

struct err *flow_head_named(struct node *n, const struct bucket *b, struct str name, struct str text, struct arena *a, struct obj_meta *ret)
{
        struct str unused;
        uint64_t id = 0;
        if (text.n == 0)
                return flow_head_anywhere(n, b, name, a, ret);
        struct err *e = flow_version_resolve(n, b, name, text, &id);
        if (err_code(e) != ERR_INVALID)
                return e != NULL ? e : flow_find_version(n, b, name, id, a, &unused, ret);
        err_free(e);
        return flow_head_anywhere(n, b, name, a, ret);
}
