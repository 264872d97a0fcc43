/* jobs/kinds/encrypt.c: two jobs that change how stored versions are encrypted.
 *
 *   encrypt       applies a bucket's default encryption to the versions that it already holds
 *   rewrap-keys   wraps all data keys and secrets by the first master key, so that the others can be removed
 *
 * A write or a delete moves versions between keys while a walk is under way. The walk is therefore repeated until it finds
 * nothing to do. A version that cannot be changed is noted, and the job ends with that error. */
#include "flow/crypt/data_key.h"
#include "flow/crypt/master_keys.h"
#include "flow/object/rekey.h"
#include "flow/object/upload_list.h"
#include "jobs/core/disks.h"
#include "jobs/core/kind.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"

#define WALKS_MAX 10u

struct rekey {
        struct node *node;
        struct encryption to;
        _Atomic uint64_t visited, failed;
};

static bool is_wanted(void *arg, const struct obj_meta *m)
{
        struct rekey *r = arg;
        return !m->marker && flow_needs_rekey(r->node, m->custom, &r->to);
}

static struct err *visit(struct job *j, const struct bucket *b, struct str key, void *arg)
{
        struct rekey *r = arg;
        char text[192];
        uint64_t bytes;
        struct err *e = flow_rekey(r->node, b, key, &r->to, &bytes);
        r->visited++;
        switch (err_code(e)) {
        case ERR_NONE:
                job_progress(j, 1, bytes);
                return NULL;
        case ERR_NOT_FOUND: /* the next walk finds what has become of it */
        case ERR_PRECONDITION:
                err_free(e);
                return NULL;
        case ERR_CORRUPT:
        case ERR_TOO_LARGE:
                r->failed++;
                job_note_error(j, err_wrap(e, "%s/" STR_FMT, bck_text(&b->bck, text), STR_ARG(object_name_of(key))));
                return NULL;
        default:
                return e;
        }
}

struct upload_check {
        struct job *job;
        const struct bucket *bucket;
        const struct rekey *rekey;
};

/* The key of an unfinished upload cannot change. Its parts stay in plaintext, or require the old key. */
static struct err *check_upload(void *arg, const struct upload_info *u)
{
        const struct upload_check *c = arg;
        AUTO_ARENA struct arena a;
        struct str custom;
        char text[192];
        arena_init(&a, 0, 0);
        struct err *e = flow_upload_custom(c->rekey->node, c->bucket, u->name, u->id, &a, &custom);
        if (e == NULL && flow_needs_rekey(c->rekey->node, custom, &c->rekey->to))
                e = err_new(ERR_CONFLICT,
                            "%s/" STR_FMT
                            " has an unfinished multipart upload from before the change: complete "
                            "or abort it, and run the job again",
                            bck_text(&c->bucket->bck, text), STR_ARG(u->name));
        if (e != NULL && e->code != ERR_UPLOAD_NOT_FOUND)
                job_note_error(c->job, e);
        else
                err_free(e);
        return NULL;
}

static struct err *check_uploads(struct job *j, uint64_t bid, struct rekey *r)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct upload_check c = { .job = j, .rekey = r };
        TRY(job__bucket_kept(j, bid, &snap, &c.bucket));
        unsigned tries = 0;
        struct err *e;
        do
                e = flow_uploads_each(r->node, c.bucket, UPLOADS_OWNED, check_upload, &c);
        while (c.bucket->props.redundancy > 1 && job__try_again(j, &e, &tries));
        return e;
}

static struct err *rekey_bucket(struct job *j, uint64_t bid, struct encryption to)
{
        struct rekey r = { .node = job_node(j), .to = to };
        const struct job_walk walk = { .bid = bid, .fn = visit, .arg = &r, .here = true, .versions = is_wanted };
        TRY(check_uploads(j, bid, &r)); /* first: an upload that is completed meanwhile is then found by one of the two */
        for (unsigned i = 0; i < WALKS_MAX; i++) {
                r.visited = 0;
                TRY(job__check_disks(r.node));
                TRY(job__each(j, &walk));
                TRY(job__check_disks(r.node));
                if (r.visited == 0 || r.failed > 0)
                        return NULL;
        }
        return err_new(ERR_BUSY, "objects with another key keep arriving: stop the clients that request that key, and run the job again");
}

static struct err *check_cluster(struct node *n)
{
        if (!flow_master_keys_exist(n->master_keys))
                return err_new(ERR_INVALID, "this job requires master keys: start every node with --s3-seal-keys FILE");
        return NULL;
}

/* ---- encrypt ---- */

static struct err *default_of(struct node *n, const struct bucket *b, struct encryption *ret)
{
        char text[192];
        *ret = flow_bucket_encryption(n, b);
        if (ret->kind != ENCRYPTION_NONE)
                return NULL;
        return err_new(ERR_INVALID, "%s has no default encryption: set it with orlop bucket settings set %s encryption on "
                                    "(a cloud bucket is encrypted at its cloud instead)",
                       bck_text(&b->bck, text), text);
}

static struct err *encrypt(struct job *j, void *plan)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct job_plan *p = plan;
        const struct bucket *b;
        struct encryption to;
        TRY(job__bucket(j, p->bid, &snap, &b));
        TRY(default_of(job_node(j), b, &to));
        return rekey_bucket(j, p->bid, to);
}

static struct err *start_encrypt(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        struct encryption to;
        TRY(check_cluster(jobs__node(js)));
        TRY(default_of(jobs__node(js), a->bucket, &to));
        return jobs__start_plain(js, a, ret_id);
}

const struct job_work job_work_encrypt = { .part = encrypt, .start = start_encrypt, .destroys = true };

/* ---- rewrap-keys ---- */

static struct err *rewrap(struct job *j, void *plan)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct job_plan *p = plan;
        TRY(check_cluster(job_node(j)));
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);
                if (!flow_can_encrypt(b) || (p->bid != 0 && p->bid != b->bid))
                        continue;
                struct err *e = rekey_bucket(j, b->bid, (struct encryption){ .kind = ENCRYPTION_NONE });
                if (err_code(e) != ERR_BUCKET_NOT_FOUND)
                        TRY(e);
                err_free(e);
        }
        return NULL;
}

static struct err *start_rewrap(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        TRY(check_cluster(jobs__node(js)));
        if (a->bucket == NULL)
                TRY(flow_secrets_rewrap(jobs__node(js)));
        return jobs__start_plain(js, a, ret_id);
}

const struct job_work job_work_rewrap = { .part = rewrap, .start = start_rewrap };
