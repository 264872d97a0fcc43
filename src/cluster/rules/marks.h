/* cluster/rules/marks.h (inside cluster): until when a leader may give leases, by the word of the voters; and since when the
 * leader before it gave none. Pure: time is an argument.
 *
 * Each answer to a beat carries a mark, the leader's clock. A voter brings the last one back with its next beat. No lease runs
 * longer than LEASE_NS from the newest mark that a majority has brought back, or from the beginning of the leadership.
 * A new leader hears from the voters how long ago the last mark of its predecessor came. Any majority has one voter in
 * it that had a part in the last lease; so all leases have run out LEASE_DOWN_NS after the last of these moments, however
 * long messages were under way, and whoever still believes that it leads. */
#ifndef ORLOP_CLUSTER_RULES_MARKS_H
#define ORLOP_CLUSTER_RULES_MARKS_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/engine.h"

/* What a voter says of the last mark that it took. It takes none of a term before the newest that it knows. */
struct mark {
        uint64_t term;  /* the newest that it knows */
        uint64_t by;    /* term of the leader that gave the mark; 0: it has none */
        int64_t at_ns;  /* the mark */
        int64_t age_ns; /* time since it came */
};

struct marks {
        uint64_t term, before; /* this leader's, and that of the last one that gave leases; 0: not known */
        int64_t since_ns;      /* it leads */
        unsigned chose, n;     /* voters at that time, and now */
        struct marks_voter {
                uint64_t id;
                bool late;       /* votes since then */
                bool told;       /* when the last mark of the leader before came */
                int64_t mark_ns; /* newest that it brought back */
                int64_t last_ns;
        } voter[RAFT_VOTERS_MAX];
};

/* Leadership begins. */
void cluster__marks_lead(struct marks *m, uint64_t term, uint64_t before, int64_t now_ns);
/* Who votes now. */
void cluster__marks_voters(struct marks *m, const uint64_t *ids, unsigned n);
/* A member's beat. Who does not vote is passed over. */
void cluster__marks_heard(struct marks *m, uint64_t voter, const struct mark *said, int64_t now_ns);
/* From here on a majority is known to have followed. */
int64_t cluster__marks_newest(const struct marks *m, uint64_t self, int64_t now_ns);
/* When the last mark of the leader before came to any of those who said so. False: they are no majority yet. */
bool cluster__marks_last(const struct marks *m, int64_t *ret_ns);

#endif
