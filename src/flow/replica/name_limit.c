/* flow/replica/name_limit.c: see name_limit.h.
 *
 * Measuring a name reads all of its versions, so only a sample of the writes does it: on average 96 while a name
 * grows to the limit. The chance that it grows by another third without a measurement is e^-32. */
#include "flow/replica/name_limit.h"

#include "flow/work.h"

#define SAMPLES 96u
#define ROW_BYTES 128u /* of a row in a message, without its key, checksum and custom metadata */

static uint64_t row_bytes(struct str key, const struct obj_meta *m)
{
        return ROW_BYTES + key.n + m->cksum.n + m->custom.n;
}

struct err *flow__check_name_limit(struct node *n, const struct obj_key *key,
                                   const struct obj_meta *head)
{
        uint64_t digest = obj_key_digest(key), limit = n->work->name_bytes_max, bytes = 0;
        _Atomic uint64_t *full = &flow__stripe(n->work, digest)->full_name;
        bool was_full = atomic_load(full) == digest;
        if (!was_full &&
            hash_mix(head->stamp.hlc ^ digest) % (limit / SAMPLES) >= row_bytes(key->name, head))
                return NULL;
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_rows(n, key->bid, key->name, false, &a, &state));
        for (size_t i = 0; i < state.n; i++)
                bytes += row_bytes(state.rows[i].name, &state.rows[i].meta);
        if (was_full || bytes >= limit)
                atomic_store(full, bytes >= limit ? digest : 0);
        if (bytes < limit)
                return NULL;
        return err_new(ERR_TOO_LARGE,
                       "the object's %zu versions have reached the limit of %lu MiB of metadata: "
                       "delete older versions",
                       state.n, (unsigned long)(limit >> 20));
}
