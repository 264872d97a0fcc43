/* cluster/rules/leases.h (inside cluster): who may act, and who counts as dead: the leader's book of beats and the member's
 * end of it. Pure: time is an argument (clock_mono of the process that calls), nothing is locked.
 *
 * The leader writes down each beat; its answer is a lease that runs from the moment at which the member sent the beat.
 * So the member's lease always ends before the leader may call it dead, whatever the network and both processes do:
 *
 *   lease 2 s  x 1.1 (a slow clock at the member)  <  down 2.5 s  x 0.9 (a fast clock at the leader)
 *
 * A new leader, and one that stood still, knows nothing of leases given before: it declares nobody down, and opens no
 * epoch that is not settled, for a time in which those have run out: the old leader can believe in itself for two
 * election time-outs more, then its last lease runs. A new leader that hears enough from the voters (marks.h) waits no
 * longer than for any other member that is silent. */
#ifndef ORLOP_CLUSTER_RULES_LEASES_H
#define ORLOP_CLUSTER_RULES_LEASES_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/rules/epochs.h"
#include "cluster/rules/marks.h"

/* The length of a lease: 2 s. Tests that inject no fault lengthen it on all of their nodes with
 * ORLOP_TEST_LEASE=SECONDS, which is read once, before main(). */
int64_t cluster__lease_ns(void);
#define LEASE_NS cluster__lease_ns()
#define LEASE_DOWN_NS (LEASE_NS / 4 * 5) /* silence after which a member is down */
/* The same of one that said goodbye: time for a restart, after which nothing need move. Less where others have what it has. */
#define LEASE_BACK_NS (3 * INT64_C(1000000000))
#define LEASE_BACK_SPARED_NS (3 * INT64_C(1000000000) / 2)
#define LEASE_BACK_REPLICATED_NS (INT64_C(1000000000) / 4)
#define LEASE_ELECTION_NS (500 * INT64_C(1000000))
/* A quarter more than lease + two elections: both clocks may be a tenth off. */
#define LEASE_GRACE_NS ((LEASE_NS + 2 * LEASE_ELECTION_NS) / 4 * 5)

/* ---- the leader's side ---- */

struct lease_entry {
        char id[NODE_ID_MAX + 1]; /* of the member */
        char target[NODE_ID_MAX + 1]; /* "": none */
        bool up;                  /* says the state */
        bool stopping;            /* says the state: it has handed over its keys */
        bool heard_ever;          /* by this leader */
        uint64_t since;           /* epoch with which it came (back): it may act under no earlier one */
        uint64_t incarnation;     /* newest heard of */
        uint64_t confirmed;
        uint64_t clean;           /* newest epoch whose rebalance it has reported as complete */
        uint64_t authority;       /* version of the document "ca" that it has followed */
        int64_t heard_ns;
        bool gone;                /* it said that it ends: it acts no more until its next beat */
        bool led;                 /* before this leader, who was chosen since it is silent; not heard since */
        bool waited;              /* and an epoch waits for it: no use to wait until its silence is long enough */
};
struct leases {
        bool leading;
        int64_t not_before_ns; /* no verdict earlier */
        int64_t grace_ns;      /* nor earlier than this, as far as the voters do not say more */
        int64_t unsure_ns;     /* what they say may be wrong for leases given before */
        struct marks marks;
        int64_t last_tick_ns;
        uint64_t open;         /* newest epoch that was opened; 0: not known to this leader */
        struct lease_entry *list; /* sorted by member id; heap */
        unsigned n;
        bool spares; /* what a target has can be had without it: the others do not wait for its restart */
        enum lease_buckets {
                REPLICATED_NONE,
                REPLICATED_SOME,
                REPLICATED_ALL, /* nothing depends on a target's restart, and writes wait until it is declared down */
        } replicated;
};
/* What one member looks like in the state. */
struct lease_member {
        const char *id, *target;
        bool up;
        uint64_t since;
        bool stopping; /* see lease_entry */
};
/* Empties it. */
void cluster__leases_fini(struct leases *l);
/* Leadership begins (again). first: no process has ever led this cluster before, so no lease can be under way; then there
 * is no time of grace. */
void cluster__leases_lead(struct leases *l, int64_t now_ns, bool first);
/* After that: the term of this leadership, and who gave leases before, in which term. unsure_ns: since then
 * the voters are the same. */
void cluster__leases_succeed(struct leases *l, int64_t now_ns, uint64_t term, const char *before, uint64_t term_before,
                             int64_t unsure_ns);
/* Whether no lease can be under way of which this leader does not know: verdicts may be given. */
bool cluster__leases_calm(const struct leases *l, int64_t now_ns);
/* Leadership ends. */
void cluster__leases_follow(struct leases *l);
/* The state as it is now; list sorted by id. Who is new, or up again, counts as heard at this moment. A member that
 * vanishes, or is down without having been condemned, may still hold a lease: it holds back openings and verdicts for the
 * time of grace. */
MUST_CHECK struct err *cluster__leases_state(struct leases *l, const struct lease_member *list, unsigned n,
                                             int64_t now_ns);
/* To be called often; notices that the process stood still. Returns false if it did. */
bool cluster__leases_tick(struct leases *l, int64_t now_ns);

enum lease_answer {
        LEASE_GIVEN,
        LEASE_NOT_LEADER,  /* not leading, or not freshly enough */
        LEASE_UNKNOWN,     /* no such member */
        LEASE_OLD_PROCESS, /* a later process of this member has been heard */
        LEASE_DOWN,        /* the state says down: it must come back first */
        LEASE_UNSURE,      /* a majority has not followed for too long */
        LEASE_BEHIND,      /* it has not confirmed the epoch with which it came back */
};
/* A beat. fresh: the engine's word at this moment. */
enum lease_answer cluster__leases_beat(struct leases *l, int64_t now_ns, bool fresh, const char *id,
                                       uint64_t incarnation, uint64_t confirmed);
/* How long a lease may run that a beat gets now, whose marks have been heard; 0: none. */
int64_t cluster__leases_length(const struct leases *l, int64_t now_ns, uint64_t self);
/* What a member says that it has followed of the document "ca", and what it said last; 0: nothing yet. */
void cluster__leases_follows(struct leases *l, const char *id, uint64_t authority);
/* See cluster__leases_follows. */
uint64_t cluster__leases_authority(const struct leases *l, const char *id);
/* A member says that it has given up its lease and ends. It is not down yet: it may be back in a moment, and nothing need
 * move for that; unless an epoch waits for it, or it takes long and others have what it has. False: a later process of it is known, or it is not a member. */
bool cluster__leases_goodbye(struct leases *l, const char *id, uint64_t incarnation);
/* A member reports that its rebalance in this epoch is complete. */
void cluster__leases_clean(struct leases *l, const char *id, uint64_t epoch);
/* Whether this entry of the list may be declared down now. `self` never is. */
bool cluster__leases_is_dead(const struct leases *l, const struct lease_entry *x, int64_t now_ns, const char *self);
/* Whether at most one of three or more targets stays if this member shuts down too. The whole cluster is probably
 * stopping. A quick failover would allow no replicated write, and would make that target the only witness of an epoch. */
bool cluster__leases_one_stays(const struct leases *l, const char *leaving);
/* The i-th such member, or null. */
const char *cluster__leases_dead(const struct leases *l, int64_t now_ns, const char *self, unsigned i);
/* Before the command that declares it down: it gets no lease any more. If the command fails, the next
 * cluster__leases_state takes it back. */
void cluster__leases_condemn(struct leases *l, const char *id);
/* Opens the current epoch when all have confirmed it who could act under an earlier one. Returns the newest open one;
 * 0: not known. */
uint64_t cluster__leases_open(struct leases *l, int64_t now_ns, const struct epochs *e);
/* Whether all others that are up have been answered since then: they know what was open. */
bool cluster__leases_told(const struct leases *l, const char *self, int64_t since_ns);
/* Whether this member has been heard within the last `within` ns, and has not said goodbye since. */
bool cluster__leases_heard(const struct leases *l, const char *id, int64_t now_ns, int64_t within_ns);

/* ---- the member's side ---- */

/* End of the lease that a beat sent at sent_ns has brought. */
static inline int64_t cluster__lease_end(int64_t sent_ns, int64_t length_ns)
{
        return sent_ns + MIN(length_ns, LEASE_NS);
}

#endif
