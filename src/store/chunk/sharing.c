/* store/chunk/sharing.c: see sharing.h.
 *
 * A file is linked for one of two reasons: it was made from the same file of the source, or all of its bytes have just been
 * compared with the source's. Samples and checksums only choose what is compared. */
#include "store/chunk/sharing.h"
#include "store/chunk/disks.h"
#include "store/chunk/hints.h"
#include "store/disks/calls.h"
#include "store/shared.h"
#include "store/upload/upload.h"

#define FILES_CHECKED 4u /* records that share files begin with them */
#define SAMPLE_SIZE 4096u
#define COMPARE_STEP ((size_t)1 << 20)
#define TRUST_NS (60 * NS_PER_SEC)

/* All names of a file have these 96 random bits in common, and no other file has them (docs/format/content.md). */
static struct hint_key origin_key(struct content_id id)
{
        return (struct hint_key){ id.hi, id.lo >> 32 };
}

bool content_id_is_link_of(struct content_id x, struct content_id y)
{
        return x.hi == y.hi && origin_key(x).b == origin_key(y).b;
}

struct str record_files(const struct record *r, struct buf *memory)
{
        if (r->where != RECORD_FILE)
                return r->chunks;
        record_chunk_add(memory, &(struct record_chunk){ r->id, r->size });
        return buf_str(memory);
}

/* The last of several records has the only name of a file, so the others leave a hint. */
static bool file_is_shared(struct mountpath *disk, struct record_chunk file)
{
        struct hints *h = disk->store->hints;
        struct file_hint hint = { .id = file.id, .size = file.size };
        unsigned links = 0;
        err_free(disk_links(disk, file.id, &links));
        if (links > 1)
                hints_put_file(h, origin_key(file.id), HINT_NO_DISK, hint);
        return links > 1 ||
               (links == 1 && hints_get_file(h, origin_key(file.id), HINT_NO_DISK, &hint));
}

bool record_is_shared(struct mountpath *home, const struct obj_key *key, const struct record *r)
{
        AUTO_BUF struct buf memory = BUF_INIT;
        struct record_chunk file;
        unsigned checked = 0;
        if (r->size < STORE_SHARED_MIN || key->bid & BID_SLICES)
                return false;
        for (struct str rest = record_files(r, &memory);
             checked < FILES_CHECKED && record_chunk_next(&rest, &file);) {
                AUTO_MOUNTPATH struct mountpath *disk =
                        file.size > 0 ? chunk_disk_enter(home, file.id) : NULL;
                if (disk && file_is_shared(disk, file))
                        return true;
                checked += disk != NULL;
        }
        return false;
}

/* ---- one file ---- */

struct wanted {
        struct sharing *of;
        struct record_chunk file;
        uint64_t offset;
        struct hint_key by_sample;
        char sample[SAMPLE_SIZE]; /* from the middle, because files of one format begin alike */
        uint64_t sample_at;
        size_t sample_size;
        bool linked;
        bool missed; /* a similar record's file could not be opened or linked */
};

static bool has_origin(const struct wanted *w)
{
        return w->file.id.hi != 0 || w->file.id.lo != 0;
}

static struct err *take_sample(struct wanted *w)
{
        w->sample_size = (size_t)MIN(w->file.size, (uint64_t)SAMPLE_SIZE);
        w->sample_at = (w->file.size - w->sample_size) / 2;
        TRY(w->of->read(w->of->arg, w->offset + w->sample_at, w->sample, w->sample_size));
        w->by_sample = (struct hint_key){ hash_xxh3(w->sample, w->sample_size),
                                          hash_mix(w->offset ^ hash_mix(w->file.size)) |
                                                  UINT64_C(1) << 63 }; /* unlike an origin's */
        return NULL;
}

static void remember(const struct wanted *w, struct hint_key key, int64_t verified_ns)
{
        const struct joined *j = w->of->into;
        hints_put_file(w->of->home->store->hints, key, joined_disk(j, w->of->home, j->last)->index,
                       (struct file_hint){ j->last, w->file.size, verified_ns });
}

/* Sets w->linked. The file may have been removed meanwhile, or have too many names. */
static struct err *link_to(struct wanted *w, struct mountpath *disk, struct content_id id)
{
        struct sharing *sh = w->of;
        struct err *e = joined_add(sh->into, sh->home, sh->key, disk,
                                   (struct record_chunk){ id, w->file.size }, NULL);
        w->linked = e == NULL;
        return err_code(e) == ERR_UNSUPPORTED ? NULL : e;
}

/* Enters the disk with this index if it has a hint and the record may have a file there. */
static struct mountpath *enter_hinted(const struct wanted *w, struct hint_key key, unsigned index,
                                      struct file_hint *ret)
{
        struct mountpath *disk = w->of->home->store->mp[index];
        return hints_get_file(disk->store->hints, key, index, ret) && ret->size == w->file.size &&
                               joined_may_link(w->of->into, w->of->home, disk) &&
                               mountpath_enter(disk)
                       ? disk
                       : NULL;
}

static struct err *link_by_origin(struct wanted *w)
{
        const struct hint_key key = origin_key(w->file.id);
        unsigned disks = has_origin(w) ? atomic_load(&w->of->home->store->nmp) : 0;
        for (unsigned i = 0; i < disks && !w->linked; i++) {
                struct file_hint hint;
                AUTO_MOUNTPATH struct mountpath *disk = enter_hinted(w, key, i, &hint);
                if (!disk)
                        continue;
                if (w->of->distrusts || clock_mono_ns() - hint.verified_ns > TRUST_NS) {
                        AUTO_ERR struct err *damage = content_read_once(
                                disk->contents, hint.id, hint.size, 0, NULL, (size_t)hint.size);
                        if (damage)
                                continue;
                        hint.verified_ns = clock_mono_ns();
                }
                TRY(link_to(w, disk, hint.id));
                if (w->linked)
                        remember(w, key, hint.verified_ns);
        }
        return NULL;
}

enum likeness { GONE, UNREADABLE, DIFFERENT, EQUAL };

static enum likeness compare_sample(const struct wanted *w, struct content_file *f)
{
        char here[SAMPLE_SIZE];
        AUTO_ERR struct err *damage = content_file_read(f, w->sample_at, here, w->sample_size);
        if (damage)
                return UNREADABLE;
        return memcmp(here, w->sample, w->sample_size) == 0 ? EQUAL : DIFFERENT;
}

/* Only errors of the source are errors. */
static struct err *compare(const struct wanted *w, struct content_file *f, enum likeness *ret)
{
        AUTO_FREE char *here = malloc(2 * COMPARE_STEP);
        if (!here)
                return err_static(ERR_NO_MEMORY);
        char *there = here + COMPARE_STEP;
        enum likeness likeness = compare_sample(w, f);
        for (uint64_t at = 0; likeness == EQUAL && at < w->file.size; at += COMPARE_STEP) {
                size_t n = (size_t)MIN(w->file.size - at, (uint64_t)COMPARE_STEP);
                TRY(w->of->read(w->of->arg, w->offset + at, there, n));
                AUTO_ERR struct err *damage = content_file_read(f, at, here, n);
                likeness = damage ? UNREADABLE : memcmp(here, there, n) == 0 ? EQUAL : DIFFERENT;
        }
        *ret = likeness;
        return NULL;
}

static struct err *link_if_equal(struct wanted *w, struct mountpath *disk, struct content_id id,
                                 enum likeness *ret)
{
        struct joined *j = w->of->into;
        struct content_file *f;
        *ret = GONE;
        AUTO_ERR struct err *gone = content_file_open(disk->contents, id, w->file.size, &f);
        if (gone)
                return NULL;
        struct err *e = compare(w, f, ret);
        content_file_close(f);
        if (e || *ret != EQUAL)
                return e;
        bool syncs = j->syncs;
        j->syncs = true; /* the file may be of a `fast` bucket */
        e = link_to(w, disk, id);
        j->syncs = syncs;
        return e;
}

static struct err *link_by_sample(struct wanted *w)
{
        for (unsigned i = 0; i < atomic_load(&w->of->home->store->nmp) && !w->linked; i++) {
                struct file_hint hint;
                enum likeness unused;
                AUTO_MOUNTPATH struct mountpath *disk = enter_hinted(w, w->by_sample, i, &hint);
                if (disk)
                        TRY(link_if_equal(w, disk, hint.id, &unused));
        }
        return NULL;
}

static void add_similar(void *sharing, struct mountpath *home, const struct obj_key *key,
                        const struct record *r)
{
        AUTO_BUF struct buf memory = BUF_INIT;
        struct sharing *sh = sharing;
        (void)key;
        if (sh->nsimilar == SHARING_SIMILAR_MAX)
                return;
        struct similar *x = &sh->similar[sh->nsimilar++];
        *x = (struct similar){ .home = home, .files = BUF_INIT };
        buf_adds(&x->files, record_files(r, &memory));
        x->rest = x->files.bad ? STR_NONE : buf_str(&x->files);
}

static void search_similar(struct sharing *sh)
{
        if (!sh->searched)
                hints_each_similar(sh->home->store, sh->key, sh->record, add_similar, sh);
        sh->searched = true;
}

/* Finds the record's file with the same bounds. */
static bool advance(struct similar *x, const struct wanted *w, struct record_chunk *ret)
{
        while (x->offset <= w->offset && record_chunk_next(&x->rest, ret)) {
                x->offset += ret->size;
                if (ret->size == w->file.size && x->offset == w->offset + ret->size)
                        return true;
        }
        return false;
}

static struct err *link_to_similar(struct wanted *w)
{
        struct sharing *sh = w->of;
        for (struct similar *x = sh->similar; x < sh->similar + sh->nsimilar && !w->linked; x++) {
                struct record_chunk file;
                enum likeness likeness;
                AUTO_MOUNTPATH struct mountpath *disk =
                        advance(x, w, &file) ? chunk_disk_enter(x->home, file.id) : NULL;
                if (!disk || !joined_may_link(sh->into, sh->home, disk))
                        continue;
                TRY(link_if_equal(w, disk, file.id, &likeness));
                if (likeness == DIFFERENT) /* then its later files differ too */
                        x->rest = STR_NONE;
                w->missed |= likeness == GONE || (likeness == EQUAL && !w->linked);
        }
        return NULL;
}

static struct err *add_claimed(struct wanted *w)
{
        struct sharing *sh = w->of;
        TRY(link_by_origin(w)); /* the previous holder of the claim may have written it */
        if (w->linked)
                return NULL;
        TRY(link_by_sample(w));
        TRY(link_to_similar(w));
        /* A resilver or a rename may have given the file another name. */
        if (w->missed && !w->linked) {
                sharing_fini(sh);
                search_similar(sh);
                TRY(link_to_similar(w));
        }
        if (!w->linked)
                TRY(joined_add(sh->into, sh->home, sh->key, NULL, w->file,
                               &(struct chunk_source){ sh->read, sh->arg, w->offset }));
        remember(w, w->by_sample, clock_mono_ns());
        if (has_origin(w))
                remember(w, origin_key(w->file.id), clock_mono_ns());
        return NULL;
}

struct err *sharing_add(struct sharing *sh, struct record_chunk file, uint64_t offset)
{
        struct store *s = sh->home->store;
        struct wanted w = { .of = sh, .file = file, .offset = offset };
        if (file.size == 0)
                return NULL;
        TRY(link_by_origin(&w));
        if (w.linked)
                return NULL;
        TRY(take_sample(&w));
        search_similar(sh);
        struct hint_claim claim = { .key = w.by_sample };
        hints_claim(s->hints, &claim);
        struct err *e = add_claimed(&w);
        hints_unclaim(s->hints, &claim);
        return e;
}

static bool is_hinted(struct store *s, struct hint_key key)
{
        struct file_hint unused;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (hints_get_file(s->hints, key, i, &unused))
                        return true;
        return false;
}

/* `x` is a copy, so that the record's files can still be linked afterwards. */
static bool has_sample(struct similar x, const struct wanted *w)
{
        struct record_chunk file;
        struct content_file *f;
        AUTO_MOUNTPATH struct mountpath *disk =
                advance(&x, w, &file) ? chunk_disk_enter(x.home, file.id) : NULL;
        if (!disk)
                return false;
        AUTO_ERR struct err *gone = content_file_open(disk->contents, file.id, file.size, &f);
        if (gone)
                return false;
        enum likeness likeness = compare_sample(w, f);
        content_file_close(f);
        return likeness == EQUAL;
}

bool sharing_knows(struct sharing *sh, struct record_chunk file, uint64_t offset)
{
        struct store *s = sh->home->store;
        struct wanted w = { .of = sh, .file = file, .offset = offset };
        if (file.size == 0)
                return false;
        if (is_hinted(s, origin_key(file.id)))
                return true;
        if (!sh->distrusts) /* a repair would find the damaged copy */
                search_similar(sh);
        if (sh->nsimilar == 0 && !hints_have_files(s->hints))
                return false;
        AUTO_ERR struct err *e = take_sample(&w);
        bool known = !e && is_hinted(s, w.by_sample);
        for (unsigned i = 0; !e && !known && i < sh->nsimilar; i++)
                known = has_sample(sh->similar[i], &w);
        return known;
}

void sharing_fini(struct sharing *sh)
{
        for (unsigned i = 0; i < sh->nsimilar; i++)
                buf_fini(&sh->similar[i].files);
        sh->nsimilar = 0;
        sh->searched = false;
}
