/* cluster/member/compare.c: the task with which a voter compares its state with that of the others.
 *
 * It asks them for their hash after one command, which it has applied a step earlier so that they have
 * it too. A voter that does not respond, or has no hash for that generation and index, counts for
 * nothing. Only if a majority of all voters agree on another hash does this voter act: it stops
 * serving, leaves Raft, and replaces its state by the primary's. Its next start replaces its log. */
#define LOG_FOLDER "cluster"

#include <stdio.h>

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/rules/hashes.h"
#include "os/clock.h"

#define STEP_NS NS_PER_SEC
#define ASK_NS NS_PER_SEC
#define FETCH_NS (10 * NS_PER_SEC)

static bool ask_hash(struct many *m, const struct cluster_member *voter, const char *target,
                     uint64_t *ret)
{
        AUTO_JSON json_t *out = NULL;
        if (voter == NULL || task_is_stopping(&m->compare))
                return false;
        const struct rpc_peer peer = cluster_peer_of(voter);
        AUTO_ERR struct err *e = rpc_call_json(m->client, &peer, "GET", target, NULL,
                                               clock_mono_ns() + ASK_NS, &out);
        return !e && str_u64(json_str(json_object_get(out, "hash")), ret);
}

static enum hash_verdict compare_at(struct many *m, uint64_t index)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        uint64_t generation, own, voters[RAFT_VOTERS_MAX], hashes[RAFT_VOTERS_MAX];
        char target[96];
        AUTO_ERR struct err *no_log = cluster__log_generation(m, &generation);
        if (no_log || !engine_hash_at(m->engine, index, &own))
                return HASHES_AGREE;
        snprintf(target, sizeof(target), "/cluster/hash?generation=%llu&index=%llu",
                 (unsigned long long)generation, (unsigned long long)index);
        unsigned n = cluster__many_voting(m, voters), known = 0;
        for (unsigned i = 0; i < n; i++) {
                if (voters[i] == m->c->id.voter_id)
                        hashes[known++] = own;
                else if (ask_hash(m, cluster__member_of_voter(m->c, s, voters[i]), target,
                                  &hashes[known]))
                        known++;
        }
        return cluster__hashes_judge(own, hashes, known, n);
}

static void compare(struct many *m)
{
        struct engine_status st;
        uint64_t index = m->compare_index;
        engine_status(m->engine, &st);
        m->compare_index = st.command_index;
        if (index == m->agreed_index)
                return;
        enum hash_verdict verdict = compare_at(m, index);
        atomic_store(&m->differs_at, verdict == HASHES_DIFFER ? index : 0);
        if (verdict == HASHES_AGREE)
                m->agreed_index = index;
        if (verdict != HASHES_OUTVOTED)
                return;
        atomic_store(&m->outvoted, true);
        atomic_store(&m->refetch, true);
        cluster__gate_revoke(&m->c->gate);
        log_error("this node's cluster metadata differs from that of most voters at entry %llu: it "
                  "serves no requests until it has fetched theirs",
                  (unsigned long long)index);
        log_err(LOG_WARN, LOG_FOLDER, cluster__disown_log(m), "mark the Raft log as wrong");
}

static bool heard_primary(struct many *m, struct rpc_peer *ret)
{
        LOCK_SCOPE(&m->watch);
        *ret = m->primary;
        return clock_mono_ns() < m->primary_until_ns;
}

static struct err *refetch(struct many *m)
{
        AUTO_JSON json_t *j = NULL;
        AUTO_FREE struct doc *docs = NULL;
        struct rpc_peer primary;
        struct watch_doc d;
        size_t n;
        if (atomic_load(&m->outvoted))
                TRY(engine_resign(m->engine, "its state differs from that of most voters",
                                  clock_mono_ns() + ASK_NS));
        if (!heard_primary(m, &primary))
                return TASK_SKIPPED;
        TRY(cluster__watch_fetch(m->client, &primary, 0, 0, clock_mono_ns() + FETCH_NS, &j));
        TRY(cluster__watch_decode(j, &d, &docs, &n));
        if (!d.whole)
                return err_new(ERR_UNAVAILABLE, "%s has sent only a part of the cluster metadata",
                               primary.id);
        uint64_t generation;
        AUTO_ERR struct err *no_log = cluster__log_generation(m, &generation);
        if (!no_log && d.generation > generation)
                cluster__outdate_log(m);
        TRY(cluster__feed_anew(m, d.generation, d.index, docs, n));
        atomic_store(&m->refetch, false);
        return NULL;
}

static struct err *step(void *arg)
{
        struct many *m = arg;
        if (m->engine)
                compare(m);
        if (atomic_load(&m->broken) && atomic_load(&m->led) && !atomic_load(&m->outvoted))
                return cluster__hand_over(m); /* it cannot do the primary's work */
        return atomic_load(&m->refetch) ? refetch(m) : NULL;
}

struct err *cluster__compare_start(struct many *m)
{
        return task_start(&m->compare, "compare-state", STEP_NS, step, m);
}
