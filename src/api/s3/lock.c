/* api/s3/lock.c: see lock.h. */
#include "api/s3/lock.h"

#include <stdio.h>

#include "api/s3/request.h"
#include "flow/object/retention.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/when.h"

struct err *s3_lock_required(struct s3_req *q)
{
        if (q->r->bucket->props.object_lock[0] != '\0')
                return NULL;
        return s3_refuse(q, S3_INVALID_REQUEST, "Bucket is missing Object Lock Configuration");
}

struct s3_retention s3_retention_of(const struct obj_meta *m)
{
        struct str until = store_custom_get(m->custom, STR(LOCK_RETENTION)), mode = str_cut(&until, ' ');
        struct s3_retention r = { .mode = S3_LOCK_NONE };
        if (!s3_lock_mode_parse(mode, &r.mode) || !str_i64(until, &r.until_ns))
                r.mode = S3_LOCK_NONE;
        return r;
}

bool s3_is_held(const struct obj_meta *m)
{
        return str_eq(store_custom_get(m->custom, STR(LOCK_HOLD)), STR("ON"));
}

void s3_add_retention(struct buf *pairs, const struct s3_retention *r)
{
        char text[64] = "";
        if (r->mode != S3_LOCK_NONE)
                snprintf(text, sizeof(text), "%s %ld", s3_lock_mode_name(r->mode), (long)r->until_ns);
        buf_add_lstr(pairs, STR(LOCK_RETENTION));
        buf_add_lstr(pairs, str_of(text));
}

/* ---- judging ---- */

bool s3_lock_bypass(const struct s3_req *q)
{
        return str_eq_nocase(s3_header(q, "x-amz-bypass-governance-retention"), STR("true"));
}

struct err *s3_lock_allows_end(struct s3_req *q, const struct obj_meta *m, bool bypass)
{
        if (!lock_holds(&q->r->bucket->props, m->custom, date_earliest_ns(), bypass))
                return NULL;
        return s3_refuse(q, S3_ACCESS_DENIED, "Access Denied because object protected by object lock.");
}

/* ---- new versions ---- */

struct err *s3_lock_pairs(struct s3_req *q, struct buf *pairs)
{
        struct str mode = s3_header(q, "x-amz-object-lock-mode"), until = s3_header(q, "x-amz-object-lock-retain-until-date"),
                   hold = s3_header(q, "x-amz-object-lock-legal-hold");
        struct s3_retention r;
        if (mode.p == NULL && until.p == NULL && hold.p == NULL)
                return NULL;
        TRY(s3_lock_required(q));
        if ((mode.p == NULL) != (until.p == NULL))
                return s3_refuse(q, S3_INVALID_ARGUMENT, "x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be supplied");
        if (mode.p != NULL) {
                if (!s3_lock_mode_parse(mode, &r.mode))
                        return s3_refuse(q, S3_INVALID_ARGUMENT, "Unknown wormMode directive");
                if (!s3_when_iso(until, &r.until_ns) || r.until_ns <= date_now_ns())
                        return s3_refuse(q, S3_INVALID_ARGUMENT, "The retain until date must be in the future!");
                s3_add_retention(pairs, &r);
        }
        if (hold.p != NULL && !str_eq(hold, STR("ON")) && !str_eq(hold, STR("OFF")))
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Legal Hold must be either of 'ON' or 'OFF'");
        if (str_eq(hold, STR("ON"))) {
                buf_add_lstr(pairs, STR(LOCK_HOLD));
                buf_add_lstr(pairs, hold);
        }
        return NULL;
}

void s3_lock_headers(struct s3_req *q, const struct obj_meta *m)
{
        struct s3_retention r = s3_retention_of(m);
        char date[25];
        if (r.mode != S3_LOCK_NONE) {
                http_resp_header(q->r->rs, "x-amz-object-lock-mode", str_of(s3_lock_mode_name(r.mode)));
                http_resp_header(q->r->rs, "x-amz-object-lock-retain-until-date", str_of(s3_when_iso_text(r.until_ns, date)));
        }
        if (s3_is_held(m))
                http_resp_head_raw(q->r->rs, STR("x-amz-object-lock-legal-hold: ON\r\n"));
}

/* ---- one version ---- */
