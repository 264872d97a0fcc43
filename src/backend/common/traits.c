/* backend/common/traits.c: see traits.h. */
#include "backend/common/traits.h"

#include "base/hash.h"
#include "os/clock.h"

#define FORGET_NS (3600 * NS_PER_SEC)

static uint64_t key_of(const struct bucket *b, const struct cloud_condition *x,
                       enum cloud_trait trait)
{
        const char *endpoint = b->props.extra.aws_endpoint, *profile = b->props.extra.aws_profile;
        struct str etag = x->wanted.object.etag;
        /* Swift compares the ETag of a delete correctly, except that of a multipart object. */
        bool multipart = trait == CLOUD_REFUSES && x->step == CLOUD_DELETE && etag.n > 0 &&
                         memchr(etag.p, '-', etag.n) != NULL;
        const uint64_t parts[] = { b->bid,
                                   multipart,
                                   trait,
                                   x->step,
                                   x->wanted.kind,
                                   hash_xxh64(endpoint, strlen(endpoint), 0),
                                   hash_xxh64(profile, strlen(profile), 0) };
        return hash_xxh64(parts, sizeof(parts), 0);
}

static struct cloud_probe *find(struct backends *be, uint64_t key)
{
        for (size_t i = 0; i < MIN(be->probes_made, ARRAY_LEN(be->probes)); i++)
                if (be->probes[i].key == key)
                        return &be->probes[i];
        return NULL;
}

bool cloud_recall(struct backends *be, const struct bucket *b, const struct cloud_condition *x,
                  enum cloud_trait trait, bool *ret)
{
        uint64_t key = key_of(b, x, trait);
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&be->probes_lock);
        const struct cloud_probe *found = find(be, key);
        if (found == NULL || now >= found->until_ns)
                return false;
        *ret = found->has;
        return true;
}

void cloud_remember(struct backends *be, const struct bucket *b, const struct cloud_condition *x,
                    enum cloud_trait trait, bool has)
{
        struct cloud_probe entry = { key_of(b, x, trait),
                                     has ? clock_mono_ns() + FORGET_NS : INT64_MAX, has };
        LOCK_SCOPE(&be->probes_lock);
        struct cloud_probe *old = find(be, entry.key);
        *(old != NULL ? old : &be->probes[be->probes_made++ % ARRAY_LEN(be->probes)]) = entry;
}
