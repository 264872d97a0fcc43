/* cluster/rules/hashes.c: see hashes.h. */
#include "cluster/rules/hashes.h"

#include "base/err.h"

static unsigned count(const uint64_t *hashes, unsigned n, uint64_t hash)
{
        unsigned same = 0;
        for (unsigned i = 0; i < n; i++)
                same += hashes[i] == hash;
        return same;
}

enum hash_verdict cluster__hashes_judge(uint64_t own, const uint64_t *hashes, unsigned known,
                                        unsigned voters)
{
        ASSERT(known <= voters);
        for (unsigned i = 0; i < known; i++)
                if (hashes[i] != own && 2 * count(hashes, known, hashes[i]) > voters)
                        return HASHES_OUTVOTED;
        return count(hashes, known, own) < known ? HASHES_DIFFER : HASHES_AGREE;
}
