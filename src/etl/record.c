/* etl/record.c: ETLs as the cluster knows them: documents "etl/NAME" of its state (docs/format/etl.md). */
#include "cluster/control.h"
#include "etl/transformer.h"

#define RECORDS_MAX 1024u

static struct err *key_of(struct arena *a, struct str name, struct str *ret)
{
        *ret = str_printf(a, "etl/" STR_FMT, STR_ARG(name));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_record(struct arena *a, struct str key, struct str body, struct etl_record *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct etl_record, "job", JSON_F_STR, job),
                JSON_FIELD(struct etl_record, "message", JSON_F_STR, message),
                JSON_FIELD(struct etl_record, "owner", JSON_F_STR, owner),
                JSON_FIELD(struct etl_record, "definition", JSON_F_STR, definition),
                JSON_FIELD(struct etl_record, "stopped", JSON_F_BOOL, stopped),
                JSON_FIELD(struct etl_record, "results_id", JSON_F_INT, results_id),
        };
        AUTO_JSON json_t *doc = NULL;
        struct etl_record r = { .name = str_skip(key, 4) };
        TRY(json_parse(body, body.n, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "definition of an ETL", &r));
        r.name = str_arena(a, r.name);
        r.job = str_arena(a, r.job);
        r.message = str_arena(a, r.message);
        r.owner = str_arena(a, r.owner);
        r.definition = str_arena(a, r.definition);
        *ret = r;
        return r.name.p != NULL && r.job.p != NULL && r.message.p != NULL && r.owner.p != NULL && r.definition.p != NULL
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

struct listing {
        struct arena *arena;
        struct str key; /* the only one that is wanted; empty: all */
        struct etl_record *list;
        unsigned n;
};

static struct err *visit(void *arg, struct str key, struct str body)
{
        struct listing *l = arg;
        if (l->n == RECORDS_MAX || (l->key.n > 0 && !str_eq(key, l->key)))
                return NULL;
        return read_record(l->arena, key, body, &l->list[l->n++]);
}

struct err *etl_record_list(struct etls *t, struct arena *a, struct etl_record **ret, unsigned *ret_n)
{
        struct listing l = { .arena = a, .list = arena_alloc(a, RECORDS_MAX * sizeof(*l.list)) };
        if (l.list == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_each(t->node->cluster, STR("etl/"), visit, &l));
        *ret = l.list;
        *ret_n = l.n;
        return NULL;
}

struct err *etl_record_get(struct etls *t, struct str name, struct arena *a, struct etl_record *ret)
{
        struct etl_record one;
        struct listing l = { .arena = a, .list = &one };
        TRY(key_of(a, name, &l.key));
        TRY(cluster_doc_each(t->node->cluster, l.key, visit, &l));
        if (l.n == 0)
                return err_new(ERR_JOB_NOT_FOUND, "etl job \"" STR_FMT "\" does not exist", STR_ARG(name));
        *ret = one;
        return NULL;
}

static struct err *write_record(struct etls *t, const struct etl_record *r, bool is_new)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        struct str key;
        arena_init(&a, 512, 0);
        TRY(key_of(&a, r->name, &key));
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "job", r->job);
        jw_bool(&w, "stopped", r->stopped);
        jw_str(&w, "message", r->message);
        if (r->owner.n > 0)
                jw_str(&w, "owner", r->owner);
        if (r->definition.n > 0)
                jw_str(&w, "definition", r->definition);
        if (r->results_id != 0)
                jw_int(&w, "results_id", r->results_id);
        jw_object_end(&w);
        TRY(buf_err(&b));
        if (is_new)
                return cluster_doc_replace(t->node->cluster, key, STR_NONE, buf_str(&b));
        return cluster_doc_put(t->node->cluster, key, buf_str(&b));
}

struct err *etl_record_put(struct etls *t, const struct etl_record *r)
{
        return write_record(t, r, false);
}

struct err *etl_record_add(struct etls *t, const struct etl_record *r)
{
        struct err *e = write_record(t, r, true);
        if (err_code(e) != ERR_CONFLICT)
                return e;
        return err_first(
                err_new(ERR_EXISTS, "etl job \"" STR_FMT "\" already exists", STR_ARG(r->name)), e);
}

struct err *etl_record_remove(struct etls *t, struct str name)
{
        AUTO_ARENA struct arena a;
        struct str key;
        arena_init(&a, 512, 0);
        TRY(key_of(&a, name, &key));
        return cluster_doc_put(t->node->cluster, key, STR_NONE);
}
