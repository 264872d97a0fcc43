/* flow/site/to_orlop.c: a destination that is an Orlop bucket (link.h).
 *
 * One request lists the destination's versions of many names. The differences then go as entries: small ones many to a
 * request, and a large one in a request of its own. Every entry has a deadline by the destination's clock, so that a
 * request which was held up cannot undo a later one. */
#include "cluster/date.h"
#include "flow/site/link.h"
#include "flow/site/marker.h"
#include "flow/site/torn.h"
#include "flow/site/version.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/stop.h"

#define SMALL_MAX ((uint64_t)256 << 10)
#define REQUEST_BYTES ((size_t)1 << 20)
#define REQUEST_AGE_NS NS_PER_SEC
#define DOUBLINGS_MAX 6u
#define RESPONSE_MAX ((size_t)256 << 20)
#define ARENA_MAX ((size_t)256 << 20)

struct sending {
        const struct site_link *link;
        int64_t clock_offset; /* the destination's clock minus clock_mono, at measured_ns */
        int64_t measured_ns;
        bool half_speed; /* that clock is ahead of the date */
        bool versioning, lock; /* of the destination */
        bool claim;
        /* The request that is being built: */
        struct buf entries;
        struct site_name *of[S3_TRANSFER_ENTRIES_MAX];
        unsigned count;
        int64_t first_ns;
        struct flow_object *object; /* the data of the last entry, whose tail is still missing too; or null */
        uint32_t crc;
        struct buf tail;
        bool unreadable; /* the object has failed, not the destination */
        unsigned ends;   /* how often the whole body was read */
};

static int64_t allowance(const struct sending *s)
{
        return SITE_DEADLINE_NS << MIN(atomic_load(&s->link->flow->late), DOUBLINGS_MAX);
}

static int64_t deadline(const struct sending *s)
{
        return clock_mono_ns() + s->clock_offset + allowance(s);
}

/* The clock_mono by which the destination's clock has reached this time. */
static int64_t reached_at(const struct sending *s, int64_t time)
{
        int64_t at = time - s->clock_offset;
        return s->half_speed && at > s->measured_ns ? at + (at - s->measured_ns) : at;
}

/* ---- one request ---- */

static uint64_t body_size(const struct sending *s)
{
        return s->entries.n + (s->object != NULL ? s->object->meta.size + S3_TRANSFER_TAIL : 0);
}

/* Reads in order, and perhaps again from the start. */
static struct err *read_body(void *arg, uint64_t offset, void *p, size_t n)
{
        struct sending *s = arg;
        uint64_t data_at = s->entries.n, tail_at = data_at + (s->object != NULL ? s->object->meta.size : 0);
        s->ends += offset + n == body_size(s);
        for (size_t step; n > 0; offset += step, p = (char *)p + step, n -= step) {
                step = (size_t)MIN((uint64_t)n, (offset < data_at ? data_at : offset < tail_at ? tail_at : body_size(s)) - offset);
                if (offset < data_at) {
                        memcpy(p, s->entries.p + offset, step);
                } else if (offset < tail_at) {
                        TRY(flow__link_pace(s->link, step));
                        s->unreadable = true;
                        TRY(flow_object_read(s->object, offset - data_at, p, step));
                        s->unreadable = false;
                        s->crc = hash_crc32c(offset == data_at ? 0 : s->crc, p, step);
                } else {
                        if (offset == tail_at) {
                                buf_clear(&s->tail);
                                s3_transfer_tail(&s->tail, s->crc, deadline(s));
                        }
                        TRY(buf_err(&s->tail));
                        memcpy(p, s->tail.p + (offset - tail_at), step);
                }
        }
        return NULL;
}

/* Sends the entries, and appends the results. */
static struct err *exchange(struct sending *s, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        struct http_reply *reply;
        bool unclaimed = s->link->losses != NULL || (s->link->merge != NULL && s->link->dry);
        const struct http_header headers[] = { { unclaimed ? STR(SITE_READ_ONLY) : STR(SITE_SOURCE),
                                                 str_of(s->link->source) },
                                               { STR(SITE_CLAIM), STR("true") } };
        const struct backend_source body = { body_size(s), read_body, s };
        const struct backend_s3_call rq = { .method = "POST", .query = STR(S3_TRANSFER_QUERY "="), .headers = headers,
                                            .nheaders = 1 + s->claim, .source = &body, .length = body.size, .once = true };
        int64_t now;
        arena_init(&a, 4096, 0);
        s->ends = 0;
        TRY(buf_err(&s->entries));
        TRY(backend_s3_call(s->link->node->backends, &s->link->remote, &rq, &a, &reply));
        bool is_orlop = str_i64(http_reply_header(reply, STR(SITE_TIME)), &now) && now > 0 && now < INT64_MAX / 2;
        if (is_orlop) {
                s->measured_ns = clock_mono_ns();
                s->clock_offset = now - s->measured_ns;
                s->half_speed = now > date_now_ns() + CLUSTER_LEAD_NS;
        }
        s->versioning = str_eq(http_reply_header(reply, STR(SITE_VERSIONING)), STR("true"));
        s->lock = str_eq(http_reply_header(reply, STR(SITE_LOCK)), STR("true"));
        struct err *e = is_orlop ? http_reply_read_all(reply, RESPONSE_MAX, ret) : err_new(ERR_MALFORMED, "the destination is not Orlop");
        http_reply_close(reply);
        return e;
}

static struct err *next_result(struct buf_reader *r, struct s3_transfer_result *ret)
{
        return s3_transfer_result_next(r, ret) ? NULL : err_new(ERR_MALFORMED, "the destination's response lacks a result");
}

static struct err *error_of(const struct s3_transfer_result *result)
{
        return result->code == ERR_NONE ? NULL : err_new(result->code, "the destination: " STR_FMT, STR_ARG(result->text));
}

/* The outcome of a request is unknown. */
static void stay_quiet(const struct sending *s)
{
        atomic_store(&s->link->flow->quiet_ns, reached_at(s, deadline(s)));
}

static struct err *flush(struct sending *s)
{
        AUTO_BUF struct buf results = BUF_INIT;
        unsigned count = s->count, late = 0;
        if (count == 0)
                return NULL;
        struct err *e = exchange(s, &results);
        if (e != NULL || s->ends > 1)
                stay_quiet(s);
        buf_clear(&s->entries);
        s->count = 0;
        TRY(e);
        struct buf_reader r = buf_reader_of(buf_str(&results));
        for (unsigned i = 0; i < count; i++) {
                struct s3_transfer_result result;
                TRY(next_result(&r, &result));
                s->of[i]->err = err_first(s->of[i]->err, error_of(&result));
                atomic_fetch_add(&s->link->flow->changes, result.code == ERR_NONE);
                late += result.code == ERR_TIMEOUT;
                if (result.code == ERR_UNAVAILABLE)
                        stay_quiet(s);
        }
        atomic_fetch_add(&s->link->flow->late, late == count); /* the link is too slow for any progress */
        return NULL;
}

/* ---- entries ---- */

static struct err *add_entry(struct sending *s, struct site_name *name, const struct s3_transfer *t, struct str data)
{
        TRY(flow__link_pace(s->link, data.n + t->name.n + t->pairs.n));
        if (s->count == 0)
                s->first_ns = clock_mono_ns();
        s3_transfer_add(&s->entries, t, data, deadline(s));
        s->of[s->count++] = name;
        bool full = s->count == S3_TRANSFER_ENTRIES_MAX || s->entries.n >= REQUEST_BYTES || clock_mono_ns() - s->first_ns > REQUEST_AGE_NS;
        return full ? flush(s) : NULL;
}

static struct err *send_small(struct sending *s, struct site_name *name, const struct s3_transfer *t, struct flow_object *o, struct arena *a)
{
        size_t size = (size_t)t->size;
        char *data = arena_alloc(a, size);
        name->err = data != NULL ? flow_object_read(o, 0, data, size) : err_static(ERR_NO_MEMORY);
        return name->err == NULL ? add_entry(s, name, t, (struct str){ data, size }) : NULL;
}

static struct err *send_large(struct sending *s, struct site_name *name, const struct s3_transfer *t, struct flow_object *o)
{
        TRY(flush(s));
        s3_transfer_head(&s->entries, t);
        s->of[s->count++] = name;
        s->object = o;
        s->unreadable = false;
        struct err *e = flush(s);
        s->object = NULL;
        if (e != NULL && !s->unreadable && (err_code_retry(e->code) || e->code == ERR_CANCELLED))
                return e;
        name->err = err_first(name->err, e); /* a proxy may refuse just this size */
        return NULL;
}

static struct err *send_version(struct sending *s, struct site_name *name, const struct s3_transfer *t)
{
        AUTO_ARENA struct arena a;
        struct flow_object o;
        arena_init(&a, 1024, 0);
        if (t->op != TRANSFER_WRITE || t->size == 0)
                return add_entry(s, name, t, STR_NONE);
        name->err = flow__link_open(s->link, name->name, t, &a, &o);
        if (name->err != NULL)
                return NULL;
        struct err *e = t->size <= SMALL_MAX ? send_small(s, name, t, &o, &a) : send_large(s, name, t, &o);
        flow_object_close(&o);
        return e;
}

/* A version from the destination's future would look like a write after a promotion (plan.h). */
static struct err *await_clock(struct sending *s, struct site_name *name, uint64_t born)
{
        int64_t wait = (int64_t)born - s->clock_offset - clock_mono_ns();
        if (wait > SITE_SKEW_MAX_NS && name->err == NULL)
                name->err = err_new(ERR_INVALID,
                                    "the version is dated %ld seconds ahead of the destination's "
                                    "clock, and cannot be sent before then: correct the clocks. If "
                                    "they are right, use an administrator's key of the destination",
                                    (long)(wait / NS_PER_SEC));
        int64_t due = name->err == NULL ? reached_at(s, (int64_t)born) : 0;
        if (due <= clock_mono_ns())
                return NULL;
        TRY(flush(s));
        return stop_sleep_ns(due - clock_mono_ns()) ? NULL : err_static(ERR_CANCELLED);
}

static struct err *differs(struct sending *s, struct site_name *name, enum site_difference how, struct s3_transfer t)
{
        static const enum s3_transfer_op ops[] = { [SITE_MISSING] = TRANSFER_WRITE, [SITE_DIFFERENT] = TRANSFER_PAIRS, [SITE_EXTRA] = TRANSFER_DROP };
        flow__name_differs(name, how);
        t.op = ops[how];
        t.name = name->name;
        if (how == SITE_EXTRA)
                t.pairs = STR_NONE;
        if (how == SITE_MISSING && !s->link->dry)
                TRY(await_clock(s, name, t.born));
        return s->link->dry || name->err != NULL ? NULL : send_version(s, name, &t);
}

/* ---- one name ---- */

struct merging {
        struct sending *sending;
        struct site_name *name;
};

static struct err *merge_step(void *arg, enum merge_step step, const struct s3_transfer *v)
{
        static const enum site_difference as[] = { [MERGE_COPY] = SITE_MISSING,
                                                   [MERGE_UPDATE] = SITE_DIFFERENT,
                                                   [MERGE_DELETE] = SITE_EXTRA };
        AUTO_BUF struct buf text = BUF_INIT;
        struct merging *m = arg;
        if (step != MERGE_SAVE)
                return differs(m->sending, m->name, as[step], *v);
        buf_add_text(&text, m->name->name);
        AUTO_JSON json_t *message =
                json_pack("{s:s, s:I}", "object", buf_cstr(&text), "version", (json_int_t)v->born);
        if (!m->sending->link->dry && m->name->err == NULL)
                m->name->err = flow__link_message(m->sending->link, "save", message, NULL);
        return NULL;
}

static struct err *merge_name(struct sending *s, struct site_name *name,
                              const struct site_versions *there)
{
        struct err *e = flow__merge_name(s->link->merge, name->name, &name->here, there, merge_step,
                                         &(struct merging){ s, name }, &name->merged);
        if (err_code(e) != ERR_CONFLICT)
                return e;
        name->err = err_first(name->err, e);
        return NULL;
}

/* A delete marker has no data, and the destination's lifecycle rules create their own. */
static bool may_remove(const struct site_link *l, struct site_name *name,
                       const struct s3_transfer *copy)
{
        const struct s3_transfer *next = flow__version_rival(&name->here, copy);
        return copy->marker || (next != NULL && next->born >= copy->born) ||
               flow__may_harm(l, name, next != NULL ? HARM_REPLACE : HARM_DELETE, copy->born,
                              !copy->has_id);
}

static bool needs_update(const struct site_link *l, struct site_name *name,
                         const struct s3_transfer *v, const struct s3_transfer *copy)
{
        if (flow__same_pairs(v->pairs, copy->pairs))
                return flow__lacks_encryption(copy->pairs, v->pairs);
        if (l->evidence == NULL)
                return true;
        bool newer =
                flow__version_written(v) > MIN(flow__version_written(copy), l->evidence->started);
        return (newer && !flow_weakens_lock(copy->pairs, v->pairs)) ||
               flow__may_harm(l, name, HARM_REVERT, v->born, !v->has_id);
}

static uint64_t current_of(const struct site_versions *in)
{
        return in->n > 0 && !in->list[0].marker ? in->list[0].born : 0;
}

/* Whether withdraw_marker() has hidden the version that is current at the source. */
static bool is_withdrawn(const struct site_name *name, const struct site_versions *there)
{
        return there->n > 0 && there->list[0].marker &&
               there->list[0].born == current_of(&name->here) + 1;
}

/* Writes go first, oldest first, so that the name is never absent in between. */
static struct err *sync_name(struct sending *s, struct site_name *name, const struct site_versions *there)
{
        const struct site_config *c = s->link->config;
        const struct s3_replication_rule *rule = s3_replication_rule(&c->rules, name->name, NULL);
        bool drops = rule != NULL && (bucket_versions(&s->link->bucket->props) != VERSIONS_OFF ? rule->deletes : rule->markers);
        bool null_written = false;
        name->copied = there->n > 0;
        if (name->here.n > 0 && name->here.list[0].born > current_of(there))
                name->err = flow__markers_withdraw(s->link, name, current_of(there));
        if (flow__site_rank(c, name->name) > 0 && is_withdrawn(name, there)) {
                name->err = name->torn ? flow__torn_error() : NULL;
                TRY(differs(s, name, SITE_EXTRA, there->list[0]));
        }
        if (name->err != NULL)
                return NULL;
        for (size_t i = name->here.n; rule != NULL && i-- > 0;) {
                const struct s3_transfer *v = &name->here.list[i],
                                         *copy = flow__version_find(there, v);
                if (copy != NULL && !v->marker && needs_update(s->link, name, v, copy))
                        TRY(differs(s, name, SITE_DIFFERENT, *v));
                if (copy != NULL || !flow__site_selects(c, name->name, v->born, v->marker, v->pairs))
                        continue;
                if (name->torn) {
                        name->err = err_first(name->err, flow__torn_error());
                        return NULL;
                }
                null_written = null_written || !v->has_id;
                const struct s3_transfer *replaced = flow__version_rival(there, v);
                if (replaced == NULL || may_remove(s->link, name, replaced))
                        TRY(differs(s, name, SITE_MISSING, *v));
        }
        for (size_t i = there->n; drops && i-- > 0;)
                if (flow__version_find(&name->here, &there->list[i]) == NULL &&
                    (there->list[i].has_id || !null_written) && may_remove(s->link, name, &there->list[i]))
                        TRY(differs(s, name, SITE_EXTRA, there->list[i]));
        return NULL;
}

/* Gives the destination versioning and Object Lock if the source has them. */
static struct err *match_settings(const struct sending *s)
{
        const struct bucket_props *p = &s->link->bucket->props;
        bool needs_lock = p->object_lock[0] != '\0' && !s->lock;
        if (needs_lock || (bucket_versions(p) != VERSIONS_OFF && !s->versioning))
                TRY_WRAP(flow__link_put_setting(s->link, STR_NONE, STR("versioning="),
                                                STR("<VersioningConfiguration><Status>Enabled</"
                                                    "Status></VersioningConfiguration>"), NULL),
                         "enable versioning at the destination");
        if (needs_lock)
                TRY_WRAP(flow__link_put_setting(
                                 s->link, STR_NONE, STR("object-lock="),
                                 STR("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</"
                                     "ObjectLockEnabled></ObjectLockConfiguration>"), NULL),
                         "enable Object Lock at the destination");
        return NULL;
}

static void sending_fini(struct sending *s)
{
        buf_fini(&s->entries);
        buf_fini(&s->tail);
}
#define AUTO_SENDING __attribute__((cleanup(sending_fini)))

static struct err *sync_names(const struct site_link *l, struct site_name *names, unsigned n)
{
        AUTO_SENDING struct sending s = { .link = l };
        AUTO_BUF struct buf lists = BUF_INIT;
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, ARENA_MAX);
        for (unsigned i = 0; l->absent && i < n; i++)
                TRY(merge_name(&s, &names[i], &(struct site_versions){ .n = 0 }));
        if (l->absent)
                return NULL;
        for (unsigned i = 0; i < n; i++)
                s3_transfer_add(&s.entries, &(struct s3_transfer){ .op = TRANSFER_LIST, .name = names[i].name }, STR_NONE, 0);
        TRY(exchange(&s, &lists));
        buf_clear(&s.entries);
        if (!l->dry)
                TRY(match_settings(&s));
        struct buf_reader r = buf_reader_of(buf_str(&lists));
        for (struct site_name *name = names; name < names + n; name++) {
                struct s3_transfer_result result;
                struct site_versions there;
                TRY(next_result(&r, &result));
                name->err = err_first(name->err, error_of(&result));
                if (name->err != NULL)
                        continue;
                arena_reset(&a);
                TRY(flow__versions_parse(result.text, &a, &there));
                if (l->losses == NULL)
                        TRY((l->merge != NULL ? merge_name : sync_name)(&s, name, &there));
                else if (flow__count_losses(l->losses, l->config,
                                            bucket_versions(&l->bucket->props) != VERSIONS_OFF,
                                            name->name, &name->here, &there))
                        name->found = SITE_EXTRA;
        }
        return flush(&s);
}

static struct err *list_names(const struct site_link *l, struct str prefix, struct str after, unsigned most, struct buf *ret, bool *ret_more)
{
        AUTO_SENDING struct sending s = { .link = l };
        AUTO_BUF struct buf response = BUF_INIT;
        struct s3_transfer_result result;
        unsigned count = 0;
        s3_transfer_add(&s.entries, &(struct s3_transfer){ .op = TRANSFER_NAMES, .name = after, .pairs = prefix, .size = most }, STR_NONE, 0);
        TRY(exchange(&s, &response));
        struct buf_reader r = buf_reader_of(buf_str(&response));
        TRY(next_result(&r, &result));
        TRY(error_of(&result));
        for (r = buf_reader_of(result.text); r.p != r.end && !r.bad; count++)
                (void)buf_get_lstr(&r);
        if (r.bad || count > most)
                return err_new(ERR_MALFORMED, "the destination's list of names is malformed");
        buf_adds(ret, result.text);
        *ret_more = count == most;
        return buf_err(ret);
}

static struct err *list_current(struct sending *s, struct str name, uint64_t *ret)
{
        AUTO_BUF struct buf response = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct s3_transfer_result result;
        struct site_versions there;
        arena_init(&a, 1024, ARENA_MAX);
        s3_transfer_add(&s->entries, &(struct s3_transfer){ .op = TRANSFER_LIST, .name = name },
                        STR_NONE, 0);
        TRY(exchange(s, &response));
        buf_clear(&s->entries);
        struct buf_reader r = buf_reader_of(buf_str(&response));
        TRY(next_result(&r, &result));
        TRY(error_of(&result));
        TRY(flow__versions_parse(result.text, &a, &there));
        *ret = current_of(&there);
        return NULL;
}

static struct err *read_current(const struct site_link *l, struct str name, uint64_t *ret)
{
        AUTO_SENDING struct sending s = { .link = l };
        return list_current(&s, name, ret);
}

/* With versioning, a delete marker directly after the current version hides it and destroys nothing. */
static struct err *withdraw_marker(const struct site_link *l, struct site_name *marker)
{
        AUTO_SENDING struct sending s = { .link = l };
        struct s3_transfer t = { .op = TRANSFER_DROP, .name = marker->name };
        TRY(list_current(&s, marker->name, &t.born));
        if (t.born == 0)
                return NULL;
        if (s.versioning) {
                t.op = TRANSFER_WRITE;
                t.has_id = t.marker = true;
                t.born++;
                t.mtime_ns = (int64_t)t.born;
        }
        struct err *e = add_entry(&s, marker, &t, STR_NONE);
        if (e == NULL)
                e = flush(&s);
        e = err_first(e, marker->err);
        marker->err = NULL;
        return e;
}

struct err *flow__site_claim(const struct site_link *l)
{
        AUTO_SENDING struct sending s = { .link = l, .claim = true };
        AUTO_BUF struct buf unused = BUF_INIT;
        TRY(exchange(&s, &unused));
        return match_settings(&s);
}

const struct site_kind flow__site_orlop = { .lanes = 4,
                                            .batch = 128,
                                            .sync = sync_names,
                                            .names = list_names,
                                            .current = read_current,
                                            .withdraw = withdraw_marker };
