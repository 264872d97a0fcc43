/* flow/replica/placeholder.c: see placeholder.h. */
#include "flow/replica/placeholder.h"

#include "flow/replica/calls.h"
#include "flow/replica/install.h"

struct err *flow__placeholder_set(struct node *n, const struct snapshot *s, uint64_t bid, struct str name,
                                  struct revision revision)
{
        struct name_row row = { .key = name, .meta = { .moved = true, .unconfirmed = true, .stamp = revision.stamp,
                                                       .revision_epoch = revision.epoch } };
        return flow__replica_replace(n, s, bid, REVISION_NONE, &row, 1);
}

struct err *flow__placeholder_clear(struct node *n, const struct snapshot *s, uint64_t bid, struct str name)
{
        AUTO_ARENA struct arena a;
        struct name_row row = { .key = name };
        arena_init(&a, 512, 0);
        TRY(store_record_head(n->store, &(struct obj_key){ bid, name }, &a, &row.meta));
        if (!flow__is_placeholder(&row.meta))
                return NULL;
        row.meta.unconfirmed = false;
        return flow__replica_replace(n, s, bid, REVISION_NONE, &row, 1);
}

struct err *flow__placeholder_check_list(struct node *n, uint64_t bid, struct str name, bool doubts)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        if (b == NULL || flow__missing_beside_placeholder(s, b, snapshot_digest(b, name), doubts) == NULL)
                return NULL;
        /* The targets that are down do not matter if the name was written in a later epoch. Only its holders know that. */
        AUTO_ARENA struct arena a;
        struct survey survey;
        arena_init(&a, 4096, 0);
        TRY(flow__survey(n, s, b, &name, 1, NULL, false, &a, &survey));
        const char *missing = flow__judge(s, b, snapshot_digest(b, name), survey.reports, survey.targets, 0).missing;
        if (missing == NULL)
                return NULL;
        return err_new(ERR_UNAVAILABLE, "cannot list: target %s is unavailable, and " STR_FMT " may have no other "
                                        "complete copy", missing, STR_ARG(name));
}
