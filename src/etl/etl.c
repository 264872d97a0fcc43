/* etl/etl.c: what runs on this node, by name, and what others ask of it. */
#include "etl/etl.h"

#include <stdlib.h>

#include "cluster/control.h"
#include "etl/transformer.h"
#include "flow/crypt/data_key.h"
#include "os/clock.h"
#include "os/file.h"

/* If the file has gone, its last text still applies. */
struct err *etl__rules_now(struct etls *t, struct etl_rules **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        if (!etl_is_on(t))
                return err_new(ERR_UNSUPPORTED, "ETL is disabled on this node: start orlopd with --etl FILE");
        struct err *e = file_read_all(AT_FDCWD, t->file, ETL_RULES_MAX, &text);
        LOCK_SCOPE(&t->lock);
        if (e == NULL) {
                buf_clear(&t->rules);
                buf_adds(&t->rules, buf_str(&text));
        } else if (e->code == ERR_NOT_FOUND && t->rules.n > 0) {
                err_free(e);
                e = NULL;
        }
        return err_wrap(e != NULL ? e : etl__rules_parse(buf_str(&t->rules), ret), "--etl %s", t->file);
}

struct err *etl_new(struct node *n, struct pool *p, const char *file, struct etl_launcher *l, struct etls **ret)
{
        struct etls *t = calloc(1, sizeof(*t));
        if (t == NULL)
                return err_static(ERR_NO_MEMORY);
        t->node = n;
        t->pool = p;
        t->launcher = l;
        mutex_init(&t->lock, "etl", RANK_FLOW);
        list_init(&t->running);
        list_init(&t->errors);
        struct etl_rules *rules = NULL;
        t->file = file != NULL ? str_dup(str_of(file)) : NULL;
        struct err *e = file == NULL ? NULL : t->file == NULL ? err_static(ERR_NO_MEMORY) : etl__rules_now(t, &rules);
        etl__rules_free(rules);
        if (e != NULL)
                etl_free(t);
        else
                *ret = t;
        return e;
}

void etl_free(struct etls *t)
{
        if (t == NULL)
                return;
        etl__errors_forget(t, STR_NONE);
        buf_fini(&t->rules);
        free(t->dropped.keys);
        free(t->file);
        mutex_fini(&t->lock);
        free(t);
}

bool etl_is_on(const struct etls *t)
{
        return t != NULL && t->file != NULL;
}

struct err *etl_check(struct etls *t, struct etl_record *r, struct arena *a, int64_t *ret_patience_ns)
{
        struct etl_spec s;
        struct etl_rules *rules;
        TRY(etl__rules_now(t, &rules));
        struct err *e = etl__spec_read(rules, r->message, STR(""), a, &s);
        etl__rules_free(rules);
        TRY(e);
        TRY(etl__spec_check_owner(&s, r->owner));
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(t->node->cluster);
        const struct bucket *results = s.results.n > 0 ? snapshot_bucket_ais(snap, s.results) : NULL;
        if (s.results.n > 0 && results == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket ais://" STR_FMT " for results does not exist", STR_ARG(s.results));
        r->name = s.name;
        r->results_id = results != NULL ? (int64_t)results->bid : 0;
        *ret_patience_ns = s.init_ns;
        return NULL;
}

/* ---- which run here ---- */

void etl_tell(struct etls *t, struct str name, const char *job, bool log, struct json_w *w)
{
        AUTO_ARENA struct arena a;
        double cpu = 0;
        uint64_t memory = 0;
        arena_init(&a, 4096, 0);
        if (job != NULL)
                etl__errors_write(t, name, job, w, "errors");
        struct transformer *one = etl__transformer_find(t, name);
        if (one == NULL)
                return;
        if (one->warden != NULL)
                err_free(etl__warden_use(one->warden, &cpu, &memory));
        if (one->pod != NULL && log)
                etl__transformer_read_pod(one);
        jw_bool(w, "ready", atomic_load(&one->ready));
        jw_double(w, "cpu", cpu * (double)NS_PER_SEC / (double)(clock_mono_ns() - one->begun_ns + 1)); /* cores, on average */
        jw_uint(w, "mem", memory);
        jw_uint(w, "obj_count", atomic_load(&one->objects));
        jw_uint(w, "in_bytes", atomic_load(&one->in_bytes));
        jw_uint(w, "out_bytes", atomic_load(&one->out_bytes));
        if (log) {
                struct str words = etl__transformer_words(one, &a, SIZE_MAX);
                jw_str(w, "log", str_base64(&a, words.p, words.n));
        }
        etl__transformer_unref(one);
}

/* ---- transforming ---- */

struct err *etl_spool_read(void *spool, uint64_t offset, void *p, size_t n)
{
        return flow_spool_read(spool, offset, p, n);
}

static void note_error(const struct transformer *t, const char *job, const struct etl_input *in,
                       const struct err *e)
{
        AUTO_BUF struct buf object = BUF_INIT;
        char bucket[192];
        buf_printf(&object, "%s/" STR_FMT, bck_text(in->bck, bucket), STR_ARG(in->object));
        etl__error_add(t->all, t->spec.name, t->owner, job, buf_str(&object), e);
}

static struct err *one_stage(struct etls *t, struct str name, struct str args, const struct etl_input *in, const char *job,
                             struct flow_spool **ret, uint64_t *ret_size)
{
        struct transformer *one;
        struct flow_spool *out = NULL;
        char kept[ETL_KEPT_NAME];
        TRY(etl__transformer_get(t, name, in->pace, &one));
        etl__set_type(in, STR(""));
        bool keeps = one->spec.results.n > 0;
        struct err *e = keeps ? etl__kept_name(one, args, in, kept) : NULL;
        if (e == NULL && keeps)
                out = etl__kept_find(one, kept, in, ret_size);
        if (out != NULL && in->encryption != NULL)
                flow_spool_protect(out, in->encryption);
        if (e == NULL && out == NULL) {
                e = etl__transform_supervised(&one, args, in, &out, ret_size);
                if (e == NULL && keeps)
                        etl__kept_add(one, kept, out, in->ret_type);
        }
        if (err_code(e) == ETL_DROPPED) {
                err_free(e);
                e = err_new(ERR_NOT_FOUND, "ETL \"" STR_FMT "\" has dropped \"" STR_FMT "\"", STR_ARG(name), STR_ARG(in->object));
        } else if (e != NULL) {
                if (e->code != ERR_CANCELLED && etl__serves(one->owner, in->user))
                        note_error(one, job, in, e);
        } else {
                atomic_fetch_add(&one->objects, job[0] == '\0');
                atomic_fetch_add(&one->in_bytes, job[0] == '\0' ? in->size : 0);
                atomic_fetch_add(&one->out_bytes, job[0] == '\0' ? *ret_size : 0);
                *ret = out;
        }
        etl__transformer_unref(one);
        return e;
}

struct err *etl_transform(struct etls *t, struct str names, struct str args, const struct etl_input *in, const char *job,
                          struct flow_spool **ret, uint64_t *ret_size)
{
        struct etl_input stage = *in;
        struct flow_spool *last = NULL;
        char type[ETL_TYPE_MAX];
        if (stage.ret_type == NULL) /* a cached result needs it */
                stage.ret_type = type;
        while (names.n > 0) {
                struct str name = str_cut(&names, ',');
                struct flow_spool *next = NULL;
                if (name.n == 0)
                        continue;
                struct err *e = one_stage(t, name, args, &stage, job, &next, &stage.size);
                flow_spool_free(last);
                TRY(e);
                last = next;
                stage.stamp = (struct stamp){ 0 };
                stage.read = etl_spool_read;
                stage.arg = last;
                args = STR_NONE;
        }
        if (last == NULL)
                return err_new(ERR_INVALID, "the ETL name is missing");
        *ret = last;
        *ret_size = stage.size;
        return NULL;
}

static struct err *object_read(void *arg, uint64_t offset, void *p, size_t n)
{
        return flow_object_read(arg, offset, p, n);
}

struct etl_input etl_input_of(const struct bucket *b, struct str name, struct flow_object *o, struct encryption *encryption)
{
        *encryption = flow_object_encryption(o->meta.custom);
        return (struct etl_input){ .bck = &b->bck, .object = name, .size = o->meta.size, .stamp = o->meta.stamp,
                                   .encryption = encryption, .read = object_read, .arg = o };
}
