/* jobs/dsort/plan.c: the records of all targets are put in order, and cut into output shards.
 *
 * The first sorter orders the records by key. Equal keys are ordered by shard and position, so the result does not
 * depend on who read what. A large record becomes several entries, so that no entry is large.
 *
 * The second sorter groups the lists of members by the target that writes them, and by output shard. It also puts the
 * head of each shard, which is known only when the shard is full, before its members. Its values, one after the other,
 * are the work of all targets (docs/format/jobs.md). */
#include "jobs/dsort/dsort.h"

#include <math.h>
#include <stdio.h>

#define RECORD_HEAD_MAX (DSORT_KEY_MAX + OBJECT_KEY_MAX + 64)
#define PART_SIZE                                                                                  \
        ((size_t)16 << 10) /* bytes of members, after which a record continues in another entry */

/* The output shards that one template names. */
struct series {
        const struct selection *names;
        uint64_t used; /* of the names */
        /* The shard that is being filled, if any name is used: */
        struct buf name;
        unsigned owner;
        uint64_t number; /* among all output shards, from 1 */
        uint64_t size, members, list_size;
};
struct dsort_plan {
        struct dsort_plan_options o;
        struct dsort_sorter *records, *work;
        struct dsort_map *map; /* or null */
        struct selection names;
        struct series *series; /* one for each template of the map, or one for `names` */
        unsigned nseries;
        uint64_t nrecords, size, nshards, nparts;
        double shard_size;
        struct buf key, value; /* of the entry that is being made */
};

static struct err *add_entry(struct dsort_plan *p, struct dsort_sorter *s)
{
        TRY(buf_err(&p->key));
        TRY(buf_err(&p->value));
        return dsort_sorter_add(s, buf_str(&p->key), buf_str(&p->value));
}

/* ---- ordering ---- */

/* Appends a text to a key so that keys compare as the texts do, whatever follows. */
static void add_text(struct buf *key, struct str text, bool decreasing)
{
        size_t from = key->n;
        for (ptrdiff_t zero; (zero = str_find(text, '\0')) >= 0;
             text = str_skip(text, (size_t)zero + 1)) {
                buf_add(key, text.p, (size_t)zero + 1);
                buf_addc(key, 1);
        }
        buf_adds(key, text);
        buf_add_u16(key, 0);
        for (size_t i = from; decreasing && i < key->n; i++)
                key->p[i] = (char)~key->p[i];
}

/* Adds the next members of a record, of which *io_left bytes are left. The key is in p->key.
 * The value is the size of the members' data, and their part of a shard's list. */
static struct err *add_part(struct dsort_plan *p, unsigned target, struct dsort_cursor *c,
                            uint64_t *io_left)
{
        struct str members;
        uint64_t n = 0, size = 0;
        TRY(dsort_cursor_peek(c, PART_SIZE + DSORT_MEMBER_MAX, &members));
        members.n = (size_t)MIN(MIN((uint64_t)members.n, *io_left), PART_SIZE + DSORT_MEMBER_MAX);
        struct str rest = members;
        for (; rest.n > 0 && members.n - rest.n < PART_SIZE; n++) {
                struct dsort_member m;
                TRY(dsort_member_next(&rest, &m));
                size += m.size;
        }
        members.n -= rest.n;
        buf_clear(&p->value);
        buf_add_varint(&p->value, size);
        buf_add_varint(&p->value, target);
        buf_add_varint(&p->value, n);
        buf_adds(&p->value, members);
        dsort_cursor_skip(c, members.n);
        *io_left -= members.n;
        p->size += size;
        return add_entry(p, p->records);
}

static struct err *add_record(struct dsort_plan *p, unsigned target, struct dsort_cursor *c)
{
        const struct dsort_spec *s = p->o.spec;
        struct str head;
        TRY(dsort_cursor_peek(c, RECORD_HEAD_MAX, &head));
        struct buf_reader r = buf_reader_of(head);
        struct dsort_record record = dsort_record_head_read(&r);
        dsort_cursor_skip_read(c, &r);
        if (r.bad || record.list_size == 0 || record.list_size > dsort_cursor_left(c))
                return err_new(ERR_CORRUPT, "dsort: a record ends early");
        buf_clear(&p->key);
        add_text(&p->key, record.key, s->decreasing && s->order != DSORT_SHUFFLE);
        add_text(&p->key, record.shard, false);
        dsort_key_add_number(&p->key, record.seq, 4);
        size_t common = p->key.n;
        for (uint32_t part = 0; record.list_size > 0; part++) {
                p->key.n = common;
                dsort_key_add_number(&p->key, part, 4);
                TRY(add_part(p, target, c, &record.list_size));
        }
        p->nrecords++;
        return NULL;
}

struct err *dsort_plan_add(struct dsort_plan *p, unsigned target, struct dsort_cursor *records)
{
        while (dsort_cursor_left(records) > 0)
                TRY(add_record(p, target, records));
        return NULL;
}

/* ---- cutting ---- */

/* Adds p->value to a target's work. Shard 0 is what precedes all shards, and part 0 is a shard's head. */
static struct err *add_work(struct dsort_plan *p, unsigned owner, uint64_t shard, uint64_t part)
{
        buf_clear(&p->key);
        dsort_key_add_number(&p->key, owner, 4);
        dsort_key_add_number(&p->key, shard, 6);
        dsort_key_add_number(&p->key, part, 6);
        return add_entry(p, p->work);
}

static struct err *end_shard(struct dsort_plan *p, const struct series *s)
{
        if (s->used == 0)
                return NULL;
        buf_clear(&p->value);
        buf_add_lstr(&p->value, buf_str(&s->name));
        buf_add_varint(&p->value, s->size);
        buf_add_varint(&p->value, s->members);
        buf_add_varint(&p->value, s->list_size);
        return add_work(p, s->owner, s->number, 0);
}

static struct err *begin_shard(struct dsort_plan *p, struct series *s)
{
        AUTO_BUF struct buf text = BUF_INIT;
        if (s->used >= s->names->count)
                return err_new(
                        ERR_INVALID,
                        "number of shards to be created exceeds expected number of shards (%llu)",
                        (unsigned long long)s->names->count);
        selection_name(s->names, s->used++, &text);
        TRY(buf_err(&text));
        buf_clear(&s->name);
        /* As in AIStore, the names of a key map get no extension. */
        dsort_shard_name(buf_str(&text), p->map != NULL ? "" : p->o.spec->out_ext, &s->name);
        TRY(buf_err(&s->name));
        TRY(object_name_check(buf_str(&s->name)));
        s->number = ++p->nshards;
        s->size = s->members = s->list_size = 0;
        return p->o.owner(p->o.arg, buf_str(&s->name), &s->owner);
}

/* The series that the key map gives to the record with these members, or null if the record is left out. */
static struct err *look_up(struct dsort_plan *p, struct str members, struct series **ret)
{
        struct dsort_member first;
        const char *why_not;
        char text[512];
        unsigned i;
        TRY(dsort_member_next(&members, &first));
        TRY_WRAP(dsort_map_find(p->map, first.name, &i, &why_not), "external key map");
        *ret = why_not == NULL ? &p->series[i] : NULL;
        if (why_not == NULL)
                return NULL;
        snprintf(text, sizeof(text), "error on lookup record \"%.*s\" in external key map: %s",
                 (int)MIN(first.name.n, 300), first.name.p, why_not);
        if (p->o.spec->missing_key == DSORT_ABORT)
                return err_new(ERR_INVALID, "%s", text);
        if (p->o.spec->missing_key == DSORT_WARN)
                p->o.warn(p->o.arg, text);
        return NULL;
}

/* Chooses the series of a record, and begins its next shard if the current one is full. */
static struct err *place(struct dsort_plan *p, struct str members, struct series **ret)
{
        struct series *s = p->series;
        if (p->map != NULL)
                TRY(look_up(p, members, &s));
        if (s != NULL && (s->used == 0 || (double)s->size >= p->shard_size)) {
                TRY(end_shard(p, s));
                TRY(begin_shard(p, s));
        }
        *ret = s;
        return NULL;
}

static struct str rest_of(const struct buf_reader *r)
{
        return (struct str){ (const char *)r->p, (size_t)(r->end - r->p) };
}

static struct err *cut(struct dsort_plan *p)
{
        struct series *s = NULL;
        for (;;) {
                struct str key, value;
                TRY(dsort_sorter_next(p->records, &key, &value));
                if (key.p == NULL)
                        break;
                struct buf_reader r = buf_reader_of(value);
                uint64_t size = buf_get_varint(&r);
                struct str list = rest_of(&r);
                (void)buf_get_varint(&r); /* the target */
                uint64_t members = buf_get_varint(&r);
                if (dsort_key_number(key.p + key.n - 4, 4) == 0) /* the first part of a record */
                        TRY(place(p, rest_of(&r), &s));
                if (s == NULL)
                        continue;
                s->size += size;
                s->members += members;
                s->list_size += list.n;
                buf_clear(&p->value);
                buf_adds(&p->value, list);
                TRY(add_work(p, s->owner, s->number, ++p->nparts));
        }
        dsort_sorter_clear(p->records);
        for (unsigned i = 0; i < p->nseries; i++)
                TRY(end_shard(p, &p->series[i]));
        return NULL;
}

static struct err *write_work(struct dsort_plan *p, struct dsort_cursor *ret, uint64_t *ret_ends)
{
        AUTO_DSORT_OUTPUT struct dsort_output out = { .spool = NULL };
        TRY(dsort_output_init(&out, p->o.resources.node, FLOW_SPOOL_MEMORY));
        for (;;) {
                struct str key, value;
                TRY(dsort_sorter_next(p->work, &key, &value));
                if (key.p == NULL)
                        return dsort_output_finish(&out, ret);
                TRY(dsort_output_add(&out, value));
                ret_ends[dsort_key_number(key.p, 4)] = out.size;
        }
}

struct err *dsort_plan_finish(struct dsort_plan *p, double ratio, struct str preamble,
                              struct dsort_cursor *ret, uint64_t *ret_ends)
{
        const struct dsort_spec *s = p->o.spec;
        if (p->nrecords == 0)
                return err_new(ERR_INVALID, "dsort found no samples: no input shard exists under "
                                            "these names, or all are empty");
        if (s->shard_size == 0)
                p->shard_size = ceil((double)p->size / (double)MAX(p->names.count, 1u));
        else
                p->shard_size = (double)s->shard_size / (p->map == NULL && ratio > 0 ? ratio : 1);
        buf_clear(&p->value);
        buf_adds(&p->value, preamble);
        for (unsigned i = 0; i < p->o.ntargets; i++)
                TRY(add_work(p, i, 0, 0));
        TRY(cut(p));
        return write_work(p, ret, ret_ends);
}

/* ---- the plan ---- */

static struct err *init(struct dsort_plan *p)
{
        p->o.resources.memory /= 2; /* the second sorter fills while the first is read */
        TRY(dsort_sorter_new(&p->o.resources, &p->records));
        TRY(dsort_sorter_new(&p->o.resources, &p->work));
        if (p->o.map != NULL)
                TRY(dsort_map_new(p->o.map, &p->map));
        else
                TRY(selection_parse_new(p->o.spec->out_template, &p->names));
        unsigned n = p->map != NULL ? dsort_map_count(p->map) : 1;
        p->series = calloc(n + 1, sizeof(*p->series));
        if (p->series == NULL)
                return err_static(ERR_NO_MEMORY);
        for (; p->nseries < n; p->nseries++)
                p->series[p->nseries].names =
                        p->map != NULL ? dsort_map_names(p->map, p->nseries) : &p->names;
        return NULL;
}

struct err *dsort_plan_new(const struct dsort_plan_options *o, struct dsort_plan **ret)
{
        struct dsort_plan *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->o = *o;
        struct err *e = init(p);
        if (e != NULL)
                dsort_plan_free(p);
        else
                *ret = p;
        return e;
}

void dsort_plan_free(struct dsort_plan *p)
{
        if (p == NULL)
                return;
        for (unsigned i = 0; i < p->nseries; i++)
                buf_fini(&p->series[i].name);
        free(p->series);
        dsort_map_free(p->map);
        dsort_sorter_free(p->records);
        dsort_sorter_free(p->work);
        buf_fini(&p->key);
        buf_fini(&p->value);
        free(p);
}
