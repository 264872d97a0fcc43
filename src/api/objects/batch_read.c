/* api/objects/batch_read.c: the message of a get-batch request, judged. The wire's rules: keys in any case, unknown ones are
 * ignored, base64 in either alphabet. Errors are INVALID, MALFORMED, INVALID_NAME and name the item. */
#include "api/objects/batch.h"
#include "api/request/message.h"
#include "api/request/request.h"

#define MEMBER_MAX 4096u
#define UNCOUNTED_MAX ((size_t)16 << 10) /* bytes of a request */

static struct err *check_member(struct str path)
{
        struct str rest = path;
        if (path.n > MEMBER_MAX)
                return err_new(ERR_INVALID, "archpath is longer than %u bytes", MEMBER_MAX);
        while (rest.n > 0)
                if (str_eq(str_cut(&rest, '/'), STR("..")))
                        return err_new(ERR_INVALID, "archpath \"" STR_FMT "\" leads out of the archive", STR_ARG(path));
        return NULL;
}

static struct err *check_item(struct api_req *r, struct batch_in *in)
{
        TRY(str_from_text(r->arena, in->objname, &in->objname));
        TRY(str_from_text(r->arena, in->archpath, &in->archpath));
        TRY(object_stored_name_check(in->objname));
        TRY(check_member(in->archpath));
        if (in->start < 0 || in->length < -1 || (in->start > 0 && in->length == 0))
                return err_new(ERR_INVALID, "range start=%ld, length=%ld is not satisfiable", (long)in->start,
                               (long)in->length);
        if (in->opaque.n == 0)
                return NULL;
        struct str bytes;
        TRY_WRAP(str_base64_decode(r->arena, in->opaque, &bytes), "opaque");
        in->opaque = str_base64(r->arena, bytes.p, bytes.n); /* as it goes back */
        return in->opaque.p ? NULL : err_static(ERR_NO_MEMORY);
}

static const struct json_field item_fields[] = {
        JSON_FIELD(struct batch_in, "objname", JSON_F_STR, objname),
        JSON_FIELD(struct batch_in, "bucket", JSON_F_STR, bucket),
        JSON_FIELD(struct batch_in, "provider", JSON_F_STR, provider),
        JSON_FIELD(struct batch_in, "archpath", JSON_F_STR, archpath),
        JSON_FIELD(struct batch_in, "opaque", JSON_F_STR, opaque),
        JSON_FIELD(struct batch_in, "uname", JSON_F_STR, uname),
        JSON_FIELD(struct batch_in, "start", JSON_F_INT, start),
        JSON_FIELD(struct batch_in, "length", JSON_F_INT, length),
};
static const struct json_field fields[] = {
        JSON_FIELD(struct batch_msg, "mime", JSON_F_STR, mime),
        JSON_FIELD(struct batch_msg, "coer", JSON_F_BOOL, continue_on_error),
        JSON_FIELD(struct batch_msg, "onob", JSON_F_BOOL, only_objname),
        JSON_FIELD(struct batch_msg, "strm", JSON_F_BOOL, streaming),
        JSON_FIELD(struct batch_msg, "sums", JSON_F_BOOL, sums),
        JSON_FIELD(struct batch_msg, "coloc", JSON_F_INT, colocation),
        JSON_FIELD(struct batch_msg, "etl_name", JSON_F_STR, etl),
        JSON_FIELD(struct batch_msg, "etl_args", JSON_F_STR, etl_args),
        JSON_FIELD(struct batch_msg, "etl_pipeline", JSON_F_STR, etl_pipeline),
};

struct err *api__batch_receive(struct api_req *r)
{
        int64_t n = r->rq->body_length;
        size_t max = n < 0 ? (size_t)CONTROL_BODY_MAX : (size_t)LIST_BODY_MAX;
        if (n > 0 && (uint64_t)n <= max)
                TRY(api__reserve_message(r, (size_t)n));
        return http_req_read_all(r->rq, max, &r->body);
}

/* ---- as programs write it: without a tree, which costs more than all else that is done for a small object here ---- */

static bool read_plain_items(struct json_plain *p, struct arena *a, struct batch_msg *m)
{
        size_t most = 0;
        for (size_t i = 0; i < p->rest.n; i++)
                most += p->rest.p[i] == '{';
        if (m->in || !json_plain_take(p, '['))
                return false;
        m->in = arena_zalloc(a, MIN(most, FLOW_BATCH_MAX) * sizeof(*m->in));
        for (; json_plain_more(p, m->n); m->n++)
                if (!m->in || m->n == MIN(most, FLOW_BATCH_MAX) || !json_plain_object(p, item_fields, ARRAY_LEN(item_fields), &m->in[m->n]))
                        return false;
        return json_plain_take(p, ']');
}

/* False: the tree is to tell. */
static bool read_plain(struct api_req *r, struct batch_msg *m)
{
        struct json_plain p = { r->body };
        uint64_t seen = 0;
        struct str key;
        if (!json_plain_take(&p, '{'))
                return false;
        for (unsigned i = 0; json_plain_key(&p, i, &key); i++) {
                bool list = str_eq_nocase(key, STR("in"));
                if (!(list ? read_plain_items(&p, r->arena, m) : json_plain_value(&p, fields, ARRAY_LEN(fields), key, &seen, m)))
                        return false;
        }
        return json_plain_take(&p, '}') && str_trim(p.rest).n == 0 && m->n > 0;
}

/* ---- as a tree ---- */

static struct err *read_tree(struct api_req *r, struct batch_msg *m)
{
        TRY(api_reserve(r, api__json_cost(r->body)));
        TRY_WRAP(json_parse_file(r->body, LIST_BODY_MAX, &m->doc),
                 "failed to unmarshal the get-batch request");
        TRY(json_decode(m->doc, fields, ARRAY_LEN(fields), false, "get-batch request", m));
        const json_t *in = json_get_nocase(m->doc, "in");
        size_t n = json_array_size(in);
        if (n == 0)
                return err_new(ERR_INVALID, "moss: empty input");
        if (n > FLOW_BATCH_MAX)
                return err_new(ERR_INVALID, "moss: %zu entries (at most %u)", n, FLOW_BATCH_MAX);
        m->n = (unsigned)n;
        m->in = arena_zalloc(r->arena, n * sizeof(*m->in));
        if (!m->in)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < m->n; i++) {
                const json_t *j = json_array_get(in, i);
                if (!json_is_object(j))
                        return err_new(ERR_MALFORMED, "moss: entry %u: expecting an object", i);
                TRY_WRAP(json_decode(j, item_fields, ARRAY_LEN(item_fields), false, "item", &m->in[i]), "moss: entry %u", i);
        }
        return NULL;
}

/* Short entries take more memory than API_MESSAGE_COST allows for. */
static struct err *reserve_entries(struct api_req *r)
{
        size_t most = 0;
        if (r->body.n <= UNCOUNTED_MAX)
                return NULL;
        for (size_t i = 0; i < r->body.n; i++)
                most += r->body.p[i] == '{';
        return api_reserve(r, MIN(most, FLOW_BATCH_MAX) * (sizeof(struct batch_in) + sizeof(struct flow_batch_item) + FLOW_BATCH_ENTRY_COST));
}

/* As for a single object, the query may name the ETL. */
static struct err *take_from_query(struct api_req *r, const char *name, struct str *value)
{
        struct str given = api_param(r, name);
        if (given.n > 0 && value->n > 0 && !str_eq(given, *value))
                return err_new(ERR_INVALID, "the query and the body have different values of %s", name);
        if (given.n > 0)
                *value = given;
        return NULL;
}

struct err *api__batch_read(struct api_req *r, struct batch_msg *ret)
{
        struct batch_msg *m = ret;
        *m = (struct batch_msg){ .doc = NULL };
        if (str_trim(r->body).n == 0)
                return err_new(ERR_MALFORMED, "failed to unmarshal the get-batch request: EOF (the body is empty)");
        TRY(reserve_entries(r));
        if (!read_plain(r, m)) {
                *m = (struct batch_msg){ .doc = NULL };
                TRY(read_tree(r, m));
        }
        TRY(take_from_query(r, "etl_name", &m->etl));
        TRY(take_from_query(r, "etl_args", &m->etl_args));
        TRY(take_from_query(r, "etl_pipeline", &m->etl_pipeline));
        m->items = arena_alloc(r->arena, m->n * sizeof(*m->items));
        if (!m->items)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < m->n; i++) {
                struct batch_in *it = &m->in[i];
                TRY_WRAP(check_item(r, it), "moss: entry %u", i);
                m->items[i] = (struct flow_batch_item){ NULL, it->objname, it->archpath, (uint64_t)it->start, it->length };
        }
        return NULL;
}
