/* flow/object/read.c: opening and describing one object.
 *
 * A failure keeps the store's code and gets the text that clients parse: `<provider>://<bucket>/<object> does not
 * exist`. */
#include "flow/object/arrival.h"
#include "flow/object/cold_range.h"
#include "flow/object/decrypt.h"
#include "flow/object/nearby.h"
#include "flow/object/pieces.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/txn.h"
#include "flow/replica/holders.h"
#include "meta/features.h"
#include "meta/validation.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/random.h"

#define VERIFY_EACH 4u /* reads; verifying a range reads up to 1 MiB around it, which a single pass would not gain back */

static struct err *read_verified(struct content *c, uint64_t offset, char *p, size_t n)
{
        AUTO_ARENA struct arena a;
        const struct content_part *parts;
        unsigned count;
        arena_init(&a, 256, 0);
        TRY(content_parts(c, offset, n, &a, &parts, &count));
        for (unsigned i = 0; i < count; p += parts[i++].length)
                TRY(file_pread_full(parts[i].fd, p, (size_t)parts[i].length, parts[i].offset));
        return NULL;
}

/* Segments straddle the store's checksum blocks, so content_read() reads and checks up to twice as much. A local file that
 * is read often is therefore verified once, as for sendfile, and then read directly. */
static struct err *read_stored(void *object, uint64_t offset, void *p, size_t n)
{
        const struct flow_object *o = object;
        struct content *c = o->content;
        if (c == NULL || content_mem(c).p != NULL)
                return flow_object_read(o, offset, p, n);
        if (!content_range_ready(c, offset, n) && random_u64() % VERIFY_EACH == 0)
                TRY(content_verify(c, offset, n));
        AUTO_ERR struct err *e = content_range_ready(c, offset, n) ? read_verified(c, offset, p, n) : err_static(ERR_CORRUPT);
        return e != NULL ? content_read(c, offset, p, n) : NULL;
}

struct err *flow_object_decrypt_with(struct flow_object *o, const struct data_key *key)
{
        if (!flow_key_exists(key))
                return NULL;
        struct flow_plain *p = malloc(sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct obj_meta meta = flow_plain_meta(&o->meta);
        struct ciphertext from = { .read = read_stored, .arg = &p->stored, .size = meta.size,
                                   .parts = key->parts ? store_custom_get(meta.custom, STR(CUSTOM_PARTS)) : STR_NONE };
        struct err *e = flow_decryptor_new(key->bytes, &from, &p->decryptor);
        if (e != NULL) {
                free(p);
                return e;
        }
        if (o->content != NULL) /* readers cannot reach it any more */
                content_touch(o->content);
        p->stored = *o;
        *o = (struct flow_object){ .plain = p, .meta = meta };
        return NULL;
}

struct err *flow_object_decrypt(struct node *n, const struct bucket *b, struct str name, struct flow_object *o)
{
        if (LIKELY(!flow_is_encrypted(&o->meta)))
                return NULL;
        AUTO_KEY struct data_key key;
        char text[192];
        TRY_WRAP(flow_key_open(n, o->meta.custom, NULL, &key), "%s/" STR_FMT, bck_text(&b->bck, text), STR_ARG(object_name_of(name)));
        return flow_object_decrypt_with(o, &key);
}

#define FETCHES_MAX 5u /* of one read: each time somebody else has dropped it again */

/* Whether a read of what is not here (e) is to bring it, of a bucket that lives in a cloud. */
static bool may_bring(const struct bucket *b, unsigned *times, const struct err *e)
{
        return err_code(e) == ERR_NOT_FOUND && bck_is_remote(&b->bck) && ++*times <= FETCHES_MAX &&
               !(b->props.features & FEATURE_DISABLE_COLD_GET);
}

/* Brings it, and takes e. True: to be read again. */
static bool brought(struct node *n, const struct bucket *b, struct str name, unsigned *times, struct err **e)
{
        if (!may_bring(b, times, *e))
                return false;
        err_free(*e);
        *e = flow_fetch(n, b, name, NULL);
        return *e == NULL;
}

/* Whether a read must compare a cached copy with the cloud's object first. A copy that this read has just fetched is current. */
static bool validates(const struct bucket *b, unsigned fetches)
{
        return bucket_validates_reads(&b->props) && fetches == 0;
}

/* Drops a stale copy of a cloud's object. That is also checked while a target is down, which may have changed the object. */
static struct err *check_copy(struct node *n, const struct bucket *b, struct str name, const struct flow_ownership *o, bool validate)
{
        return o->partial || validate ? flow_refresh(n, b, name) : NULL;
}

static struct err *open_confirmed(struct node *n, const struct flow_ownership *own, const struct bucket *b,
                                  struct str name, struct content **ret)
{
        struct obj_key key = { b->bid, name };
        struct content *c = NULL;
        struct err *e = store_open_object(n->store, &key, &c);
        if (e == NULL && flow__is_replicated(own->snap, b))
                e = flow__verify_if_full(n, c);
        if (e == NULL || e->code == ERR_NOT_FOUND)
                e = flow__confirm_read(n, own, b, name, e == NULL ? content_meta(c) : NULL, e);
        if (e == NULL)
                *ret = c;
        else if (c != NULL)
                content_unref(c);
        return e;
}

/* Replaces a content that is only the record of a sliced version. */
static struct err *open_slices(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                               struct flow_object *o)
{
        o->meta.cksum = str_arena(a, o->meta.cksum);
        o->meta.custom = str_arena(a, o->meta.custom);
        content_touch(o->content);
        content_unref(o->content);
        o->content = NULL;
        if (o->meta.cksum.p == NULL || o->meta.custom.p == NULL)
                return err_static(ERR_NO_MEMORY);
        return flow_relay_open_slices(n, b, name, &o->meta, &o->relay);
}

/* Takes `local`, the failure to open the data here. Data that is deferred or damaged is read from another target. */
static struct err *fail_over(struct node *n, const struct flow_ownership *own, const struct bucket *b, struct str name,
                             struct arena *a, struct err *local, struct flow_object *ret)
{
        struct obj_key key = { b->bid, name };
        struct flow_relay *relay;
        struct obj_meta m, after;
        bool damaged = local->code == ERR_CORRUPT || local->code == ERR_IO;
        if ((!damaged && local->code != ERR_CONFLICT) || !flow__is_replicated(own->snap, flow__bucket_now(own->snap, b)))
                return local;
        struct err *e = flow__confirm_read(n, own, b, name, &m, store_head(n->store, &key, a, &m));
        if (e != NULL || (!damaged && !m.deferred))
                return err_first(e, local);
        e = flow__relay_from_any(n, b, name, &m, &relay);
        if (e == NULL) {
                err_free(local);
                *ret = (struct flow_object){ .relay = relay, .meta = m };
                return NULL;
        }
        if (damaged)
                return err_first(local, e);
        AUTO_ERR struct err *gone = store_head(n->store, &key, a, &after);
        bool changed = gone != NULL || !after.deferred || stamp_cmp(after.stamp, m.stamp) != 0;
        return changed || !flow__is_current(n, own) ? err_first(local, e) : err_first(e, local);
}

static struct err *open_read(struct node *n, const struct flow_ownership *own, const struct bucket *b, struct str name,
                             struct arena *a, const struct cluster_member *source, struct flow_object *ret)
{
        struct flow_object o = { .content = NULL };
        if (source != NULL) {
                struct err *e = flow__confirm_relayed(n, own, b, name, flow_relay_open(n, source, b, name, a, &o.meta, &o.relay));
                if (e != NULL) {
                        flow_object_close(&o);
                        return e;
                }
        } else {
                struct err *e = open_confirmed(n, own, b, name, &o.content);
                if (e != NULL)
                        return fail_over(n, own, b, name, a, e, ret);
                o.meta = *content_meta(o.content);
                if (o.meta.layout != 0)
                        TRY(open_slices(n, b, name, a, &o));
        }
        *ret = o;
        return NULL;
}

static struct err *open_stored(struct node *n, const struct bucket *b, struct str name, bool validate, struct arena *a,
                               struct flow_object *ret)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, !validate, deadline, &own, &source);
                if (e == NULL)
                        e = check_copy(n, b, name, &own, validate);
                if (e == NULL)
                        e = open_read(n, &own, b, name, a, source, ret);
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

struct err *flow__open_cached(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        return open_stored(n, b, name, false, a, ret);
}

static struct err *open_whole(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        struct err *e;
        unsigned times = 0;
        do
                e = open_stored(n, b, name, validates(b, times), a, ret);
        while (brought(n, b, name, &times, &e));
        return e;
}

struct err *flow_open_stored(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                             struct flow_object *ret)
{
        return bck_is_hub(&b->bck) ? flow__aliases(n)->open(n, b, name, NULL, a, ret) : open_whole(n, b, name, a, ret);
}

static struct err *open_uncached(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        struct flow_cold_range *range;
        struct obj_meta m;
        TRY(flow_cloud_head(n, b, name, a, &m));
        TRY(flow__cold_range_new(n, b, name, &m, &range));
        *ret = (struct flow_object){ .range = range, .meta = *flow__cold_range_meta(range) };
        return NULL;
}

/* A short range is read at once, often from the segment that the decryptor has retained. */
static struct err *select_ciphertext(struct flow_plain *p, uint64_t offset, uint64_t length)
{
        if (length <= S3_SEAL_SEGMENT)
                return NULL;
        TRY(flow_decryptor_select(p->decryptor, offset, length, &offset, &length));
        if (offset > p->stored.meta.size || length > p->stored.meta.size - offset)
                return err_new(ERR_CORRUPT, "the encrypted object is shorter than its parts");
        return flow_relay_select(p->stored.relay, offset, length);
}

struct err *flow_object_select(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct flow_cold_range *range = NULL;
        if (length == 0)
                return NULL;
        if (o->plain != NULL && o->plain->stored.relay != NULL)
                return select_ciphertext(o->plain, offset, length);
        if (o->relay != NULL)
                return flow_relay_select(o->relay, offset, length);
        if (o->range != NULL)
                return flow__cold_range_start(o->range, offset, length);
        if (o->arrival != NULL)
                TRY(flow__arrival_bypass(o->arrival, offset, &range));
        if (range == NULL)
                return NULL;
        AUTO_ERR struct err *refused = flow__cold_range_start(range, offset, length);
        if (refused != NULL) { /* the flight still brings these bytes */
                flow__cold_range_free(range);
                return NULL;
        }
        flow__arrival_close(o->arrival);
        *o = (struct flow_object){ .range = range, .meta = *flow__cold_range_meta(range) };
        return NULL;
}

static struct err *open_arriving(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *how,
                                 struct arena *a, struct flow_object *ret)
{
        unsigned times = 0;
        for (;;) {
                struct flow_arrival *coming;
                struct err *e = open_stored(n, b, name, validates(b, times), a, ret);
                if (!may_bring(b, &times, e))
                        return e;
                err_free(e);
                if (how != NULL && how->partial && (flow_keeps_pieces(b) || strcmp(b->props.extra.cold_range, "none") == 0))
                        return open_uncached(n, b, name, a, ret);
                TRY(flow__object_err(flow__arrival_follow(n, b, name, how, &coming), b, name));
                if (coming == NULL)
                        continue;
                *ret = (struct flow_object){ .arrival = coming, .meta = *flow__arrival_meta(coming) };
                return NULL;
        }
}

struct err *flow_open_arriving(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *how,
                               struct arena *a, struct flow_object *ret)
{
        if (bck_is_hub(&b->bck))
                return flow__aliases(n)->open(n, b, name, how != NULL ? how : &(struct flow_fetch_options){ .workers = 0 }, a, ret);
        return open_arriving(n, b, name, how, a, ret);
}

struct err *flow__open_unaliased(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *how,
                                 struct arena *a, struct flow_object *ret)
{
        return how != NULL ? open_arriving(n, b, name, how, a, ret) : open_whole(n, b, name, a, ret);
}

struct err *flow_open_stored_anywhere(struct node *n, const struct bucket *b, struct str name,
                                      struct arena *a, struct flow_object *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = flow_open_stored(n, b, name, a, ret);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                err_free(e);
                e = flow__open_away(n, b, name, a, ret);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}

/* Takes e, the result of opening o. */
static struct err *decrypted(struct err *e, struct node *n, const struct bucket *b, struct str name, struct flow_object *o)
{
        TRY(e);
        e = flow_object_decrypt(n, b, name, o);
        if (e != NULL)
                flow_object_close(o);
        return e;
}

struct err *flow_open_read(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                           struct flow_object *ret)
{
        return decrypted(flow_open_stored(n, b, name, a, ret), n, b, name, ret);
}

struct err *flow_open_anywhere(struct node *n, const struct bucket *b, struct str name,
                               struct arena *a, struct flow_object *ret)
{
        return decrypted(flow_open_stored_anywhere(n, b, name, a, ret), n, b, name, ret);
}

int flow_object_file(const struct flow_object *o, uint64_t offset, uint64_t *ret_n)
{
        return o->arrival != NULL ? flow__arrival_file(o->arrival, offset, ret_n) : -1;
}

struct err *flow_object_next(const struct flow_object *o, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        if (o->arrival != NULL)
                return flow__arrival_read(o->arrival, offset, p, n, ret_n);
        if (o->range != NULL)
                return flow__cold_range_read(o->range, offset, p, n, ret_n);
        *ret_n = n;
        if (o->plain != NULL)
                return flow_decryptor_read(o->plain->decryptor, offset, p, n);
        return o->content != NULL ? content_read(o->content, offset, p, n) : flow_relay_read(o->relay, offset, p, n);
}

struct err *flow_object_read(const struct flow_object *o, uint64_t offset, void *p, size_t n)
{
        size_t got;
        do {
                TRY(flow_object_next(o, offset, p, n, &got));
                offset += got;
                p = (char *)p + got;
                n -= got;
        } while (n > 0);
        return NULL;
}

void flow_object_close(struct flow_object *o)
{
        if (o->plain != NULL) {
                struct flow_plain *p = o->plain;
                *o = p->stored;
                flow_decryptor_free(p->decryptor);
                free(p);
        }
        if (o->content != NULL)
                content_unref(o->content);
        flow_relay_close(o->relay);
        flow__arrival_close(o->arrival);
        flow__cold_range_free(o->range);
        *o = (struct flow_object){ .content = NULL };
}

struct err *flow_head_present(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        if (hub_is_alias(&b->bck, name))
                return flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, a, ret);
        struct obj_key key = { b->bid, name };
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, true, deadline, &own, &source);
                if (e == NULL)
                        e = check_copy(n, b, name, &own, false);
                if (e == NULL)
                        e = source == NULL ? flow__confirm_read(n, &own, b, name, ret, store_head(n->store, &key, a, ret)) :
                                             flow__confirm_relayed(n, &own, b, name, flow__peer_head(n, source, b, name, a, ret));
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

struct err *flow_head(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        if (bck_is_hub(&b->bck))
                return flow__aliases(n)->head(n, b, name, ALIAS_ANY, a, ret);
        if (b->bid != 0 && validates(b, 0))
                TRY(flow_refresh(n, b, name));
        struct err *e = b->bid != 0 ? flow_head_present(n, b, name, a, ret) : err_static(ERR_NOT_FOUND); /* 0: a cloud's that is only looked at */
        if (err_code(e) != ERR_NOT_FOUND || !bck_is_remote(&b->bck))
                return e;
        err_free(e);
        return flow_cloud_head(n, b, name, a, ret);
}

struct err *flow_head_anywhere(struct node *n, const struct bucket *b, struct str name,
                               struct arena *a, struct obj_meta *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = flow_head(n, b, name, a, ret);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                err_free(e);
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                const struct cluster_member *m;
                TRY(flow__owner_of(s, b, name, &m));
                e = flow__peer_stat(n, m, b, name, a, ret);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}
