/* cluster/rules/marks.c: see marks.h. */
#include "cluster/rules/marks.h"

#include "base/macros.h"

static struct marks_voter *voter_of(struct marks *m, uint64_t id)
{
        for (unsigned i = 0; i < m->n; i++)
                if (m->voter[i].id == id)
                        return &m->voter[i];
        return NULL;
}

void cluster__marks_lead(struct marks *m, uint64_t term, uint64_t before, int64_t now_ns)
{
        *m = (struct marks){ .term = term, .before = before < term ? before : 0, .since_ns = now_ns };
}

void cluster__marks_voters(struct marks *m, const uint64_t *ids, unsigned n)
{
        struct marks next = *m;
        next.n = 0;
        for (unsigned i = 0; i < n && i < RAFT_VOTERS_MAX; i++) {
                const struct marks_voter *have = voter_of(m, ids[i]);
                next.voter[next.n++] = have ? *have : (struct marks_voter){ .id = ids[i], .late = m->chose > 0 };
        }
        if (!next.chose)
                next.chose = next.n;
        *m = next;
}

void cluster__marks_heard(struct marks *m, uint64_t voter, const struct mark *said, int64_t now_ns)
{
        struct marks_voter *x = voter_of(m, voter);
        if (!x)
                return;
        if (said->by == m->term) {
                x->mark_ns = MAX(x->mark_ns, MIN(said->at_ns, now_ns));
        } else if (m->before && said->by == m->before && said->term >= m->term) {
                x->told = true;
                x->last_ns = now_ns - MAX(said->age_ns, 0);
        }
}

int64_t cluster__marks_newest(const struct marks *m, uint64_t self, int64_t now_ns)
{
        int64_t when[RAFT_VOTERS_MAX] = { 0 }; /* of the others, latest first */
        unsigned others = 0;
        if (m->n <= 1) /* nobody else can be chosen */
                return now_ns;
        for (unsigned i = 0; i < m->n; i++) {
                const struct marks_voter *x = &m->voter[i];
                if (x->id == self)
                        continue;
                unsigned at = others++;
                for (; at > 0 && when[at - 1] < x->mark_ns; at--)
                        when[at] = when[at - 1];
                when[at] = x->mark_ns;
        }
        return MAX(when[m->n / 2 - 1], m->since_ns); /* with this one they are more than half */
}

bool cluster__marks_last(const struct marks *m, int64_t *ret_ns)
{
        unsigned told = 0;
        *ret_ns = INT64_MIN;
        for (unsigned i = 0; i < m->n; i++)
                if (m->voter[i].told && !m->voter[i].late) {
                        told++;
                        *ret_ns = MAX(*ret_ns, m->voter[i].last_ns);
                }
        return told > m->chose / 2;
}
