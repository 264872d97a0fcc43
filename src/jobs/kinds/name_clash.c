/* jobs/kinds/name_clash.c: see name_clash.h. */
#include "jobs/kinds/name_clash.h"

#include "jobs/core/names.h"
#include "jobs/kinds/kinds.h"

static size_t stem_length(struct str name)
{
        const char *dot = name.n > 0 ? memrchr(name.p, '.', name.n) : NULL;
        return dot != NULL ? (size_t)(dot - name.p) + 1 : 0;
}

/* `other` differs from a selected name only in its extension. A list is searched only if `other` exists. */
static bool may_be_selected(const struct job_names *s, struct str other)
{
        if (s == NULL || s->n > 0)
                return true;
        if (s->sel.kind == SELECT_PREFIX)
                return str_starts(other, s->sel.prefix);
        struct str form = job__names_form(s), extension = str_skip(form, stem_length(form));
        return s->sel.kind != SELECT_TEMPLATE || str_find(extension, '}') >= 0;
}

static bool is_listed(const struct job_names *s, struct str name)
{
        for (size_t i = 0; i < job__names_count(s); i++)
                if (str_eq(job__names_at(s, i), name))
                        return true;
        return false;
}

static struct err *check_other(struct job *j, const struct job_plan *p, const struct bucket *from,
                               struct str name, struct str extension)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 2048, 0);
        while (str_starts(extension, STR(".")))
                extension = str_skip(extension, 1);
        struct str other =
                str_printf(&a, "%.*s" STR_FMT, (int)stem_length(name), name.p, STR_ARG(extension));
        if (other.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (str_eq(other, name) || !may_be_selected(p->names, other))
                return NULL;
        struct str to_name = job_copy_name(&p->copy, name, &a);
        if (!str_eq(job_copy_name(&p->copy, other, &a), to_name) ||
            (p->bid == p->to_bid && str_eq(other, to_name)))
                return NULL;
        struct err *e = flow_head_anywhere(job_node(j), from, other, &a, &m);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_INVALID_NAME) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (job__names_explicit(p->names) && !is_listed(p->names, other))
                return NULL;
        return err_new(ERR_INVALID, "\"" STR_FMT "\" would get the same name, \"" STR_FMT "\"",
                       STR_ARG(other), STR_ARG(to_name));
}

struct err *job__check_name_clash(struct job *j, const struct job_plan *p,
                                  const struct bucket *from, struct str name)
{
        for (unsigned i = 0; stem_length(name) > 0 && i < p->copy.nextensions; i++) {
                TRY(check_other(j, p, from, name, p->copy.extensions[i].from));
                TRY(check_other(j, p, from, name, p->copy.extensions[i].to));
        }
        return NULL;
}
