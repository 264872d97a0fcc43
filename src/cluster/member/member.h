/* cluster/member/member.h (inside cluster): what a process with a cluster port has besides: engine, feed, beats, duties.
 *
 * Threads: the publisher (publisher.c) turns what the engine or a watch has brought into snapshots; the beater (beats.c) asks
 * the leader for leases; a task (local_state.c) confirms epochs; the duty thread (leader.c) does the leader's work while this process leads;
 * the watcher (follower.c) follows another process while no engine of ours does. Locks of this struct are leaves: taken
 * after those of struct cluster, and alone. */
#ifndef ORLOP_CLUSTER_MEMBER_MEMBER_H
#define ORLOP_CLUSTER_MEMBER_MEMBER_H

#include "base/list.h"
#include "cluster/gateway.h"
#include "cluster/rules/batches.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"
#include "net/pump.h"
#include "net/rpc.h"
#include "os/background.h"
#include "os/pki.h"
#include "os/progress.h"

/* What the state directory, or the cluster that was joined, gave at the start. */
struct found {
        struct docs table;
        uint64_t index;
        enum state_engine engine;
        struct state local; /* mountpaths only */
};

#define RECOVERY_PREFIX "raft.before-recover-"
#define CERT_LIFE_S (INT64_C(90) * 86400)

/* keys.json: what this process proves itself with. Texts are heap memory. */
struct credentials {
        char *ca, *cert, *key;
        char *ca_key; /* only with the founder, until the state has it */
        unsigned char member_key[PKI_SEAL_KEY]; /* seals what all members may know */
        unsigned char voter_key[PKI_SEAL_KEY];  /* seals what voters may know: the authority's key, tokens */
        bool has_voter_key;
};

struct feed_item;
struct gateway;
struct moved;
struct watch_waiter;
#define NEWS_MAX 64
#define WATCH_REMOVED_MAX 4096

struct many {
        struct cluster *c;
        char state_dir[4096], host[256], address[272];
        char state_path[4096]; /* state_dir without symbolic links, as mountpaths are */
        uint16_t port;
        struct rpc_server *rpc;
        struct pool *pool;
        bool non_electable;     /* by its settings */
        _Atomic bool log_lost;  /* it has no usable Raft log until it is restarted */
        _Atomic bool refounding; /* it has begun a new log, and not raised the generation yet */
        struct str join_secret; /* lets in who has it; none: tokens alone do */
        char label[CLUSTER_LABEL_MAX + 1];
        struct cluster_addr addr[CLUSTER_NETS];
        char more_urls[CLUSTER_MORE_URLS_SIZE];
        struct err *(*credentials)(void *arg, const char *cert, const char *key, const char *ca);
        void *credentials_arg;
        struct credentials cred;
        struct tls_ctx *tls;
        struct rpc_client *client;
        struct rpc_client *beat_client; /* its connections carry only heartbeats */
        struct rpc_client *watch_client; /* only the follower's, so that its call can be cut off alone */
        struct pumps *pumps;
        uint64_t recoveries; /* how often this voter was made the only one by hand */
        struct engine *engine; /* null: never votes */

        /* ask_leader.c */
        _Atomic uint64_t disk_losses; /* the last value that was reported */
        _Atomic bool disk_losses_known;
        uint64_t disks; /* of cluster_report_disks(), whose caller owns it */

        /* publisher.c */
        struct mutex feed;
        struct cond fed;
        struct feed_item *first, *last; /* guarded by feed */
        uint64_t fed_index, fed_generation;
        bool fed_last;                 /* nothing is published any more; guarded by feed */
        struct thread *publisher;
        _Atomic bool broken; /* a state came that this program does not understand */
        _Atomic uint64_t unstored_index; /* of the command that no disk accepts at present, or 0 */
        _Atomic uint64_t primary_index;  /* what the primary had published at the last heartbeat; 0 at the primary */

        /* compare.c */
        struct task compare;
        uint64_t compare_index, agreed_index; /* owned by the task */
        _Atomic uint64_t differs_at; /* the last comparison found another hash at this index, or 0 */
        _Atomic bool outvoted;       /* a majority has another hash, and its state is not published here yet */
        _Atomic bool refetch;        /* the state has come from a log that was set aside, and is to be replaced */

        /* Of the engine's last report. */
        _Atomic bool led;              /* its role is leader */
        _Atomic uint64_t term, leader_voter;
        _Atomic bool deciding;         /* and the takeover is published */

        struct mutex lease;
        struct leases leases;          /* guarded by lease */
        struct batches batches;        /* guarded by lease */
        struct member news[NEWS_MAX];  /* guarded by lease: what members say of themselves, to be written down */
        unsigned news_count;
        uint64_t largest_heard;        /* guarded by lease */
        struct {
                char member[NODE_ID_MAX + 1];
                int64_t until_ns, length_ns;
        } excluded;                    /* guarded by lease: see excluded.c */
        struct {
                uint64_t by;
                int64_t at_ns, came_ns;
        } mark;                        /* guarded by lease: the last one that a leader gave (rules/marks.h) */
        struct raft_voter seen[RAFT_VOTERS_MAX]; /* the duties': who voted when they looked last */
        unsigned seen_count;
        int64_t looked_ns, unsure_ns;  /* the duties': see cluster__leases_succeed */
        struct {
                uint64_t id;
                char address[272];
        } told[RAFT_VOTERS_MAX];       /* guarded by lease: where voters said that they are, when they called */

        /* migrate.c */
        struct {
                char id[NODE_ID_MAX + 1];
                int64_t heard_ns;
                bool refused;
        } earlier_peer;                /* guarded by lease: the last node that sent a heartbeat before the migration */

        /* moved.c */
        struct moved *moved;           /* guarded by lease: where members are that have moved */
        _Atomic unsigned moved_count; /* may be read without the lock */
        struct rpc_peer peers[8];      /* that were named at the start */
        unsigned peers_count;
        int64_t moved_next_ns;         /* the beater's */

        /* beats.c */
        struct mutex beat;
        struct cond beat_now;
        bool kicked;                   /* guarded by beat */
        struct thread *beater;
        _Atomic bool withdrawn;        /* cluster_withdraw() */
        _Atomic uint64_t confirmed;
        _Atomic uint64_t crash; /* crash.h; 0: there was none, or it is recorded */
        struct rpc_peer hint;          /* the beater's: whom to ask next; port 0: unknown */
        unsigned turn;
        uint64_t (*stamps_largest)(void *arg);
        void (*stamps_observe)(void *arg, uint64_t hlc);
        void *stamps_arg;
        bool had_lease;                /* the beater's */
        int64_t lost_since_ns;         /* the beater's: for one line of log */
        _Atomic uint64_t authority;    /* version of the document "ca" that the credentials follow */
        int64_t authority_again_ns;    /* local_state's: when it tries again to */

        /* local_state.c */
        struct task local_state;
        int64_t renew_at_ns, draining_since_ns; /* owned by the task */
        _Atomic int64_t storing_since_ns;       /* when the running step last made progress, or 0 */
        char state_disk[32];                    /* the device of the state directory; set at the start */
        struct backlog state_backlog;           /* sampled by the heartbeat thread */

        /* clock.c */
        struct mutex clock;             /* of writers */
        _Atomic unsigned clock_version; /* odd while the values change */
        _Atomic int64_t base_ns, base_mono_ns, ceiling_ns, wall_ns; /* wall_ns: a leader's own at base_mono_ns; else 0 */

        /* follower.c */
        struct mutex watch;
        struct list waiters;
        struct { uint64_t index; char key[DOC_KEY_MAX + 1]; } *removed; /* ring */
        unsigned removed_count;
        uint64_t removed_floor;        /* removals up to this index are forgotten */
        struct rpc_peer primary;       /* guarded by watch: the node that responded to the last heartbeat, */
        int64_t primary_until_ns;      /* which is followed until then */
        char followed[NODE_ID_MAX + 1]; /* guarded by watch: the node that was asked last, or "" */
        struct thread *follower;

        struct thread *duty;
        struct cond duty_now, voters_now; /* with lease */
        bool duty_kicked, voters_kicked;
        bool alone_noted, alone;       /* the voters' thread: what the file "alone" says, once it was written */
        _Atomic uint64_t heir;         /* voter id of who is to lead next and had no vote; 0: nobody */
        _Atomic bool stopping;         /* the process was told to end (handover.c) */
        _Atomic bool leaving;          /* this target is given up by a leader that ends */
        bool founder;                  /* the state was brought along in this run: nobody ever led before */
        unsigned char nonce_key[32];   /* join.c */
        _Atomic uint64_t joins_refused;

        /* gateway_admit.c */
        struct gateway_terms gateway_terms;
        _Atomic int64_t gateways_seen_ns[4096]; /* the last poll, by a hash of the gateway's ID */
        /* gateway_level.c, guarded by c->pin: the last poll of an earlier release */
        int64_t old_gateway_seen_ns;
        char old_gateway[GATEWAY_ADDRESS_SIZE];

        /* Both are null in a member. A gateway uses only the credentials, the clients, the clock and the task local_state. */
        struct gateway *gateway;
        /* Polls at least once, and until the cluster metadata has reached this index. */
        struct err *(*await)(struct many *m, uint64_t index, int64_t deadline_mono_ns);
};

/* ---- member.c ---- */

/* Whether a voter's directory is there. */
bool cluster__many_has_engine(struct cluster *c);
/* Makes an empty c->many. */
MUST_CHECK struct err *cluster__many_new(struct cluster *c, struct pool *pool);
/* Makes c->many: credentials, client. */
MUST_CHECK struct err *cluster__many_open(struct cluster *c, const struct cluster_opts *o, struct found *f);
/* After the first snapshot: opens the engine, brings the state of a cluster of one along, starts publishing. */
MUST_CHECK struct err *cluster__many_run(struct cluster *c, const struct found *f);
/* Ends it. Nothing there is fine. */
void cluster__many_close(struct cluster *c);
/* Whether this process leads and its leadership is fresh. */
bool cluster__many_leads(const struct many *m);
/* The leader of which this process knows; false: none but itself, or none. */
bool cluster__leader_peer(struct cluster *c, struct rpc_peer *ret);
/* An error that says who leads, for answers of those who do not. */
MUST_CHECK struct err *cluster__not_leader(struct many *m, struct rpc_req *rq);
/* Where it is by such an error's extra; false: not said, and *ret stays as it is. */
bool cluster__leader_told(const json_t *extra, struct rpc_peer *ret);
/* The member with this voter ID, or null. */
const struct cluster_member *cluster__member_of_voter(struct cluster *c, const struct snapshot *s, uint64_t voter);
/* The generation of this node's log. UNAVAILABLE: it belongs to none at the moment. */
MUST_CHECK struct err *cluster__log_generation(struct many *m, uint64_t *ret);
/* How this process describes itself to the leader. */
void cluster__many_self(const struct many *m, struct member *ret);

/* ---- comeback.c ---- */

/* Whether the disks are those of this member's last run, as far as anybody who answers knows. CONFLICT: an older copy; LEFT: it is no
 * member any more. */
MUST_CHECK struct err *cluster__check_newest(struct many *m, const struct found *f);
/* Notes on every disk whether this voter is the only one: before another one is added, it is not any more. */
MUST_CHECK struct err *cluster__note_alone(struct many *m, bool alone);
/* *ret: the log of the only voter is lost, and a new one may begin with the state that was found. */
MUST_CHECK struct err *cluster__refound(struct many *m, const struct found *f, bool *ret);
/* A voter whose log is lost gets a new number, and the leader is told. *ret_votes false: it may not open an engine in this
 * run. */
MUST_CHECK struct err *cluster__renew_voter(struct many *m, const struct found *f, bool *ret_votes);
/* After the engine has failed to start with `cause`, which this takes: replaces the log if the other voters have a primary.
 * *ret_votes as above. Fails if this is the only voter, or if a new log would not help. */
MUST_CHECK struct err *cluster__replace_log(struct many *m, const struct found *f, struct err *cause, bool *ret_votes);
/* Makes the log count as lost, now and at the next start. */
MUST_CHECK struct err *cluster__disown_log(struct many *m);
/* Before a newer generation is stored: a log with entries of the earlier one counts as lost. */
void cluster__outdate_log(struct many *m);

/* ---- compare.c ---- */

/* Starts the task that compares this proxy's state with that of the voters. */
MUST_CHECK struct err *cluster__compare_start(struct many *m);

/* ---- migrate.c ---- */

/* Notes a heartbeat that arrives before the migration. Does not block. */
void cluster__migration_hear(struct many *m, const char *member);
/* At a new primary, before the migration: waits for such heartbeats. FORMAT: one has come. */
MUST_CHECK struct err *cluster__migration_listen(struct many *m, unsigned members);
/* That error again, if it has occurred. */
MUST_CHECK struct err *cluster__migration_check(struct many *m);
/* The error that names a member with an earlier release, and the steps of the upgrade. */
MUST_CHECK struct err *cluster__migration_refusal(struct cluster *c, const char *member);

/* ---- moved.c ---- */

/* Takes "HOST:PORT,…": whom to ask. INVALID. */
MUST_CHECK struct err *cluster__moved_begin(struct many *m, struct str peers);
/* Asks them, at most once a second. For who gets no lease. */
void cluster__moved_ask(struct many *m);
/* Forgets addresses that the state has replaced, so that they are not passed on. */
void cluster__moved_forget(struct many *m);
/* At the primary: if it is the only voter, tells its address to the members that are down. Blocks briefly. */
void cluster__moved_announce(struct many *m);
/* Where a member is that has moved since the state was written: rpc_client_options.locate. */
void cluster__moved_locate(void *arg, struct rpc_peer *peer);
/* "host:port", or "[host]:port". */
MUST_CHECK struct err *cluster__address_parse(struct str address, struct rpc_peer *p);
extern const struct rpc_route cluster__moved_routes[];

/* ---- reach.c ---- */

/* Waits until the other members can connect to this node's name, for 90 s at most. It returns at once for a numeric address. */
void cluster__await_reachable(struct many *m);
extern const struct rpc_route cluster__reach_routes[];

/* ---- credentials.c ---- */

/* Reads keys.json, NOT_FOUND. */
MUST_CHECK struct err *cluster__credentials_read(int dir, struct credentials *ret);
/* Replaces it. */
MUST_CHECK struct err *cluster__credentials_write(struct places *p, const struct credentials *cr);
/* Wipes and frees. */
void cluster__credentials_fini(struct credentials *cr);
/* A new authority, and the founder's own certificate. */
MUST_CHECK struct err *cluster__credentials_found(const struct identity *id, struct credentials *ret);
/* The document "ca" of a founder. */
MUST_CHECK struct err *cluster__ca_document(const struct credentials *cr, struct buf *b);
/* Signs a request for a member. Voters only: UNAVAILABLE. */
MUST_CHECK struct err *cluster__ca_sign(struct many *m, const char *csr, const char *member, char **ret_cert);
/* Puts credentials in force: the client's, the port's. */
MUST_CHECK struct err *cluster__credentials_use(struct many *m);
/* Asks the leader for a new certificate when two thirds of this one's life are over. */
void cluster__credentials_renew(struct many *m);
/* Does what the document "ca" says (authority.c), if that is new. Only local_state.c calls it. */
void cluster__authority_follow(struct many *m);
/* A new key for signatures, if the newest is a day old; the two newest stay. *ret_changed tells. */
MUST_CHECK struct err *cluster__keys_rotate(struct many *m, struct state *s, bool *ret_changed);

/* ---- authority.c ---- */

/* The document "ca", and its version. UNAVAILABLE: there is none yet. */
MUST_CHECK struct err *cluster__authority_get(struct cluster *c, json_t **ret, uint64_t *ret_index);
/* The certificates of all authorities that members trust by that document, the one that signs first. */
MUST_CHECK struct err *cluster__authority_trusted(const json_t *doc, struct buf *ret);
/* The same, by the document of this moment. */
MUST_CHECK struct err *cluster__authority_text(struct cluster *c, struct buf *ret);
/* Goes on with a change of the authority when all members have followed. The leader's. */
MUST_CHECK struct err *cluster__authority_step(struct many *m);

/* ---- publisher.c ---- */

/* Starts and stops the publisher: afterwards no watcher is called any more. */
MUST_CHECK struct err *cluster__feed_start(struct many *m);
/* See cluster__feed_start. */
void cluster__feed_stop(struct many *m);
/* Documents from an engine or a watch, borrowed; older than what is here is dropped. Any thread, does not block. */
void cluster__feed(struct many *m, uint64_t generation, uint64_t index, bool whole, const struct doc *docs, size_t n);
/* Replaces all documents, even those of the same index. UNAVAILABLE: this node has a later index. */
MUST_CHECK struct err *cluster__feed_anew(struct many *m, uint64_t generation, uint64_t index, const struct doc *docs, size_t n);

/* Ends the calls to members that have been declared down since this snapshot. */
void cluster__cut_dead(struct many *m, const struct snapshot *before);
/* Index of the last command that was fed. */
uint64_t cluster__fed_index(struct many *m);
/* Takes what was fed before the publisher runs into a table. */
MUST_CHECK struct err *cluster__feed_drain(struct many *m, struct docs *table, uint64_t *ret_index);

/* ---- beats.c, leader.c, follower.c, join.c, ask_leader.c: routes and threads ---- */

/* Starts beats. */
MUST_CHECK struct err *cluster__beats_start(struct many *m);
/* See cluster__beats_start. */
void cluster__beats_stop(struct many *m);
/* What this process says of its last mark. */
struct mark cluster__mark_said(struct many *m);
/* Voting ids of the moment. */
unsigned cluster__many_voting(const struct many *m, uint64_t ids[static RAFT_VOTERS_MAX]);
/* Whether the state has what a member says of itself. */
bool cluster__said_before(const struct member *have, const struct member *self);
/* A beat at once. */
void cluster__beat_kick(struct many *m);
/* One beat by the calling thread, before the beater runs. */
void cluster__beat_now(struct many *m);
/* After the last beat: tells the leader that this process ends, and acts no more. Waits half a second at most. */
void cluster__beat_goodbye(struct many *m);
/* Starts the task of local_state.c. */
MUST_CHECK struct err *cluster__local_state_start(struct many *m);
/* For the heartbeat thread: checks whether the device makes progress while that task waits. */
void cluster__local_state_sample(struct many *m);
/* After a publication: moves the gate if it can. */
void cluster__gate_follow(struct many *m);
/* Starts the leader's duties, which begin when this process leads. */
MUST_CHECK struct err *cluster__duties_start(struct many *m);
/* Before this process ends, if it leads: its target's keys go to others, where these can do without it. The next leader could
 * not do that for seconds, since it does not know who has a lease. */
void cluster__leader_leaves(struct many *m);
/* See cluster__duties_start. */
void cluster__duties_stop(struct many *m);
/* The duties look at once. */
void cluster__duty_kick(struct many *m);
/* Starts following others. */
MUST_CHECK struct err *cluster__watch_start(struct many *m);
/* See cluster__watch_start. */
void cluster__watch_stop(struct many *m);
/* This node has responded to a heartbeat as the primary. A watch of any other node ends. */
void cluster__watch_primary(struct many *m, const struct rpc_peer *primary);
/* Answers those who wait for news: all (null), or one member. */
void cluster__watch_wake(struct many *m, const char *peer);
/* Notes a removal, before it is published. */
void cluster__watch_removed(struct many *m, uint64_t index, struct str key);
/* The whole state of a peer: for a joiner. */
MUST_CHECK struct err *cluster__watch_fetch(struct rpc_client *client, const struct rpc_peer *peer, uint64_t generation,
                                            uint64_t from, int64_t deadline_ns, json_t **ret);
struct watch_doc {
        uint64_t generation, index;
        bool whole, again;
        const json_t *documents;
};
/* Decodes what cluster__watch_fetch() has brought. The caller frees *ret_docs, whose texts are borrowed from j. */
MUST_CHECK struct err *cluster__watch_decode(const json_t *j, struct watch_doc *ret, struct doc **ret_docs, size_t *ret_n);
/* Whether this process's own engine brings the state; else it follows another process. Pure. */
bool cluster__engine_feeds(const struct raft_voter *voters, unsigned n, uint64_t own, uint64_t leader);
/* Feeds what cluster__watch_fetch has brought. */
MUST_CHECK struct err *cluster__watch_take(const json_t *j, struct docs *table, uint64_t *ret_index);
/* Joins by the token of the options: identity, credentials and first state are written; the identity last. */
MUST_CHECK struct err *cluster__join(struct cluster *c, const struct cluster_opts *o, struct found *f);
/* FOREIGN if a directory that has an identity already is started with the token of another cluster. With one of its own
 * cluster, used up or not, it is a restart. */
MUST_CHECK struct err *cluster__join_agrees(const struct identity *id, const char *token, const char *state_dir);
extern const struct rpc_route cluster__beat_routes[], cluster__watch_routes[], cluster__join_routes[],
        cluster__find_routes[], cluster__relay_routes[];

/* ---- heir.c ---- */

/* The voter that clients expect to lead next; 0: nobody. */
uint64_t cluster__heir_next(struct cluster *c);
/* Has this voter lead, which gets a vote for that if it has none. */
MUST_CHECK struct err *cluster__heir_lead(struct many *m, uint64_t voter, int64_t deadline_ns);
/* Before this process ends, if its vote is the only one: another proxy gets that in its place. */
void cluster__heir_inherits(struct many *m);
extern const struct rpc_route cluster__heir_routes[];

/* ---- clock.c ---- */

/* The leader's clock begins: not before the ceiling that the state has. */
void cluster__clock_lead(struct many *m, int64_t ceiling_ns);
/* At the primary: follows a corrected date. Returns the time that the ceiling must allow. */
int64_t cluster__clock_steer(struct many *m);
/* The ceiling in the state is this now. */
void cluster__clock_ceiling(struct many *m, int64_t ceiling_ns);
/* The leader said so just now. */
void cluster__clock_follow(struct many *m, int64_t told_ns);
/* Time by this process's knowledge. */
int64_t cluster__clock_now(struct many *m);

/* ---- excluded.c ---- */

/* Whether the primary ignores this node's heartbeats. */
bool cluster__is_excluded(struct many *m, const char *member);
/* At the primary: acts on a node's report that it cannot write to a target. CONFLICT: the cluster needs that target.
 * *ret_self: the target is this node, which cannot declare itself down. */
MUST_CHECK struct err *cluster__exclude(struct many *m, const char *reporter, struct str target, bool *ret_self);
/* heir.c: makes any other proxy the primary. */
MUST_CHECK struct err *cluster__hand_over(struct many *m);

#endif
