/* flow/object/chunks.c: see chunks.h. */
#include "flow/object/chunks.h"

#include <ctype.h>

#include "flow/layout/patch.h"
#include "flow/object/upload_records.h"
#include "flow/protocol/table.h"
#include "flow/replica/holders.h"
#include "flow/replica/ranges.h"
#include "store/chunks.h"

static struct err *discard(void *arg, const void *p, size_t n)
{
        (void)arg, (void)p, (void)n;
        return NULL;
}

/* Only a read shows whether partial slices have enough pieces of every stripe. */
static struct err *check_slices(struct node *n, const struct bucket *b,
                                const struct layout_ref *ref, const struct flow_source *all)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct slice_survey survey;
        arena_init(&a, 4096, 0);
        TRY(flow__slice_survey(n, s, b, ref, 1, SURVEY_PLACED, &a, &survey));
        if (flow__slices_distinct(s, survey.has, NULL) >= layout_data(ref->layout))
                return NULL;
        struct err *e = flow__source_each(all, discard, NULL);
        return err_code(e) == ERR_UNAVAILABLE && survey.silent == NULL
                       ? err_recode(e, ERR_CORRUPT, "slices are lost")
                       : e;
}

struct err *flow_object_check(struct node *n, const struct bucket *b, struct str name,
                              struct flow_object *o)
{
        const struct flow_source all = flow__source_of(o);
        struct err *e;
        if (o->meta.layout != 0)
                e = check_slices(n, b, &(struct layout_ref){ name, o->meta.layout }, &all);
        else
                e = o->content != NULL ? content_check_chunks(o->content)
                                       : flow__source_each(&all, discard, NULL);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (err_code(e) == ERR_CORRUPT && flow__is_replicated(s, b) && snapshot_misses_target(s))
                return err_recode(e, ERR_UNAVAILABLE, "a target that is down may have the data");
        return e;
}

struct err *flow_repack(struct node *n, const struct obj_key *key, uint64_t chunk_size, bool fast)
{
        bool changed;
        return store_repack(n->store, key, chunk_size, fast, &changed);
}

/* Does nothing unless this is the name of a part. Each append begins on another disk. */
static void describe_part(struct str name, struct chunk_policy *policy, uint64_t *ret_bid)
{
        uint64_t number;
        if (name.n != UPLOAD_PART_KEY_SIZE ||
            !upload_key_number(name, UPLOAD_KEY_BID_AT, ret_bid) ||
            !str_u64(str_skip(name, UPLOAD_KEY_SIZE + 1), &number))
                return;
        policy->part = (unsigned)number;
        policy->appended = tolower((unsigned char)name.p[UPLOAD_KEY_KIND_AT]) == UPLOAD_APPEND;
        policy->turn = policy->part - 1;
        if (policy->appended)
                policy->turn += hash_crc32c(0, name.p, UPLOAD_KEY_SIZE) >> 1;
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
                struct str name = key->name;
                uint64_t layout;
                if (!is_slice || store_slice_of(key, &name, &layout))
                        describe_part(name, &policy, &bid);
                b = policy.part > 0 ? snapshot_bucket_by_id(s, bid) : NULL;
        }
        if (b == NULL)
                return policy;
        policy.may_spread = !b->props.mirror.enabled && !b->props.chunks.single_disk;
        if (!is_slice && flow__shape_for_write(s, b, size < 0 ? INT64_MAX : (uint64_t)size,
                                               store_small_max(n->store)) != 0)
                return policy; /* the data stays here only until it has slices */
        policy.limit = b->props.chunks.chunk_size > 0 ? flow_chunk_limit(&b->props) : 0;
        if (policy.part > 0 && (b->props.chunks.objsize_limit == 0 || !policy.may_spread))
                policy.limit = 0;
        policy.chunk_size = b->props.chunks.chunk_size;
        policy.replicated =
                flow__is_replicated(s, b) && bucket_copies(&b->props) > 1 && s->placement.n > 1;
        return policy;
}

static struct err *fetch(void *node, const struct obj_key *key, const struct obj_meta *m,
                         uint64_t offset, void *p, size_t n)
{
        return key->bid & BID_LAYOUTS ? flow__slice_compute(node, key, m, offset, p, n)
                                      : flow__fetch_lost_range(node, key, m, offset, p, n);
}

void flow__chunks_connect(struct node *n)
{
        store_set_chunk_hooks(n->store, (struct chunk_hooks){ policy_of, fetch, n });
}
