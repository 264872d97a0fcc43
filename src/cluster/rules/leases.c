/* cluster/rules/leases.c: see leases.h. */
#include "cluster/rules/leases.h"

#include <stdlib.h>
#include <string.h>

#include "os/clock.h"
#include "os/fault.h"

static int64_t lease_ns = 2 * NS_PER_SEC;

#if ORLOP_FAULTS
__attribute__((constructor)) static void lengthen_for_tests(void)
{
        uint64_t s;
        const char *text = getenv("ORLOP_TEST_LEASE");
        if (text != NULL && str_u64(str_of(text), &s) && s <= 60)
                lease_ns = MAX(lease_ns, (int64_t)s * NS_PER_SEC);
}
#endif

int64_t cluster__lease_ns(void)
{
        return lease_ns;
}

void cluster__leases_fini(struct leases *l)
{
        free(l->list);
        *l = (struct leases){ .n = 0 };
}

static int entry_cmp(const void *id, const void *entry)
{
        return strcmp(id, ((const struct lease_entry *)entry)->id);
}

static struct lease_entry *entry_of(const struct leases *l, const char *id)
{
        return l->n ? bsearch(id, l->list, l->n, sizeof(*l->list), entry_cmp) : NULL;
}

static void hold_back(struct leases *l, int64_t now_ns)
{
        l->not_before_ns = MAX(l->not_before_ns, now_ns + LEASE_GRACE_NS);
}

void cluster__leases_lead(struct leases *l, int64_t now_ns, bool first)
{
        l->leading = true;
        l->open = 0;
        l->last_tick_ns = now_ns;
        l->not_before_ns = now_ns;
        l->grace_ns = first ? now_ns : now_ns + LEASE_GRACE_NS;
        l->marks = (struct marks){ .since_ns = now_ns };
        for (unsigned i = 0; i < l->n; i++) {
                l->list[i].heard_ever = l->list[i].led = false;
                l->list[i].heard_ns = now_ns;
                l->list[i].confirmed = l->list[i].clean = 0;
        }
}

void cluster__leases_succeed(struct leases *l, int64_t now_ns, uint64_t term, const char *before, uint64_t term_before,
                             int64_t unsure_ns)
{
        cluster__marks_lead(&l->marks, term, term_before, now_ns);
        l->unsure_ns = unsure_ns;
        struct lease_entry *x = entry_of(l, before);
        if (x)
                x->led = true;
}

bool cluster__leases_calm(const struct leases *l, int64_t now_ns)
{
        int64_t last, grace = l->grace_ns;
        if (cluster__marks_last(&l->marks, &last))
                grace = MIN(grace, MAX(last + LEASE_DOWN_NS, l->unsure_ns + LEASE_GRACE_NS));
        return now_ns >= MAX(l->not_before_ns, grace);
}

void cluster__leases_follow(struct leases *l)
{
        l->leading = false;
        l->open = 0;
}

struct err *cluster__leases_state(struct leases *l, const struct lease_member *list, unsigned n, int64_t now_ns)
{
        struct lease_entry *next = calloc((size_t)n + 1, sizeof(*next));
        if (!next)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                const struct lease_entry *old = entry_of(l, list[i].id);
                struct lease_entry *x = &next[i];
                if (old)
                        *x = *old;
                if (!old || (!old->up && list[i].up))
                        x->heard_ns = now_ns;
                str_copy(x->id, sizeof(x->id), str_of(list[i].id));
                str_copy(x->target, sizeof(x->target), str_of(list[i].target));
                x->up = list[i].up;
                x->since = list[i].since;
                x->stopping = list[i].stopping;
        }
        struct leases before = *l;
        l->list = next;
        l->n = n;
        for (unsigned i = 0; i < before.n; i++) {
                const struct lease_entry *x = entry_of(l, before.list[i].id);
                if (before.list[i].up && (!x || !x->up))
                        hold_back(l, now_ns);
        }
        free(before.list);
        return NULL;
}

bool cluster__leases_tick(struct leases *l, int64_t now_ns)
{
        bool stood = now_ns - l->last_tick_ns > LEASE_ELECTION_NS;
        l->last_tick_ns = now_ns;
        if (stood)
                hold_back(l, now_ns);
        return !stood;
}

enum lease_answer cluster__leases_beat(struct leases *l, int64_t now_ns, bool fresh, const char *id,
                                       uint64_t incarnation, uint64_t confirmed)
{
        if (!l->leading || !fresh)
                return LEASE_NOT_LEADER;
        struct lease_entry *x = entry_of(l, id);
        if (!x)
                return LEASE_UNKNOWN;
        if (incarnation < x->incarnation)
                return LEASE_OLD_PROCESS;
        x->incarnation = incarnation;
        x->heard_ever = true;
        x->heard_ns = now_ns;
        x->confirmed = confirmed;
        x->gone = x->waited = x->led = false;
        if (!x->up)
                return LEASE_DOWN;
        return confirmed < x->since ? LEASE_BEHIND : LEASE_GIVEN;
}

int64_t cluster__leases_length(const struct leases *l, int64_t now_ns, uint64_t self)
{
        int64_t left = cluster__marks_newest(&l->marks, self, now_ns) + LEASE_NS - now_ns;
        return MAX(0, MIN(left, LEASE_NS));
}

void cluster__leases_follows(struct leases *l, const char *id, uint64_t authority)
{
        struct lease_entry *x = entry_of(l, id);
        if (x)
                x->authority = authority;
}

uint64_t cluster__leases_authority(const struct leases *l, const char *id)
{
        const struct lease_entry *x = entry_of(l, id);
        return x ? x->authority : 0;
}

bool cluster__leases_goodbye(struct leases *l, const char *id, uint64_t incarnation)
{
        struct lease_entry *x = entry_of(l, id);
        if (!l->leading || !x || incarnation < x->incarnation)
                return false;
        x->gone = true;
        return true;
}

void cluster__leases_clean(struct leases *l, const char *id, uint64_t epoch)
{
        struct lease_entry *x = entry_of(l, id);
        if (x)
                x->clean = MAX(x->clean, epoch);
}

bool cluster__leases_one_stays(const struct leases *l, const char *leaving)
{
        unsigned targets = 0, staying = 0;
        for (const struct lease_entry *x = l->list; x < l->list + l->n && staying < 2; x++) {
                targets += x->target[0] != '\0';
                staying += x->target[0] != '\0' && x->up && !x->gone && !x->stopping && strcmp(x->id, leaving) != 0;
        }
        return l->replicated != REPLICATED_NONE && targets >= 3 && staying < 2;
}

static bool is_silent(const struct leases *l, const struct lease_entry *x, int64_t now_ns)
{
        int64_t silence = now_ns - x->heard_ns;
        if (!x->gone)
                return x->led || silence > LEASE_DOWN_NS;
        if (x->stopping)
                return true;
        if (cluster__leases_one_stays(l, x->id))
                return silence > LEASE_BACK_NS;
        return x->waited || silence > (l->replicated == REPLICATED_ALL ? LEASE_BACK_REPLICATED_NS : l->spares ? LEASE_BACK_SPARED_NS : LEASE_BACK_NS);
}

bool cluster__leases_is_dead(const struct leases *l, const struct lease_entry *x, int64_t now_ns, const char *self)
{
        return x->up && is_silent(l, x, now_ns) && strcmp(x->id, self) != 0 && l->leading && cluster__leases_calm(l, now_ns) &&
               now_ns - l->last_tick_ns <= LEASE_ELECTION_NS;
}

const char *cluster__leases_dead(const struct leases *l, int64_t now_ns, const char *self, unsigned i)
{
        for (unsigned k = 0; k < l->n; k++)
                if (cluster__leases_is_dead(l, &l->list[k], now_ns, self) && i-- == 0)
                        return l->list[k].id;
        return NULL;
}

void cluster__leases_condemn(struct leases *l, const char *id)
{
        struct lease_entry *x = entry_of(l, id);
        if (x)
                x->up = false;
}

uint64_t cluster__leases_open(struct leases *l, int64_t now_ns, const struct epochs *e)
{
        if (!l->leading || l->open == e->current.epoch)
                return l->leading ? l->open : 0;
        if (e->earlier_count) {
                if (!cluster__leases_calm(l, now_ns))
                        return l->open;
                for (unsigned i = 0; i < l->n; i++) {
                        struct lease_entry *x = &l->list[i];
                        x->waited = x->up && x->target[0] && x->confirmed < e->current.epoch &&
                                    cluster__epochs_must_confirm(e, x->target);
                        if (x->waited)
                                return l->open;
                }
        }
        l->open = e->current.epoch;
        return l->open;
}

bool cluster__leases_told(const struct leases *l, const char *self, int64_t since_ns)
{
        for (unsigned i = 0; i < l->n; i++)
                if (l->list[i].up && !l->list[i].gone && strcmp(l->list[i].id, self) != 0 && l->list[i].heard_ns < since_ns)
                        return false;
        return true;
}

bool cluster__leases_heard(const struct leases *l, const char *id, int64_t now_ns, int64_t within_ns)
{
        const struct lease_entry *x = entry_of(l, id);
        return x && x->heard_ever && !x->gone && now_ns - x->heard_ns <= within_ns;
}
