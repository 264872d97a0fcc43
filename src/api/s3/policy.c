/* api/s3/policy.c: the policy of a bucket: shown, changed, judged as a whole. What it allows
 * authorize.c asks. */
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "api/users/people.h"
#include "s3/grants.h"
#include "s3/policy.h"
#include "s3/write.h"

struct err *s3__get_policy(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        struct str text = r.policy_sent.n > 0 ? r.policy_sent : r.policy;
        if (text.n == 0)
                return s3_refuse(q, S3_NO_SUCH_BUCKET_POLICY, NULL);
        http_resp_status(q->r->rs, 200);
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/json\r\n"));
        http_resp_mem(q->r->rs, text, NULL, NULL);
        return NULL;
}

static struct err *check_people(struct s3_req *q, struct str policy)
{
        char text[sizeof(q->fault.text)];
        struct err *e = people_check_policy(q->r->node->cluster, policy);
        if (err_code(e) != ERR_INVALID)
                return e;
        struct err *refusal =
                s3_refuse(q, S3_MALFORMED_POLICY, "%s", err_text(e, text, sizeof(text)));
        err_free(e);
        return refusal;
}

struct err *s3__put_policy(struct s3_req *q)
{
        const struct s3_policy *checked = NULL;
        struct s3_rules r;
        struct str text, judged;
        TRY(s3_read_all(q, S3_POLICY_MAX, &text));
        TRY(s3_policy_of_users(q->r->arena, text, &judged));
        if (judged.n > 0 || text.n == 0)
                TRY(s3_judge(q, s3_policy_parse(q->r->arena, judged, &checked, &q->fault)));
        if (checked != NULL)
                TRY(s3_judge(q, s3_policy_check(checked, q->t.bucket, &q->fault)));
        TRY(s3_rules_load(q, &r));
        if ((r.blocks & S3_BLOCK_POLICY) != 0 && checked != NULL && s3_policy_is_public(checked))
                return s3_refuse(q, S3_ACCESS_DENIED, NULL);
        if (checked != NULL && !str_eq(judged, r.policy)) /* provisioning repeats a stored policy */
                TRY(check_people(q, judged));
        r.policy = judged;
        r.policy_sent = judged.p != text.p ? text : STR_NONE;
        return s3_rules_lay_down(q, &r, 204);
}

struct err *s3__delete_policy(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (r.policy.n > 0 || r.policy_sent.n > 0) {
                r.policy = r.policy_sent = STR_NONE;
                TRY(s3_rules_store(q, &r));
        }
        s3_reply_empty(q, 204);
        return NULL;
}

struct err *s3__get_policy_status(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct s3_policy *p;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        bool open = s3_acl_is_public(r.acl) || s3_grants_public(r.grants);
        if (r.policy.n > 0) {
                TRY(s3_judge(q, s3_policy_parse(q->r->arena, r.policy, &p, &q->fault)));
                open = open || s3_policy_is_public(p);
        }
        s3_write_policy_status(&b, open);
        return s3_reply_xml(q, &b);
}
