/* api/s3/lifecycle.c: a bucket's lifecycle rules: shown, changed, and told to readers of what they
 * concern. What they ask for is done by jobs/kinds/lifecycle.c. */
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "s3/lifecycle.h"

/* It concerns only transitions, which Orlop refuses, so it has no effect. Terraform waits until it reads back. */
#define MINIMUM "x-amz-transition-default-minimum-object-size"
#define MINIMUM_DEFAULT "all_storage_classes_128K"

static struct err *keep(struct s3_req *q, struct str text, struct str minimum)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        r.lifecycle = text;
        r.transition_minimum = minimum;
        return s3_rules_store(q, &r);
}

struct err *s3__get_lifecycle(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (r.lifecycle.n == 0)
                return s3_refuse(q, S3_NO_SUCH_LIFECYCLE, NULL);
        http_resp_status(q->r->rs, 200);
        http_resp_header(q->r->rs, MINIMUM, r.transition_minimum.n > 0 ? r.transition_minimum : STR(MINIMUM_DEFAULT));
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/xml\r\n"));
        http_resp_mem(q->r->rs, r.lifecycle, NULL, NULL);
        return NULL;
}

struct err *s3__put_lifecycle(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_life l;
        struct str text, minimum = s3_header(q, MINIMUM);
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        if (minimum.n > 0 && !str_eq(minimum, STR(MINIMUM_DEFAULT)) && !str_eq(minimum, STR("varies_by_storage_class")))
                return s3_refuse(q, S3_INVALID_ARGUMENT, MINIMUM " must be " MINIMUM_DEFAULT " or varies_by_storage_class");
        TRY(s3_judge(q, s3_life_read(q->r->arena, text, &l, &q->fault)));
        s3_life_write(&b, &l);
        TRY(buf_err(&b));
        TRY(keep(q, buf_str(&b), minimum));
        http_resp_header(q->r->rs, MINIMUM, minimum.n > 0 ? minimum : STR(MINIMUM_DEFAULT));
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__delete_lifecycle(struct s3_req *q)
{
        TRY(keep(q, STR_NONE, STR_NONE));
        s3_reply_empty(q, 204);
        return NULL;
}
