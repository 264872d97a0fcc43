/* jobs/core/counts.c: see counts.h. */
#include "jobs/core/counts.h"

#include <inttypes.h>

#define COUNTS(X) X(objects) X(bytes) X(out_objects) X(out_bytes) X(in_objects) X(in_bytes)

struct job_counts job__counts_of_snap(const struct job_snap *s)
{
#define X(name) .name = s->name,
        return (struct job_counts){ COUNTS(X) };
#undef X
}

void job__counts_to_snap(const struct job_counts *c, struct job_snap *s)
{
#define X(name) s->name = c->name;
        COUNTS(X)
#undef X
}

static bool add(json_t *doc, const char *name, uint64_t count)
{
        return count == 0 || json_object_set_new(doc, name, json_sprintf("%" PRIu64, count)) == 0;
}

json_t *job__counts_json(const struct job_counts *c)
{
        AUTO_JSON json_t *doc = json_object();
        bool complete = true;
#define X(name) complete = complete && add(doc, #name, c->name);
        COUNTS(X)
#undef X
        return complete ? json_incref(doc) : NULL;
}

struct err *job__counts_read(const json_t *doc, struct job_counts *ret)
{
#define X(name) JSON_FIELD(struct job_counts, #name, JSON_F_U64S, name),
        static const struct json_field fields[] = { COUNTS(X) };
#undef X
        *ret = (struct job_counts){ 0 };
        if (doc == NULL)
                return NULL;
        return json_decode(doc, fields, ARRAY_LEN(fields), false, "counts of a job", ret);
}
