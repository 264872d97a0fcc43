/* store/disks/set_memory.c: what every mountpath remembers of the others, so that a start with another set of directories knows
 * what may be missing or misplaced.
 *
 * Rows of RECORDS_META: "peers" the ids that were active together, "absent" the ids that were taken out and may come
 * back, "mended" those of them whose loss was made good (store_losses()), "mixed" that objects may
 * lie elsewhere than HRW says. A mountpath whose peers are not those of today has lived in another
 * set: the store is mixed until a resilver has looked at every record. Peers of old that are not
 * here today are absent: they may return with records that were replaced or deleted meanwhile. */
#include "meta/weights.h"
#include "store/commit/commit.h"
#include "store/disks/homes.h"
#include "store/disks/openings.h"
#include "store/engine.h"
#include "store/mirror/due.h"

static bool has(char (*ids)[32], unsigned n, const char *id)
{
        for (unsigned i = 0; i < n; i++)
                if (!strcmp(ids[i], id))
                        return true;
        return false;
}

static void add(char (*ids)[32], unsigned *n, const char *id)
{
        if (!has(ids, *n, id) && *n < STORE_MOUNTPATHS_MAX)
                str_copy(ids[(*n)++], 32, str_of(id));
}

static bool active(const struct mountpath *mp)
{
        int state = atomic_load(&mp->state);
        return atomic_load(&mp->open) && (state == MOUNTPATH_ACTIVE || state == MOUNTPATH_FAILED);
}

/* Reads a list of ids; absent row: *ret_found false. */
static struct err *get_ids(struct mountpath *mp, struct str row, char (*ids)[32], unsigned *n, bool *ret_found)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, row, &v);
        *ret_found = !e;
        if (err_code(e) == ERR_NOT_FOUND)
                return NULL;
        TRY(e);
        struct buf_reader r = buf_reader_of(v.data);
        while (r.p != r.end && !r.bad) {
                char id[32];
                if (!str_copy(id, sizeof id, buf_get_lstr(&r)) || r.bad)
                        return err_new(ERR_CORRUPT, "list of mountpaths on %s", mp->path);
                add(ids, n, id);
        }
        return NULL;
}

static bool lacks_one(const struct store *s)
{
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->unopened))
                        return true;
        return false;
}

static struct err *load_marks(struct mountpath *mp, struct str row, char (*ids)[32], unsigned *n)
{
        char marked[STORE_MOUNTPATHS_MAX][32], absent[STORE_MOUNTPATHS_MAX][32];
        unsigned nmarked = 0, nabsent = 0;
        bool found;
        TRY(get_ids(mp, row, marked, &nmarked, &found));
        TRY(get_ids(mp, STR("absent"), absent, &nabsent, &found));
        for (unsigned i = 0; i < nmarked; i++)
                if (has(absent, nabsent, marked[i])) /* an earlier release attaches a disk and leaves its mark */
                        add(ids, n, marked[i]);
        return NULL;
}

struct err *peers__load_outdated(struct mountpath *mp, struct peers *p)
{
        TRY(load_marks(mp, STR("unsure"), p->unsure, &p->nunsure));
        return load_marks(mp, STR("outdated"), p->outdated, &p->noutdated);
}

static struct err *load_trust(struct mountpath *mp, struct peers *p)
{
        AUTO_RECORDS_VALUE struct records_value running = { STR_NONE, NULL }, doubt = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, STR("running"), &running);
        p->running |= !e;
        if (!e || e->code == ERR_NOT_FOUND)
                e = records_get(mp->records, RECORDS_META, STR("doubt"), &doubt);
        struct buf_reader r = buf_reader_of(doubt.data);
        if (!e && !p->doubt)
                p->doubt = buf_get_u64(&r);
        return err_code(e) == ERR_NOT_FOUND ? NULL : e;
}

static struct err *load_size(struct mountpath *mp, struct peers *p)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, STR("weight"), &v);
        if (!e && v.data.n == sizeof p->sizes[0])
                memcpy(&p->sizes[mp->index], v.data.p, v.data.n);
        return err_code(e) == ERR_NOT_FOUND ? NULL : e;
}

/* A note counts only if all active disks have the same one. */
static struct err *load_homes(struct store *s, struct peers *p)
{
        AUTO_BUF struct buf first = BUF_INIT;
        for (unsigned i = 0; i < s->nmp; i++) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                if (!active(s->mp[i]))
                        continue;
                struct err *e = records_get(s->mp[i]->records, RECORDS_META, STR("homes"), &v);
                if (err_code(e) == ERR_NOT_FOUND)
                        return NULL;
                TRY(e);
                if (first.n == 0)
                        buf_adds(&first, v.data);
                if (v.data.n == 0 || !str_eq(buf_str(&first), v.data))
                        return buf_err(&first);
        }
        homes__decode(buf_str(&first), &p->homes);
        return NULL;
}

/* Any other change of the disks, and any loss of single records, ends the note. */
static bool has_homes(const struct peers *p)
{
        return p->doubt == 0 && peers__losses(p) != 0 &&
               homes__fit(&p->homes, p->active, p->nactive);
}

/* Directories on one file system divide it equally. */
static uint64_t size_for(const struct store *s, const struct peers *p, const struct mountpath *mp)
{
        unsigned sharing = 1;
        for (unsigned i = 0; i < s->nmp; i++) {
                if (s->mp[i] == mp || !active(s->mp[i]) || s->mp[i]->dev != mp->dev || !weights_alike(s->mp[i]->size, mp->size))
                        continue;
                if (p->sizes[i] != 0)
                        return p->sizes[i];
                sharing++;
        }
        for (unsigned i = 0; i < s->nmp; i++)
                if (p->sizes[i] != 0 && (mp->size == 0 || weights_alike(p->sizes[i], mp->size / sharing)))
                        return p->sizes[i];
        return MAX(mp->size / sharing, (uint64_t)1);
}

bool peers__weigh(const struct store *s, struct peers *p)
{
        bool any = false;
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]) && p->sizes[i] == 0) {
                        p->sizes[i] = size_for(s, p, s->mp[i]);
                        any = true;
                }
        return any;
}

static bool has_sizes(const struct peers *p)
{
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++)
                if (p->sizes[i] != 0)
                        return true;
        return false;
}

static void weights_of(const struct peers *p, const struct mp_set *set, uint32_t *ret)
{
        uint64_t sizes[STORE_MOUNTPATHS_MAX] = { 0 };
        for (unsigned i = 0; i < set->n; i++)
                sizes[i] = MAX(p->sizes[set->mp[i]->index], (uint64_t)1);
        weights_fit(sizes, NULL, set->n, 1, ret);
}

bool peers__places_like(const struct peers *p, const struct mp_set *set)
{
        uint32_t weights[STORE_MOUNTPATHS_MAX];
        weights_of(p, set, weights);
        return memcmp(weights, set->weights, set->n * sizeof weights[0]) == 0;
}

static struct err *load_one(struct mountpath *mp, struct peers *p, char (*known)[32], unsigned *nknown,
                            unsigned *nwith_peers)
{
        char peers[STORE_MOUNTPATHS_MAX][32], unused[STORE_MOUNTPATHS_MAX][32];
        unsigned n = 0, nunused = 0;
        bool found, mixed;
        TRY(get_ids(mp, STR("peers"), peers, &n, &found));
        *nwith_peers += found;
        bool same = n == p->nactive;
        for (unsigned i = 0; i < n; i++) {
                add(known, nknown, peers[i]);
                same = same && has(p->active, p->nactive, peers[i]);
        }
        if (found && !same)
                p->mixed = p->changed = true;
        TRY(get_ids(mp, STR("absent"), known, nknown, &found));
        TRY(get_ids(mp, STR("mended"), p->mended, &p->nmended, &found));
        /* Programs of before did not note it: what they took out long ago is no loss of today. */
        if (!found && !lacks_one(mp->store))
                TRY(get_ids(mp, STR("absent"), p->mended, &p->nmended, &found));
        TRY(get_ids(mp, STR("mixed"), unused, &nunused, &mixed));
        p->mixed |= mixed;
        TRY(get_ids(mp, STR(RESILVER_DUE_ROW), unused, &nunused, &found));
        p->resilver_due |= found;
        TRY(load_trust(mp, p));
        TRY(load_size(mp, p));
        return peers__load_outdated(mp, p);
}

/* Removes the disks that have returned from a list. */
static void keep_absent(struct peers *p, char (*ids)[32], unsigned *n)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < *n; i++)
                if (has(p->absent, p->nabsent, ids[i]))
                        memmove(ids[kept++], ids[i], sizeof ids[0]);
        *n = kept;
}

struct err *peers__load(struct store *s, struct peers *ret)
{
        char known[STORE_MOUNTPATHS_MAX][32];
        unsigned nknown = 0, nwith = 0;
        memset(ret, 0, sizeof *ret);
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]))
                        add(ret->active, &ret->nactive, s->mp[i]->id);
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]))
                        TRY(load_one(s->mp[i], ret, known, &nknown, &nwith));
        if (nwith && nwith < ret->nactive) /* a new one among old ones */
                ret->mixed = true;
        if (has_sizes(ret))
                ret->mixed |= peers__weigh(s, ret);
        else if (nwith == 0 && s->o.by_size)
                (void)peers__weigh(s, ret);
        for (unsigned i = 0; i < nknown; i++)
                if (!has(ret->active, ret->nactive, known[i]))
                        add(ret->absent, &ret->nabsent, known[i]);
        keep_absent(ret, ret->mended, &ret->nmended);
        keep_absent(ret, ret->outdated, &ret->noutdated);
        keep_absent(ret, ret->unsure, &ret->nunsure);
        return load_homes(s, ret);
}

struct err *peers__was_absent(struct store *s, const struct mountpath *mp, bool *ret)
{
        char absent[STORE_MOUNTPATHS_MAX][32];
        unsigned n = 0;
        bool found;
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]))
                        TRY(get_ids(s->mp[i], STR("absent"), absent, &n, &found));
        *ret = has(absent, n, mp->id);
        return NULL;
}

uint64_t peers__losses(const struct peers *p)
{
        uint64_t sum = p->doubt;
        for (unsigned i = 0; i < p->nabsent; i++)
                if (!has((char(*)[32])(uintptr_t)p->mended, p->nmended, p->absent[i]))
                        sum += hash_xxh64(p->absent[i], strlen(p->absent[i]), 0) | 1;
        return sum;
}

static void add_ids(struct buf *b, const char (*ids)[32], unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                buf_add_lstr(b, str_of(ids[i]));
}

struct err *peers__save(struct store *s, const struct peers *p)
{
        AUTO_BUF struct buf active_ids = BUF_INIT, absent_ids = BUF_INIT, mended_ids = BUF_INIT, outdated_ids = BUF_INIT;
        AUTO_BUF struct buf unsure_ids = BUF_INIT, homes = BUF_INIT;
        if (has_homes(p))
                homes__encode(&p->homes, &homes);
        TRY(buf_err(&homes));
        add_ids(&active_ids, p->active, p->nactive);
        add_ids(&absent_ids, p->absent, p->nabsent);
        add_ids(&mended_ids, p->mended, p->nmended);
        add_ids(&outdated_ids, p->outdated, p->noutdated);
        add_ids(&unsure_ids, p->unsure, p->nunsure);
        TRY(buf_err(&unsure_ids));
        TRY(buf_err(&outdated_ids));
        TRY(buf_err(&active_ids));
        TRY(buf_err(&absent_ids));
        TRY(buf_err(&mended_ids));
        uint64_t size = 0; /* in one batch with "mixed" */
        struct commit_row rows[] = {
                { RECORDS_META,
                  STR("weight"),
                  { (const char *)&size, sizeof size },
                  !has_sizes(p) },
                { RECORDS_META, STR("peers"), buf_str(&active_ids), false },
                { RECORDS_META, STR("absent"), buf_str(&absent_ids), p->nabsent == 0 },
                { RECORDS_META, STR("mended"), buf_str(&mended_ids), false },
                { RECORDS_META, STR("outdated"), buf_str(&outdated_ids), p->noutdated == 0 },
                { RECORDS_META, STR("unsure"), buf_str(&unsure_ids), p->nunsure == 0 },
                { RECORDS_META, STR("running"), STR(""), false },
                { RECORDS_META,
                  STR("doubt"),
                  { (const char *)&p->doubt, sizeof p->doubt },
                  p->doubt == 0 },
                { RECORDS_META, STR("homes"), buf_str(&homes), homes.n == 0 },
                { RECORDS_META, STR(RESILVER_DUE_ROW), STR(""), atomic_load(&s->resilver_due) == 0 },
                { RECORDS_META, STR("mixed"), STR(""), !p->mixed }
        };
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]) && atomic_load(&s->mp[i]->state) != MOUNTPATH_FAILED) {
                        size = p->sizes[i];
                        TRY(store__commit_rows(s->mp[i], rows, ARRAY_LEN(rows), false));
                }
        return openings__save(s, p);
}

bool peers__knows(const struct peers *p, const char *id)
{
        for (unsigned i = 0; i < p->nactive; i++)
                if (!strcmp(p->active[i], id))
                        return true;
        for (unsigned i = 0; i < p->nabsent; i++)
                if (!strcmp(p->absent[i], id))
                        return true;
        return false;
}

struct err *peers__set(struct store *s, const struct peers *p, struct mp_set **ret)
{
        struct mp_set *set = calloc(1, sizeof *set);
        if (!set)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->nmp; i++)
                if (active(s->mp[i]))
                        set->mp[set->n++] = s->mp[i];
        set->nall = set->n;
        weights_of(p, set, set->weights);
        for (unsigned i = 0; i < set->n; i++) {
                set->digests[i] = set->mp[i]->digest;
                set->mp[i]->share = weights_differ(set->weights, set->n) ? set->weights[i] / (PLACEMENT_WEIGHT_MAX / 1024) : 1;
        }
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->open) && !atomic_load(&s->mp[i]->closing) && !active(s->mp[i]))
                        set->mp[set->nall++] = s->mp[i];
        set->mixed = p->mixed || set->nall > set->n;
        set->tombstones = p->nabsent > 0;
        set->unmarked = p->noutdated < p->nabsent;
        set->losses = peers__losses(p);
        if (has_homes(p))
                set->homes = p->homes;
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->unopened)) {
                        set->unopened = s->mp[i];
                        set->nunopened++;
                }
        set->relies_on_tombstones = p->nunsure < p->nabsent && set->nunopened < p->nabsent;
        if (!set->n) {
                free(set);
                return err_new(ERR_INVALID, "no mountpath is active");
        }
        *ret = set;
        return NULL;
}

struct err *peers__publish(struct store *s, const struct peers *p)
{
        struct mp_set *set;
        struct err *e = peers__save(s, p);
        if (!e)
                e = peers__set(s, p, &set);
        if (e) {
                struct mp_set *old = s->sets;
                atomic_store(&s->set, old);
                return e;
        }
        store__set_publish(s, set);
        return NULL;
}
