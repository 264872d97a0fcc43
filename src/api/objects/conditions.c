/* api/objects/conditions.c: see conditions.h.
 *
 * The headers are compared with the current object. The commit then requires that this object is still current. */
#include "api/objects/conditions.h"

#include "api/objects/edit.h"
#include "api/request/access.h"
#include "api/request/write_headers.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/condition.h"
#include "flow/object/etag.h"
#include "meta/edit.h"

#define MATCH STR("If-Match")
#define NONE_MATCH STR("If-None-Match")
#define DELETE_TRIES 4u

static bool has_any_param(struct api_req *r, const char *const *names)
{
        while (*names != NULL && api_param(r, *names).p == NULL)
                names++;
        return *names != NULL;
}

/* A PUT of a whole object, a plain DELETE, and the completion of a multipart upload. */
static bool obeys(struct api_req *r)
{
        static const char *const other_puts[] = { "uploadId", "partNumber", "append_type",
                                                  "object_to", NULL };
        if (!r->of_object)
                return false;
        if (r->rq->method == HTTP_PUT)
                return !has_any_param(r, other_puts) && api_param(r, "archpath").p == NULL;
        if (r->rq->method == HTTP_DELETE)
                return r->env.action.n == 0;
        return r->rq->method == HTTP_POST && str_eq(r->env.action, STR("mpt-complete")) &&
               api_param(r, "edit-if").p == NULL;
}

bool api__is_copy_if_absent(struct api_req *r)
{
        static const char *const others[] = { "uploadId",     "partNumber", "append_type",
                                              "archpath",     "what-fits",  "etl_name",
                                              "etl_pipeline", "etl_args",   NULL };
        return r->of_object && r->rq->method == HTTP_PUT && api_param(r, "object_to").p != NULL &&
               str_eq(http_req_header(r->rq, NONE_MATCH), STR("*")) && !has_any_param(r, others);
}

struct err *api__check_conditions(struct api_req *r)
{
        const struct http_head *h = r->rq->head;
        unsigned of_copy = api__is_copy_if_absent(r) ? OBEYS_IF_NONE_MATCH : 0;
        TRY(api__refuse_conditions(h, obeys(r) ? OBEYS_ETAGS : of_copy));
        struct str match = http_head_find(h, MATCH), none = http_head_find(h, NONE_MATCH);
        if ((match.p != NULL && match.n == 0) || (none.p != NULL && none.n == 0))
                return err_new(ERR_INVALID,
                               "If-Match or If-None-Match is empty: expecting \"*\" or ETags");
        return NULL;
}

static bool has_etag(struct api_req *r, struct str header)
{
        struct str list;
        for (unsigned i = 0; http_req_header_next(r->rq, header, &i, &list);)
                if (!str_eq(list, STR("*")))
                        return true;
        return false;
}

struct err *api__permit_conditions(struct api_req *r)
{
        struct str edit = api_param(r, "edit-if"), to = api_param(r, "to-if");
        bool compares =
                has_etag(r, MATCH) || has_etag(r, NONE_MATCH) ||
                str_eq(r->env.action, STR("delete-if")) || api_param(r, "from-if").n > 0 ||
                (to.n > 0 && !str_eq(to, STR(EDIT_ABSENT))) ||
                (edit.n > 0 && !str_eq(edit, STR(EDIT_ABSENT)) && !str_eq(edit, STR("any")));
        return r->of_object && compares ? api_permit(r, &r->bck, ACCESS_GET) : NULL;
}

/* Whether a line of this header names the object. */
static bool names(struct api_req *r, struct str header, const struct obj_meta *m)
{
        char s3[FLOW_ETAG_MAX];
        const struct obj_meta plain = flow_plain_meta(m);
        struct str list, native = api__object_etag(r, &plain);
        if (native.n >= 2) /* without its quotes */
                native = (struct str){ native.p + 1, native.n - 2 };
        for (unsigned i = 0; http_req_header_next(r->rq, header, &i, &list);)
                if (flow_etag_is_listed(list, native) ||
                    flow_etag_is_listed(list, str_of(flow_etag(m, s3))))
                        return true;
        return false;
}

/* RFC 9110, 13.1.5: a weak ETag never holds, and a date is too coarse to identify the data. */
bool api__range_applies(struct api_req *r, const struct obj_meta *m)
{
        struct str wanted = http_req_header(r->rq, STR("If-Range"));
        return wanted.n == 0 || (!str_starts(wanted, STR("W/")) && !str_eq(wanted, STR("*")) &&
                                 names(r, STR("If-Range"), m));
}

struct err *api__check_match(struct api_req *r, const struct obj_meta *m)
{
        if (http_req_header(r->rq, MATCH).p == NULL || names(r, MATCH, m))
                return NULL;
        return err_new(ERR_PRECONDITION,
                       STR_FMT
                       " has another ETag than If-Match names: read it again from its start",
                       STR_ARG(r->object));
}

/* NOT_FOUND, PRECONDITION. */
static struct err *judge_current(struct api_req *r, struct obj_cond *ret)
{
        struct obj_meta m;
        TRY(flow_head_for_change(r->node, r->bucket, r->object, r->arena, &m));
        if (names(r, NONE_MATCH, &m))
                return err_static(ERR_PRECONDITION);
        if (http_req_header(r->rq, MATCH).p != NULL && !names(r, MATCH, &m)) {
                err_free(flow_refresh(
                        r->node, r->bucket,
                        r->object)); /* or a HEAD would keep giving a stale copy's ETag */
                return err_static(ERR_PRECONDITION);
        }
        *ret = flow_unchanged(r->bucket, &m);
        return NULL;
}

struct err *api__header_condition(struct api_req *r, struct obj_cond *ret)
{
        if (!api__is_conditional(r->rq->head))
                return NULL;
        struct err *e = judge_current(r, ret);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        if (http_req_header(r->rq, MATCH).p != NULL)
                return err_recode(e, ERR_PRECONDITION, "If-Match does not hold");
        err_free(e);
        *ret = (struct obj_cond){ .kind = COND_ABSENT };
        return NULL;
}

static struct err *changed_meanwhile(struct api_req *r)
{
        return err_new(ERR_CONFLICT,
                       STR_FMT " was changed during the request, but the condition still holds: "
                               "repeat the request",
                       STR_ARG(r->object));
}

struct err *api__explain_condition(struct api_req *r, struct err *e)
{
        struct obj_cond unused;
        if (err_code(e) != ERR_PRECONDITION || !api__is_conditional(r->rq->head))
                return e;
        struct err *now = api__header_condition(r, &unused);
        if (now != NULL && now->code != ERR_PRECONDITION)
                return err_first(e, now);
        err_free(e);
        return now != NULL ? now : changed_meanwhile(r);
}

struct err *api__delete_on_condition(struct api_req *r)
{
        for (unsigned i = 0; i < DELETE_TRIES; i++) {
                struct obj_cond same;
                TRY(judge_current(r, &same));
                struct err *e = flow_delete_if(r->node, r->bucket, r->object, &same);
                if (err_code(e) != ERR_PRECONDITION)
                        return e;
                err_free(e);
        }
        return changed_meanwhile(r);
}
