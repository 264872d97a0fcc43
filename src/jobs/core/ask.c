/* jobs/core/ask.c: asking other nodes about jobs. A node asks itself by a call instead of the network.
 * Fails as each answer says; a target that did not answer may, or may not, have done what was asked. */
#include "jobs/core/ask.h"

#include "jobs/core/supervisor.h"
#include "os/clock.h"

#define ANSWER_MAX ((size_t)64 << 20)
#define TELL_TIMEOUT_NS (3 * NS_PER_SEC)

struct err *jobs__peer_of(const struct snapshot *snap, const struct cluster_node *node, struct rpc_peer *ret)
{
        const struct cluster_member *m = snapshot_member(snap, str_of(node->member));

        if (!m || m->host[0] == '\0')
                return err_new(ERR_UNAVAILABLE, "node %s has no cluster port", node->id);
        *ret = cluster_peer_of(m);
        return NULL;
}

void jobs__answers_free(struct job_answer *a, unsigned n)
{
        for (unsigned i = 0; a && i < n; i++) {
                buf_fini(&a[i].body);
                err_free(a[i].err);
        }
        free(a);
}

/* One question under way. */
struct call {
        struct job_answer *answer;
        struct buf message;
};

static struct err *ask_some(struct jobs *js, const struct snapshot *snap, const struct job_ask *ask,
                            struct job_answer *answers,
                            unsigned n)
{
        AUTO_FREE struct rpc_fan *fans = calloc(n, sizeof(*fans));
        AUTO_FREE struct call *calls = calloc(n, sizeof(*calls));
        unsigned nfans = 0;
        struct err *e = NULL;

        if (!fans || !calls)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n && !e; i++) {
                struct job_answer *a = &answers[i];
                struct call *c = &calls[nfans];

                buf_clear(&c->message);
                ask->write(ask->arg, a->target, &c->message);
                e = buf_err(&c->message);
                if (e)
                        break;
                if (snap->target && strcmp(a->target->id, snap->target->id) == 0) {
                        a->err = atomic_load(&js->peers->ready)
                                         ? jobs__answer_here(js, ask->path, buf_str(&c->message),
                                                             &a->body)
                                         : err_static(ERR_STARTING);
                        a->answered = true;
                        continue;
                }
                a->err = jobs__peer_of(snap, a->target, &fans[nfans].peer);
                if (a->err)
                        continue;
                c->answer = a;
                fans[nfans].rq = (struct rpc_request){ .method = "POST", .target = str_of(ask->path),
                                                       .body = buf_str(&c->message),
                                                       .replay_any = true, .max = ANSWER_MAX,
                                                               .ret_answered = &a->answered };
                nfans++;
        }
        if (!e && nfans > 0)
                rpc_fanout(js->peers->rpc, fans, nfans, clock_mono_ns() + ask->timeout_ns);
        for (unsigned i = 0; i < n; i++)
                buf_fini(&calls[i].message);
        for (unsigned i = 0; i < nfans && !e; i++) {
                struct job_answer *a = calls[i].answer;

                a->body = fans[i].body;
                a->answered = a->answered || !fans[i].err;
                a->err = a->answered ? fans[i].err : err_recode(fans[i].err, ERR_UNAVAILABLE, "target %s does not respond", a->target->id);
        }
        return e;
}

struct err *jobs__ask(struct jobs *js, const struct snapshot *snap, const struct job_ask *ask, struct job_answer **ret,
                      unsigned *ret_n)
{
        struct job_answer *answers = calloc(snap->target_count + 1, sizeof(*answers));
        unsigned n = 0;
        struct err *e = NULL;

        if (!answers)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < snap->node_count && n < snap->target_count; i++)
                if (snap->nodes[i].target && (!ask->wanted || ask->wanted(ask->arg, &snap->nodes[i])))
                        answers[n++].target = &snap->nodes[i];
        if (n > 0)
                e = ask_some(js, snap, ask, answers, n);
        if (e) {
                jobs__answers_free(answers, n);
                return e;
        }
        *ret = answers;
        *ret_n = n;
        return NULL;
}

struct err *jobs__tell_done(struct jobs *js, const struct snapshot *snap, const char *id,
                            const struct job_part_end *end)
{
        const struct cluster_member *leader = cluster_leader(snap);
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        if (cluster_is_leader(js->node->cluster))
                return jobs__keep_end(js->peers, str_of(id), end);
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", id);
        jw_cstr(&w, "target", end->target);
        jw_u64s(&w, "epoch", end->epoch);
        jw_bool(&w, "failed", end->failed);
        jw_cstr(&w, "err", end->err);
        AUTO_JSON json_t *counts = job__counts_json(&end->counts);
        if (!counts)
                return err_static(ERR_NO_MEMORY);
        jw_json(&w, "counts", counts);
        jw_object_end(&w);
        TRY(buf_err(&b));
        if (!leader || leader->host[0] == '\0')
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        const struct rpc_peer peer = cluster_peer_of(leader);
        return rpc_call(js->peers->rpc, &peer, "POST", "/jobs/done", buf_str(&b), clock_mono_ns() + TELL_TIMEOUT_NS,
                        4096, NULL);
}
