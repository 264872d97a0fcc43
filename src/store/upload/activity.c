/* store/upload/activity.c: see activity.h. */
#include "store/upload/activity.h"

#include "store/upload/upload.h"

static _Atomic uint64_t *entry_of(struct store *s, uint64_t tag)
{
        return &s->uploads->sending[tag % ARRAY_LEN(s->uploads->sending)];
}

uint64_t store_upload_tag(struct str id)
{
        return hash_xxh3(id.p, MIN(id.n, (size_t)UPLOAD_ID)) | 1;
}

bool store_upload_has_sent(struct store *s, uint64_t tag)
{
        uint64_t expected = tag;
        return atomic_compare_exchange_strong(entry_of(s, tag), &expected, 0);
}

void store__upload_sends(struct store *s, uint64_t tag)
{
        atomic_store_explicit(entry_of(s, tag), tag, memory_order_relaxed);
}
