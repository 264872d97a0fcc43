/* api/s3/delete.c: deleting an object or a version.
 *
 * A delete that names no version puts a delete marker where the bucket keeps versions; one that
 * names a version ends it for good. */
#include "api/s3/delete.h"

#include "api/request/count.h"
#include "api/request/request.h"
#include "api/s3/ask.h"
#include "api/s3/authorize.h"
#include "api/s3/body.h"
#include "api/s3/delete_wire.h"
#include "api/s3/find.h"
#include "api/s3/headers.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "flow/object/condition.h"
#include "flow/object/version_id.h"
#include "flow/object/versions.h"
#include "flow/single/lost_disks.h"
#include "flow/object/page.h"
#include "os/clock.h"
#include "s3/when.h"
#include "s3/write.h"

#define TRIES 16 /* records that change while they are judged */

static bool is_conditional(const struct s3_deletion *d)
{
        return d->match.p != NULL || d->modified.p != NULL || d->size.p != NULL;
}

/* Whether it is what the delete wants; a delete marker has no entity tag. */
static struct err *judge_match(struct s3_req *q, const struct s3_deletion *d,
                               const struct obj_meta *m)
{
        char etag[80];
        int64_t when;
        uint64_t size;
        bool match = d->match.p == NULL || str_eq(d->match, STR("*")) ||
                     (!m->marker && s3_names_etag(d->match, str_of(s3_etag(m, etag))));
        bool modified = d->modified.p == NULL ||
                        (s3_when_http(d->modified, &when) && when == m->mtime_ns / NS_PER_SEC);
        bool sized = d->size.p == NULL || (str_u64(d->size, &size) && size == s3_size(m));
        return match && modified && sized ? NULL : s3_refuse(q, S3_PRECONDITION_FAILED, NULL);
}

/* Ends one version, if nothing protects it. */
static struct err *drop_version(struct s3_req *q, struct s3_deletion *d)
{
        struct api_req *r = q->r;
        uint64_t id = 0;
        TRY(s3_version_parse(q, r->bucket, d->key, d->version, &id));
        for (unsigned i = 0; i < TRIES; i++) {
                struct obj_meta m;
                struct str key;
                struct err *e =
                        flow_find_version(r->node, r->bucket, d->key, id, r->arena, &key, &m);
                if (e == NULL) {
                        TRY(judge_match(q, d, &m));
                        TRY(s3_lock_allows_end(q, &m, d->bypass));
                        e = flow_drop_version(r->node, r->bucket, d->key, id, &m.stamp);
                }
                if (err_code(e) == ERR_PRECONDITION) {
                        err_free(e); /* changed meanwhile */
                        continue;
                }
                if (err_code(e) == ERR_NOT_FOUND)
                        e = err_first(flow_note_missed_delete(r->node, r->bucket), e);
                if (err_code(e) != ERR_NOT_FOUND)
                        TRY(e);
                d->marker = e == NULL && m.marker;
                err_free(e);
                str_copy(d->id, sizeof(d->id), d->version);
                return NULL;
        }
        return err_new(ERR_BUSY, "the version keeps changing while its permissions are checked; try again");
}

static void note_marker(struct s3_deletion *d, enum versions kept, struct stamp marker)
{
        d->marker = true;
        version_id_text(kept == VERSIONS_ON ? marker.hlc : 0, d->id);
}

/* Puts a delete marker, or removes the object of a bucket without versions. */
static struct err *delete_current(struct s3_req *q, struct s3_deletion *d)
{
        struct api_req *r = q->r;
        struct obj_cond cond = { .kind = COND_NONE };
        struct put_result result;
        if (is_conditional(d)) {
                struct obj_meta m;
                struct err *e = (s3_keeps_versions(q) ? flow_current_version : flow_head_for_change)(r->node, r->bucket, d->key, r->arena, &m);
                if (err_code(e) == ERR_NOT_FOUND)
                        return e;
                TRY(e);
                TRY(judge_match(q, d, &m));
                if (!m.marker)
                        cond = flow_unchanged(r->bucket, &m);
        }
        if (!s3_keeps_versions(q))
                return flow_delete_if(r->node, r->bucket, d->key, &cond);
        TRY(flow_put_marker(r->node, r->bucket, d->key, &cond, &result));
        note_marker(d, bucket_versions(&r->bucket->props), result.stamp);
        return NULL;
}

/* Without versioning, the version "null" is the object itself. It needs an ordinary delete, which
 * also reaches the object's slices or its cloud. */
static struct err *delete_named(struct s3_req *q, struct s3_deletion *d)
{
        if (!s3_keeps_versions(q) && str_eq(d->version, STR("null"))) {
                version_id_text(0, d->id);
                return delete_current(q, d);
        }
        TRY(s3_check_cloud(q, d->version));
        return drop_version(q, d);
}

/* Takes e. */
static struct err *conclude(const struct s3_req *q, struct err *e)
{
        if (e == NULL)
                api__count_done(q->r, API_OP_DELETE, 0);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e); /* what is not there needs no delete */
        return NULL;
}

struct err *s3_delete_here(struct s3_req *q, struct s3_deletion *d)
{
        return conclude(q, d->version.p != NULL ? delete_named(q, d) : delete_current(q, d));
}

bool s3_delete_fits_page(const struct s3_deletion *d)
{
        return d->version.p == NULL && !is_conditional(d);
}

void s3_delete_page(const struct s3_req *q, struct s3_delete_entry *const *entries, unsigned count)
{
        static const struct obj_cond always = { .kind = COND_NONE };
        struct flow_deletion list[FLOW_PAGE_MAX];
        for (unsigned i = 0; i < count; i++)
                list[i] = (struct flow_deletion){ .name = entries[i]->deletion.key, .cond = &always };
        flow_delete_page(q->r->node, q->r->bucket, list, count);
        for (unsigned i = 0; i < count; i++) {
                if (!list[i].done)
                        continue;
                if (list[i].kept != VERSIONS_OFF)
                        note_marker(&entries[i]->deletion, list[i].kept, list[i].marker);
                err_free(entries[i]->err);
                entries[i]->err = conclude(q, list[i].err);
        }
}

struct err *s3__delete_object(struct s3_req *q)
{
        struct s3_deletion d = { .key = q->r->object,
                                 .version = s3_param(q, S3_P_VERSION_ID),
                                 .match = s3_header(q, "if-match"),
                                 .bypass = s3_lock_bypass(q),
                                 .modified = s3_header(q, "x-amz-if-match-last-modified-time"),
                                 .size = s3_header(q, "x-amz-if-match-size") };
        TRY(s3_delete_here(q, &d));
        if (d.marker)
                http_resp_head_raw(q->r->rs, STR("x-amz-delete-marker: true\r\n"));
        if (d.id[0] != '\0')
                http_resp_header(q->r->rs, "x-amz-version-id", str_of(d.id));
        s3_reply_empty(q, 204);
        return NULL;
}
