/* cluster/member/beats.c: beats: how a member gets its lease, confirms epochs and learns the time; and the leader's answer.
 *
 * One thread sends a beat every half second, a voter's more often, and at once when an epoch has been confirmed. The lease
 * counts from the moment before it was sent. The thread does no disk I/O, and takes no lock that is held during
 * a sync, so a slow disk ends no lease. local_state.c does that work. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/crash.h"
#include "cluster/member/date.h"
#include "cluster/member/member.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/migration.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "cluster/unreachable.h"
#include "os/clock.h"

#include <stdio.h>
#include <stdlib.h>

#define BEAT_NS (NS_PER_SEC / 2)
#define BEAT_VOTER_NS (NS_PER_SEC / 5) /* of who may vote: others' leases run by its marks (rules/marks.h) */
#define BEAT_OPENING_NS (NS_PER_SEC / 10) /* while requests may wait for an epoch to open */
#define BEAT_WAIT_NS NS_PER_SEC
#define ONLY_BEATS "Orlop-Only-Beats" /* header: the connection carries nothing else */
#define GOODBYE_WAIT_NS (NS_PER_SEC / 2)

void cluster__beat_kick(struct many *m)
{
        LOCK_SCOPE(&m->beat);
        m->kicked = true;
        cond_signal(&m->beat_now);
}

/* ---- sending ---- */

/* The words of the wire. */
static const char *const answers[] = {
        [LEASE_GIVEN] = "given",
        [LEASE_NOT_LEADER] = "this node is not the primary",
        [LEASE_UNKNOWN] = "not a member",
        [LEASE_OLD_PROCESS] = "a newer process of this node is running",
        [LEASE_DOWN] = "the node is marked as down and is rejoining",
        [LEASE_UNSURE] = "the voters have not confirmed the primary yet",
        [LEASE_BEHIND] = "the node does not have the newest epoch",
};

static uint64_t largest_stamp(struct many *m)
{
        mutex_lock(&m->beat);
        uint64_t (*fn)(void *) = m->stamps_largest;
        void *arg = m->stamps_arg;
        mutex_unlock(&m->beat);
        return fn ? fn(arg) : 0;
}

static void observe_stamp(struct many *m, uint64_t hlc)
{
        mutex_lock(&m->beat);
        void (*fn)(void *, uint64_t) = m->stamps_observe;
        void *arg = m->stamps_arg;
        mutex_unlock(&m->beat);
        if (fn && hlc)
                fn(arg, hlc);
}

unsigned cluster__many_voting(const struct many *m, uint64_t ids[static RAFT_VOTERS_MAX])
{
        struct raft_voter voters[RAFT_VOTERS_MAX];
        unsigned n = engine_voters(m->engine, voters), voting = 0;
        for (unsigned i = 0; i < n; i++)
                if (voters[i].voting)
                        ids[voting++] = voters[i].id;
        return voting;
}

struct mark cluster__mark_said(struct many *m)
{
        LOCK_SCOPE(&m->lease);
        return (struct mark){ atomic_load(&m->term), m->mark.by, m->mark.at_ns, clock_mono_ns() - m->mark.came_ns };
}

/* Not of a leader whose term is over here: what was said to its successor stays true. Nor before the engine has told its term. */
static void mark_take(struct many *m, uint64_t by, int64_t at_ns)
{
        LOCK_SCOPE(&m->lease);
        uint64_t term = atomic_load(&m->term);
        if (!term || by < term)
                return;
        m->mark.by = by;
        m->mark.at_ns = at_ns;
        m->mark.came_ns = clock_mono_ns();
}

static void lease_got(struct many *m, int64_t sent_ns, int64_t length_ns, uint64_t open, int64_t time_ns, uint64_t observe)
{
        struct cluster *c = m->c;
        bool before = cluster_has_lease(c, clock_mono_ns());
        uint64_t was = cluster_open_epoch(c);
        if (time_ns)
                cluster__clock_follow(m, time_ns);
        observe_stamp(m, observe);
        cluster__gate_open(&c->gate, open);
        if (!atomic_load(&m->broken) && !atomic_load(&m->outvoted) && !atomic_load(&m->c->ending) && !cluster_has_unrecorded_crash(c)) {
                if (m->had_lease && !before) /* first, so that a thread that sees the lease also sees the gap */
                        atomic_store(&c->gate.regained_ns, clock_mono_ns());
                cluster__gate_lease(&c->gate, cluster__lease_end(sent_ns, length_ns));
                m->had_lease = true;
        }
        if (m->lost_since_ns)
                log_info("lease renewed after a gap of %lld ms", (long long)((clock_mono_ns() - m->lost_since_ns) / NS_PER_MS));
        m->lost_since_ns = 0;
        if (!before || open != was)
                cluster__news(c);
}

/* Whom to ask: who answered last, who is said to lead, the primary of the map, then one after another. */
static bool choose_peer(struct many *m, struct rpc_peer *ret)
{
        if (m->hint.port) {
                *ret = m->hint;
                return true;
        }
        if (m->turn++ % 2 == 0 && cluster__leader_peer(m->c, ret))
                return true;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *x = &s->members[(i + m->turn / 2) % s->member_count];
                if (x->proxy[0] && x->port && strcmp(x->id, s->member_id) != 0) {
                        *ret = cluster_peer_of(x);
                        return true;
                }
        }
        return false;
}

static json_t *beat_body(struct many *m, bool ends)
{
        struct member self;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        const struct mark mark = cluster__mark_said(m);
        cluster__many_self(m, &self);
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_u64s(&w, "confirmed", atomic_load(&m->confirmed));
        jw_u64s(&w, "incarnation", self.m.incarnation);
        jw_u64s(&w, "stamp", largest_stamp(m));
        jw_u64s(&w, "authority", atomic_load(&m->authority));
        jw_bool(&w, "ends", ends);
        char pepper[2 * PEPPER_BYTES + 1];
        jw_cstr(&w, "pepper", cluster__pepper_text(&m->c->peppers, pepper));
        jw_object(&w, "mark");
        jw_u64s(&w, "term", mark.term);
        jw_u64s(&w, "by", mark.by);
        jw_u64s(&w, "at", (uint64_t)mark.at_ns);
        jw_u64s(&w, "age", (uint64_t)mark.age_ns);
        jw_object_end(&w);
        AUTO_BUF struct buf text = BUF_INIT;
        err_free(cluster__encode_member(&self, &text));
        jw_raw(&w, "self", buf_str(&text));
        jw_object_end(&w);
        json_t *j = NULL;
        err_free(json_parse(buf_str(&b), 1 << 20, &j));
        return j;
}

/* The leader named by a peer that does not lead. */
static void take_hint(struct many *m, const json_t *extra)
{
        struct str id = json_str(json_object_get(extra, "leader"));
        memset(&m->hint, 0, sizeof(m->hint));
        if (id.n && !str_eq(id, str_of(m->c->id.member)) && cluster__leader_told(extra, &m->hint))
                str_copy(m->hint.id, sizeof(m->hint.id), id);
}

struct beat_answer {
        struct str lease;
        uint64_t open, observe, term, index;
        int64_t time, lasts, mark;
};

static struct err *post_beat(struct many *m, const struct rpc_peer *peer, bool ends, int64_t deadline, json_t **ret_extra,
                             struct buf *b)
{
        AUTO_JSON json_t *in = beat_body(m, ends);
        if (!in)
                return err_static(ERR_NO_MEMORY);
        char *text = json_dumps(in, JSON_COMPACT);
        const struct rpc_request rq = { .method = "POST", .target = STR("/cluster/beat"), .body = str_of(text),
                                        .head = STR(ONLY_BEATS ": 1\r\n"), .replay_any = true, .deadline_ns = deadline,
                                        .ret_extra = ret_extra };
        struct err *e = rpc_call_with(m->beat_client, peer, &rq, b);
        free(text);
        return e;
}

void cluster__beat_goodbye(struct many *m)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct rpc_peer peer = m->hint;
        if (!atomic_load(&m->c->seq) || cluster__needs_migration(m->c)) /* it never began */
                return;
        if (!peer.port && !cluster__leader_peer(m->c, &peer))
                return;
        log_err(LOG_DEBUG, LOG_FOLDER, post_beat(m, &peer, true, clock_mono_ns() + GOODBYE_WAIT_NS, NULL, &body),
                "shutdown notice to %s", peer.id);
}

static struct err *beat_once(struct many *m, const struct rpc_peer *peer)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct beat_answer, "lease", JSON_F_STR, lease),
                JSON_FIELD(struct beat_answer, "open", JSON_F_U64S, open),
                JSON_FIELD(struct beat_answer, "observe", JSON_F_U64S, observe),
                JSON_FIELD(struct beat_answer, "time", JSON_F_I64S, time),
                JSON_FIELD(struct beat_answer, "lasts", JSON_F_I64S, lasts),
                JSON_FIELD(struct beat_answer, "term", JSON_F_U64S, term),
                JSON_FIELD(struct beat_answer, "index", JSON_F_U64S, index),
                JSON_FIELD(struct beat_answer, "mark", JSON_F_I64S, mark),
        };
        AUTO_JSON json_t *out = NULL, *extra = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        int64_t sent = clock_mono_ns();
        struct err *e = post_beat(m, peer, false, sent + BEAT_WAIT_NS, &extra, &body);
        if (e) {
                take_hint(m, extra);
                return e;
        }
        TRY(json_parse(buf_str(&body), 1 << 20, &out));
        struct beat_answer a = { .lasts = LEASE_NS }; /* an older leader does not say */
        TRY(json_decode(out, fields, ARRAY_LEN(fields), false, "beat", &a));
        /* before the time, with which this node begins to sign */
        cluster__pepper_take(&m->c->peppers, PEPPER_CURRENT, json_str(json_object_get(out, "pepper")));
        m->hint = *peer;
        atomic_store(&m->primary_index, a.index);
        cluster__watch_primary(m, peer);
        mark_take(m, a.term, a.mark);
        cluster__date_hear(out, sent);
        if (str_eq(a.lease, STR("given"))) {
                lease_got(m, sent, a.lasts, a.open, a.time, a.observe);
                return NULL;
        }
        if (a.time)
                cluster__clock_follow(m, a.time);
        /* Others may own this member's keys already: a lease that still seems to run was counted by a clock that stood
         * still. */
        if (str_eq(a.lease, str_of(answers[LEASE_DOWN])) || str_eq(a.lease, str_of(answers[LEASE_UNKNOWN])))
                cluster__gate_revoke(&m->c->gate);
        return err_new(ERR_UNAVAILABLE, "%s refused the lease: " STR_FMT, peer->id, STR_ARG(a.lease));
}

/* ---- the leader's answer ---- */

struct answer {
        uint64_t open, observe, term;
        int64_t lasts, mark;
};

static enum lease_answer answer(struct many *m, const struct member *self, uint64_t incarnation, uint64_t confirmed,
                                uint64_t stamp, const struct mark *mark, struct answer *ret)
{
        uint64_t term = 0, voters[RAFT_VOTERS_MAX];
        bool fresh = cluster__many_leads(m) && engine_is_fresh_leader(m->engine, &term);
        unsigned n = cluster__many_voting(m, voters);
        LOCK_SCOPE(&m->lease);
        struct leases *l = &m->leases;
        int64_t now = clock_mono_ns();
        fresh = fresh && term == l->marks.term;
        if (fresh) /* the process is running, even if its duty thread waits for a slow commit */
                (void)cluster__leases_tick(l, now);
        enum lease_answer a = cluster__leases_beat(l, now, fresh, self->m.id, incarnation, confirmed);
        if (a != LEASE_NOT_LEADER && a != LEASE_OLD_PROCESS) {
                cluster__marks_voters(&l->marks, voters, n);
                if (strcmp(self->m.id, m->c->id.member) != 0)
                        cluster__marks_heard(&l->marks, self->voter_id, mark, now);
        }
        m->largest_heard = MAX(m->largest_heard, stamp);
        *ret = (struct answer){ l->open, m->largest_heard, term, 0, now };
        if (a == LEASE_GIVEN) {
                ret->lasts = cluster__leases_length(l, now, m->c->id.voter_id);
                a = ret->lasts ? a : LEASE_UNSURE;
        }
        /* It may be the last one that an epoch waits for. */
        if ((a == LEASE_GIVEN || a == LEASE_UNSURE) && confirmed > l->open) {
                m->duty_kicked = true;
                cond_signal(&m->duty_now);
        }
        return a;
}

bool cluster__said_before(const struct member *have, const struct member *self)
{
        return have->m.incarnation == self->m.incarnation && have->voter_id == self->voter_id &&
               have->m.port == self->m.port && (self->crash == 0 || self->crash == have->crash) &&
               have->m.voter == self->m.voter && have->feature_level == self->feature_level &&
               strcmp(have->more_urls, self->more_urls) == 0 &&
               strcmp(have->m.host, self->m.host) == 0 &&
               strcmp(have->m.label, self->m.label) == 0 &&
               memcmp(have->addr, self->addr, sizeof(self->addr)) == 0;
}

/* What a member says of itself, if the state has it otherwise: to be written down by the duties. */
static void note_self(struct many *m, const struct member *self)
{
        struct cluster *c = m->c;
        mutex_lock(&c->pin);
        const struct member *have = cluster__state_member(&c->state, str_of(self->m.id));
        bool same = !have || cluster__said_before(have, self);
        mutex_unlock(&c->pin);
        if (same)
                return;
        LOCK_SCOPE(&m->lease);
        for (unsigned i = 0; i < m->news_count; i++)
                if (strcmp(m->news[i].m.id, self->m.id) == 0) {
                        m->news[i] = *self;
                        return;
                }
        if (m->news_count < NEWS_MAX)
                m->news[m->news_count++] = *self;
        m->duty_kicked = true;
        cond_signal(&m->duty_now);
}

static void note_authority(struct many *m, const char *id, uint64_t version)
{
        LOCK_SCOPE(&m->lease);
        cluster__leases_follows(&m->leases, id, version);
}

static void beat_self(struct many *m)
{
        struct answer said;
        struct member self;
        int64_t now = clock_mono_ns();
        cluster__many_self(m, &self);
        note_self(m, &self);
        uint64_t confirmed = atomic_load(&m->confirmed); /* first: the timestamp must cover the earlier epochs */
        enum lease_answer a = answer(m, &self, self.m.incarnation, confirmed, largest_stamp(m), NULL, &said);
        note_authority(m, self.m.id, atomic_load(&m->authority));
        if (a == LEASE_GIVEN)
                lease_got(m, now, said.lasts, said.open, 0, said.observe);
}

struct beat_doc {
        uint64_t confirmed, incarnation, stamp, authority;
        bool ends;
        const json_t *self, *mark;
};

static struct err *take_goodbye(struct many *m, struct rpc_req *rq, uint64_t incarnation)
{
        mutex_lock(&m->lease);
        bool taken = cluster__leases_goodbye(&m->leases, rq->peer_id, incarnation);
        m->duty_kicked = m->duty_kicked || taken;
        cond_signal(&m->duty_now);
        mutex_unlock(&m->lease);
        cluster__watch_wake(m, rq->peer_id); /* it waits for its question to be answered */
        return rpc_reply_json(rq, json_object());
}

/* Does not block. NOT_PRIMARY does not name the primary yet. */
static struct err *take_beat(struct rpc_req *rq)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct beat_doc, "confirmed", JSON_F_U64S, confirmed),
                JSON_FIELD(struct beat_doc, "incarnation", JSON_F_U64S, incarnation),
                JSON_FIELD(struct beat_doc, "stamp", JSON_F_U64S, stamp),
                JSON_FIELD(struct beat_doc, "authority", JSON_F_U64S, authority),
                JSON_FIELD(struct beat_doc, "ends", JSON_F_BOOL, ends),
                JSON_FIELD(struct beat_doc, "self", JSON_F_OBJECT, self),
                JSON_FIELD(struct beat_doc, "mark", JSON_F_OBJECT, mark),
        };
        static const struct json_field mark_fields[] = {
                JSON_FIELD(struct mark, "term", JSON_F_U64S, term),
                JSON_FIELD(struct mark, "by", JSON_F_U64S, by),
                JSON_FIELD(struct mark, "at", JSON_F_I64S, at_ns),
                JSON_FIELD(struct mark, "age", JSON_F_I64S, age_ns),
        };
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        struct beat_doc d = { .self = NULL };
        struct member self;
        struct mark mark = { .by = 0 };
        struct answer said;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        if (snapshot_needs_migration(s))
                cluster__migration_hear(m, rq->peer_id);
        if (!cluster__many_leads(m))
                return err_static(ERR_NOT_PRIMARY);
        TRY(rpc_read_json(rq, &j));
        TRY(json_decode(j, fields, ARRAY_LEN(fields), false, "beat", &d));
        if (d.ends)
                return take_goodbye(m, rq, d.incarnation);
        if (cluster__is_excluded(m, rq->peer_id))
                return err_new(ERR_UNAVAILABLE, "other targets cannot write to this node, so it is out of service for a while");
        TRY(cluster__decode_member(str_of(rq->peer_id), d.self, &self));
        if (self.feature_level < s->feature_level)
                return err_new(ERR_FORMAT,
                               "the cluster has feature level %u, and node %s supports %llu: install the release of the other nodes, or remove --feature-level",
                               s->feature_level, rq->peer_id, (unsigned long long)self.feature_level);
        if (d.mark)
                TRY(json_decode(d.mark, mark_fields, ARRAY_LEN(mark_fields), false, "mark", &mark));
        enum lease_answer a = answer(m, &self, d.incarnation, d.confirmed, d.stamp, &mark, &said);
        if (a == LEASE_NOT_LEADER)
                return err_static(ERR_NOT_PRIMARY);
        if (a != LEASE_UNKNOWN && a != LEASE_OLD_PROCESS) {
                note_self(m, &self);
                note_authority(m, rq->peer_id, d.authority);
                cluster__pepper_take(&m->c->peppers, PEPPER_OTHER, json_str(json_object_get(j, "pepper")));
        }
        const struct { const char *key; uint64_t value; } numbers[] = {
                { "open", said.open }, { "observe", said.observe }, { "time", (uint64_t)cluster_time_ns(m->c) },
                { "lasts", (uint64_t)said.lasts }, { "term", said.term }, { "mark", (uint64_t)said.mark },
                { "index", s->index },
        };
        char pepper[2 * PEPPER_BYTES + 1];
        json_t *out = json_pack("{s:s, s:s}", "lease", answers[a], "pepper", cluster__pepper_text(&m->c->peppers, pepper));
        for (unsigned i = 0; i < ARRAY_LEN(numbers); i++) {
                char text[24];
                snprintf(text, sizeof(text), "%llu", (unsigned long long)numbers[i].value);
                json_object_set_new(out, numbers[i].key, json_string(text));
        }
        cluster__date_tell(out);
        return rpc_reply_json(rq, out);
}

static struct err *handle_beat(struct rpc_req *rq)
{
        struct err *e = take_beat(rq);
        return e == err_static(ERR_NOT_PRIMARY) ? cluster__not_leader(rq->ctx, rq) : e;
}

/* The primary responds without a worker, on a loop that other requests do not use: overload must not end leases. */
static enum http_next beat_on_loop(struct rpc_req *rq, struct err **ret_err)
{
        if (http_req_header(rq->http, STR(ONLY_BEATS)).n > 0)
                http_server_reserve(rq->http);
        struct err *e = rq->http->body_mem.p ? take_beat(rq) : err_static(ERR_NOT_PRIMARY);
        if (e == err_static(ERR_NOT_PRIMARY))
                return HTTP_WORKER;
        *ret_err = e;
        return HTTP_ANSWERED;
}

const struct rpc_route cluster__beat_routes[] = {
        { .method = "POST", .path = "/cluster/beat", .cls = POOL_CONTROL, .handle = handle_beat, .on_loop = beat_on_loop },
        { .method = NULL },
};

/* ---- the thread ---- */

static void send_beat(struct many *m)
{
        struct rpc_peer peer;
        cluster__local_state_sample(m);
        if (cluster_state_hangs(m->c)) /* its metadata gets stale, and no epoch could open */
                return;
        if (cluster__needs_migration(m->c))
                return;
        if (cluster__many_leads(m)) {
                m->hint.port = 0;
                atomic_store(&m->primary_index, 0);
                beat_self(m);
                return;
        }
        /* A node that applies no change must be declared down. One that is outvoted still has to find the primary. */
        if (atomic_load(&m->withdrawn) || (atomic_load(&m->broken) && !atomic_load(&m->refetch)))
                return;
        /* Who does not lead says who does: that one is asked at once. */
        for (unsigned tries = 0; tries < 2; tries++) {
                bool hinted = m->hint.port != 0;
                if (!choose_peer(m, &peer))
                        return;
                struct err *e = beat_once(m, &peer);
                if (!e)
                        return;
                if (hinted && m->hint.port && strcmp(m->hint.id, peer.id) == 0 && err_code(e) != ERR_UNAVAILABLE)
                        m->hint.port = 0;
                if (err_code(e) == ERR_TIMEOUT || err_code(e) == ERR_IO || err_code(e) == ERR_CLOSED)
                        m->hint.port = 0;
                int64_t now = clock_mono_ns();
                if (!m->lost_since_ns) {
                        m->lost_since_ns = now;
                        log_err(LOG_DEBUG, LOG_FOLDER, e, "heartbeat to %s", peer.id);
                } else if (now - m->lost_since_ns > 5 * NS_PER_SEC && m->turn % 16 == 0) {
                        log_err(LOG_WARN, LOG_FOLDER, e, "no lease for %lld s",
                                (long long)((now - m->lost_since_ns) / NS_PER_SEC));
                } else {
                        err_free(e);
                }
                if (!m->hint.port)
                        return;
        }
}

void cluster__beat_now(struct many *m)
{
        send_beat(m);
}

static void beater_main(void *arg)
{
        struct many *m = arg;
        int64_t next = 0;
        uint64_t reported = 0;
        cluster__await_reachable(m);
        while (!atomic_load(&m->c->ending)) {
                uint64_t confirmed = atomic_load(&m->confirmed);
                bool news = confirmed != reported;
                reported = confirmed;
                int64_t now = clock_mono_ns();
                if (news || now >= next || !cluster_has_lease(m->c, now)) {
                        send_beat(m);
                        cluster__moved_forget(m);
                        if (m->peers_count > 0 && !cluster_has_lease(m->c, clock_mono_ns()))
                                cluster__moved_ask(m);
                        bool opens = cluster_open_epoch(m->c) < atomic_load(&m->confirmed);
                        bool ends_soon = !cluster_has_lease(m->c, now + 2 * BEAT_NS);
                        next = now + (opens || ends_soon ? BEAT_OPENING_NS : m->engine ? BEAT_VOTER_NS : BEAT_NS);
                }
                int64_t wake = cluster_has_lease(m->c, clock_mono_ns()) ? next : now + NS_PER_SEC / 10;
                LOCK_SCOPE(&m->beat);
                while (!m->kicked && !atomic_load(&m->c->ending))
                        if (!cond_wait_until(&m->beat_now, &m->beat, wake))
                                break;
                m->kicked = false;
        }
}

struct err *cluster__beats_start(struct many *m)
{
        return thread_start(&m->beater, "cl-beat", THREAD_WORKER, beater_main, m);
}

void cluster__beats_stop(struct many *m)
{
        cluster__beat_kick(m);
        thread_join(m->beater);
        m->beater = NULL;
}
