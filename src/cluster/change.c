/* cluster/change.c: the commands. Each: begin, decide against the state, edit the copy, commit. Errors leave everything
 * as it was. */
#include <limits.h>
#include <stdio.h>

#include "cluster/coding.h"
#include "cluster/document.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/migration.h"
#include "cluster/state/redundancy.h"
#include "cluster/state/state.h"
#include "cluster/unknown.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/date.h"

static struct err *bucket_missing(const struct bck *bck)
{
        char text[192];
        return err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist", bck_text(bck, text));
}

static struct err *bucket_exists(const struct bck *bck, enum err_code code)
{
        char text[192];
        return err_new(code, "bucket \"%s\" already exists", bck_text(bck, text));
}

/* A copy of the bucket, or an error that names it. */
static struct err *bucket_get(const struct state *s, const struct bck *bck, struct bucket *ret)
{
        const struct bucket *b = cluster__buckets_get(&s->buckets, bck);
        if (!b)
                return bucket_missing(bck);
        memcpy(ret, b, sizeof(*b));
        return NULL;
}

static struct err *commit_buckets(struct change *ch)
{
        ch->next.bmd_version++;
        return cluster__change_commit(ch);
}

static uint64_t next_id(struct cluster *c, struct state *s)
{
        s->next_bid = MAX(s->next_bid, c->bid_floor);
        return s->next_bid++;
}

static struct err *check_skip_md5(const struct bucket *b, bool has_backend)
{
        if (has_backend)
                return err_new(ERR_INVALID, "checksum.skip_md5 does not apply to cloud or remote buckets, or with backend_bck: their backend sets the ETags");
        if (b->props.checksum.type == CKSUM_MD5)
                return err_new(ERR_INVALID, "checksum.skip_md5 cannot be combined with checksum.type=md5");
        return NULL;
}

static struct err *check_s3_props(const struct bucket *b)
{
        const char *name = b->props.extra.aws_addressing[0]   ? "extra.aws.addressing_style"
                           : b->props.extra.aws_encryption[0] ? "extra.aws.encryption"
                                                              : NULL;
        if (name != NULL && b->bck.provider != PROVIDER_AWS)
                return err_new(ERR_INVALID, "%s applies only to s3:// buckets", name);
        return NULL;
}

static struct err *check_own_props(const struct bucket *b)
{
        bool is_remote = bck_is_remote(&b->bck);
        TRY(check_s3_props(b));
        if (b->props.skip_md5)
                TRY(check_skip_md5(b, is_remote || b->props.backend_bck.name[0]));
        if (b->props.extra.cold_range[0] && !is_remote)
                return err_new(ERR_INVALID, "extra.cold_range applies only to cloud buckets");
        if (b->props.extra.requester_pays && b->bck.provider != PROVIDER_AWS && b->bck.provider != PROVIDER_GCP)
                return err_new(ERR_INVALID, "extra.requester_pays applies only to buckets in S3 and Google Cloud Storage");
        if (b->props.extra.direct_writes && !bucket_is_cache(b))
                return err_new(ERR_INVALID, "extra.direct_writes applies only to writable cloud buckets");
        return NULL;
}

static struct err *follow_props(struct state *s, struct bucket *b, const struct bucket_props *before)
{
        TRY(check_own_props(b));
        return cluster__redundancy_follow(s, b, before);
}

static struct err *check_new_name(const struct bck *bck)
{
        char text[192];
        TRY(bck_name_check(str_of(bck->name)));
        if (bck_is_removed(bck))
                return err_new(ERR_INVALID_NAME, "bucket \"%s\": this namespace is reserved for removed buckets",
                               bck_text(bck, text));
        return NULL;
}

static struct err *swap_document(struct state *s, uint64_t bid, const struct cluster_bucket_doc *doc, struct str old)
{
        char key[64];
        snprintf(key, sizeof(key), "%s%016llx", doc->prefix, (unsigned long long)bid);
        return cluster__doc_swap_in(s, str_of(key), old, doc->body);
}

/* bid 0: the next one. */
static struct err *bucket_create(struct cluster *c, const struct bck *bck, const struct bucket_props *props, uint64_t bid,
                                 const struct cluster_bucket_doc *docs, size_t n, uint64_t *ret_bid)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(check_new_name(bck));
        TRY(cluster_unknown_adopt(c)); /* their IDs must not be issued */
        TRY(cluster__change_begin(c, &ch));
        struct state *s = &ch.next;
        if (cluster__buckets_get(&s->buckets, bck))
                return bucket_exists(bck, ERR_BUCKET_EXISTS);
        struct bucket b = { .bck = *bck, .origin = *bck, .created_ns = date_now_ns() };
        if (props)
                b.props = *props;
        else
                bucket_props_default(s->in_force->c, bck->provider, &b.props);
        TRY(check_own_props(&b));
        b.bid = bid ? bid : next_id(c, s);
        if (bck->provider == PROVIDER_AIS)
                b.bid |= BID_AIS;
        s->next_bid = MAX(s->next_bid, (b.bid & ~BID_AIS) + 1);
        TRY(cluster__redundancy_of_new(s, &b));
        TRY(cluster__buckets_put(&s->buckets, &b));
        for (size_t i = 0; i < n; i++)
                TRY(swap_document(s, b.bid, &docs[i], STR_NONE));
        TRY(commit_buckets(&ch));
        if (ret_bid)
                *ret_bid = b.bid;
        return NULL;
}

struct err *cluster_bucket_create(struct cluster *c, const struct bck *bck, const struct bucket_props *props,
                                  uint64_t *ret_bid)
{
        return bucket_create(c, bck, props, 0, NULL, 0, ret_bid);
}

struct err *cluster_bucket_create_with(struct cluster *c, const struct bck *bck, const struct bucket_props *props,
                                       const struct cluster_bucket_doc *docs, size_t n, uint64_t *ret_bid)
{
        return bucket_create(c, bck, props, 0, docs, n, ret_bid);
}

struct err *cluster_bucket_adopt(struct cluster *c, const struct bck *bck, uint64_t bid)
{
        return bucket_create(c, bck, NULL, bid, NULL, 0, NULL);
}

/* What other folders keep of a bucket has its id for a name: "s3b/ID", "removed/ID". */
static struct err *forget_documents(struct state *s, uint64_t bid)
{
        char key[DOC_KEY_MAX + 20];
        bool found;
        /* One look-up for each kind of document, however many documents it has. */
        for (size_t i = 0; i < s->docs.n;) {
                struct str kind = cluster__docs_at(&s->docs, i)->key;
                ptrdiff_t slash = str_find(kind, '/');
                if (slash < 0 || slash >= DOC_KEY_MAX) {
                        i++;
                        continue;
                }
                kind.n = (size_t)slash;
                memcpy(key, kind.p, kind.n);
                snprintf(key + kind.n, sizeof(key) - kind.n, "/%016llx", (unsigned long long)bid);
                TRY(cluster__docs_put(&s->docs, (struct str){ key, kind.n + 17 }, STR_NONE, 0));
                key[kind.n] = '/' + 1;
                i = cluster__docs_find(&s->docs, (struct str){ key, kind.n + 1 }, &found);
        }
        return NULL;
}

struct err *cluster_bucket_destroy(struct cluster *c, const struct bck *bck, uint64_t *ret_bid)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct bucket b;
        TRY(cluster__change_begin(c, &ch));
        TRY(bucket_get(&ch.next, bck, &b));
        TRY(cluster__buckets_remove(&ch.next.buckets, bck));
        TRY(forget_documents(&ch.next, b.bid));
        TRY(commit_buckets(&ch));
        if (ret_bid)
                *ret_bid = b.bid;
        return NULL;
}

struct err *cluster_bucket_rename(struct cluster *c, const struct bck *from, const struct bck *to)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        char text[192];
        struct bucket b;
        TRY(check_new_name(to));
        if (bck_eq(from, to))
                return err_new(ERR_INVALID, "cannot rename bucket \"%s\" onto itself", bck_text(from, text));
        if (bck_is_remote(from) || bck_is_remote(to))
                return err_new(ERR_INVALID, "cannot rename bucket \"%s\": only local ais buckets can be renamed",
                               bck_text(from, text));
        TRY(cluster__change_begin(c, &ch));
        TRY(bucket_get(&ch.next, from, &b));
        if (cluster__buckets_get(&ch.next.buckets, to))
                return bucket_exists(to, ERR_BUCKET_EXISTS_TARGET);
        TRY(cluster__buckets_remove(&ch.next.buckets, from));
        b.bck = *to;
        TRY(cluster__buckets_put(&ch.next.buckets, &b));
        return commit_buckets(&ch);
}

/* Of this process; a proxy alone has none to judge by, and must not refuse copies for that. */
static unsigned mountpaths_enabled(const struct cluster *c, const struct state *s)
{
        unsigned n = 0;
        if (c->id.target[0] == '\0')
                return UINT_MAX;
        for (size_t i = 0; i < s->mountpath_count; i++)
                n += s->mountpaths[i].enabled;
        return n;
}

struct err *cluster_bucket_set_props(struct cluster *c, const struct bck *bck, const json_t *patch,
                                     struct bucket_props *ret_old, struct bucket_props *ret_new)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct bucket b;
        bool changed;
        TRY(cluster__change_begin(c, &ch));
        TRY(bucket_get(&ch.next, bck, &b));
        const struct bucket old = b;
        TRY(bucket_props_update(&b.props, patch, ch.next.epochs.current.n, mountpaths_enabled(c, &ch.next), &changed));
        if (changed) {
                TRY(follow_props(&ch.next, &b, &old.props));
                TRY(cluster__buckets_put(&ch.next.buckets, &b));
                TRY(commit_buckets(&ch));
        }
        if (ret_old)
                *ret_old = old.props;
        if (ret_new)
                *ret_new = b.props;
        return NULL;
}

static struct err *edit_props(struct change *ch, const struct bucket *old, struct err *(*fn)(void *arg, struct bucket_props *props), void *arg)
{
        struct bucket b = *old;
        TRY(fn(arg, &b.props));
        /* Bytes, padding included: a difference that is none costs a version, no more. */
        if (memcmp(&b.props, &old->props, sizeof(b.props)) == 0)
                return NULL;
        TRY(follow_props(&ch->next, &b, &old->props));
        ch->next.bmd_version++;
        return cluster__buckets_put(&ch->next.buckets, &b);
}

struct err *cluster_bucket_edit_props(struct cluster *c, const struct bck *bck,
                                      struct err *(*fn)(void *arg, struct bucket_props *props), void *arg)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct bucket b;
        TRY(cluster__change_begin(c, &ch));
        TRY(bucket_get(&ch.next, bck, &b));
        TRY(edit_props(&ch, &b, fn, arg));
        return cluster__change_commit(&ch);
}

struct err *cluster_bucket_doc_swap(struct cluster *c, uint64_t bid, const struct cluster_bucket_doc *doc, struct str old,
                                    struct err *(*fn)(void *arg, struct bucket_props *props), void *arg)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        const struct bucket *found = cluster__buckets_by_id(&ch.next.buckets, bid);
        if (!found)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket has been deleted");
        TRY(swap_document(&ch.next, bid, doc, old));
        if (fn)
                TRY(edit_props(&ch, found, fn, arg));
        return cluster__change_commit(&ch);
}

struct err *cluster_buckets_convert(struct cluster *c)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        TRY(cluster__conversions_end(&ch.next));
        TRY(cluster__conversions_begin(&ch.next));
        return ch.next.bmd_version != ch.now.bmd_version ? cluster__change_commit(&ch) : NULL;
}

struct err *cluster_bucket_reset_props(struct cluster *c, const struct bck *bck)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct bucket b;
        TRY(cluster__change_begin(c, &ch));
        TRY(bucket_get(&ch.next, bck, &b));
        const struct bucket_props old = b.props;
        TRY(bucket_props_reset(ch.next.in_force->c, bck->provider, &b.props, ch.next.epochs.current.n, mountpaths_enabled(c, &ch.next)));
        TRY(follow_props(&ch.next, &b, &old));
        TRY(cluster__buckets_put(&ch.next.buckets, &b));
        return commit_buckets(&ch);
}
