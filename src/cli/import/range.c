/* cli/import/range.c: see range.h.
 *
 * A version is deleted only if it came from this source, and the source has answered a request for it with 404. A listing
 * alone is not trusted with that: it can be stale or out of order. */
#include "cli/import/range.h"

#include "base/hash.h"
#include "cli/backup/calls.h"
#include "cli/import/fetch.h"
#include "cli/import/send.h"
#include "meta/version.h"
#include "os/backoff.h"
#include "os/clock.h"

#define PAGE 1000u
#define PIECE ((size_t)256 << 10)
#define LIST_TRIES 20u

/* ---- the cluster's versions, name by name ---- */

struct cursor {
        struct import_bucket *bucket;
        const struct import_range *range;
        struct str prefix;
        json_t *next; /* the request for the next page; null: there is none */
        json_t *page;
        size_t at;
        struct arena arena; /* of `group` */
        struct buf group;   /* an array of the versions of one name; empty at the end */
};

static void cursor_fini(struct cursor *c)
{
        json_decref(c->next);
        json_decref(c->page);
        arena_fini(&c->arena);
        buf_fini(&c->group);
}

static json_t *text_of(struct str bytes)
{
        AUTO_BUF struct buf text = BUF_INIT;
        buf_add_text(&text, bytes);
        return json_string(buf_cstr(&text));
}

static struct err *cursor_load(struct cursor *c)
{
        const struct import_range *r = c->range;
        struct import *m = c->bucket->import;
        struct orlop_error error;
        json_int_t max = c->page == NULL ? (json_int_t)MIN(import_range_count(r) + 8, (size_t)PAGE) : PAGE;
        if (json_object_set_new(c->next, "prefix", text_of(c->prefix)) != 0 ||
            json_object_set_new(c->next, "stamps", json_true()) != 0 ||
            json_object_set_new(c->next, "max", json_integer(max)) != 0)
                return err_static(ERR_NO_MEMORY);
        json_decref(c->page);
        c->page = NULL;
        for (struct backoff retry = { .first_ns = NS_PER_SEC, .attempts = LIST_TRIES, .cancelled = cli__cancels_pause };;) {
                struct err *e = import_error(call_bucket(m->cli->h, "GET", &c->bucket->to, "backup-list", c->next, &c->page, &error), &error);
                if (e == NULL)
                        break;
                if (e->code != ERR_UNAVAILABLE || import_stopped(m) || !backoff_retry(&retry, &e))
                        return err_wrap(e, "list ais://%s", c->bucket->to.name);
        }
        json_decref(c->next);
        c->next = json_incref(json_object_get(c->page, "next"));
        c->at = 0;
        return NULL;
}

static struct import_version *group_of(const struct cursor *c, size_t *ret_n)
{
        *ret_n = c->group.n / sizeof(struct import_version);
        return *ret_n > 0 ? (struct import_version *)(void *)c->group.p : NULL;
}

static struct err *cursor_next(struct cursor *c)
{
        const struct import_range *r = c->range;
        buf_clear(&c->group);
        arena_reset(&c->arena);
        for (;;) {
                const json_t *record = json_array_get(json_object_get(c->page, "entries"), c->at);
                struct import_version v;
                struct str name;
                size_t n;
                if (record == NULL && c->next == NULL)
                        return NULL;
                if (record == NULL) {
                        TRY(cursor_load(c));
                        continue;
                }
                const struct import_version *group = group_of(c, &n);
                TRY(str_from_text(&c->arena, json_str(json_object_get(record, "name")), &name));
                if ((group != NULL && !str_eq(group->name, name)) || (r->last.p != NULL && str_cmp(name, r->last) > 0))
                        return NULL;
                c->at++;
                if (str_eq(name, r->after)) /* its older versions */
                        continue;
                TRY(import_record_read(record, &c->arena, &v));
                v.foreign = v.id.n > 0 && !import_is_source(c->bucket, v.source);
                buf_add(&c->group, &v, sizeof(v));
                TRY(buf_err(&c->group));
        }
}

static struct err *cursor_start(struct cursor *c, struct str prefix)
{
        c->prefix = prefix;
        arena_init(&c->arena, 8192, SIZE_MAX / 2);
        if (c->bucket->exists && (c->next = json_pack("{s:o}", "name", text_of(c->range->after))) == NULL)
                return err_static(ERR_NO_MEMORY);
        return cursor_next(c);
}

typedef void name_fn(struct import_sender *s, struct import_version *source, size_t nsource, struct import_version *have, size_t nhave);

/* Plans each name of either side, and calls fn for it. */
static struct err *each_name(struct import_sender *s, struct import_range *r, name_fn *fn)
{
        __attribute__((cleanup(cursor_fini))) struct cursor c = { .bucket = s->bucket, .range = r };
        size_t total = import_range_count(r), at = 0;
        TRY(cursor_start(&c, r->single ? r->last : s->bucket->import->prefix));
        while ((at < total || c.group.n > 0) && !import_stopped(s->bucket->import)) {
                size_t nsource = 0, nhave;
                struct import_version *have = group_of(&c, &nhave), *source = at < total ? import_range_at(r, at) : NULL;
                int order = source == NULL ? 1 : have == NULL ? -1 : str_cmp(source->name, have->name);
                while (order <= 0 && at + nsource < total && str_eq(source[nsource].name, source->name))
                        nsource++;
                if (order < 0)
                        nhave = 0;
                import_plan(source, nsource, have, nhave, clock_wall_ns());
                fn(s, source, nsource, have, nhave);
                at += nsource;
                if (order >= 0)
                        TRY(cursor_next(&c));
        }
        return NULL;
}

/* ---- versions from other sources ---- */

static void count_foreign(struct import_bucket *b, const struct import_version *have)
{
        char subject[ORLOP_BUCKET_MAX + 16];
        if (atomic_fetch_add(&b->counts[IMPORT_FOREIGN], 1) > 0)
                return;
        snprintf(subject, sizeof(subject), "ais://%s", b->to.name);
        import_report(b->import, IMPORT_NOTE, str_of(subject), STR_NONE,
                      "it also has objects from \"" STR_FMT "\", which are left alone; if that is this source at another URL, give --old-url",
                      STR_ARG(have->source));
}

/* The ranges have seen only the names with the prefix. */
static struct err *search_outside(struct import_bucket *b)
{
        const struct import_range all = { .after = STR("") };
        __attribute__((cleanup(cursor_fini))) struct cursor c = { .bucket = b, .range = &all };
        TRY(cursor_start(&c, STR("")));
        while (c.group.n > 0) {
                size_t n;
                const struct import_version *have = group_of(&c, &n);
                for (size_t i = 0; i < n; i++)
                        if (have[i].foreign && !str_starts(have[i].name, b->import->prefix)) {
                                count_foreign(b, &have[i]);
                                return NULL;
                        }
                TRY(import_stopped(b->import) ? err_static(ERR_CANCELLED) : cursor_next(&c));
        }
        return NULL;
}

struct err *import_range_is_shared(struct import_bucket *b, bool *ret)
{
        if (!b->searched && b->import->prefix.n > 0 && atomic_load(&b->counts[IMPORT_FOREIGN]) == 0)
                TRY(search_outside(b));
        b->searched = true;
        *ret = atomic_load(&b->counts[IMPORT_FOREIGN]) > 0;
        return NULL;
}

static struct err *add_to_survey(const struct import_version *v, struct str prefix, json_t *digests)
{
        AUTO_BUF struct buf key = BUF_INIT, item = BUF_INIT;
        buf_printf(&key, STR_FMT " ", STR_ARG(v->source));
        buf_add_percent(&key, prefix, false);
        buf_add_lstr(&item, v->name);
        buf_add_u64(&item, v->born);
        import_labels_pack(&v->labels, &item);
        if (buf_cstr(&key) == NULL || item.bad)
                return err_static(ERR_NO_MEMORY);
        return import_digest_add(digests, key.p, json_pack("[I]", (json_int_t)(hash_xxh64(item.p, item.n, 0) >> 1)));
}

struct err *import_range_survey(struct import_bucket *b, struct str prefix, json_t *digests, bool *ret_written)
{
        const struct import_range all = { .after = STR("") };
        __attribute__((cleanup(cursor_fini))) struct cursor c = { .bucket = b, .range = &all };
        uint64_t first_import = UINT64_MAX, last_write = 0;
        TRY(cursor_start(&c, prefix));
        while (c.group.n > 0 && (ret_written == NULL || last_write < first_import)) {
                size_t n;
                const struct import_version *have = group_of(&c, &n);
                for (size_t i = 0; i < n; i++) {
                        if (have[i].id.n == 0)
                                last_write = MAX(last_write, have[i].born);
                        if (have[i].id.n == 0 || have[i].foreign)
                                continue;
                        if (have[i].stamp != 0)
                                first_import = MIN(first_import, have[i].stamp);
                        if (digests != NULL)
                                TRY(add_to_survey(&have[i], prefix, digests));
                }
                TRY(import_stopped(b->import) ? err_static(ERR_CANCELLED) : cursor_next(&c));
        }
        if (ret_written != NULL)
                *ret_written = last_write >= first_import;
        return NULL;
}

/* ---- sending what differs ---- */

static bool same_labels(const struct import_labels *a, const struct import_labels *b)
{
        return str_eq(a->tags, b->tags) && a->hold == b->hold && import_retention_same(a->retention, b->retention, clock_wall_ns());
}

static void update(struct import_sender *s, struct import_version *v)
{
        struct import_bucket *b = s->bucket;
        struct err *e = import_fetch_labels(b, v, s->arena);
        if (e != NULL)
                import_give_up(b, v, e);
        else if (same_labels(&v->labels, &v->twin->labels))
                atomic_fetch_add(&b->counts[IMPORT_UNCHANGED], 1);
        else if (b->import->dry_run)
                atomic_fetch_add(&b->counts[IMPORT_UPDATED], 1);
        else
                import_send_labels(s, v);
}

static void bring(struct import_sender *s, struct import_version *v)
{
        struct import_bucket *b = s->bucket;
        if (v->step == IMPORT_COPY && !b->import->dry_run) {
                v->outdated = v->twin != NULL && v->has_id ? v->twin->born : 0;
                import_send_copy(s, v);
        } else if (v->step == IMPORT_COPY) {
                atomic_fetch_add(&b->counts[IMPORT_COPIED], 1);
                atomic_fetch_add(&b->counts[IMPORT_BYTES], v->size);
        } else if (v->step == IMPORT_KEEP) {
                update(s, v);
        } else if (v->twin->foreign) {
                import_give_up(b, v, err_new(ERR_EXISTS, "an object with this name was imported from \"" STR_FMT "\", and is not replaced",
                                             STR_ARG(v->twin->source)));
        } else {
                import_give_up(b, v, err_new(ERR_EXISTS, "an object with this name was written in Orlop, and is not replaced"));
        }
        if (v->step != IMPORT_COPY || v->given_up || b->import->dry_run)
                atomic_fetch_sub(&b->work.progress.bytes_total, v->size);
        if (v->given_up)
                return;
        import_fetch_report_acl(b, v);
        atomic_fetch_add(&b->work.progress.done, 1);
}

/* The source has a version that its listing did not show here. Unless the name is hidden, another range or run handles it. */
static void report_if_hidden(struct import_bucket *b, const struct import_version *have)
{
        struct str hider;
        struct err *e = import_fetch_hider(b, have->name, &hider);
        if (e == NULL && hider.n > 0)
                e = err_new(ERR_UNSUPPORTED, "the source does not list it while the object \"" STR_FMT "\" exists, so its earlier copy may be outdated",
                            STR_ARG(hider));
        if (e != NULL)
                import_report_version(b, have->name, have->id, e);
}

static void remove_extra(struct import_sender *s, const struct import_version *have)
{
        struct import_bucket *b = s->bucket;
        bool twice = have->twin != NULL, exists = false;
        /* An unversioned bucket cannot have had versions, so those came from elsewhere. */
        if (have->has_id && !b->versioned)
                return;
        struct err *e = twice ? NULL : import_fetch_exists(b, have, &exists);
        if (e != NULL)
                import_report_version(b, have->name, have->id, err_wrap(e, "the source does not list it, and does not say whether it exists"));
        if (exists)
                report_if_hidden(b, have);
        if (e != NULL || exists)
                return;
        if (!twice && !b->import->delete)
                atomic_fetch_add(&b->counts[IMPORT_TO_DELETE], 1);
        else if (!twice)
                import_delete_later(b, have);
        else if (b->import->dry_run)
                atomic_fetch_add(&b->counts[IMPORT_DELETED], 1);
        else
                import_send_delete(s, have, true);
}

static void send_name(struct import_sender *s, struct import_version *source, size_t nsource, struct import_version *have, size_t nhave)
{
        struct import *m = s->bucket->import;
        for (size_t i = nsource; i-- > 0 && !import_stopped(m);)
                bring(s, &source[i]);
        for (size_t i = 0; i < nhave && !import_stopped(m); i++)
                if (have[i].step == IMPORT_EXTRA)
                        remove_extra(s, &have[i]);
                else if (have[i].foreign)
                        count_foreign(s->bucket, &have[i]);
                else if (have[i].id.n == 0)
                        atomic_fetch_add(&s->bucket->counts[IMPORT_OWN], 1);
}

/* MinIO can rewrite a version under its ID. The old one goes only when the new one is stored. */
static void remove_outdated(struct import_sender *s, struct import_range *r)
{
        for (size_t i = 0; i < import_range_count(r) && !import_stopped(s->bucket->import); i++) {
                struct import_version old = *import_range_at(r, i);
                old.born = old.outdated;
                if (old.outdated != 0 && !old.given_up)
                        import_send_delete(s, &old, false);
        }
        import_send_flush(s);
}

/* ---- checking the result ---- */

static bool add_to_digest(void *arg, const void *p, size_t n)
{
        digest_update(arg, p, n);
        return !cli__interrupted();
}

static struct err *digest_in_cluster(struct import_bucket *b, const struct import_version *have, struct digest *d)
{
        AUTO_BUF struct buf query = BUF_INIT;
        struct orlop_error error;
        char path[ORLOP_BUCKET_MAX + 16], id[17];
        snprintf(path, sizeof(path), "/v1/versions/%s", b->to.name);
        buf_printf(&query, "provider=ais&version=%s&object=", version_id_text(have->has_id ? have->born : 0, id));
        buf_add_percent(&query, have->name, false);
        const struct orlop_call call = { .method = "GET", .path = path, .query = buf_cstr(&query) };
        TRY(buf_err(&query));
        struct err *e = import_error(orlop_call_stream(b->import->cli->h, &call, NULL, add_to_digest, d, &error), &error);
        return e != NULL ? err_recode(e, ERR_IO, "its copy cannot be read") : NULL;
}

static struct err *compare_data(struct import_sender *s, struct import_version *v)
{
        AUTO_FETCH struct import_fetch f = { .reply = NULL };
        AUTO_FREE char *piece = malloc(PIECE);
        unsigned char there[DIGEST_MAX], here[DIGEST_MAX];
        struct digest d;
        size_t n = 0;
        if (piece == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(import_fetch_open(&f, s->bucket, v, s->arena));
        f.hashes = false;
        digest_init(&d, DIGEST_SHA256);
        while (f.at < v->size) {
                TRY(import_fetch_read(&f, piece, PIECE, &n));
                digest_update(&d, piece, n);
        }
        (void)digest_final(&d, there);
        digest_init(&d, DIGEST_SHA256);
        TRY(digest_in_cluster(s->bucket, v->twin, &d));
        if (memcmp(there, here, digest_final(&d, here)) != 0)
                return err_new(ERR_CORRUPT, "its copy has other data; delete the copy with \"orlop versions rm\" and import again");
        atomic_fetch_add(&s->bucket->counts[IMPORT_COMPARED], 1);
        return NULL;
}

static struct err *check_version(struct import_sender *s, struct import_version *v, uint64_t newer)
{
        struct import *m = s->bucket->import;
        if (v->step != IMPORT_KEEP)
                return m->dry_run ? NULL : err_new(ERR_CORRUPT, "the cluster does not list it as it was sent");
        if (!m->dry_run && !same_labels(&v->labels, &v->twin->labels))
                return err_new(ERR_CORRUPT, "the cluster has other tags or locks than were sent");
        if (v->born >= newer)
                return err_new(ERR_CORRUPT, "the cluster has its versions in another order");
        return m->verify && !v->marker ? compare_data(s, v) : NULL;
}

static void check_name(struct import_sender *s, struct import_version *source, size_t nsource, struct import_version *have, size_t nhave)
{
        uint64_t newer = UINT64_MAX;
        (void)have;
        (void)nhave;
        for (size_t i = 0; i < nsource; i++) {
                struct err *e = source[i].given_up ? NULL : check_version(s, &source[i], newer);
                if (e != NULL)
                        import_give_up(s->bucket, &source[i], e);
                else if (source[i].step == IMPORT_KEEP)
                        newer = source[i].born;
        }
}

static bool needs_check(const struct import *m, const struct import_range *r)
{
        bool copied = false;
        for (size_t i = 0; i < import_range_count(r); i++)
                copied = copied || import_range_at(r, i)->step == IMPORT_COPY;
        return m->verify || (copied && !m->dry_run);
}

void import_range_run(struct import_bucket *b, struct import_range *r)
{
        __attribute__((cleanup(import_sender_fini))) struct import_sender s = { .bucket = b, .arena = &r->arena };
        struct err *e = each_name(&s, r, send_name);
        if (e == NULL && !import_stopped(b->import)) {
                import_send_flush(&s);
                remove_outdated(&s, r);
        }
        if (e == NULL && !import_stopped(b->import) && needs_check(b->import, r))
                e = each_name(&s, r, check_name);
        if (e != NULL)
                import_fail(b->import, e);
}
