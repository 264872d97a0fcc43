/* cluster/member/moved.c: members that find each other again after all have new addresses at once.
 *
 * Who gets no lease tells the addresses that he was started with (--peers) where he is, and
 * hears where those are whom they have heard of. That holds in place of the address in the
 * state, until the state has a newer one: the leader learns them by beats, as ever.
 *
 * A primary that moves is found through the other voters. The only voter has to call the others itself. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/publish.h"
#include "os/clock.h"

#include <stdlib.h>

#define ASK_NS NS_PER_SEC
#define ANNOUNCE_NS (500 * NS_PER_MS) /* changes of the voters wait meanwhile */

/* Where a member is, and where the state has it. */
struct moved {
        struct rpc_peer old, new;
};

static struct moved *find_locked(struct many *m, const char *id)
{
        for (unsigned i = 0; i < m->moved_count; i++)
                if (strcmp(m->moved[i].old.id, id) == 0)
                        return &m->moved[i];
        return NULL;
}

static bool same_place(const struct rpc_peer *a, const struct rpc_peer *b)
{
        return a->port == b->port && strcmp(a->host, b->host) == 0;
}

void cluster__moved_locate(void *arg, struct rpc_peer *peer)
{
        struct many *m = arg;
        if (atomic_load(&m->moved_count) == 0) /* every call to another node comes here */
                return;
        LOCK_SCOPE(&m->lease);
        const struct moved *x = peer->id[0] ? find_locked(m, peer->id) : NULL;
        if (x && same_place(&x->old, peer))
                *peer = x->new;
}

/* Returns whether this is the first news that the member has moved. */
static bool remember(struct many *m, const struct rpc_peer *old, const struct rpc_peer *new)
{
        LOCK_SCOPE(&m->lease);
        struct moved *x = find_locked(m, new->id);
        bool first = !x && !same_place(old, new);
        if (first) {
                struct moved *more = realloc(m->moved, (m->moved_count + 1) * sizeof(*more));
                if (!more)
                        return false;
                m->moved = more;
                x = &more[m->moved_count++];
        }
        if (x)
                *x = (struct moved){ *old, *new };
        return first;
}

void cluster__moved_forget(struct many *m)
{
        if (atomic_load(&m->moved_count) == 0)
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        LOCK_SCOPE(&m->lease);
        for (unsigned i = m->moved_count; i-- > 0;) {
                const struct cluster_member *member = snapshot_member(s, str_of(m->moved[i].old.id));
                const struct rpc_peer now = member ? cluster_peer_of(member) : (struct rpc_peer){ .port = 0 };
                if (!member || !same_place(&now, &m->moved[i].old))
                        m->moved[i] = m->moved[--m->moved_count];
        }
}

/* A place is [ID, host, port]. If it is about a third member, the host and port that it replaces follow. */
static bool is_outdated(const json_t *place, const struct rpc_peer *known)
{
        return json_array_size(place) >= 5 && (!str_eq(json_str(json_array_get(place, 3)), str_of(known->host)) ||
                                               json_integer_value(json_array_get(place, 4)) != known->port);
}

static void learn(struct many *m, const json_t *place)
{
        struct str id = json_str(json_array_get(place, 0)), host = json_str(json_array_get(place, 1));
        json_int_t port = json_integer_value(json_array_get(place, 2));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        const struct cluster_member *member = snapshot_member(s, id);
        struct rpc_peer new = { .port = (uint16_t)port };
        if (!member || !str_eq(id, str_of(member->id)) || strcmp(member->id, s->member_id) == 0)
                return;
        if (port <= 0 || port > UINT16_MAX || !host.n || !str_copy(new.host, sizeof(new.host), host))
                return;
        str_copy(new.id, sizeof(new.id), id);
        const struct rpc_peer old = cluster_peer_of(member);
        if (!is_outdated(place, &old) && remember(m, &old, &new))
                log_info("node %s is now at %s:%u", new.id, new.host, new.port);
}

/* This member, and those that it has heard of. */
static json_t *tell(struct many *m)
{
        json_t *list = json_pack("[[s, s, i]]", m->c->id.member, m->host, (int)m->port);
        LOCK_SCOPE(&m->lease);
        for (unsigned i = 0; i < m->moved_count; i++) {
                const struct rpc_peer *p = &m->moved[i].new, *old = &m->moved[i].old;
                json_array_append_new(list, json_pack("[s, s, i, s, i]", p->id, p->host, (int)p->port, old->host, (int)old->port));
        }
        return json_pack("{s:o}", "places", list);
}

static void hear(struct many *m, const json_t *told)
{
        const json_t *list = json_object_get(told, "places");
        for (size_t i = 0; i < json_array_size(list); i++)
                learn(m, json_array_get(list, i));
}

static struct err *handle_places(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        TRY(rpc_read_json(rq, &j));
        hear(m, j);
        return rpc_reply_json(rq, tell(m));
}

const struct rpc_route cluster__moved_routes[] = {
        { .method = "POST", .path = "/cluster/places", .cls = POOL_CONTROL, .handle = handle_places },
        { .method = NULL },
};

void cluster__moved_ask(struct many *m)
{
        int64_t now = clock_mono_ns();
        if (now < m->moved_next_ns)
                return;
        for (unsigned i = 0; i < m->peers_count; i++) {
                AUTO_JSON json_t *in = tell(m), *out = NULL;
                struct err *e = rpc_call_json(m->client, &m->peers[i], "POST", "/cluster/places", in,
                                              clock_mono_ns() + ASK_NS, &out);
                if (!e)
                        hear(m, out);
                log_err(LOG_DEBUG, LOG_FOLDER, e, "look up the addresses of the other nodes");
        }
        m->moved_next_ns = clock_mono_ns() + ASK_NS;
}

static bool is_only_voter(struct many *m)
{
        struct raft_voter voters[RAFT_VOTERS_MAX];
        unsigned voting = 0;
        for (unsigned i = 0, n = engine_voters(m->engine, voters); i < n; i++)
                voting += voters[i].voting;
        return voting == 1;
}

void cluster__moved_announce(struct many *m)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        size_t n = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                n += !s->members[i].up;
        if (n == 0 || !is_only_voter(m))
                return;
        AUTO_JSON json_t *places = tell(m);
        AUTO_FREE char *body = json_dumps(places, JSON_COMPACT);
        AUTO_FREE struct rpc_fan *calls = calloc(n, sizeof(*calls));
        if (!body || !calls)
                return;
        const struct rpc_request rq = { .method = "POST", .target = STR("/cluster/places"), .body = str_of(body),
                                        .head = STR("Content-Type: application/json\r\n") };
        for (unsigned i = 0, k = 0; i < s->member_count; i++)
                if (!s->members[i].up)
                        calls[k++] = (struct rpc_fan){ .peer = cluster_peer_of(&s->members[i]), .rq = rq };
        rpc_fanout(m->client, calls, n, clock_mono_ns() + ANNOUNCE_NS);
        for (size_t i = 0; i < n; i++) {
                log_err(LOG_DEBUG, LOG_FOLDER, calls[i].err, "tell node %s the primary's address", calls[i].peer.id);
                buf_fini(&calls[i].body);
        }
}

struct err *cluster__address_parse(struct str address, struct rpc_peer *p)
{
        struct str host = address, port = host;
        while (str_find(port, ':') >= 0)
                (void)str_cut(&port, ':');
        uint64_t number;
        if (!str_u64(port, &number) || number > 65535 || host.n < port.n + 2)
                return err_new(ERR_INVALID, "address " STR_FMT ": expecting HOST:PORT",
                               STR_ARG(address));
        host.n -= port.n + 1;
        if (host.n > 2 && host.p[0] == '[')
                host = (struct str){ host.p + 1, host.n - 2 };
        p->port = (uint16_t)number;
        if (!str_copy(p->host, sizeof(p->host), host))
                return err_new(ERR_INVALID, "address " STR_FMT ": the name is too long", STR_ARG(address));
        return NULL;
}

struct err *cluster__moved_begin(struct many *m, struct str peers)
{
        while (peers.n > 0) {
                struct str one = str_cut(&peers, ',');
                if (m->peers_count == ARRAY_LEN(m->peers))
                        return err_new(ERR_INVALID, "--peers: at most %zu addresses", ARRAY_LEN(m->peers));
                TRY_WRAP(cluster__address_parse(one, &m->peers[m->peers_count++]), "--peers");
        }
        return NULL;
}
