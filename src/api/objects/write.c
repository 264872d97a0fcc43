/* api/objects/write.c: PUT of an object: content, or a copy of another.
 *
 * The body streams from the socket into the store while its checksums are computed; nothing is
 * visible until the commit. A failure leaves the object as it was. */
#include "api/objects/conditions.h"
#include "api/objects/edit.h"
#include "api/objects/objects.h"
#include "api/request/access.h"
#include "api/request/body.h"
#include "api/request/bucket_find.h"
#include "api/request/count.h"
#include "api/request/redirect.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/write_headers.h"
#include "api/state.h"
#include "flow/object/copy.h"
#include "flow/write/writer.h"
#include "meta/evictable.h"
#include "net/receive.h"

static struct err *take(void *put, const void *p, size_t n)
{
        return flow_put_write(put, p, n);
}

static struct err *put_end(struct api_req *r, void *arg, struct err *e)
{
        struct flow_put *put = arg;
        if (e != NULL) {
                flow_put_abort(put);
                return e;
        }
        struct obj_meta m;
        bool noop;
        TRY(api__explain_condition(r, flow_put_commit(put, r->arena, &m, &noop)));
        api__count_done(r, API_OP_PUT, m.size);
        api_reply_empty(r, 200);
        if (!noop) {
                api__object_headers(&m, &r->rs->head);
                api__written_etag(r, &m);
        }
        return NULL;
}

static struct err *put_object(struct api_req *r)
{
        struct flow_put_options o = { .size = r->rq->body_length, .streams = true, .anywhere = r->relay != RELAY_NEVER,
                                      .in_memory = r->in_memory };
        TRY(api__checksum_headers(r, &o.verify, &o.verify_type, &o.verify_value));
        TRY(api__custom_headers(r, &o.has_custom, &o.custom));
        TRY(api_param_bool(r, "skip_vc", &o.skip_vc));
        TRY(api_param_bool(r, "set-new-custom", &o.custom_replace));
        if (api_param(r, "append_type").p != NULL)
                TRY(api__replace_condition(r, &o.cond));
        TRY(api__header_condition(r, &o.cond));
        o.skip_vc |= api__is_conditional(r->rq->head); /* of two writers with the same data, only one may succeed */
        struct flow_put *put;
        TRY(flow_put_begin(r->node, r->bucket, r->object, &o, &put));
        r->put = put;
        http_req_borrow(r->rq, flow_put_lend, put);
        return api__body_take(r, take, put_end, put);
}

/* AIStore's clients expect that an object which the cloud has deleted can still be copied. */
static struct err *refresh_if_replaced(struct api_req *r)
{
        enum flow_there there = FLOW_THERE_SAME;
        struct err *e = flow_compare(r->node, r->bucket, r->object, &there);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        return there == FLOW_THERE_CHANGED ? flow_refresh(r->node, r->bucket, r->object) : NULL;
}

/* PUT with object_to: the path names the source. */
static struct err *copy_object(struct api_req *r, struct str uname)
{
        struct bck bck;
        struct str name;
        const struct bucket *to;
        TRY_WRAP(uname_parse(uname, &bck, &name), "object_to");
        TRY(object_stored_name_check(name));
        TRY(api__find_named(r, &bck, &to));
        TRY(api_permit_object(r, &to->bck, name, ACCESS_PUT));
        TRY(api__bucket_allows(r, to, ACCESS_PUT));
        TRY(api_check_access(r, r->bucket, ACCESS_GET));
        bool latest, synchronize, what_fits;
        TRY(api_param_bool(r, "what-fits", &what_fits));
        TRY(api_param_bool(r, "latest-ver", &latest));
        TRY(api_param_bool(r, "synchronize", &synchronize));
        if (api_param(r, "latest-ver").p == NULL)
                latest = bucket_is_cache(r->bucket);
        if (latest || synchronize)
                TRY(flow_refresh(r->node, r->bucket, r->object));
        else if (bucket_is_cache(r->bucket))
                TRY(refresh_if_replaced(r));
        uint64_t bytes = 0;
        struct flow_copy_loss lost = { .tags = false };
        if (api__object_is_transformed(r))
                TRY(api__object_copy_transformed(r, to, name, &bytes));
        else if (api__is_copy_if_absent(r))
                TRY(flow_copy_if_absent(r->node, r->bucket, r->object, to, name, &bytes));
        else if (to->bid != r->bucket->bid || !str_eq(name, r->object))
                TRY(what_fits ? flow_copy_what_fits(r->node, r->bucket, r->object, to, name, &bytes, &lost)
                              : flow_copy(r->node, r->bucket, r->object, to, name, &bytes));
        api__count_done(r, API_OP_PUT, bytes);
        api_reply_empty(r, 200);
        http_resp_headerf(r->rs, "Orlop-Copied-Bytes", "%lu", (unsigned long)bytes);
        if (lost.tags || lost.lock)
                http_resp_header(r->rs, "Orlop-Copy-Lost", str_of(!lost.lock ? "tags" : lost.tags ? "tags,lock" : "lock"));
        return NULL;
}

enum put_kind { PUT_PART, PUT_RESTORE, PUT_EDIT, PUT_APPEND, PUT_MEMBER, PUT_COPY, PUT_CONTENT };
static enum put_kind kind_of(const struct api_req *r)
{
        if (api_param(r, "uploadId").p != NULL || api_param(r, "partNumber").p != NULL)
                return PUT_PART;
        if (str_eq(api_param(r, "append_type"), STR("restore")))
                return PUT_RESTORE;
        if (str_eq(api_param(r, "append_type"), STR("edit")))
                return PUT_EDIT;
        if (str_eq(api_param(r, "append_type"), STR("replace"))) /* older servers refuse it */
                return PUT_CONTENT;
        if (api_param(r, "append_type").p != NULL)
                return PUT_APPEND;
        struct str flags = http_req_header(r->rq, STR("Ais-Pine"));
        struct str member = api_param(r, "archpath");
        bool appends = flags.n > 0 && !str_eq(flags, STR("0"));
        if (member.n > 0 || (member.p != NULL && appends)) /* an append never replaces the shard */
                return PUT_MEMBER;
        return api_param(r, "object_to").p != NULL ? PUT_COPY : PUT_CONTENT;
}

static struct err *permit_copy(struct api_req *r, const struct api_copy *c)
{
        bool plain =
                !api__object_is_transformed(r); /* else the result has no tags or lock of the source */
        if (plain)
                TRY(api_describe_copy(r, c));
        TRY(api_permit_object(r, c->to, c->to_name, ACCESS_PUT));
        TRY(api_permit(r, c->from, ACCESS_GET));
        return plain ? api_permit_carried(r, c) : NULL;
}

struct err *api__object_put_permit(struct api_req *r)
{
        struct bck to;
        struct str name;
        if (r->outer != NULL && kind_of(r) != PUT_CONTENT && kind_of(r) != PUT_RESTORE)
                return err_new(ERR_INVALID, "a page can only store whole objects");
        switch (kind_of(r)) {
        case PUT_RESTORE:
                return api_permit(r, &r->bck, ACCESS_ADMIN);
        case PUT_EDIT:
                return api_permit(r, &r->bck, api__edit_access(r));
        case PUT_APPEND:
                return api_permit(r, &r->bck, ACCESS_APPEND);
        case PUT_MEMBER: /* a header says whether the archive is made anew */
                return api_permit(r, &r->bck, ACCESS_PUT | ACCESS_APPEND);
        case PUT_COPY:
                TRY_WRAP(uname_parse(api_param(r, "object_to"), &to, &name), "object_to");
                return permit_copy(r, &(struct api_copy){ &r->bck, &to, r->object, name,
                                                          ACCESS_GET | ACCESS_PUT });
        case PUT_PART:
        case PUT_CONTENT:
                break;
        }
        return api_permit(r, &r->bck, ACCESS_PUT);
}

struct err *api__object_put_any(struct api_req *r)
{
        r->role_target = true;
        if (api__object_is_transformed(r) && kind_of(r) != PUT_COPY)
                return err_new(ERR_INVALID, "a PUT applies an ETL only to a whole object that it copies (object_to)");
        switch (kind_of(r)) {
        case PUT_PART:
                TRY(api_check_access(r, r->bucket, ACCESS_PUT));
                return api__upload_part(r);
        case PUT_RESTORE:
                return api__object_restore(r);
        case PUT_EDIT:
                TRY(api_check_access(r, r->bucket, api__edit_access(r)));
                return api__object_edit(r);
        case PUT_APPEND:
                TRY(api_check_access(r, r->bucket, ACCESS_APPEND));
                return api__object_append(r);
        case PUT_MEMBER:
                return api__archive_put(r);
        case PUT_COPY:
                return copy_object(r, api_param(r, "object_to"));
        case PUT_CONTENT:
                break;
        }
        TRY(api_check_access(r, r->bucket, ACCESS_PUT));
        return put_object(r);
}

/* The owner may know better than this node why a write is refused before its body. */
struct err *api__object_nearby(struct api_req *r)
{
        if (!str_eq(r->items[0], STR("objects")))
                return err_static(ERR_NOT_OWNER);
        if (r->rq->method == HTTP_GET)
                return api__object_get_nearby(r);
        if (r->rq->method == HTTP_HEAD && r->relay == RELAY_IF_REACHED && api__any_holder_answers(r))
                return api__object_head(r); /* the client has not reached the owner */
        enum put_kind kind = kind_of(r);
        if (r->rq->method != HTTP_PUT || (kind != PUT_CONTENT && kind != PUT_PART) || !flow_can_stream(r->node, r->bucket, r->rq->body_length))
                return err_static(ERR_NOT_OWNER);
        TRY(api_check_access(r, r->bucket, ACCESS_PUT));
        struct err *e = kind == PUT_PART ? api__upload_part_nearby(r) : put_object(r);
        if (e == NULL || r->taken_bytes > 0)
                return e;
        err_free(e);
        return err_static(ERR_NOT_OWNER);
}

void api__object_put_failed(struct api *a, struct http_req *rq, struct http_resp *rs, const struct snapshot *snap,
                            const struct bucket *b, struct err *e)
{
        struct api_req *r = api__request_new(a, rq, rs, snap);
        if (r == NULL) {
                err_free(e);
                return;
        }
        r->role_target = true;
        r->op = API_OP_PUT;
        r->bucket = b;
        api__count_failed(r, e->code);
        api_reply_err(r, e);
        r->snap = NULL;
}
