/* cli/import/objects.c: lists a bucket of the source, and cuts the listing into ranges for the workers.
 *
 * The ranges cover all names without gaps, so that they also find what only the cluster has. A name that the source lists
 * out of order gets a range of its own. */
#include "cli/import/range.h"
#include "meta/imported.h"
#include "meta/name.h"

#define RANGE_VERSIONS 64u
#define RANGE_BYTES ((uint64_t)8 << 20)
#define CLASSES_MAX 32u
#define ETAG_MAX 64u /* what the cluster can show */

struct listing {
        struct import_bucket *bucket;
        struct import_range *open, *stray; /* being filled; stray may be null */
        struct buf next, next_id;
        bool plain; /* the source refuses MinIO's parameter "metadata" */
        struct {
                char name[48];
                uint64_t versions;
        } classes[CLASSES_MAX]; /* of storage, except STANDARD; the last one also counts any further classes */
};

static void range_free(struct import_range *r)
{
        if (r == NULL)
                return;
        arena_fini(&r->arena);
        buf_fini(&r->versions);
        free(r);
}

static struct err *range_new(struct str after, struct import_range **ret)
{
        struct import_range *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&r->arena, 16384, SIZE_MAX / 2);
        r->last = r->after = str_arena(&r->arena, after);
        if (r->after.p == NULL) {
                range_free(r);
                return err_static(ERR_NO_MEMORY);
        }
        *ret = r;
        return NULL;
}

static int work(struct cli_work *w, struct cli_item *item)
{
        struct import_bucket *b = w->arg;
        if (!import_stopped(b->import))
                import_range_run(b, item->shared);
        range_free(item->shared);
        return CLI_OK;
}

/* Takes *r, which may be null. */
static struct err *submit(struct listing *l, struct import_range **r)
{
        struct import_range *taken = *r;
        *r = NULL;
        if (taken == NULL || cli__work_add(&l->bucket->work, &(struct cli_item){ .shared = taken }))
                return NULL;
        range_free(taken);
        return err_static(cli__interrupted() ? ERR_CANCELLED : ERR_NO_MEMORY);
}

/* A source repeats versions if the one at which a page was to continue has been deleted. */
static bool is_repeated(const struct import_range *r, const struct import_version *v)
{
        size_t n = import_range_count(r);
        if (n == 0 || v->mtime_ns < import_range_at(r, n - 1)->mtime_ns)
                return false;
        for (size_t i = n; i-- > 0 && str_eq(import_range_at(r, i)->name, v->name);)
                if (str_eq(import_range_at(r, i)->id, v->id))
                        return true;
        return false;
}

static void count_class(struct listing *l, struct str name)
{
        unsigned i = 0;
        if (name.n == 0 || str_eq(name, STR("STANDARD")))
                return;
        name.n = MIN(name.n, sizeof(l->classes[0].name) - 1);
        while (i + 1 < CLASSES_MAX && l->classes[i].versions > 0 && !str_eq(name, str_of(l->classes[i].name)))
                i++;
        str_copy(l->classes[i].name, sizeof(l->classes[i].name), i + 1 < CLASSES_MAX ? name : STR("(others)"));
        l->classes[i].versions++;
}

/* One entry for each class, because a class often has most objects of a bucket. */
static void report_classes(const struct listing *l)
{
        char subject[BUCKET_NAME_MAX + 80], count[32];
        for (unsigned i = 0; i < CLASSES_MAX && l->classes[i].versions > 0; i++) {
                snprintf(subject, sizeof(subject), "storage class %s of bucket %s", l->classes[i].name, l->bucket->from);
                import_report(l->bucket->import, IMPORT_NOT_CARRIED, str_of(subject), STR_NONE, "Orlop has only the class STANDARD; versions affected: %s",
                              cli__count(l->classes[i].versions, count));
        }
}

static struct err *add_to(struct listing *l, struct import_range *r, const struct import_version *v)
{
        struct import_version copy;
        if (is_repeated(r, v))
                return NULL;
        TRY(import_version_copy(v, &r->arena, &copy));
        buf_add(&r->versions, &copy, sizeof(copy));
        if (!v->marker)
                count_class(l, v->storage_class);
        r->last = copy.name;
        r->bytes += v->size;
        atomic_fetch_add(&l->bucket->counts[IMPORT_LISTED], 1);
        atomic_fetch_add(&l->bucket->work.progress.total, 1);
        atomic_fetch_add(&l->bucket->work.progress.bytes_total, v->size);
        return buf_err(&r->versions);
}

static struct err *check_form(const struct import_version *v)
{
        struct err *e = object_stored_name_check(v->name);
        if (e != NULL) {
                err_free(e);
                return err_new(ERR_INVALID_NAME, "Orlop does not allow this name: it has a control character, an element \".\" or \"..\", "
                                                 "a leading \"~/\", or more than 1,024 bytes, or ends in \"//\"");
        }
        if (!imported_id_valid(v->id) || v->etag.n > ETAG_MAX)
                return err_new(ERR_INVALID, "its version ID or ETag is too long, or is not printable");
        return NULL;
}

static struct err *add(struct listing *l, const struct import_version *v)
{
        struct err *e = check_form(v);
        if (e != NULL) {
                atomic_fetch_add(&l->bucket->counts[IMPORT_LISTED], 1);
                import_report_version(l->bucket, v->name, v->id, e);
                return NULL;
        }
        if (l->stray != NULL && !str_eq(l->stray->last, v->name))
                TRY(submit(l, &l->stray));
        int order = str_cmp(v->name, l->open->last);
        if (order < 0) {
                if (l->stray == NULL)
                        TRY(range_new(STR(""), &l->stray));
                l->stray->single = true;
                return add_to(l, l->stray, v);
        }
        if (order > 0 && (import_range_count(l->open) >= RANGE_VERSIONS || l->open->bytes >= RANGE_BYTES)) {
                struct import_range *full = l->open;
                TRY(range_new(full->last, &l->open));
                TRY(submit(l, &full));
        }
        return add_to(l, l->open, v);
}

/* ---- pages ---- */

static void add_parameter(struct buf *query, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        buf_printf(query, "&%s=", name);
        buf_add_percent(query, value, false);
}

static struct err *read_page(struct listing *l, bool metadata, struct arena *a, struct import_page *ret)
{
        AUTO_BUF struct buf query = BUF_INIT;
        struct import_bucket *b = l->bucket;
        buf_printf(&query, "%s&encoding-type=url%s", b->versioned ? "versions=" : "list-type=2", metadata ? "&metadata=true" : "");
        add_parameter(&query, "prefix", b->import->prefix);
        add_parameter(&query, b->versioned ? "key-marker" : "continuation-token", buf_str(&l->next));
        if (b->versioned)
                add_parameter(&query, "version-id-marker", buf_str(&l->next_id));
        TRY(buf_err(&query));
        struct import_read rq = { .bucket = b->from, .query = buf_str(&query), .root = b->versioned ? "ListVersionsResult" : "ListBucketResult" };
        TRY(import_read(b->import->source, &rq, a, NULL));
        return import_page_read(rq.xml, a, ret);
}

static struct err *list_page(struct listing *l, bool *ret_more)
{
        AUTO_ARENA struct arena a;
        struct import_page page = { .n = 0 };
        arena_init(&a, (size_t)1 << 20, (size_t)512 << 20);
        struct err *e = read_page(l, !l->plain, &a, &page);
        if (e != NULL && !l->plain) { /* MinIO writes invalid XML for some names of metadata; then only this page lacks it */
                l->plain = e->code != ERR_MALFORMED;
                err_free(e);
                e = read_page(l, false, &a, &page);
        }
        TRY(e);
        for (size_t i = 0; i < page.n; i++) {
                l->bucket->import->minio = l->bucket->import->minio || (page.versions[i].labeled && !page.versions[i].marker);
                TRY(add(l, &page.versions[i]));
        }
        if (page.more && str_eq(page.next, buf_str(&l->next)) && str_eq(page.next_id, buf_str(&l->next_id)))
                return err_new(ERR_MALFORMED, "the listing does not advance after \"" STR_FMT "\"", STR_ARG(page.next));
        buf_clear(&l->next);
        buf_clear(&l->next_id);
        buf_adds(&l->next, page.next);
        buf_adds(&l->next_id, page.next_id);
        *ret_more = page.more;
        return err_first(buf_err(&l->next), buf_err(&l->next_id));
}

static struct err *list_all(struct listing *l)
{
        TRY(range_new(STR(""), &l->open));
        for (bool more = true; more;)
                TRY(import_stopped(l->bucket->import) ? err_static(ERR_CANCELLED) : list_page(l, &more));
        TRY(submit(l, &l->stray));
        l->open->last = STR_NONE;
        return submit(l, &l->open);
}

struct err *import_objects(struct import_bucket *b)
{
        struct import *m = b->import;
        struct listing l = { .bucket = b };
        TRY(cli__work_start(&b->work, m->cli, m->args, m->jobs, work, b));
        struct err *e = list_all(&l);
        report_classes(&l);
        range_free(l.open);
        range_free(l.stray);
        buf_fini(&l.next);
        buf_fini(&l.next_id);
        (void)cli__work_finish(&b->work); /* the workers report by themselves */
        if (e == NULL && !import_stopped(m))
                e = import_deletes_run(b);
        buf_fini(&b->deletes);
        return e;
}
