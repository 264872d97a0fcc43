/* store/disks/homes.c: see homes.h. set_memory.c reads and writes the row. */
#include "store/disks/homes.h"

#include "meta/placement.h"
#include "store/engine.h"

void store_note_homes(struct store *s)
{
        atomic_store(&s->notes_homes, true);
}

bool store_home_survives(struct store *s, const struct obj_key *key)
{
        struct mp_set *set = store__set_enter(s);
        const struct homes *h = &set->homes;
        bool survives =
                h->n > 0 &&
                !h->lost[placement_choose(h->digests, h->weights, h->n, obj_key_digest(key))];
        store__set_leave(set);
        return survives && !atomic_load(&s->needs_away); /* an earlier loss counts again */
}

static bool is_among(uint64_t digest, const char (*ids)[32], unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                if (hash_xxh64(ids[i], strlen(ids[i]), 0) == digest)
                        return true;
        return false;
}

bool homes__fit(const struct homes *h, const char (*active)[32], unsigned n)
{
        unsigned survivors = 0;
        for (unsigned i = 0; i < h->n; i++) {
                if (h->lost[i] == is_among(h->digests[i], active, n))
                        return false;
                survivors += !h->lost[i];
        }
        return survivors == n && n < h->n;
}

void homes__note(const struct store *s, const char (*active)[32], unsigned n, struct homes *ret)
{
        const struct mp_set *before = s->sets;
        if (!atomic_load(&s->notes_homes) || before->mixed || before->losses != 0)
                return;
        struct homes h = { .n = before->n };
        for (unsigned i = 0; i < h.n; i++) {
                h.digests[i] = before->digests[i];
                h.weights[i] = before->weights[i];
                h.lost[i] = !is_among(h.digests[i], active, n);
        }
        if (homes__fit(&h, active, n))
                *ret = h;
}

void homes__encode(const struct homes *h, struct buf *b)
{
        for (unsigned i = 0; i < h->n; i++) {
                buf_add_u64(b, h->digests[i]);
                buf_add_u32(b, h->weights[i]);
                buf_addc(b, h->lost[i] ? 1 : 0);
        }
}

void homes__decode(struct str value, struct homes *ret)
{
        struct buf_reader in = buf_reader_of(value);
        *ret = (struct homes){ .n = 0 };
        for (unsigned i = 0; in.p != in.end && !in.bad && i < STORE_MOUNTPATHS_MAX; i++, ret->n++) {
                ret->digests[i] = buf_get_u64(&in);
                ret->weights[i] = buf_get_u32(&in);
                uint8_t lost = buf_get_u8(&in);
                ret->lost[i] = lost == 1;
                in.bad |=
                        lost > 1 || ret->weights[i] == 0 || ret->weights[i] > PLACEMENT_WEIGHT_MAX;
        }
        if (in.bad || in.p != in.end)
                ret->n = 0;
}
