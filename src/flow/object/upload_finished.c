/* flow/object/upload_finished.c: see upload_finished.h. */
#include "flow/object/upload_finished.h"

#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "os/clock.h"

struct remove_args {
        struct obj_key key; /* of the upload's record */
        struct str parts;   /* the prefix of its parts */
};
static const struct rpc_field remove_fields[] = {
        { RPC_FIELDS(struct remove_args, flow__key_fields, key) },
        { RPC_FIELD(struct remove_args, "parts", parts) },
        { .key = NULL },
};
static const struct rpc_spec remove_spec = {
        RPC_SPEC("DELETE", "/data/upload", struct remove_args, remove_fields),
};

static struct err *remove_at_owner(const struct upload_record *u)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(u->node->cluster);
        const struct cluster_member *owner;
        TRY(flow__owner_of(s, u->uploads, str_of(u->name), &owner));
        if (strcmp(owner->id, s->member_id) == 0)
                return flow__upload_remove(u);
        const struct remove_args q = { { u->uploads->bid, str_of(u->name) }, str_of(u->parts) };
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS };
        return flow__call(u->node, owner, RPC_ARGS(&remove_spec, &q), rq, NULL);
}

struct err *flow__upload_finished(const struct upload_record *u)
{
        struct err *e = flow__upload_remove(u);
        for (int64_t deadline = 0; flow__ask_again(&deadline, &e);)
                e = remove_at_owner(u);
        return e;
}

static struct err *do_remove(struct rpc_req *rq)
{
        AUTO_UPLOAD struct upload_record u = { .node = rq->ctx };
        struct remove_args q;
        TRY(RPC_READ(rq, &remove_spec, &q));
        TRY(flow__peer_bucket(u.node, q.key.bid, &u.snap, &u.uploads));
        if (!bck_is_system(&u.uploads->bck) || q.key.name.n != UPLOAD_KEY_SIZE ||
            q.parts.n != UPLOAD_KEY_SIZE)
                return err_new(ERR_MALFORMED, "this is not the name of an upload");
        str_copy(u.name, sizeof(u.name), q.key.name);
        str_copy(u.parts, sizeof(u.parts), q.parts);
        TRY(flow__upload_remove(&u));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__upload_finished_routes[] = {
        { RPC_ROUTE(remove_spec), .cls = POOL_DATA, .handle = do_remove },
        { .method = NULL },
};
