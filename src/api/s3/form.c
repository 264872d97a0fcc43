/* api/s3/form.c: an upload by a browser's form (POST on a bucket). The form's fields say what
 * headers say elsewhere; who made it signed its policy. What is left is a PUT of the field "file",
 * whose length nobody announced, and an answer for a browser. */
#include "api/s3/form.h"

#include "api/request/body.h"
#include "api/s3/headers.h"
#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/limit.h"
#include "s3/post.h"
#include "s3/write.h"

#define FORMS_MAX 64

static struct str field(const struct s3_req *q, const char *name)
{
        return s3_form_field(q->form, name);
}

/* ---- who made the form ---- */

static enum s3_code verify(struct s3_req *q, const struct s3_sig_rules *rules, struct str policy, struct s3_sig *ret)
{
        struct str old = field(q, "AWSAccessKeyId");
        if (old.p != NULL)
                return s3_sig_verify_form_v2(rules, q->r->arena, old, policy, field(q, "signature"), ret, &q->fault);
        return s3_sig_verify_form(rules, field(q, "x-amz-algorithm"), field(q, "x-amz-credential"), field(q, "x-amz-date"), policy,
                                  field(q, "x-amz-signature"), ret, &q->fault);
}

/* A form without a policy is a request that is not signed. */
static struct err *judge_maker(struct s3_req *q, const struct s3_sig_rules *rules, struct s3_sig *sig)
{
        struct str policy = field(q, "policy"), text;
        struct s3_post_limits limits = { 0, UINT64_MAX };
        bool signs = field(q, "AWSAccessKeyId").p != NULL || field(q, "x-amz-credential").p != NULL;
        *sig = (struct s3_sig){ .payload = S3_PAYLOAD_UNSIGNED };
        if (policy.p == NULL && signs)
                return s3_refuse(q, S3_ACCESS_DENIED, "A signed form needs a policy");
        if (policy.p == NULL)
                return NULL;
        if (!q->open)
                TRY(s3_judge(q, verify(q, rules, policy, sig)));
        struct err *e = str_base64_decode(q->r->arena, policy, &text);
        if (e != NULL) {
                err_free(e);
                return s3_refuse(q, S3_INVALID_POLICY_DOCUMENT, "Invalid Policy: it is not base64");
        }
        TRY(s3_judge(q, s3_post_policy(text, q->form, q->t.bucket, date_now_ns(), &limits, &q->fault)));
        q->form->min = limits.min;
        q->form->max = limits.max;
        return NULL;
}

/* ---- fields as headers ---- */

static bool is_own(struct str name)
{
        static const char *const own[] = { "key", "policy", "signature", "AWSAccessKeyId", "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature",
                                           "bucket", "success_action_status", "success_action_redirect", "redirect", "submit", "x-amz-security-token" };
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return true;
        return name.n > 9 && str_eq_nocase((struct str){ name.p, 9 }, STR("x-ignore-"));
}

/* Of the request itself only what tells who asks from where. */
static bool is_about_asker(struct str name)
{
        return str_eq_nocase(name, STR("origin")) || str_eq_nocase(name, STR("referer")) || str_eq_nocase(name, STR("user-agent"));
}

static struct err *tags_of(struct s3_req *q, struct str xml, struct str *ret)
{
        struct s3_tags tags;
        AUTO_BUF struct buf b = BUF_INIT;
        TRY(s3_judge(q, s3_read_tagging(q->r->arena, xml, S3_OBJECT_TAGS_MAX, &tags, &q->fault)));
        s3__tags_text(&tags, &b);
        TRY(buf_err(&b));
        *ret = str_arena(q->r->arena, buf_str(&b));
        return NULL;
}

/* A field becomes a header of a PUT that was judged as one: it must be able to be one, and not make
 * it a copy of what nobody was asked about. */
static struct err *check_name(struct s3_req *q, struct str name)
{
        static const char copy[] = "x-amz-copy-source";
        for (size_t i = 0; i < name.n; i++) {
                char c = name.p[i];
                if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && c != '-' && c != '_')
                        return s3_refuse(q, S3_INVALID_ARGUMENT, "The name of a form field is not a valid header name");
        }
        if (name.n >= sizeof(copy) - 1 && str_eq_nocase((struct str){ name.p, sizeof(copy) - 1 }, STR(copy)))
                return s3_refuse(q, S3_INVALID_ARGUMENT, "A form upload cannot have a copy source");
        return NULL;
}

static struct err *fields_to_headers(struct s3_req *q)
{
        const struct http_head *head = q->r->rq->head;
        struct http_header *h = arena_alloc(q->r->arena, (head->nheaders + q->form->nfields + 1) * sizeof(*h));
        unsigned n = 0;
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < head->nheaders; i++)
                if (is_about_asker(head->headers[i].name))
                        h[n++] = head->headers[i];
        for (unsigned i = 0; i < q->form->nfields; i++) {
                struct http_header one = { q->form->fields[i].name, q->form->fields[i].value };
                if (is_own(one.name))
                        continue;
                TRY(check_name(q, one.name));
                if (str_find(one.value, '\r') >= 0 || str_find(one.value, '\n') >= 0) {
                        if (!str_eq_nocase(one.name, STR("tagging")))
                                return s3_refuse(q, S3_INVALID_ARGUMENT, "A field has more than one line");
                }
                if (str_eq_nocase(one.name, STR("acl")))
                        one.name = STR("x-amz-acl");
                if (str_eq_nocase(one.name, STR("tagging"))) {
                        one.name = STR("x-amz-tagging");
                        TRY(tags_of(q, one.value, &one.value));
                }
                h[n++] = one;
        }
        return s3_judge(q, s3_target_set_headers(&q->t, h, n, &q->fault));
}

/* A form is read by who waits for it. So that slow ones do not take all workers, only so many may
 * do so. */
static bool is_read_slowly(const struct s3_req *q)
{
        return q->r->rq->body_mem.p == NULL;
}

/* s3_form_end() undoes the count, also after an error. */
static struct err *admit(struct s3_req *q)
{
        if (!api__has_place(q->r, atomic_fetch_add_explicit(&q->r->api->s3_forms, 1, memory_order_relaxed), FORMS_MAX)) {
                limit_reached(LIMIT_FORMS);
                return err_new(ERR_OVERLOAD, "%d form uploads are already in progress", FORMS_MAX);
        }
        return api__reserve_held(q->r, sizeof(*q->form));
}

void s3_form_end(struct s3_req *q)
{
        if (q->form != NULL && is_read_slowly(q))
                atomic_fetch_sub_explicit(&q->r->api->s3_forms, 1, memory_order_relaxed);
        free(q->form);
        q->form = NULL;
}

struct err *s3_form_take(struct s3_req *q, const struct s3_sig_rules *rules, struct s3_sig *ret_sig)
{
        struct err *e = NULL;
        q->form = malloc(sizeof(*q->form));
        if (q->form == NULL)
                return err_static(ERR_NO_MEMORY);
        q->form->fault.code = S3_OK;
        q->form->nfields = 0;
        if (is_read_slowly(q))
                TRY(admit(q));
        enum s3_code c = s3_form_begin(q->form, q->r->arena, s3_header(q, "content-type"), q->read, q->r->rq, &q->fault, &e);
        TRY(e);
        TRY(s3_judge(q, c));
        if (rules->session != NULL && field(q, "x-amz-security-token").n > 0)
                *rules->session = field(q, "x-amz-security-token");
        TRY(judge_maker(q, rules, ret_sig));
        struct str key = field(q, "key");
        if (key.n == 0)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Bucket POST must contain a field named 'key'.  If it is specified, please check the order of the fields.");
        TRY(fields_to_headers(q));
        q->t.op = S3_OP_PUT_OBJECT;
        q->t.level = S3_OBJECT;
        q->t.key = key;
        return NULL;
}

/* ---- the answer ---- */

/* The entity tag, as the handler's header line has it, quotes and all. */
static struct str stored_etag(struct str head)
{
        while (head.n > 0) {
                struct str line = str_cut(&head, '\n'), name = str_cut(&line, ':');
                if (str_eq_nocase(name, STR("ETag")))
                        return str_trim(line);
        }
        return STR("\"\"");
}

static struct err *redirect(struct s3_req *q, struct str to, struct str etag)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct arena *a = q->r->arena;
        buf_adds(&b, to);
        buf_addc(&b, str_find(to, '?') >= 0 ? '&' : '?');
        buf_printf(&b, "bucket=" STR_FMT "&key=" STR_FMT "&etag=" STR_FMT, STR_ARG(str_percent_encode(a, q->t.bucket, false)),
                   STR_ARG(str_percent_encode(a, q->t.key, false)), STR_ARG(str_percent_encode(a, etag, false)));
        TRY(buf_err(&b));
        http_resp_header(q->r->rs, "Location", buf_str(&b));
        s3_reply_empty(q, 303);
        return NULL;
}

struct err *s3_form_answer(struct s3_req *q)
{
        struct str status = field(q, "success_action_status"), to = field(q, "success_action_redirect");
        struct str head = str_arena(q->r->arena, buf_str(&q->r->rs->head)), etag = stored_etag(head);
        AUTO_BUF struct buf b = BUF_INIT;
        http_resp_reset(q->r->rs); /* its header lines stay */
        http_resp_head_raw(q->r->rs, head);
        if (to.n == 0)
                to = field(q, "redirect");
        if (to.n > 0 && (str_starts(to, STR("http://")) || str_starts(to, STR("https://"))))
                return redirect(q, to, etag);
        if (!str_eq(status, STR("201"))) {
                s3_reply_empty(q, str_eq(status, STR("200")) ? 200 : 204);
                return NULL;
        }
        s3_write_post(&b, s3_location(q), q->t.bucket, q->t.key, s3_bare(etag));
        TRY(s3_reply_xml(q, &b));
        http_resp_status(q->r->rs, 201);
        return NULL;
}
