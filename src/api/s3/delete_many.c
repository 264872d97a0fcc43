/* api/s3/delete_many.c: DeleteObjects.
 *
 * The request's worker authorizes all keys, and sends each owner its share in one call. The owners delete their keys in
 * pages (flow/object/page.h), and the rest in bulk (flow/own/bulk.h). Keys whose owner has changed meanwhile are forwarded one
 * by one. The entries of one key keep their order. */
#include "api/request/ask.h"
#include "api/request/reply.h"
#include "api/s3/authorize.h"
#include "api/s3/body.h"
#include "api/s3/delete_wire.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "flow/cloud/transfer.h"
#include "flow/object/page.h"
#include "flow/own/bulk.h"
#include "net/processing.h"
#include "os/clock.h"
#include "os/stop.h"
#include "s3/write.h"

#define FORWARD_WIDTH 32u
#define KEYS_PER_FORWARDER 4u
#define CLOUD_CALL_NS                                                                              \
        (NS_PER_SEC * 6 * 3600) /* a delete in a cloud bucket waits for an upload of its key */
#define PER_KEY_NS                                                                                 \
        (NS_PER_SEC /                                                                              \
         4) /* added to an owner's timeout: the versions of one key are deleted in sequence */

/* The keys that one node deletes, in the order of the request. */
struct share {
        const struct s3_req *q;             /* not changed while helpers run */
        const struct cluster_member *owner; /* if that is another node */
        struct s3_delete_entry *first, *last;
        unsigned count;
        struct buf head, body; /* of the call */
        bool answered;
};

struct chains {
        const struct s3_req *q;
        struct s3_delete_entry *first[S3_DELETE_KEYS_MAX]; /* of each key */
        unsigned n;
};

struct deleting {
        struct s3_req *q;
        struct s3_deletion *d;
};

static struct err *delete_at_owner(void *arg, bool *ret_again)
{
        struct deleting *a = arg;
        const struct snapshot *s = a->q->r->snap;
        const struct cluster_node *n =
                snapshot_owner_of(s, snapshot_digest(a->q->r->bucket, a->d->key));
        const struct cluster_member *m = n != NULL ? snapshot_member(s, str_of(n->member)) : NULL;
        struct err *e = err_static(ERR_NOT_OWNER);
        if (m != NULL)
                e = api__is_own(a->q->r, n) ? s3_delete_here(a->q, a->d)
                                            : s3_ask_delete(a->q, m, a->d);
        /* All keys together wait for the failover of an unreachable owner only once. */
        bool patient = clock_mono_ns() - a->q->r->rq->start_ns < API_CALL_NS;
        *ret_again = err_code(e) == ERR_NOT_OWNER ||
                     (patient && !api__is_own(a->q->r, n) && api__did_nothing(err_code(e), false));
        return e;
}

/* A retry changes a request's snapshot and response, so each delete has a copy of the request. */
static struct err *delete_entry(const struct s3_req *original, struct s3_delete_entry *x)
{
        AUTO_ARENA struct arena a;
        struct http_resp unused = { .status = 0 };
        struct api_req r = *original->r;
        arena_init(&a, 4096, 0);
        r.arena = &a;
        r.rs = &unused;
        struct s3_req *q = arena_alloc(&a, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(q, original, offsetof(struct s3_req, body.stage));
        q->r = &r;
        r.snap = cluster_pin(r.node->cluster);
        r.bucket = snapshot_bucket_by_id(r.snap, original->r->bucket->bid);
        struct err *e;
        if (r.bucket == NULL || bck_is_removed(&r.bucket->bck))
                e = err_new(ERR_BUCKET_NOT_FOUND, "the bucket was deleted");
        else if (q->passed_on)
                e = s3_delete_here(q, &x->deletion);
        else
                e = api__do_at(&r, delete_at_owner, &(struct deleting){ q, &x->deletion },
                               "the object's owner does not respond");
        x->refusal = q->fault.code;
        cluster_unpin(r.snap);
        return e;
}

static void delete_chain(void *arg, unsigned i)
{
        const struct chains *c = arg;
        for (struct s3_delete_entry *x = c->first[i]; x != NULL; x = x->next_of_key) {
                ASSERT(s3_delete_is_pending(x));
                err_free(x->err);
                x->err = delete_entry(c->q, x);
                if (s3_delete_is_pending(
                            x)) /* the key's later entries must not overtake this one */
                        return;
        }
}

static void make_chains(const struct share *s, struct chains *c)
{
        struct s3_delete_entry *last[S3_DELETE_KEYS_MAX];
        c->q = s->q;
        c->n = 0;
        for (struct s3_delete_entry *x = s->first; x != NULL; x = x->next) {
                unsigned i = 0;
                while (i < c->n && !str_eq(c->first[i]->deletion.key, x->deletion.key))
                        i++;
                if (i == c->n)
                        c->first[c->n++] = x;
                else
                        last[i]->next_of_key = x;
                x->next_of_key = NULL;
                last[i] = x;
        }
}

/* Keeps the chains that are left to do. */
static void delete_in_pages(struct chains *c)
{
        struct s3_delete_entry *page[FLOW_PAGE_MAX];
        unsigned count = 0, left = 0;
        for (unsigned i = 0; i < c->n; i++) {
                if (c->first[i]->next_of_key == NULL && s3_delete_fits_page(&c->first[i]->deletion))
                        page[count++] = c->first[i];
                if (count < FLOW_PAGE_MAX && i + 1 < c->n)
                        continue;
                s3_delete_page(c->q, page, count);
                count = 0;
        }
        for (unsigned i = 0; i < c->n; i++)
                if (s3_delete_is_pending(c->first[i]))
                        c->first[left++] = c->first[i];
        c->n = left;
}

static void delete_owned(void *share)
{
        struct chains c;
        make_chains(share, &c);
        delete_in_pages(&c);
        flow_bulk_each(c.q->r->node, c.q->r->bucket, c.n, delete_chain, &c);
}

static void add_to_share(struct share *s, struct s3_delete_entry *x)
{
        ASSERT(s->count < S3_DELETE_KEYS_MAX);
        x->next = NULL;
        *(s->count++ > 0 ? &s->last->next : &s->first) = x;
        s->last = x;
}

/* ---- at an owner ---- */

static struct err *delete_share(struct s3_req *q)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct share own = { .q = q };
        struct s3_delete_entry *entries;
        struct str bytes;
        unsigned count;
        TRY(s3_read_all(q, S3_READ_DELETE_MAX, &bytes));
        TRY(s3_deletions_decode(bytes, q->r->arena, &entries, &count));
        for (unsigned i = 0; i < count; i++)
                add_to_share(&own, &entries[i]);
        q->r->role_target = true;
        delete_owned(&own);
        for (unsigned i = 0; i < count; i++) {
                s3_deleted_encode(&entries[i], &out);
                err_free(entries[i].err);
        }
        return api_reply_buf(q->r, "application/octet-stream", &out);
}

/* ---- at the node that the client has asked ---- */

static struct err *prepare_call(struct s3_req *q, struct share *s, struct rpc_fan *ret)
{
        struct str bucket = str_percent_encode(q->r->arena, q->t.bucket, false);
        struct str target = bucket.p != NULL ? str_printf(q->r->arena, "/s3/" STR_FMT "?delete",
                                                          STR_ARG(bucket))
                                             : STR_NONE;
        s3_add_asker(q, &s->head);
        for (const struct s3_delete_entry *x = s->first; x != NULL; x = x->next)
                s3_deletion_encode(&x->deletion, &s->body);
        ret->peer = cluster_peer_of(s->owner);
        ret->stream = true;
        ret->rq = (struct rpc_request){ .method = "POST",
                                        .target = target,
                                        .head = buf_str(&s->head),
                                        .body = buf_str(&s->body),
                                        .at_most_once = true,
                                        .idle_timeout_ns = API_CALL_NS + s->count * PER_KEY_NS,
                                        .ret_answered = &s->answered };
        if (flow_commit_is_transfer(q->r->bucket)) {
                ret->rq.idle_timeout_ns = CLOUD_CALL_NS;
                ret->rq.gives_up = stop_ends_silence;
        }
        return target.p == NULL || s->head.bad || s->body.bad ? err_static(ERR_NO_MEMORY) : NULL;
}

static struct err *read_results(const struct share *s, struct http_reply *reply)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct str status = http_reply_header(reply, STR("Orlop-Status"));
        if (!str_eq(status, STR("200")))
                return err_new(ERR_UNAVAILABLE, "status " STR_FMT, STR_ARG(status));
        TRY(http_reply_read_all(reply, RPC_JSON_MAX, &body));
        return s3_deleted_decode(buf_str(&body), s->first);
}

/* The entries stay pending only if the owner has refused the call or cannot be reached. */
static void end_call(const struct share *s, const struct rpc_fan *call)
{
        AUTO_REPLY struct http_reply *reply = call->reply;
        AUTO_ERR struct err *e = call->err != NULL ? call->err : read_results(s, reply);
        char text[192];
        if (e == NULL || (reply == NULL && api__did_nothing(e->code, s->answered)))
                return;
        for (struct s3_delete_entry *x = s->first; x != NULL; x = x->next) {
                err_free(x->err);
                x->refusal = S3_OK;
                x->err = err_new(ERR_UNAVAILABLE,
                                 "the object's owner has not confirmed the delete: %s",
                                 err_text(e, text, sizeof(text)));
        }
}

/* shares[0] is this node's. Returns the number of further shares. */
static unsigned divide(struct s3_req *q, struct s3_delete_entry *entries, unsigned count,
                       struct share *shares)
{
        const struct snapshot *s = q->r->snap;
        unsigned others = 0;
        for (struct s3_delete_entry *x = entries; x < entries + count; x++) {
                if (!s3_delete_is_pending(x))
                        continue;
                const struct cluster_node *n =
                        snapshot_owner_of(s, snapshot_digest(q->r->bucket, x->deletion.key));
                const struct cluster_member *m =
                        n != NULL ? snapshot_member(s, str_of(n->member)) : NULL;
                if (m == NULL)
                        continue;
                unsigned i = api__is_own(q->r, n) ? 0 : 1;
                while (i > 0 && i <= others && shares[i].owner != m)
                        i++;
                if (i > others)
                        shares[++others].owner = m;
                add_to_share(&shares[i], x);
        }
        return others;
}

/* Without memory, the entries stay pending. */
static void delete_at_owners(struct s3_req *q, struct s3_delete_entry *entries, unsigned count)
{
        size_t most = (size_t)MIN(count, q->r->snap->member_count) + 1;
        struct share *shares = arena_zalloc(q->r->arena, most * sizeof(*shares));
        struct rpc_fan *calls = arena_zalloc(q->r->arena, most * sizeof(*calls));
        AUTO_ERR struct err *e = NULL;
        if (shares == NULL || calls == NULL)
                return;
        shares[0].q = q;
        unsigned others = divide(q, entries, count, shares);
        for (unsigned i = 1; i <= others && e == NULL; i++)
                e = prepare_call(q, &shares[i], &calls[i]);
        if (e == NULL)
                rpc_fanout_beside(cluster_rpc(q->r->node->cluster), calls + 1, others, 0,
                                  delete_owned, &shares[0]);
        for (unsigned i = 1; i <= others; i++) {
                if (e == NULL)
                        end_call(&shares[i], &calls[i]);
                buf_fini(&shares[i].head);
                buf_fini(&shares[i].body);
        }
}

static void delete_pending(struct s3_req *q, struct s3_delete_entry *entries, unsigned count)
{
        struct share rest = { .q = q };
        struct chains c;
        for (unsigned i = 0; i < count; i++)
                if (s3_delete_is_pending(&entries[i]))
                        add_to_share(&rest, &entries[i]);
        make_chains(&rest, &c);
        flow_bulk_run(q->r->node, MIN(c.n / KEYS_PER_FORWARDER + 1, FORWARD_WIDTH), c.n,
                      delete_chain, &c);
}

static void authorize_entry(struct s3_req *q, const struct s3_delete_key *k,
                            struct s3_delete_entry *x)
{
        x->deletion = (struct s3_deletion){ .key = k->key,
                                            .version = k->version_id,
                                            .match = k->etag,
                                            .modified = k->modified,
                                            .size = k->size,
                                            .bypass = s3_lock_bypass(q) };
        if (k->key.n > OBJECT_NAME_MAX) /* there is no such object */
                return;
        x->err = s3_authorize_delete(q, k->key, k->version_id, k->etag);
        x->refusal = q->fault.code;
        q->fault.code = S3_OK;
        if (x->err == NULL)
                x->err = err_static(ERR_NOT_OWNER);
        else if (s3_delete_is_pending(x))
                x->err = err_recode(x->err, ERR_UNAVAILABLE, "the permissions cannot be checked");
}

static void write_result(struct buf *out, struct s3_delete_entry *x, bool quiet)
{
        const struct s3_deletion *d = &x->deletion;
        char text[256];
        if (x->err != NULL && x->refusal != S3_OK)
                s3_write_delete_error(out, d->key, d->version, x->refusal,
                                      str_of(s3_code_text(x->refusal)));
        else if (x->err != NULL)
                s3_write_delete_error(out, d->key, d->version, s3_code_of(x->err->code),
                                      str_of(err_text(x->err, text, sizeof(text))));
        else if (!quiet)
                s3_write_deleted(out, d->key, d->version, d->marker, str_of(d->id));
        err_free(x->err);
}

struct err *s3__delete_objects(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_delete list;
        struct str text;
        if (q->passed_on)
                return delete_share(q);
        if (!q->body.rules.has_md5 && q->body.rules.cksum == S3_CKSUM_NONE &&
            !q->body.rules.unproven)
                return s3_refuse(q, S3_INVALID_REQUEST,
                                 "Missing required header for this request: Content-MD5 OR "
                                 "x-amz-checksum-*");
        TRY(s3_read_all(q, S3_READ_DELETE_MAX, &text));
        TRY(s3_judge(q, s3_read_delete(q->r->arena, text, &list, &q->fault)));
        struct s3_delete_entry *entries =
                arena_zalloc(q->r->arena, ((size_t)list.n + 1) * sizeof(*entries));
        if (entries == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < list.n; i++)
                authorize_entry(q, &list.keys[i], &entries[i]);
        if (flow_commit_is_transfer(q->r->bucket))
                http_note_processing();
        delete_at_owners(q, entries, list.n);
        delete_pending(q, entries, list.n);
        s3_write_delete_begin(&b);
        for (unsigned i = 0; i < list.n; i++)
                write_result(&b, &entries[i], list.quiet);
        s3_write_delete_end(&b);
        return s3_reply_xml(q, &b);
}
