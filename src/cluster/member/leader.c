/* cluster/member/leader.c: what the leader does of itself: takes over, declares members down and back, opens epochs, chooses
 * voters, rotates keys, raises the ceiling of time, ends the time of tombstones.
 *
 * One thread on each process that can lead; it sleeps until its engine leads. Every step is one change, decided against
 * the state of the moment and ordered under this leadership: who does not lead any more orders nothing. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/handover.h"
#include "cluster/member/crash.h"
#include "cluster/member/date.h"
#include "cluster/member/member.h"
#include "cluster/member/membership.h"
#include "cluster/rules/voters.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/migration.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "os/clock.h"
#include "os/date.h"

#include <stdio.h>

#define TICK_NS (NS_PER_SEC / 10)
#define SLOW_NS NS_PER_SEC
/* Time may jump by so much with a new leader: less than what signed redirects live. */
#define CEILING_AHEAD_NS (20 * NS_PER_SEC)
#define PURGE_AFTER_NS (30 * NS_PER_SEC)
#define VOTER_WAIT_NS (8 * NS_PER_SEC)
#define LEAVE_WAIT_NS (3 * NS_PER_SEC)

void cluster__duty_kick(struct many *m)
{
        LOCK_SCOPE(&m->lease);
        m->duty_kicked = m->voters_kicked = true;
        cond_signal(&m->duty_now);
        cond_signal(&m->voters_now);
}

/* ---- taking over ---- */

static int64_t ceiling_of(const struct state *s)
{
        const struct doc_ref *d = cluster__docs_get(&s->docs, STR("time"));
        AUTO_JSON json_t *j = NULL;
        int64_t ns = 0;
        if (!d || !d->body.n)
                return 0;
        err_free(json_parse(d->body, DOC_BODY_MAX, &j));
        return str_i64(json_str(json_object_get(j, "ceiling")), &ns) ? ns : 0;
}

static struct err *set_ceiling(struct state *s, int64_t ns)
{
        char text[64];
        snprintf(text, sizeof(text), "{\"ceiling\":\"%lld\"}", (long long)ns);
        return cluster__docs_put(&s->docs, STR("time"), str_of(text), 0);
}

/* Caches of clouds do not count as buckets with one copy. */
static enum lease_buckets replicated_buckets(const struct state *s)
{
        if (s->buckets.replicated == 0 || s->epochs.current.n < 2)
                return REPLICATED_NONE;
        return s->buckets.single_copy == 0 ? REPLICATED_ALL : REPLICATED_SOME;
}

/* Who gave leases before this leader, and who can say something of it. */
struct before {
        char member[NODE_ID_MAX + 1];
        uint64_t term, own_term, voters[RAFT_VOTERS_MAX];
        unsigned voters_count;
        struct mark own;
};

/* What voters say of leases given before holds only if they were the voters then too: notes when that was otherwise. */
static void look_for_doubts(struct many *m)
{
        struct raft_voter now_voting[RAFT_VOTERS_MAX];
        unsigned n = engine_voters(m->engine, now_voting);
        int64_t now = clock_mono_ns();
        bool doubt = now - m->looked_ns > 2 * LEASE_ELECTION_NS || n != m->seen_count;
        for (unsigned i = 0; i < n && !doubt; i++)
                doubt = m->seen[i].id != now_voting[i].id || m->seen[i].voting != now_voting[i].voting;
        memcpy(m->seen, now_voting, n * sizeof(*now_voting));
        m->seen_count = n;
        m->looked_ns = now;
        if (doubt)
                m->unsure_ns = now;
}

/* With the lock of the leases. */
static void succeed(struct many *m, const struct before *b)
{
        struct leases *l = &m->leases;
        int64_t now = clock_mono_ns();
        cluster__leases_lead(l, now, m->founder);
        cluster__leases_succeed(l, now, b->own_term, b->member, b->term, m->unsure_ns);
        cluster__marks_voters(&l->marks, b->voters, b->voters_count);
        cluster__marks_heard(&l->marks, m->c->id.voter_id, &b->own, now);
        m->founder = false;
}

/* The state as the book of leases must see it; opens what can be opened. */
static struct err *tell_leases(struct many *m, const struct before *lead)
{
        struct cluster *c = m->c;
        struct epochs epochs;
        struct lease_member *list = NULL;
        mutex_lock(&c->publish);
        const struct state *s = &c->state;
        struct err *e = cluster__epochs_clone(&s->epochs, &epochs);
        unsigned n = s->member_count;
        bool spares = s->buckets.replicated > 0;
        enum lease_buckets replicated = replicated_buckets(s);
        char(*ids)[2][NODE_ID_MAX + 1] = calloc((size_t)n + 1, sizeof(*ids));
        if (!e && !(ids && (list = calloc((size_t)n + 1, sizeof(*list))))) {
                cluster__epochs_fini(&epochs);
                e = err_static(ERR_NO_MEMORY);
        }
        for (unsigned i = 0; !e && i < n; i++) {
                const struct member *x = &s->members[i];
                str_copy(ids[i][0], sizeof(ids[i][0]), str_of(x->m.id));
                str_copy(ids[i][1], sizeof(ids[i][1]), str_of(x->m.target));
                list[i] = (struct lease_member){ ids[i][0], ids[i][1], x->m.up, x->since, member_is_stopping(&x->m) };
        }
        mutex_unlock(&c->publish);
        uint64_t before = 0, open = 0;
        if (!e) {
                LOCK_SCOPE(&m->lease);
                m->leases.spares = spares;
                m->leases.replicated = replicated;
                e = cluster__leases_state(&m->leases, list, n, clock_mono_ns());
                if (!e && lead)
                        succeed(m, lead);
                before = m->leases.open;
                open = e ? before : cluster__leases_open(&m->leases, clock_mono_ns(), &epochs);
                cluster__epochs_fini(&epochs);
        }
        free(list);
        free(ids);
        if (open != before) {
                cluster__gate_open(&c->gate, open);
                cluster__news(c);
                cluster__beat_kick(m);
        }
        return e;
}

/* A node that has handed over its keys and restarted before it was marked as down is up, but not in the placement. */
static bool is_left_out(const struct state *s, const struct cluster_member *m)
{
        return m->up && m->target[0] != '\0' &&
               (m->target_flags & (NODE_MAINTENANCE | NODE_DECOMMISSION)) == 0 &&
               !cluster__epochs_owns(&s->epochs, m->target);
}

/* Takes over what a member says of itself. With another label slices have other places (docs/design/erasure-coding.md): the next epoch
 * must begin, and its rebalance brings them there. Returns whether an epoch must begin. */
static bool describe(const struct state *s, struct member *x, const struct member *self)
{
        bool moved = strcmp(x->m.label, self->m.label) != 0;
        bool returns = x->m.incarnation != self->m.incarnation && is_left_out(s, &x->m);
        if (x->m.up && self->m.incarnation > x->m.incarnation)
                x->m.down_ns = 0;
        x->m.incarnation = self->m.incarnation;
        x->voter_id = self->voter_id; /* another one: its log was lost */
        x->m.port = self->m.port;
        x->m.voter = self->m.voter;
        x->feature_level = self->feature_level;
        memcpy(x->m.host, self->m.host, sizeof(x->m.host));
        memcpy(x->addr, self->addr, sizeof(x->addr));
        memcpy(x->more_urls, self->more_urls, sizeof(x->more_urls));
        if (moved)
                memcpy(x->m.label, self->m.label, sizeof(x->m.label));
        return moved || returns;
}

static struct err *take_over(struct many *m)
{
        struct cluster *c = m->c;
        struct engine_status st;
        engine_status(m->engine, &st);
        TRY(cluster__wait_index(c, cluster__fed_index(m), clock_mono_ns() + 5 * NS_PER_SEC));
        cluster__date_ensure();
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin_duty(c, &ch));
        struct state *s = &ch.next;
        struct member *me = cluster__state_member(s, str_of(c->id.member));
        if (!me)
                return err_new(ERR_FOREIGN, "this node is no longer a member of the cluster");
        if (cluster__needs_migration(c)) {
                TRY(cluster__migration_listen(m, s->member_count));
                TRY(cluster__migrate(c, s));
        }
        cluster__pepper_ensure(&c->peppers);
        cluster__clock_lead(m, ceiling_of(s));
        TRY(set_ceiling(s, cluster__clock_now(m) + CEILING_AHEAD_NS));
        struct member self;
        cluster__many_self(m, &self);
        log_err(LOG_WARN, LOG_FOLDER, cluster__crash_record(s, s->epochs.current.epoch, me, &self), "record the crash of this node");
        if (describe(s, me, &self))
                TRY(cluster__state_place(s, true));
        struct before before = { .term = s->term, .own_term = st.role.term };
        str_copy(before.member, sizeof(before.member), str_of(s->primary));
        bool other = strcmp(s->primary, me->m.id) != 0;
        str_copy(s->primary, sizeof(s->primary), str_of(me->m.id));
        s->term = st.role.term;
        if (!me->m.up) {
                me->m.up = true;
                me->m.handed_over = false;
                me->m.down_ns = 0;
                TRY(cluster__state_place(s, true));
                me->since = s->epochs.current.epoch;
        }
        bool key;
        TRY(cluster__keys_rotate(m, s, &key)); /* redirects need one from the beginning */
        /* The others' branch is lost: who has seen more of it must take this one as a whole. */
        mutex_lock(&c->publish);
        bool recovered = m->recoveries > c->local.recoveries;
        mutex_unlock(&c->publish);
        if (recovered)
                s->generation++;
        if (other || !config_str_at(s->config->c, CONFIG_O_PROXY_PRIMARY_URL)[0]) {
                s->config_version++;
                TRY(cluster__state_config_stamp(s, date_now_ns()));
        }
        TRY(cluster__change_commit(&ch));
        if (recovered) {
                LOCK_SCOPE(&c->publish);
                struct local l = c->local;
                l.recoveries = m->recoveries;
                TRY(cluster__local_write(&c->places, c->id.uuid, &l, &c->state));
                c->local = l;
        }
        cluster__clock_ceiling(m, ceiling_of(s));
        look_for_doubts(m);
        before.voters_count = cluster__many_voting(m, before.voters);
        before.own = cluster__mark_said(m);
        TRY(tell_leases(m, &before));
        atomic_store(&m->refounding, false);
        atomic_store(&m->deciding, true);
        log_info("this node is the primary (Raft term %llu)", (unsigned long long)st.role.term);
        cluster__beat_kick(m);
        cluster__duty_kick(m); /* also whoever looks after voters */
        return NULL;
}

static void step_down(struct many *m)
{
        atomic_store(&m->deciding, false);
        mutex_lock(&m->lease);
        cluster__leases_follow(&m->leases);
        m->batches = (struct batches){ .epoch = 0 };
        m->news_count = 0;
        mutex_unlock(&m->lease);
        log_info("this node is no longer the primary");
}

/* ---- members ---- */

static struct err *note_clean(struct many *m, const struct agenda *a)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        cluster__members_clean(&ch.next, &a->clean, a->epoch);
        return cluster__change_commit(&ch);
}

/* Call it before x is marked as down. An epoch that opened while x was up and left out has its confirmation, and every
 * node observes the timestamps of the confirmations before it acts in that epoch. */
static bool has_handed_over(struct many *m, const struct state *s, const struct member *x)
{
        return member_is_stopping(&x->m) && !cluster__epochs_owns(&s->epochs, x->m.target) &&
               cluster_open_epoch(m->c) >= s->epochs.current.epoch;
}

static struct err *declare_down(struct many *m, const struct batch *b)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        for (unsigned i = 0; i < b->n; i++) {
                struct member *x = cluster__state_member(&ch.next, str_of(b->ids[i]));
                if (x != NULL && x->m.up)
                        x->m.handed_over = has_handed_over(m, &ch.next, x);
        }
        TRY(cluster__members_down(&ch.next, b, cluster__clock_now(m)));
        for (unsigned i = 0; i < b->n; i++)
                log_warn("node %s is down: it has stopped or sends no heartbeats", b->ids[i]);
        return cluster__change_commit(&ch);
}

static struct err *bring_back(struct many *m, const struct batch *b, bool forced)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        TRY(cluster__members_back(&ch.next, b, forced));
        TRY(cluster__change_commit(&ch));
        for (unsigned i = 0; i < b->n; i++)
                log_info("node %s is up", b->ids[i]);
        return NULL;
}

/* Takes a member's description out of the queue, skipping those that the state has already. */
static bool next_news(struct many *m, struct member *ret)
{
        LOCK_SCOPE(&m->c->publish);
        LOCK_SCOPE(&m->lease);
        while (m->news_count > 0) {
                *ret = m->news[--m->news_count];
                const struct member *have = cluster__state_member(&m->c->state, str_of(ret->m.id));
                if (have && !cluster__said_before(have, ret))
                        return true;
        }
        return false;
}

static struct err *write_news(struct many *m)
{
        struct member news;
        unsigned n = 0;
        bool moved = false;
        if (!next_news(m, &news))
                return NULL;
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        uint64_t began = ch.next.epochs.current.epoch;
        do {
                struct member *x = cluster__state_member(&ch.next, str_of(news.m.id));
                if (x)
                        log_err(LOG_WARN, LOG_FOLDER, cluster__crash_record(&ch.next, began, x, &news), "record the crash of node %s", x->m.id);
                moved |= x && describe(&ch.next, x, &news);
        } while (++n < NEWS_MAX && next_news(m, &news));
        if (moved)
                TRY(cluster__state_place(&ch.next, true));
        return cluster__change_commit(&ch);
}

static struct err *make_agenda(struct many *m, struct agenda *ret)
{
        LOCK_SCOPE(&m->c->publish);
        LOCK_SCOPE(&m->lease);
        return cluster__agenda(&m->batches, &m->leases, &m->c->state.epochs, clock_mono_ns(), m->c->id.member,
                               atomic_load(&m->leaving), ret);
}

static void members(struct many *m)
{
        struct agenda a = { .epoch = 0 };
        log_err(LOG_WARN, LOG_FOLDER, make_agenda(m, &a), "check the heartbeats");
        if (a.clean.n > 0)
                log_err(LOG_WARN, LOG_FOLDER, note_clean(m, &a), "record that %u targets have completed the rebalance", a.clean.n);
        if (a.down.n > 0)
                log_err(LOG_WARN, LOG_FOLDER, declare_down(m, &a.down), "node %s%s cannot be declared down", a.down.ids[0],
                        a.down.n > 1 ? " and others" : "");
        log_err(LOG_WARN, LOG_FOLDER, write_news(m), "update the descriptions of nodes");
        if (a.back.n > 0)
                log_err(LOG_WARN, LOG_FOLDER, bring_back(m, &a.back, a.back_forced), "node %s%s cannot be marked as up yet", a.back.ids[0],
                        a.back.n > 1 ? " and others" : "");
        cluster__agenda_fini(&a);
}

/* ---- the end ---- */

/* The next epoch without this target, or with it marked as down: that moves nothing more. */
static struct err *give_up_target(struct many *m, bool down)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        struct member *me = cluster__state_member(&ch.next, str_of(m->c->id.member));
        if (!me)
                return NULL;
        me->m.handed_over = down && has_handed_over(m, &ch.next, me);
        me->m.up = false;
        TRY(cluster__state_place(&ch.next, true));
        me = cluster__state_member(&ch.next, str_of(m->c->id.member));
        me->m.up = !down;
        if (down)
                me->m.down_ns = cluster__clock_now(m);
        return cluster__change_commit(&ch);
}

static struct err *leave_first(struct many *m)
{
        int64_t deadline = clock_mono_ns() + LEAVE_WAIT_NS;
        TRY(give_up_target(m, false));
        TRY(cluster_wait_open(m->c, atomic_load(&m->c->published_epoch), deadline));
        for (int64_t opened = clock_mono_ns(); clock_mono_ns() < deadline; clock_sleep_ns(NS_PER_MS)) {
                LOCK_SCOPE(&m->lease);
                if (cluster__leases_told(&m->leases, m->c->id.member, opened))
                        break;
        }
        return give_up_target(m, true);
}

void cluster__leader_leaves(struct many *m)
{
        if (!cluster__many_leads(m)) /* also after a start that failed: there is no state then */
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        bool owns = false;
        for (unsigned i = 0; i < s->placement.n; i++)
                owns |= strcmp(s->placement.ids[i], m->c->id.target) == 0;
        mutex_lock(&m->lease);
        bool spares = m->leases.spares && !cluster__leases_one_stays(&m->leases, m->c->id.member);
        mutex_unlock(&m->lease);
        const struct cluster_member *me = snapshot_member(s, str_of(s->member_id));
        bool handed_over = me != NULL && member_is_stopping(me);
        if (!handed_over && (!owns || s->placement.n < 2 || !spares))
                return;
        atomic_store(&m->leaving, true);
        log_err(LOG_WARN, LOG_FOLDER, leave_first(m), "other targets have not taken over this target's objects yet");
}

/* ---- voters ---- */

typedef char voter_address[272];

/* Lists all proxies and voters. The caller frees both arrays. Returns 0 if there is no memory. */
static unsigned candidates(struct many *m, struct voter_candidate **ret_list, voter_address **ret_addresses)
{
        struct raft_voter voters[RAFT_VOTERS_MAX];
        unsigned n = 0, voters_n = engine_voters(m->engine, voters);
        struct cluster *c = m->c;
        LOCK_SCOPE(&c->publish);
        size_t max = (size_t)c->state.member_count + RAFT_VOTERS_MAX;
        struct voter_candidate *list = *ret_list = calloc(max, sizeof(*list));
        voter_address *addresses = *ret_addresses = calloc(max, sizeof(*addresses));
        if (!list || !addresses)
                return 0;
        for (unsigned i = 0; i < c->state.member_count; i++) {
                const struct member *x = &c->state.members[i];
                if (!x->m.proxy[0] || !x->m.port)
                        continue;
                bool v6 = strchr(x->m.host, ':') != NULL;
                snprintf(addresses[n], sizeof(addresses[n]), "%s%s%s:%u", v6 ? "[" : "", x->m.host, v6 ? "]" : "",
                         x->m.port);
                struct voter_candidate *v = &list[n++];
                *v = (struct voter_candidate){
                        .id = x->voter_id,
                        .joined_ns = x->m.joined_ns,
                        .electable = x->m.voter && !(x->m.proxy_flags & (NODE_NON_ELECTABLE | NODE_MAINTENANCE |
                                                                         NODE_DECOMMISSION)),
                        .up = x->m.up,
                        .member = true,
                        .leader = x->voter_id == c->id.voter_id,
                        .heir = x->voter_id == atomic_load(&m->heir),
                };
                memcpy(v->domain, x->m.label, sizeof(v->domain));
        }
        for (unsigned k = 0; k < voters_n; k++) {
                unsigned i = 0;
                while (i < n && list[i].id != voters[k].id)
                        i++;
                if (i == n) {
                        str_copy(addresses[n], sizeof(addresses[n]), str_of(voters[k].address));
                        list[n++] = (struct voter_candidate){ .id = voters[k].id };
                }
                list[i].voting = voters[k].voting;
                list[i].listed = true;
                list[i].moved = list[i].member && strcmp(voters[k].address, addresses[i]) != 0;
        }
        return n;
}

/* One step. True: it was made, and there may be another one. */
static bool voters(struct many *m)
{
        static const char *const words[] = { "", "add", "remove", "transfer the primary role" };
        AUTO_FREE struct voter_candidate *list = NULL;
        AUTO_FREE voter_address *addresses = NULL;
        struct raft_voter listed[RAFT_VOTERS_MAX];
        if (engine_voters(m->engine, listed) == 1)
                log_err(LOG_WARN, LOG_FOLDER, cluster__note_alone(m, true), "record that this is the only voter");
        if (atomic_load(&m->log_lost)) /* a new quorum could depend on this vote */
                return false;
        /* A leaving primary has marked itself as down. Replacing its vote would block the transfer of its role. */
        if (atomic_load(&m->leaving) && atomic_load(&m->heir) == 0)
                return false;
        unsigned n = candidates(m, &list, &addresses), at = 0;
        if (n == 0)
                return false;
        uint64_t id = 0;
        enum voter_step step = cluster__voters_step(list, n, &id);
        while (at < n && list[at].id != id)
                at++;
        struct err *e = NULL;
        int64_t deadline = clock_mono_ns() + VOTER_WAIT_NS;
        if (step == VOTER_ADD)
                e = cluster__note_alone(m, false);
        if (step == VOTER_ADD && !e)
                e = engine_voter_add(m->engine, id, addresses[at], deadline);
        else if (step == VOTER_REMOVE)
                e = engine_voter_remove(m->engine, id, deadline);
        else if (step == VOTER_HAND_OVER)
                e = engine_transfer(m->engine, id, deadline);
        bool made = step != VOTER_NOTHING && !e;
        if (made)
                log_info("%s voter %s", words[step], addresses[at]);
        log_err(LOG_WARN, LOG_FOLDER, e, "%s voter %s", words[step], at < n ? addresses[at] : "");
        return made;
}

/* ---- slow duties ---- */

struct slow {
        int64_t next_ns;
        int64_t settled_since_ns; /* 0: something is not settled */
        uint64_t settled_mark;
        bool purged;
};

static struct err *keep_time_and_keys(struct many *m, struct slow *w)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        struct state *s = &ch.next;
        int64_t now = clock_mono_ns(), ceiling = ceiling_of(s), time = cluster__clock_steer(m);
        bool key = false, raise = ceiling - time < CEILING_AHEAD_NS / 2, settle = false;
        if (raise)
                TRY(set_ceiling(s, time + CEILING_AHEAD_NS));
        TRY(cluster__keys_rotate(m, s, &key));
        bool unsettled = s->epochs.earlier_count > 0;
        for (unsigned i = 0; i < s->member_count; i++)
                unsettled |= s->members[i].m.target[0] && !s->members[i].m.up;
        if (unsettled) {
                w->settled_since_ns = 0;
                w->purged = false;
        } else if (!w->settled_since_ns) {
                w->settled_mark = (uint64_t)cluster_time_ns(m->c);
                mutex_lock(&m->lease);
                w->settled_mark = MAX(m->largest_heard, w->settled_mark);
                mutex_unlock(&m->lease);
                w->settled_since_ns = now;
        } else if (!w->purged && now - w->settled_since_ns > PURGE_AFTER_NS) {
                settle = w->settled_mark > s->settled_hlc;
                if (settle)
                        s->settled_hlc = w->settled_mark;
        }
        if (raise || key || settle)
                TRY(cluster__change_commit(&ch));
        if (settle)
                w->purged = true;
        if (raise)
                cluster__clock_ceiling(m, ceiling_of(s));
        return NULL;
}

/* Changes of voters wait for the other side: on a thread of their own, so that verdicts go on. */
static void voters_main(void *arg)
{
        struct many *m = arg;
        while (!atomic_load(&m->c->ending)) {
                if (cluster__many_leads(m) && voters(m))
                        continue;
                if (cluster__many_leads(m))
                        cluster__moved_announce(m);
                LOCK_SCOPE(&m->lease);
                while (!m->voters_kicked && !atomic_load(&m->c->ending))
                        if (!cond_wait_until(&m->voters_now, &m->lease, clock_mono_ns() + SLOW_NS))
                                break;
                m->voters_kicked = false;
        }
}

/* Whether it leads by another vote than the one after which it took over: others may have led in between. */
static bool chosen_again(struct many *m)
{
        struct engine_status st;
        engine_status(m->engine, &st);
        LOCK_SCOPE(&m->lease);
        return st.role.leader && st.role.term != m->leases.marks.term;
}

/* An attempt can itself cause the next wake-up, so a lasting failure needs a pause. */
static void try_take_over(struct many *m, int64_t *warn_ns)
{
        struct err *e = take_over(m);
        if (!e)
                return;
        bool again = clock_mono_ns() < *warn_ns;
        log_err(again ? LOG_DEBUG : LOG_WARN, LOG_FOLDER, e, "take over as the primary");
        if (again)
                clock_sleep_ns(TICK_NS);
        else
                *warn_ns = clock_mono_ns() + 10 * SLOW_NS;
}

static void duty_main(void *arg)
{
        struct many *m = arg;
        struct slow slow = { .next_ns = 0 };
        struct thread *voter_thread = NULL;
        int64_t warn_ns = 0;
        log_err(LOG_ERROR, LOG_FOLDER, thread_start(&voter_thread, "cl-voters", THREAD_WORKER, voters_main, m),
                "cannot adjust the set of voters");
        while (!atomic_load(&m->c->ending)) {
                bool led = atomic_load(&m->led) && !atomic_load(&m->broken), deciding = atomic_load(&m->deciding);
                look_for_doubts(m);
                if (led && !deciding) {
                        slow = (struct slow){ .next_ns = 0 };
                        try_take_over(m, &warn_ns);
                } else if (deciding && (!led || chosen_again(m))) {
                        step_down(m);
                } else if (led) {
                        int64_t now = clock_mono_ns();
                        mutex_lock(&m->lease);
                        (void)cluster__leases_tick(&m->leases, now);
                        mutex_unlock(&m->lease);
                        members(m);
                        log_err(LOG_WARN, LOG_FOLDER, tell_leases(m, NULL), "the lease table");
                        if (now >= slow.next_ns) {
                                log_err(LOG_WARN, LOG_FOLDER, keep_time_and_keys(m, &slow), "periodic tasks of the primary");
                                log_err(LOG_WARN, LOG_FOLDER, cluster__authority_step(m), "CA rotation");
                                slow.next_ns = now + SLOW_NS;
                        }
                }
                LOCK_SCOPE(&m->lease);
                while (!m->duty_kicked && !atomic_load(&m->c->ending))
                        if (!cond_wait_until(&m->duty_now, &m->lease, clock_mono_ns() + TICK_NS))
                                break;
                m->duty_kicked = false;
        }
        thread_join(voter_thread);
}

struct err *cluster__duties_start(struct many *m)
{
        return thread_start(&m->duty, "cl-duty", THREAD_WORKER, duty_main, m);
}

void cluster__duties_stop(struct many *m)
{
        cluster__duty_kick(m);
        thread_join(m->duty);
        m->duty = NULL;
}
