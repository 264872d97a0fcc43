/* meta/placement.h: highest random weight, exactly as clients compute it (wire-level fact). Pure; any thread. */
#ifndef ORLOP_META_PLACEMENT_H
#define ORLOP_META_PLACEMENT_H

#include "meta/name.h"

#define PLACEMENT_SEED UINT64_C(1103515245)
#define PLACEMENT_SPREAD_MAX 65u
#define PLACEMENT_WEIGHT_MAX (1u << 20)

/* XXH64(id, PLACEMENT_SEED): published as id_digest, of nodes and of mountpaths. */
uint64_t placement_digest(struct str id);
/* Digest of an object: XXH64 of "<provider>/@<uuid>#<ns>/<bucket>/<object>". No allocation. */
uint64_t placement_object_digest(const struct bck *bck, struct str object);
/* The same for many objects of one bucket, whose part of the text is written once. */
struct placement_bucket {
        char text[192 + OBJECT_NAME_MAX];
        size_t n;
};
/* Writes that part. */
void placement_bucket_init(struct placement_bucket *b, const struct bck *bck);
/* What placement_object_digest() gives. */
uint64_t placement_bucket_digest(struct placement_bucket *b, struct str object);
/* Index of the best candidate; n > 0. With equal or null `weights`, it has the largest hash_mix(candidate ^ digest). Otherwise
 * each wins in proportion to its weight, which is 1 to PLACEMENT_WEIGHT_MAX (docs/format/control.md). */
size_t placement_choose(const uint64_t *candidates, const uint32_t *weights, size_t n, uint64_t digest);
/* Indexes of up to `want` candidates, in order of weight, that of placement_choose() first; returns how many. domains: a number for each
 * candidate, the same for those that fail together: then the best of each domain come before the second ones, and so on, so that
 * any first k are spread as evenly as can be. Null: each fails alone. */
unsigned placement_spread(const uint64_t *candidates, const uint32_t *weights, const unsigned *domains, unsigned n, uint64_t digest, unsigned want, unsigned *ret);
/* How many of the first `want` are among those that are lost, for whatever digest: at most. */
unsigned placement_spread_lost(const unsigned *domains, const bool *lost, unsigned n, unsigned want);
/* Estimates for each candidate the share of all digests for which it is among the first `want`. Candidates that are `gone`
 * (may be null) get 0. False: out of memory. */
bool placement_shares(const unsigned *domains, const bool *gone, unsigned n, unsigned want, double *ret);

#endif
