/* cluster/raft/patience.c: see patience.h. */
#include "cluster/raft/patience.h"

#include "base/macros.h"

#define STORES_AWAITED 6 /* four, and a margin */
#define MEASURED_MAX_MS INT64_C(30000)
#define QUICK_ELECTIONS 2u /* one split vote is no sign of a slow disk */
#define DOUBLINGS_MAX 4u

void raft_patience_stored(struct raft_patience *p, int64_t took_ms)
{
        p->store_ms = MAX(p->store_ms, took_ms);
        p->stores++;
        p->leader_ms = 0;
}

/* Only failed elections show that the other voters' disks are slow. */
static int64_t timeout_of(const struct raft_patience *p, unsigned base_ms)
{
        unsigned failed = MAX(p->stores / 2, QUICK_ELECTIONS) - QUICK_ELECTIONS;
        int64_t doubled = (int64_t)base_ms << MIN(failed, DOUBLINGS_MAX);
        int64_t measured = MIN(STORES_AWAITED * p->store_ms, MEASURED_MAX_MS);
        return MAX(doubled, measured);
}

unsigned raft_patience_ms(struct raft_patience *p, unsigned base_ms, bool has_leader,
                          int64_t now_ms)
{
        if (!has_leader)
                p->leader_ms = 0;
        else if (p->leader_ms == 0)
                p->leader_ms = now_ms;
        else if (now_ms - p->leader_ms >= timeout_of(p, base_ms))
                *p = (struct raft_patience){ .stores = 0 };
        return (unsigned)timeout_of(p, base_ms);
}
