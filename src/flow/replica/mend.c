/* flow/replica/mend.c: see mend.h. */
#include "flow/replica/mend.h"

#include "flow/own/claim.h"
#include "flow/own/damage.h"
#include "flow/replica/calls.h"
#include "flow/replica/install.h"
#include "flow/replica/pass.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/sync.h"

#define MEND_WAIT_NS (60 * NS_PER_SEC) /* for another thread's repair of the same row */

/* Reads the row's data again from a target that has the same revision. */
static struct err *refetch(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key,
                           struct arena *a)
{
        struct str name = object_name_of(key);
        struct survey survey;
        struct name_state state;
        TRY(flow__survey(n, s, b, &name, 1, NULL, false, a, &survey));
        TRY(flow__local_rows(n, b->bid, name, !object_is_older(key), a, &state));
        state.whole = object_is_older(key); /* for the head alone, the older versions stay as they are */
        state.flat = false;
        const struct obj_meta *head = &state.rows[0].meta;
        struct install_options o = { .unconfirmed = head->unconfirmed, .checked = head->epoch, .damaged = key,
                                     .data = { .complete = true, .may_defer = s->feature_level >= FEATURE_LEVEL_7 } };
        struct err *e = err_new(ERR_CORRUPT, "no other target has a good copy");
        for (unsigned i = 1; i < survey.targets && e != NULL && head->stamp.hlc != 0; i++) {
                if (stamp_cmp(survey.reports[i].revision.stamp, head->stamp) != 0)
                        continue;
                err_free(e);
                o.from = snapshot_member(s, str_of(survey.reports[i].target));
                /* Reading a damaged copy would start its repair, which may wait for this one. */
                e = flow__check_row(n, o.from, b->bid, key, a);
                if (e == NULL)
                        e = flow__replica_install(n, s, b, &state, &o);
                if (err_code(e) == ERR_NO_SPACE && o.data.may_defer) { /* reads now go to the intact copy */
                        flow__repair_soon(n, s, b);
                        err_free(e);
                        return NULL;
                }
        }
        return e;
}

static struct err *mend(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        struct revision unused;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        AUTO_ERR struct err *unreadable = flow__local_row(n, b->bid, object_name_of(key), &a, &head);
        if (unreadable != NULL)
                return flow__replica_sync(n, s, b, key, NULL, &unused);
        struct err *e = refetch(n, s, b, key, &a);
        if (e == NULL || b->coding.id == 0 || object_is_older(key))
                return e;
        err_free(e);
        return n->work->predecessor->restore_data(n, s, b, key, &head);
}

struct err *flow__replica_mend(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        struct flow_claim claim;
        TRY(flow__claim(n, b->bid | BID_MENDS, key, clock_mono_ns() + MEND_WAIT_NS, &claim));
        struct err *e = store_check(n->store, &(struct obj_key){ b->bid, key });
        if (flow__is_damage(e)) {
                err_free(e);
                e = mend(n, s, b, key);
        }
        flow__unclaim(n, &claim);
        return e;
}
