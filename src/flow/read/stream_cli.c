/* flow/read/stream_cli.c: the reader's end of stream.h. */
#define LOG_FOLDER "flow"
#include "flow/read/stream.h"

#include "base/log.h"
#include "flow/own/ask.h"
#include "flow/read/version.h"
#include "flow/work.h"
#include "os/tls.h"

#define SILENCE_NS (30 * NS_PER_SEC)
#define CLOUD_SILENCE_NS (120 * NS_PER_SEC)
#define CHECK_WAIT_NS NS_PER_SEC /* the holder's repair continues afterwards */

static struct err *send_request(const struct read_stream *s, const struct rpc_peer *peer,
                                uint64_t length, struct rpc_request rq, struct http_reply **ret)
{
        AUTO_BUF struct buf target = BUF_INIT;
        const struct obj_meta *m = &s->row.meta;
        const struct object_args q = {
                .key = { s->row.bid, s->row.name },
                .stamp = m->stamp,
                .bytes = { .offset = s->at, .length = length, .client = flow_cause().address },
                .by_id = s->data_id != 0 && m->born != 0,
                .born = m->born,
                .data_id = s->data_id,
                .retain = s->retains,
                .plain = s->plaintext,
                .frames = !s->plaintext && tls_network_trusted() && !s->was_damaged,
        };
        TRY(flow__prepare(s->node, RPC_ARGS(&flow__object_spec, &q), &target, &rq));
        rq.contents = !s->plaintext;
        rq.idle_timeout_ns = flow_is_arriving(m) ? CLOUD_SILENCE_NS : SILENCE_NS;
        return flow__peer_err(rpc_send(cluster_rpc(s->node->cluster), peer, &rq, ret), peer->id);
}

struct err *flow__stream_open(struct read_stream *s, const struct rpc_peer *peer,
                              struct holder_call *call)
{
        struct rpc_request rq = { .ret_answered = call != NULL ? &call->responded : NULL };
        struct http_reply *reply = NULL;
        if (call != NULL)
                flow_choice_watch(call->choice, &rq);
        TRY(send_request(s, peer, s->end - s->at, rq, &reply));
        stat_came(&s->node->stats, s->end - s->at);
        s->retains = false;
        flow__stream_adopt(s, peer, reply);
        return NULL;
}

static struct err *read_reply(void *reply, void *p, size_t n, size_t *ret_n)
{
        return http_reply_read(reply, p, n, ret_n);
}

void flow__stream_adopt(struct read_stream *s, const struct rpc_peer *peer,
                        struct http_reply *reply)
{
        ASSERT(s->reply == NULL && s->at <= s->end);
        s->peer = *peer;
        s->reply = reply;
        s->transfer = host_transfer_begin(s->node->work->peers, peer->id);
        if (http_reply_header(reply, STR(FRAMES_HEADER)).n > 0)
                s->frames = (struct frames_reader){ .read = read_reply, .arg = reply };
}

/* The holder reads the suspect blocks with their checksums, which starts its usual repair. */
static void have_checked(struct read_stream *s)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + CHECK_WAIT_NS };
        log_warn("node %s has sent damaged data of " STR_FMT ", and will check its copy",
                 s->peer.id, STR_ARG(object_name_of(s->row.name)));
        s->was_damaged = true;
        err_free(send_request(s, &s->peer, MIN(s->end - s->at, (uint64_t)FRAMES_STEP), rq, &reply));
}

struct err *flow__stream_read(struct read_stream *s, char *p, size_t n, size_t *ret_n)
{
        ASSERT(s->reply != NULL && n > 0 && n <= s->end - s->at);
        struct err *e = s->frames.read != NULL ? flow__frames_read(&s->frames, p, n, ret_n)
                                               : http_reply_read(s->reply, p, n, ret_n);
        if (e == NULL && *ret_n == 0)
                e = err_new(ERR_CLOSED, "%s sent too little", s->peer.id);
        s->at += e == NULL ? *ret_n : 0;
        if (e != NULL || s->at == s->end)
                flow__stream_close(s);
        if (err_code(e) == ERR_BAD_CHECKSUM)
                have_checked(s);
        if (e != NULL)
                host_peer_failed(s->node->work->peers, s->peer.id);
        return e;
}

void flow__stream_close(struct read_stream *s)
{
        http_reply_close(s->reply);
        host_transfer_end(s->transfer);
        flow__frames_fini(&s->frames);
        s->reply = NULL;
        s->transfer = NULL;
}
