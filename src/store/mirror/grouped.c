/* store/mirror/grouped.c: see grouped.h. The data is in memory only while its group is written. */
#include "store/mirror/grouped.h"

#include "os/memory_shares.h"
#include "store/disks/calls.h"
#include "store/disks/groups.h"
#include "store/disks/reads.h"
#include "store/mirror/mirror.h"

static _Atomic uint64_t memory_taken; /* by all groups of this process */

bool mirror__has_small_file(const struct record *r)
{
        return r->where == RECORD_FILE && !record_is_placeholder(r) && r->size > 0 &&
               r->size <= CONTENT_GROUPED_BYTES_MAX;
}

/* ---- files ---- */

/* The first copies of a list. */
struct batch {
        unsigned n;
        uint64_t bytes;
};

static bool shares_read(const struct file_copy *copies, unsigned i)
{
        return i > 0 && copies[i].record == copies[i - 1].record;
}

/* A batch leaves half of the unused memory to the walks of other disks, unless its first file needs more. */
static struct batch plan_batch(const struct file_copy *copies, unsigned n, uint64_t unused)
{
        struct batch b = {};
        for (; b.n < MIN(n, CONTENT_GROUP_MAX); b.n++) {
                uint64_t size = shares_read(copies, b.n) ? 0 : copies[b.n].record->size;
                if (b.bytes + size > (b.n == 0 ? unused : unused / 2))
                        break;
                b.bytes += size;
        }
        return b;
}

static struct batch take_batch(const struct file_copy *copies, unsigned n)
{
        uint64_t share = memory_share(MEMORY_FILE_GROUPS), taken = atomic_load(&memory_taken);
        struct batch b;
        do
                b = plan_batch(copies, n, share - MIN(share, taken));
        while (!atomic_compare_exchange_weak(&memory_taken, &taken, taken + b.bytes));
        return b;
}

/* Returns no data if the file cannot be read, also because it has been deleted. */
static struct str read_source(const struct file_copy *c, char *to)
{
        size_t size = (size_t)c->record->size;
        AUTO_ERR struct err *e =
                content_read_once(c->from->contents, c->record->id, size, 0, to, size);
        return e == NULL ? (struct str){ to, size } : STR_NONE;
}

static void write_batch(struct file_copy *copies, struct batch b)
{
        struct grouped_file files[CONTENT_GROUP_MAX] = {};
        AUTO_FREE char *memory = malloc(b.bytes);
        char *next = memory;
        if (memory == NULL)
                return;
        for (unsigned i = 0; i < b.n; i++) {
                struct record described = *copies[i].record;
                if (shares_read(copies, i)) {
                        files[i].data = files[i - 1].data;
                } else {
                        files[i].data = read_source(&copies[i], next);
                        next += described.size;
                }
                described.copy = copies[i].is_mirror_copy;
                record_self_encode(copies[i].key, &described, &files[i].self);
                if (files[i].data.n > 0 && !files[i].self.bad &&
                    content_takes_groups(copies[i].to->contents))
                        files[i].mp = copies[i].to;
        }
        disk_write_groups(files, b.n, false);
        for (unsigned i = 0; i < b.n; i++) {
                copies[i].is_stored = files[i].is_stored;
                copies[i].id = files[i].id;
        }
}

void mirror__copy_grouped(struct file_copy *copies, unsigned n)
{
        for (unsigned done = 0; done < n;) {
                struct batch b = take_batch(copies + done, n - done);
                if (b.n > 0)
                        write_batch(copies + done, b);
                atomic_fetch_sub(&memory_taken, b.bytes);
                done += MAX(b.n, 1u);
        }
}

/* ---- mirrored keys ---- */

static bool lacks(struct mountpath *mp, const struct grouped_key *k)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct record there;
        AUTO_ERR struct err *e = store__record_here(mp, &k->key, &text, &there);
        return e != NULL || stamp_cmp(there.stamp, k->record.stamp) < 0;
}

/* Lists and admits the files that the key's places lack. `own` has a reservation for each, because a replacement is
 * admitted by itself, as in mirror__copy(). */
static void plan_key(struct mp_set *set, struct mountpath *from, struct grouped_key *k,
                     struct reservation *own)
{
        struct mountpath *at[MIRROR_MAX];
        unsigned n = mirror__places(set, obj_key_digest(&k->key),
                                    mirror__number(set, k->key.bid).want, at);
        AUTO_ERR struct err *gone = store__record_here(from, &k->key, &k->text, &k->record);
        k->is_complete = gone == NULL;
        for (unsigned i = 0; k->is_complete && i < n; i++) {
                if (at[i] == from || !lacks(at[i], k))
                        continue;
                struct reservation *space = &k->space;
                if (space->purpose == SPACE_FOR_REPLACEMENT) {
                        space = &own[k->ncopies];
                        space->purpose = SPACE_FOR_REPLACEMENT;
                }
                AUTO_ERR struct err *refused =
                        mirror__has_small_file(&k->record)
                                ? reservation_cover(space, at[i], k->record.size)
                                : err_static(ERR_UNSUPPORTED);
                k->is_complete = refused == NULL;
                if (k->is_complete)
                        k->copies[k->ncopies++] =
                                (struct file_copy){ from, at[i], &k->key, &k->record,
                                                    .is_mirror_copy = i > 0 };
        }
}

void mirror__group_keys(struct mp_set *set, struct mountpath *from, struct grouped_key *keys,
                        unsigned n, struct arena *a)
{
        unsigned most = 0, planned = 0;
        for (unsigned i = 0; i < n; i++)
                most += mirror__number(set, keys[i].key.bid).want;
        struct file_copy *copies = arena_alloc(a, most * sizeof(*copies));
        AUTO_FREE struct reservation *own = calloc(most + 1, sizeof(*own));
        if (copies == NULL || own == NULL)
                return;
        for (struct grouped_key *k = keys; k < keys + n; k++) {
                k->copies = copies + planned;
                plan_key(set, from, k, own + planned);
                planned += k->ncopies;
        }
        mirror__copy_grouped(copies, planned);
        for (unsigned i = 0; i < most; i++)
                reservation_end(&own[i]);
        for (struct grouped_key *k = keys; k < keys + n; k++)
                for (const struct file_copy *c = k->copies; c < k->copies + k->ncopies; c++) {
                        k->is_complete &= c->is_stored;
                        if (c->is_stored)
                                reservation_spend(&k->space, c->to, k->record.size, NULL);
                }
}

/* A change of the layout keeps the timestamp. */
static bool has_same_file(const struct record *a, const struct record *b)
{
        return stamp_cmp(a->stamp, b->stamp) == 0 && a->where == b->where &&
               record_is_placeholder(a) == record_is_placeholder(b) && a->layout == b->layout &&
               a->size == b->size && str_eq(a->custom, b->custom);
}

bool mirror__take_grouped(struct grouped_key *k, const struct mountpath *to, const struct record *r,
                          struct content_id *ret_id)
{
        for (unsigned i = 0; k != NULL && i < k->ncopies; i++) {
                struct file_copy *c = &k->copies[i];
                if (c->is_stored && c->to == to && has_same_file(&k->record, r)) {
                        c->is_stored = false;
                        *ret_id = c->id;
                        return true;
                }
        }
        return false;
}

void mirror__end_grouped(struct grouped_key *k)
{
        for (unsigned i = 0; i < k->ncopies; i++)
                if (k->copies[i].is_stored) /* after an error, the next cleanup removes it */
                        err_free(disk_remove(k->copies[i].to, k->copies[i].id));
        reservation_end(&k->space);
        buf_fini(&k->text);
}
