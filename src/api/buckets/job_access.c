/* api/buckets/job_access.c: see job_access.h. */
#include "api/buckets/job_access.h"

#include "api/request/access.h"
#include "api/request/effects.h"
#include "meta/selection.h"
#include "meta/hub.h"

/* Whole names, or one prefix. */
struct scope {
        const json_t *names; /* empty: the prefix counts */
        struct str prefix;
};

struct message {
        struct selection_msg sel;
        struct str prefix;
};

struct err *job_access_prefix_of(const struct selection *s, struct str text, struct str *ret)
{
        *ret = STR_NONE;
        /* A cloud might resolve "..", and so leave the prefix. */
        if (s->kind == SELECT_TEMPLATE && s->ranges > 0 && str_find_str(text, STR("/..")) < 0)
                *ret = s->range[0].before;
        if (s->kind != SELECT_PREFIX)
                return NULL;
        *ret = s->prefix;
        return object_prefix_check(ret);
}

/* Jobs called "…-bck" take a prefix and no list. The others ignore a prefix. */
static struct err *read_scope(struct api_req *r, struct scope *ret)
{
        static const struct json_field fields[] = { SELECTION_FIELDS(struct message, sel),
                                                    JSON_FIELD(struct message, "prefix", JSON_F_STR, prefix) };
        struct message m = { .prefix = STR_NONE };
        struct selection s;

        TRY(json_decode(r->env.value, fields, ARRAY_LEN(fields), false, "selection", &m));
        *ret = (struct scope){ .prefix = m.prefix };
        if (str_ends(r->env.action, STR("-bck")))
                return object_prefix_check(&ret->prefix);
        *ret = (struct scope){ .names = m.sel.names };
        if (json_array_size(m.sel.names) > 0)
                return NULL;
        if (hub_template_is_prefix(&r->bck, m.sel.template_text))
                s = (struct selection){ .kind = SELECT_PREFIX, .prefix = m.sel.template_text };
        else
                TRY(selection_parse(m.sel.template_text, &s));
        return job_access_prefix_of(&s, m.sel.template_text, &ret->prefix);
}

static struct err *name_at(struct arena *a, const struct scope *s, size_t i, struct str *ret)
{
        return str_from_text(a, json_str(json_array_get(s->names, i)), ret);
}

static struct err *permit_scope(struct api_req *r, const struct scope *s, const struct bck *b, uint64_t bits)
{
        if (json_array_size(s->names) == 0)
                return api_permit_prefix(r, b, s->prefix, bits);
        for (size_t i = 0; i < json_array_size(s->names); i++) {
                AUTO_ARENA struct arena a;
                struct str name;

                arena_init(&a, 0, 0);
                TRY(name_at(&a, s, i, &name));
                TRY(api_permit_object(r, b, name, bits & ~(uint64_t)ACCESS_LIST));
                if ((bits & ACCESS_LIST) != 0)
                        TRY(api_permit_list(r, b, name));
        }
        return NULL;
}

static struct err *note_scope(struct api_req *r, const struct bck *b, uint64_t bits)
{
        struct effect e = { .action =
                                    bits == ACCESS_DELETE_OBJ ? "s3:DeleteObject" : "s3:GetObject",
                            .bck = b,
                            .prefix = true,
                            .allowed = true };
        struct scope s;
        TRY(read_scope(r, &s));
        e.name = s.prefix;
        effects_note(r, &e);
        e.prefix = false;
        for (size_t i = 0; i < json_array_size(s.names); i++) {
                e.name = json_str(json_array_get(s.names, i));
                effects_note(r, &e);
        }
        return NULL;
}

struct err *job_access_source(struct api_req *r, uint64_t bits)
{
        const struct bck *b = r->bck.name[0] != '\0' ? &r->bck : NULL;
        struct scope s;

        if (b == NULL || api_may(r, b, STR_NONE, bits)) {
                if (b != NULL && r->api->audit != NULL)
                        err_free(note_scope(r, b, bits)); /* the handler reports a bad message */
                return api_permit(r, b, bits);
        }
        TRY(read_scope(r, &s));
        return permit_scope(r, &s, b, bits);
}

static struct err *permit_copies_under(struct api_req *r, const struct bck *to, const struct job_copy_options *o, struct str prefix,
                                       uint64_t bits)
{
        if (prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api_permit_prefix(r, to, prefix, bits));
        if (o->etl.n > 0) /* results have no tags or locks of their sources */
                return NULL;
        return api_permit_carried(r, &(struct api_copy){ &r->bucket->bck, to, STR_NONE, prefix, bits });
}

static struct err *permit_copy_of(struct api_req *r, const struct bck *to, const struct job_copy_options *o, struct str name, uint64_t bits)
{
        AUTO_ARENA struct arena a;

        arena_init(&a, 0, 0);
        struct str to_name = job_copy_name(o, name, &a);
        if (to_name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api_permit_object(r, to, to_name, bits));
        if (o->etl.n > 0)
                return NULL;
        return api_permit_carried(r, &(struct api_copy){ &r->bucket->bck, to, STR_NONE, to_name, bits });
}

struct err *job_access_copies(struct api_req *r, const struct bck *to, const struct job_copy_options *o)
{
        uint64_t bits =
                ACCESS_PUT | (o->synchronize || o->transform.deletes_stale ? ACCESS_DELETE_OBJ : 0);
        struct scope s;

        if (r->may == ACCESS_ALL)
                return api_permit(r, to, bits);
        if (o->etl.n == 0)
                TRY(api_describe_copy(r, &(struct api_copy){ .from = &r->bucket->bck, .to = to }));
        TRY(read_scope(r, &s));
        if (json_array_size(s.names) == 0)
                return permit_copies_under(r, to, o, job_copy_prefix(o, s.prefix, r->arena), bits);
        for (size_t i = 0; i < json_array_size(s.names); i++) {
                AUTO_ARENA struct arena a;
                struct str name;

                arena_init(&a, 0, 0);
                TRY(name_at(&a, &s, i, &name));
                TRY(permit_copy_of(r, to, o, name, bits));
        }
        return NULL;
}
