/* flow/site/version.c: see version.h.
 *
 * A version is written like any object, under its name if it is the newest, and else under the key of an older version.
 * The store checks that this is still so at the commit. Nothing here weakens a retention in compliance mode. */
#include "flow/site/version.h"

#include <stdio.h>

#include "flow/changes/record.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"
#include "flow/list/scoped.h"
#include "flow/object/etag.h"
#include "flow/object/rekey.h"
#include "flow/object/retention.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "flow/txn/txn.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/date.h"

#define AHEAD_MAX_NS (900 * NS_PER_SEC) /* as much as S3 lets clocks differ */
#define LIST_MAX ((size_t)64 << 20)     /* bytes about the versions of one name */

/* ---- the input ---- */

struct err *flow__input_read(struct transfer_input *in, void *p, size_t n)
{
        ASSERT(n <= in->left);
        for (size_t got = 0; n > 0; p = (char *)p + got, n -= got, in->left -= got) {
                in->broken = true;
                TRY(in->read(in->arg, p, n, &got));
                if (got == 0)
                        return err_new(ERR_MALFORMED, "the request ends within an entry");
                in->broken = false;
        }
        return NULL;
}

static struct err *check_tail(struct node *n, struct transfer_input *in, uint32_t crc)
{
        char tail[S3_TRANSFER_TAIL];
        TRY(flow__input_read(in, tail, sizeof(tail)));
        struct buf_reader r = buf_reader_of((struct str){ tail, sizeof(tail) });
        if (buf_get_u32(&r) != crc)
                return err_new(ERR_BAD_CHECKSUM, "the data was changed in transit");
        int64_t deadline = (int64_t)buf_get_u64(&r);
        if (deadline != 0 && cluster_time_ns(n->cluster) > deadline)
                return err_new(ERR_TIMEOUT, "the change has arrived after its deadline");
        return NULL;
}

/* Reads the rest of the entry. put null: the data is dropped. */
static struct err *take_data(struct node *n, struct transfer_input *in, struct flow_put *put)
{
        uint32_t crc = 0;
        char *step = in->left > S3_TRANSFER_TAIL ? bulk_take() : NULL;
        struct err *e = step == NULL && in->left > S3_TRANSFER_TAIL ? err_static(ERR_NO_MEMORY) : NULL;
        while (e == NULL && in->left > S3_TRANSFER_TAIL) {
                size_t size = (size_t)MIN(in->left - S3_TRANSFER_TAIL, (uint64_t)BULK_SIZE);
                e = flow__input_read(in, step, size);
                if (e == NULL)
                        crc = hash_crc32c(crc, step, size);
                if (e == NULL && put != NULL)
                        e = flow_put_write(put, step, size);
        }
        bulk_give(step);
        TRY(e);
        return check_tail(n, in, crc);
}

/* ---- pairs ---- */

static bool is_about_key(struct str name)
{
        return str_eq(name, STR(CUSTOM_SEALED)) || str_eq(name, STR(CUSTOM_PLAIN_CKSUM));
}

static bool has_customer_key(struct str pairs)
{
        return flow_object_encryption(pairs).kind == ENCRYPTION_CUSTOMER;
}

static void add_pair(struct buf *b, struct str name, struct str value)
{
        buf_add_lstr(b, name);
        buf_add_lstr(b, value);
}

void flow__portable_pairs(const struct obj_meta *m, struct buf *ret)
{
        AUTO_BUF struct buf changes = BUF_INIT;
        char etag[FLOW_ETAG_MAX];
        struct str key = store_custom_get(m->custom, STR(CUSTOM_SEALED));
        if (!m->marker)
                add_pair(&changes, STR(CUSTOM_ETAG), str_of(flow_etag(m, etag)));
        if (key.n > 0 && !has_customer_key(m->custom))
                add_pair(&changes, STR(CUSTOM_SEALED), str_cut(&key, ' '));
        add_pair(&changes, STR(CUSTOM_PLAIN_CKSUM), STR(""));
        store_custom_merge(m->custom, buf_str(&changes), ret);
        ret->bad = ret->bad || changes.bad;
}

bool flow__lacks_encryption(struct str copy, struct str original)
{
        return flow_object_encryption(copy).kind == ENCRYPTION_NONE &&
               flow_object_encryption(original).kind != ENCRYPTION_NONE && !has_customer_key(original);
}

static bool next_compared(struct str *pairs, struct str *ret_name, struct str *ret_value)
{
        while (store_custom_next(pairs, ret_name, ret_value))
                if (!is_about_key(*ret_name))
                        return true;
        return false;
}

bool flow__same_pairs(struct str a, struct str b)
{
        struct str names[2], values[2];
        for (;;) {
                bool in_a = next_compared(&a, &names[0], &values[0]), in_b = next_compared(&b, &names[1], &values[1]);
                if (!in_a || !in_b)
                        return in_a == in_b;
                if (!str_eq(names[0], names[1]) || !str_eq(values[0], values[1]))
                        return false;
        }
}

/* 0: the version has no retention in compliance mode. */
static int64_t compliance_until(struct str pairs)
{
        struct str until = store_custom_get(pairs, STR(LOCK_RETENTION));
        int64_t ns;
        if (!str_eq(str_cut(&until, ' '), STR("COMPLIANCE")))
                return 0;
        return str_i64(until, &ns) ? ns : INT64_MAX;
}

bool flow_weakens_lock(struct str pairs, struct str next)
{
        struct str until = store_custom_get(pairs, STR(LOCK_RETENTION)),
                   then = store_custom_get(next, STR(LOCK_RETENTION));
        int64_t until_ns, then_ns;
        (void)str_cut(&until, ' ');
        (void)str_cut(&then, ' ');
        if (str_eq(store_custom_get(pairs, STR(LOCK_HOLD)), STR("ON")) &&
            !str_eq(store_custom_get(next, STR(LOCK_HOLD)), STR("ON")))
                return true;
        return str_i64(until, &until_ns) && until_ns > date_earliest_ns() &&
               (!str_i64(then, &then_ns) || then_ns < until_ns ||
                compliance_until(next) < compliance_until(pairs));
}

/* next: the pairs that the version will have; none if it is deleted. */
static struct err *check_compliance(const struct obj_meta *m, struct str next)
{
        int64_t until = compliance_until(m->custom);
        if (until > date_earliest_ns() && compliance_until(next) < until)
                return err_new(ERR_FORBIDDEN, "a version is locked in compliance mode, which cannot be shortened or removed");
        return NULL;
}

/* The pairs that decrypt the version stay as they are. */
static struct err *set_pairs(struct node *n, const struct bucket *b, struct str key, const struct obj_meta *m, struct str pairs)
{
        AUTO_BUF struct buf changes = BUF_INIT, next = BUF_INIT;
        bool in_parts = str_ends(store_custom_get(m->custom, STR(CUSTOM_SEALED)), STR(" P"));
        struct str lists[] = { pairs, m->custom }, name, value;
        for (size_t i = 0; i < ARRAY_LEN(lists); i++) /* the first pair of a name counts */
                while (store_custom_next(&lists[i], &name, &value))
                        if (!is_about_key(name) && !(in_parts && str_eq(name, STR(CUSTOM_PARTS))))
                                add_pair(&changes, name, i == 0 ? value : STR(""));
        TRY(buf_err(&changes));
        store_custom_merge(m->custom, buf_str(&changes), &next);
        TRY(buf_err(&next));
        if (m->marker || str_eq(buf_str(&next), m->custom))
                return NULL;
        TRY(check_compliance(m, buf_str(&next)));
        return flow_set_custom_of(n, b, key, m->stamp, buf_str(&changes), false);
}

/* ---- one entry ---- */

struct applying {
        struct node *node;
        const struct bucket *bucket;
        const struct s3_transfer *t;
        struct transfer_input *in;
        struct arena arena;
        struct buf *out;
};

static bool keeps_versions(const struct bucket *b)
{
        return bucket_versions(&b->props) != VERSIONS_OFF;
}

/* Takes e, the result of looking for *m. An absent version has `born` 0. */
static struct err *absent_is_zero(struct err *e, struct obj_meta *m)
{
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        *m = (struct obj_meta){ .born = 0 };
        return NULL;
}

static struct err *find_current(struct applying *v, struct obj_meta *ret)
{
        return absent_is_zero((keeps_versions(v->bucket) ? flow_current_version : flow_head)(v->node, v->bucket, v->t->name, &v->arena, ret), ret);
}

/* The version with the entry's ID, or the version "null". */
static struct err *find_named(struct applying *v, struct str *ret_key, struct obj_meta *ret)
{
        uint64_t id = v->t->has_id ? v->t->born : 0;
        return absent_is_zero(flow_find_version(v->node, v->bucket, v->t->name, id, &v->arena, ret_key, ret), ret);
}

static struct err *drop(struct applying *v, const struct obj_meta *m)
{
        const struct obj_cond same = { .kind = COND_STAMP, .stamp = m->stamp };
        TRY(check_compliance(m, STR_NONE));
        return keeps_versions(v->bucket) ? flow_drop_version(v->node, v->bucket, v->t->name, obj_version_id(m), &m->stamp)
                                         : flow_delete_if(v->node, v->bucket, v->t->name, &same);
}

static struct err *change_version(struct applying *v)
{
        struct obj_meta m;
        struct str key;
        TRY(take_data(v->node, v->in, NULL));
        TRY(find_named(v, &key, &m));
        bool found = m.born != 0 && (v->t->born == 0 || v->t->born == m.born);
        if (v->t->op == TRANSFER_DROP)
                return found ? drop(v, &m) : NULL;
        if (!found)
                return err_new(ERR_NOT_FOUND, "the version does not exist");
        TRY(set_pairs(v->node, v->bucket, key, &m, v->t->pairs));
        if (m.marker || flow_cause().via != VIA_REPLICATION || !flow__lacks_encryption(m.custom, v->t->pairs))
                return NULL;
        const struct encryption by = flow_object_encryption(v->t->pairs);
        uint64_t unused;
        return flow_rekey(v->node, v->bucket, key, &by, &unused);
}

static void return_checksum(struct applying *v, const struct obj_meta *stored)
{
        struct obj_meta m = flow_plain_meta(stored);
        if (m.cksum.n > 0)
                buf_printf(v->out, "%s " STR_FMT, cksum_type_name(m.cksum_type), STR_ARG(m.cksum));
}

static struct err *write_marker(struct applying *v, struct str key, const struct obj_meta *as)
{
        struct flow_write w = { .attrs = { .keep = VERSIONS_ON, .marker = true, .custom = v->t->pairs, .fast = v->bucket->props.fast } };
        struct flow_change change;
        flow__date_attrs(key, as, &w.attrs);
        TRY(flow__gather_null(v->node, v->bucket, key));
        TRY(flow__change_begin(v->node, v->bucket, v->t->name, CHANGE_MARKER, 0, &change));
        struct err *e = store_put_begin(v->node->store, &(struct obj_key){ v->bucket->bid, key }, 0, SPACE_FOR_CLIENT, &w.put);
        if (e == NULL)
                e = flow__txn_commit(v->node, v->bucket, key, &w);
        return flow__change_end(&change, e, as);
}

/* Under a customer's key the data is ciphertext, and is stored as it is. */
static struct err *write_object(struct applying *v, struct str key, const struct obj_meta *as)
{
        AUTO_KEY struct data_key data_key = { .parts = false };
        AUTO_BUF struct buf own = BUF_INIT, pairs = BUF_INIT;
        struct encryption by = flow_object_encryption(v->t->pairs);
        struct flow_put *put;
        struct obj_meta m;
        bool noop;
        if (by.kind != ENCRYPTION_CUSTOMER) {
                TRY(flow_key_new(v->node, &by, NULL, false, &data_key));
                add_pair(&own, STR(CUSTOM_SEALED), STR(""));
        }
        add_pair(&own, STR(CUSTOM_PLAIN_CKSUM), STR(""));
        TRY(buf_err(&own));
        store_custom_merge(v->t->pairs, buf_str(&own), &pairs);
        TRY(buf_err(&pairs));
        const struct flow_put_options o = { .size = (int64_t)v->t->size, .custom = buf_str(&pairs), .has_custom = true,
                                            .custom_replace = true, .key = &data_key };
        TRY(flow_put_begin(v->node, v->bucket, key, &o, &put));
        flow__put_date(put, as);
        struct err *e = take_data(v->node, v->in, put);
        if (e != NULL) {
                flow_put_abort(put);
                return e;
        }
        TRY(flow_put_commit(put, &v->arena, &m, &noop));
        return_checksum(v, &m);
        return NULL;
}

/* Finds the key for the entry's version. replaced: another version "null", or none. */
static struct err *make_place(struct applying *v, const struct obj_meta *replaced,
                              struct obj_meta *current, char buf[static OBJECT_KEY_MAX],
                              struct str *ret_key)
{
        const struct s3_transfer *t = v->t;
        if (replaced->born != 0)
                TRY(check_compliance(replaced, STR_NONE));
        if (replaced->born != 0 && keeps_versions(v->bucket) && current->born > t->born) {
                TRY(drop(v, replaced));
                TRY(find_current(v, current));
        }
        *ret_key = keeps_versions(v->bucket) && current->born > t->born
                           ? object_version_key(t->name, t->born, buf)
                           : t->name;
        return NULL;
}

static struct err *write_version(struct applying *v)
{
        const struct s3_transfer *t = v->t;
        const struct obj_meta as = { .born = t->born, .has_id = t->has_id, .marker = t->marker, .mtime_ns = t->mtime_ns, .version = t->number };
        struct obj_meta current, same = { .born = 0 };
        struct str key = t->name;
        char older[OBJECT_KEY_MAX];
        TRY(find_current(v, &current));
        if (current.born >= t->born || (current.born != 0 && !t->has_id))
                TRY(find_named(v, &key, &same));
        if (same.born == t->born) {
                TRY(take_data(v->node, v->in, NULL));
                if (same.marker != t->marker || (has_customer_key(t->pairs) ? same.size : flow_plain_size(&same)) != t->size)
                        return err_new(ERR_EXISTS, "another version has the ID %016lx", (unsigned long)t->born);
                return_checksum(v, &same);
                return set_pairs(v->node, v->bucket, key, &same, t->pairs);
        }
        TRY(make_place(v, &same, &current, older, &key));
        if (!t->marker)
                return write_object(v, key, &as);
        TRY(take_data(v->node, v->in, NULL));
        return write_marker(v, key, &as);
}

static struct err *check_change(struct applying *v)
{
        const struct s3_transfer *t = v->t;
        const struct bucket *b = v->bucket;
        bool locked = store_custom_get(t->pairs, STR(LOCK_RETENTION)).n > 0 || store_custom_get(t->pairs, STR(LOCK_HOLD)).n > 0;
        char text[192];
        if (bucket_is_coded(b))
                return err_new(ERR_UNSUPPORTED, "%s cannot keep given dates until its erasure coding is converted", bck_text(&b->bck, text));
        if (t->born == 0 && (t->has_id || t->op == TRANSFER_WRITE))
                return err_new(ERR_INVALID, "the version has no timestamp");
        if (t->born > (uint64_t)(cluster_time_ns(v->node->cluster) + AHEAD_MAX_NS))
                return err_new(ERR_INVALID, "the version is dated more than 15 minutes ahead: correct the clocks");
        if (t->op == TRANSFER_WRITE && (t->has_id || t->marker) && !keeps_versions(b))
                return err_new(ERR_PRECONDITION, "%s keeps no versions: enable versioning", bck_text(&b->bck, text));
        if (locked && b->props.object_lock[0] == '\0')
                return err_new(ERR_PRECONDITION, "the version is locked, and %s has no Object Lock", bck_text(&b->bck, text));
        return NULL;
}

/* ---- restores ---- */

static struct err *restore(struct applying *v, struct s3_transfer *t, struct obj_meta *as,
                           struct flow_put_options o, struct flow_put **ret)
{
        struct obj_meta current, same = { .born = 0 };
        struct str key = t->name;
        char older[OBJECT_KEY_MAX];
        TRY(find_current(v, &current));
        if (as->born == 0) {
                as->mtime_ns = date_latest_ns();
                t->born = as->born =
                        MAX((uint64_t)cluster_time_ns(v->node->cluster), current.born + 1);
        }
        TRY(check_change(v));
        if (current.born != 0)
                TRY(find_named(v, &key, &same));
        if (same.born != 0 &&
            (o.cond.kind == COND_ABSENT ||
             flow_weakens_lock(same.custom, same.born == t->born ? t->pairs : STR_NONE)))
                return err_new(ERR_PRECONDITION,
                               "the version has been written or locked since the backup");
        if (same.born == t->born)
                return set_pairs(v->node, v->bucket, key, &same, t->pairs);
        TRY(make_place(v, &same, &current, older, &key));
        if (t->marker)
                return write_marker(v, key, as);
        if (keeps_versions(v->bucket)) /* the store checks the place of a dated version */
                memset(&o.cond, 0, sizeof(o.cond));
        TRY(flow_put_begin(v->node, v->bucket, key, &o, ret));
        flow__put_date(*ret, as);
        return NULL;
}

struct err *flow_version_restore(struct node *n, const struct bucket *b, struct str name,
                                 struct obj_meta *as, const struct flow_put_options *o,
                                 struct flow_put **ret)
{
        as->has_id = (as->has_id || as->born == 0) && keeps_versions(b);
        struct s3_transfer t = { .op = TRANSFER_WRITE,
                                 .has_id = as->has_id,
                                 .marker = as->marker,
                                 .born = as->born,
                                 .name = name,
                                 .pairs = o->custom };
        struct applying v = { .node = n, .bucket = b, .t = &t };
        *ret = NULL;
        TRY(flow__check_owner(n, b, name));
        arena_init(&v.arena, 2048, 0);
        struct err *e = restore(&v, &t, as, *o, ret);
        arena_fini(&v.arena);
        return e;
}

/* ---- lists ---- */

static void add_version(struct buf *out, const struct obj_meta *m)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        char written[17];
        snprintf(written, sizeof(written), "%016lx", (unsigned long)m->stamp.hlc);
        flow__portable_pairs(m, &pairs);
        s3_transfer_head(out, &(struct s3_transfer){ .has_id = m->has_id,
                                                     .marker = m->marker,
                                                     .born = m->born,
                                                     .mtime_ns = m->mtime_ns,
                                                     .number = m->version,
                                                     .name = str_of(written),
                                                     .pairs = buf_str(&pairs),
                                                     .size = has_customer_key(m->custom)
                                                                     ? m->size
                                                                     : flow_plain_size(m) });
        out->bad = out->bad || pairs.bad || out->n > LIST_MAX;
}

struct listing {
        struct str name;
        struct buf *out;
        unsigned left; /* names */
};

static bool is_complete(void *arg)
{
        const struct listing *l = arg;
        return l->left == 0 || l->out->bad;
}

static void visit_version(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        if (str_eq(object_name_of(e->name), l->name))
                add_version(l->out, e->meta);
        else
                l->left = 0;
}

/* One page is one state of the name. If its versions change between pages, that change is replicated afterwards. */
static struct err *list_kept(struct applying *v)
{
        struct listing l = { v->t->name, v->out, 1 };
        struct flow_list_options o = { .prefix = l.name, .page_size = 1000, .present = true, .versions = true, .full = true, .stop = is_complete };
        for (bool more = true; more && !is_complete(&l);)
                TRY(flow_list_name(v->node, v->bucket, l.name, &o, visit_version, &l, &v->arena, &more, &o.start_after));
        return NULL;
}

static struct err *list_versions(struct applying *v)
{
        struct obj_meta current;
        TRY(take_data(v->node, v->in, NULL));
        TRY(find_current(v, &current));
        /* The bucket is looked up after the read. A deleted bucket must not pass for deleted objects. */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(v->node->cluster);
        const struct bucket *now = snapshot_bucket_by_id(s, v->bucket->bid);
        if (now == NULL || keeps_versions(now) != keeps_versions(v->bucket))
                return err_new(ERR_UNAVAILABLE, "the bucket has just been changed or deleted");
        if (current.born != 0 && keeps_versions(now))
                TRY(list_kept(v));
        else if (current.born != 0)
                add_version(v->out, &current);
        if (current.born != 0 && v->out->n == 0)
                return err_new(ERR_BUSY, "the object has just been deleted");
        return v->out->bad ? err_new(ERR_TOO_LARGE, "the object has too many versions") : NULL;
}

static void visit_name(void *arg, const struct flow_list_entry *e)
{
        struct listing *l = arg;
        if (object_is_older(e->name))
                return;
        buf_add_lstr(l->out, e->name);
        l->left--;
}

struct err *flow__transfer_names(struct node *n, const struct bucket *b, struct str prefix, struct str after, unsigned most,
                                 struct buf *ret)
{
        AUTO_ARENA struct arena a;
        struct listing l = { .out = ret, .left = most };
        struct flow_list_options o = { .prefix = prefix, .start_after = after, .page_size = 1000, .versions = keeps_versions(b),
                                       .stop = is_complete };
        arena_init(&a, 4096, 0);
        if (prefix.n > OBJECT_NAME_MAX || after.n > OBJECT_NAME_MAX)
                return err_new(ERR_INVALID_NAME, "a name has at most %d bytes", (int)OBJECT_NAME_MAX);
        for (bool more = true; more && !is_complete(&l);)
                TRY(flow_list(n, b, &o, visit_name, &l, &a, &more, &o.start_after));
        return buf_err(ret);
}

struct err *flow__transfer_here(struct node *n, const struct bucket *b, const struct s3_transfer *t, struct transfer_input *in,
                                struct buf *ret)
{
        struct applying v = { .node = n, .bucket = b, .t = t, .in = in, .out = ret };
        TRY(flow__check_owner(n, b, t->name));
        if (t->op != TRANSFER_LIST)
                TRY(check_change(&v));
        arena_init(&v.arena, 2048, 0);
        struct err *e = t->op == TRANSFER_LIST ? list_versions(&v) : t->op == TRANSFER_WRITE ? write_version(&v) : change_version(&v);
        arena_fini(&v.arena);
        return e;
}
