/* etl/errors.c: the latest objects that could not be transformed, and why: at most 128 of each job. A job over a
 * bucket also has a complete list (jobs/kinds/transform_report.h). */
#include <stdlib.h>

#include "etl/transformer.h"

struct object_error {
        struct list link;
        char etl[ETL_NAME_MAX + 1], job[40];
        char *owner, *object, *text;
};

static void drop(struct etls *t, struct object_error *o)
{
        list_remove(&o->link);
        t->nerrors--;
        free(o->owner);
        free(o->object);
        free(o->text);
        free(o);
}

/* The job's oldest error if it has its share already, else the oldest of all if there are too many. */
static void make_room(struct etls *t, const char *job)
{
        struct object_error *oldest = NULL;
        unsigned n = 0;
        LIST_FOREACH (p, &t->errors) {
                struct object_error *o = LIST_ENTRY(p, struct object_error, link);
                if (strcmp(o->job, job) != 0)
                        continue;
                if (n++ == 0)
                        oldest = o;
        }
        if (n >= ETL_ERRORS_PER_JOB)
                drop(t, oldest);
        else if (t->nerrors >= ETL_ERRORS_MAX)
                drop(t, LIST_ENTRY(t->errors.next, struct object_error, link));
}

void etl__error_add(struct etls *t, struct str etl, struct str owner, const char *job,
                    struct str object, const struct err *e)
{
        char text[2048];
        struct object_error *o = calloc(1, sizeof(*o));
        if (o == NULL)
                return;
        str_copy(o->etl, sizeof(o->etl), etl);
        str_copy(o->job, sizeof(o->job), str_of(job));
        o->owner = owner.n > 0 ? str_dup(owner) : NULL;
        o->object = str_dup(object);
        o->text = str_dup(str_of(err_text(e, text, sizeof(text))));
        LOCK_SCOPE(&t->lock);
        make_room(t, job);
        list_append(&t->errors, &o->link);
        t->nerrors++;
}

void etl__errors_write(struct etls *t, struct str etl, const char *job, struct json_w *w, const char *key)
{
        LOCK_SCOPE(&t->lock);
        jw_array(w, key);
        LIST_FOREACH (p, &t->errors) {
                const struct object_error *o = LIST_ENTRY(p, struct object_error, link);
                if ((strcmp(o->job, job) != 0 && strcmp(job, "*") != 0) || !str_eq(str_of(o->etl), etl))
                        continue;
                jw_object(w, NULL);
                jw_cstr(w, "obj_name", o->object);
                jw_cstr(w, "msg", o->text);
                jw_int(w, "ecode", 500);
                if (o->owner != NULL)
                        jw_cstr(w, "owner", o->owner);
                if (strcmp(job, "*") == 0)
                        jw_cstr(w, "job", o->job);
                jw_object_end(w);
        }
        jw_array_end(w);
}

void etl__errors_forget(struct etls *t, struct str etl)
{
        LOCK_SCOPE(&t->lock);
        LIST_FOREACH_SAFE (p, next, &t->errors) {
                struct object_error *o = LIST_ENTRY(p, struct object_error, link);
                if (etl.n == 0 || str_eq(str_of(o->etl), etl))
                        drop(t, o);
        }
}
