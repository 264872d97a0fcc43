/* api/s3/delete_many.c: DeleteObjects.
 *
 * The request's worker authorizes all keys. Helpers then delete them side by side, so that they
 * share round trips and syncs. The entries of one key keep their order. */
#include "api/request/ask.h"
#include "api/s3/authorize.h"
#include "api/s3/body.h"
#include "api/s3/delete.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "os/helpers.h"
#include "s3/write.h"

#define HELPERS_MAX                                                                                \
        32u /* for all requests of a node together, so that other work keeps its workers */
#define KEYS_PER_HELPER 4u

static atomic_uint helpers_in_use;

struct entry {
        struct s3_deletion deletion;
        struct entry *next_of_key;
        bool follows; /* an earlier entry has the same key */
        struct err *err;
        enum s3_code refusal; /* of `err`, if S3 has a code for it */
};

struct bulk {
        const struct s3_req *q; /* not changed while helpers run */
        struct entry *entries;
        unsigned count;
        atomic_uint next;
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
        *ret_again = err_code(e) == ERR_NOT_OWNER;
        return e;
}

/* A retry changes a request's snapshot and response, so each delete has a copy of the request. */
static struct err *delete_entry(const struct s3_req *original, struct entry *x)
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
        struct err *e =
                r.bucket != NULL && !bck_is_removed(&r.bucket->bck)
                        ? api__do_at(&r, delete_at_owner, &(struct deleting){ q, &x->deletion },
                                     "the object's owner does not respond")
                        : err_new(ERR_BUCKET_NOT_FOUND, "the bucket was deleted");
        x->refusal = q->fault.code;
        cluster_unpin(r.snap);
        return e;
}

static void delete_entries(void *arg)
{
        struct bulk *b = arg;
        CAUSE_SCOPE(b->q->r->cause);
        for (unsigned i; (i = atomic_fetch_add(&b->next, 1)) < b->count;) {
                if (b->entries[i].follows)
                        continue;
                for (struct entry *x = &b->entries[i]; x != NULL; x = x->next_of_key)
                        if (x->err == NULL && x->deletion.key.n <= OBJECT_NAME_MAX)
                                x->err = delete_entry(b->q, x);
        }
}

static void delete_all(struct bulk *b)
{
        unsigned used = atomic_load(&helpers_in_use), n;
        do
                n = MIN(b->count / KEYS_PER_HELPER, HELPERS_MAX - used);
        while (!atomic_compare_exchange_weak(&helpers_in_use, &used, used + n));
        struct helpers *helpers =
                helpers_start(b->q->r->node->pool, POOL_DATA, n, delete_entries, b);
        delete_entries(b);
        helpers_join(helpers);
        atomic_fetch_sub(&helpers_in_use, n);
}

static void add_entry(struct s3_req *q, struct bulk *b, const struct s3_delete_key *k)
{
        struct entry *x = &b->entries[b->count];
        x->deletion = (struct s3_deletion){ .key = k->key,
                                            .version = k->version_id,
                                            .match = k->etag,
                                            .modified = k->modified,
                                            .size = k->size,
                                            .bypass = s3_lock_bypass(q) };
        if (k->key.n <= OBJECT_NAME_MAX) /* otherwise there is no such object */
                x->err = s3_authorize_delete(q, k->key, k->version_id);
        x->refusal = q->fault.code;
        q->fault.code = S3_OK;
        for (unsigned i = b->count++; i-- > 0 && !x->follows;) {
                x->follows = str_eq(b->entries[i].deletion.key, k->key);
                if (x->follows)
                        b->entries[i].next_of_key = x;
        }
}

static void write_result(struct buf *out, struct entry *x, bool quiet)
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
        if (!q->body.rules.has_md5 && q->body.rules.cksum == S3_CKSUM_NONE &&
            !q->body.rules.unproven)
                return s3_refuse(q, S3_INVALID_REQUEST,
                                 "Missing required header for this request: Content-MD5 OR "
                                 "x-amz-checksum-*");
        TRY(s3_read_all(q, S3_READ_DELETE_MAX, &text));
        TRY(s3_judge(q, s3_read_delete(q->r->arena, text, &list, &q->fault)));
        struct bulk all = { .q = q,
                            .entries = arena_zalloc(q->r->arena,
                                                    ((size_t)list.n + 1) * sizeof(struct entry)) };
        if (all.entries == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < list.n; i++)
                add_entry(q, &all, &list.keys[i]);
        delete_all(&all);
        s3_write_delete_begin(&b);
        for (unsigned i = 0; i < list.n; i++)
                write_result(&b, &all.entries[i], list.quiet);
        s3_write_delete_end(&b);
        return s3_reply_xml(q, &b);
}
