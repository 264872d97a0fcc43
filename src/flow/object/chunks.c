/* flow/object/chunks.c: see chunks.h. */
#include "flow/object/chunks.h"

#include "flow/layout/layout.h"
#include "flow/object/direct.h"
#include "flow/protocol/table.h"
#include "flow/replica/holders.h"
#include "flow/replica/ranges.h"
#include "store/chunks.h"

struct err *flow_repack(struct node *n, const struct bucket *b, struct str name,
                        uint64_t chunk_size)
{
        bool changed;
        return store_repack(n->store, &(struct obj_key){ b->bid, name }, chunk_size, b->props.fast,
                            &changed);
}

/* The number of the part that has this name, or 0. */
static unsigned part_number(struct str name, uint64_t *ret_bid)
{
        uint64_t number;
        bool is_part = name.n == UPLOAD_PART_KEY_SIZE &&
                       upload_key_number(name, UPLOAD_KEY_BID_AT, ret_bid) &&
                       str_u64(str_skip(name, UPLOAD_KEY_SIZE + 1), &number);
        return is_part ? (unsigned)number : 0;
}

static struct chunk_policy policy_of(void *node, const struct obj_key *key, int64_t size)
{
        struct node *n = node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool is_slice = key->bid & BID_LAYOUTS;
        uint64_t bid = is_slice ? key->bid & ~(BID_SLICES | BID_LAYOUTS) : key->bid;
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        struct chunk_policy policy = { .part = 0 };
        if (b != NULL && bck_is_system(&b->bck)) { /* a part follows the bucket of its upload */
                policy.part = part_number(key->name, &bid);
                b = policy.part > 0 ? snapshot_bucket_by_id(s, bid) : NULL;
        }
        if (b == NULL)
                return policy;
        policy.may_spread = s->feature_level >= FEATURE_LEVEL_8 && !b->props.mirror.enabled &&
                            flow__protocol(s, b)->spares == NULL;
        if (!is_slice && flow__shape_for_write(s, b, size < 0 ? INT64_MAX : (uint64_t)size,
                                               store_small_max(n->store)) != 0)
                return policy; /* the data stays here only until it has slices */
        policy.limit = b->props.chunks.chunk_size > 0 ? flow_chunk_limit(&b->props) : 0;
        policy.chunk_size = b->props.chunks.chunk_size;
        policy.replicated = !is_slice && flow__is_replicated(s, b) &&
                            bucket_copies(&b->props) > 1 && s->placement.n > 1;
        return policy;
}

void flow__chunks_connect(struct node *n)
{
        store_set_chunk_hooks(n->store, (struct chunk_hooks){ policy_of, flow__fetch_range, n });
}
