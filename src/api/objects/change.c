/* api/objects/change.c: what changes an object without writing content: delete, evict, rename,
 * custom metadata, lock queries. */
#include "api/buckets/jobs.h"
#include "api/objects/conditions.h"
#include "api/objects/edit.h"
#include "api/objects/objects.h"
#include "api/request/access.h"
#include "api/request/count.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/write_headers.h"
#include "api/route.h"
#include "store/custom_limit.h"

static struct err *delete_object(struct api_req *r)
{
        r->role_target = true;
        if (api_param(r, "uploadId").p != NULL) /* who means an upload must not lose the object */
                return err_new(ERR_INVALID, "uploadId without the action mpt-abort");
        TRY(api__is_conditional(r->rq->head) ? api__delete_on_condition(r) : flow_delete(r->node, r->bucket, r->object));
        api__count_done(r, API_OP_DELETE, 0);
        api_reply_empty(r, 200);
        return NULL;
}

/* Wire: evicts one. */
static struct err *evict_object(struct api_req *r)
{
        if (!bck_is_remote(&r->bucket->bck))
                return delete_object(r);
        r->role_target = true;
        TRY(flow_drop_copy(r->node, r->bucket, r->object));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *api__object_rename_permit(struct api_req *r)
{
        struct str to;
        TRY(str_from_text(r->arena, r->env.name, &to));
        const struct api_copy copy = { &r->bck, &r->bck, r->object, to, ACCESS_MOVE_OBJ };
        TRY(api_describe_copy(r, &copy));
        TRY(api_permit_object(r, &r->bck, to, ACCESS_MOVE_OBJ));
        TRY(api_permit(r, &r->bck, ACCESS_MOVE_OBJ));
        return api_permit_carried(r, &copy);
}

struct err *api__object_rename(struct api_req *r)
{
        char text[192];
        r->role_target = true;
        TRY(str_from_text(r->arena, r->env.name, &r->env.name));
        /* a folder marker alone may become another one */
        TRY_WRAP(str_ends(r->object, STR("/")) ? object_stored_name_check(r->env.name) : object_name_check(r->env.name),
                 "new name");
        if (str_eq(r->env.name, r->object))
                return err_new(ERR_INVALID, "cannot rename %s/" STR_FMT " onto itself", bck_text(&r->bucket->bck, text),
                               STR_ARG(r->object));
        TRY(api__rename_if(r, r->env.name));
        api__count_done(r, API_OP_RENAME, 0);
        api_reply_empty(r, 200);
        return NULL;
}

/* Pairs leave in header lines. */
static bool has_control(const char *s)
{
        for (; *s != '\0'; s++)
                if (((unsigned char)*s < 0x20 && *s != '\t') || *s == 0x7f)
                        return true;
        return false;
}

struct err *api__object_patch(struct api_req *r)
{
        r->role_target = true;
        bool replace;
        TRY(api_param_bool(r, "set-new-custom", &replace));
        AUTO_BUF struct buf packed = BUF_INIT;
        const char *key;
        json_t *value;
        if (r->env.value != NULL && !json_is_null(r->env.value) && !json_is_object(r->env.value))
                return err_new(ERR_MALFORMED, "custom metadata: expecting an object of strings");
        json_object_foreach(r->env.value, key, value) {
                if (!json_is_string(value))
                        return err_new(ERR_MALFORMED, "custom metadata: value of \"%s\" is not a string", key);
                if (key[0] == '\0' || strchr(key, '=') != NULL || has_control(key) ||
                    has_control(json_string_value(value)) || store_custom_is_content(str_of(key)))
                        return err_new(ERR_INVALID, "custom metadata: \"%s\" has characters that cannot be stored", key);
                buf_add_lstr(&packed, str_of(key));
                buf_add_lstr(&packed, json_str(value));
        }
        if (packed.n > CUSTOM_USER_MAX)
                return err_new(ERR_INVALID, "custom metadata is too large (%zu bytes, at most %u)", packed.n, CUSTOM_USER_MAX);
        TRY(buf_err(&packed));
        TRY(flow_set_custom(r->node, r->bucket, r->object, buf_str(&packed), replace));
        api_reply_empty(r, 200);
        return NULL;
}

/* Readers and writers never lock a name against each other here: always "free". */
static struct err *check_lock(struct api_req *r)
{
        api_reply_empty(r, 200);
        return NULL;
}

const struct api_route api_routes_objects[] = {
        { HTTP_GET, "objects", NULL, NEED_BUCKET | NEED_OBJECT, ACCESS_GET, api__object_get, DOES_READ },
        { HTTP_HEAD, "objects", NULL, NEED_BUCKET | NEED_OBJECT, ACCESS_HEAD_OBJ, api__object_head, DOES_READ },
        { HTTP_PUT, "objects", NULL, NEED_BUCKET | NEED_OBJECT | NEED_PUT_RIGHT, 0, api__object_put_any,
          DOES_READ | DOES_WRITE },
        { HTTP_POST, "objects", "mpt-upload", NEED_BUCKET | NEED_OBJECT, ACCESS_PUT, api__upload_create,
          DOES_WRITE },
        { HTTP_POST, "objects", "mpt-complete", NEED_BUCKET | NEED_OBJECT, ACCESS_PUT, api__upload_complete,
          DOES_WRITE },
        { HTTP_POST, "objects", "rename-obj", NEED_BUCKET | NEED_OBJECT, ACCESS_MOVE_OBJ, api__object_rename,
          DOES_READ | DOES_WRITE | DOES_DELETE },
        { HTTP_POST, "objects", "rename-new", NEED_BUCKET | NEED_OBJECT, ACCESS_MOVE_OBJ,
          api__object_rename, DOES_READ | DOES_WRITE | DOES_DELETE },
        { HTTP_POST, "objects", "delete-if", NEED_BUCKET | NEED_OBJECT, ACCESS_DELETE_OBJ,
          api__object_delete_if, DOES_DELETE },
        { HTTP_POST, "objects", "check-lock", NEED_BUCKET | NEED_OBJECT, ACCESS_HEAD_OBJ, check_lock, DOES_READ },
        { HTTP_POST, "objects", "promote", NEED_BUCKET | NEED_PRIMARY, ACCESS_PROMOTE, api__object_promote,
          DOES_WRITE },
        { HTTP_POST, "objects", "promote-preview", NEED_BUCKET | NEED_PRIMARY, ACCESS_PROMOTE, api__object_promote_preview,
          DOES_WRITE },
        { HTTP_POST, "objects", "blob-download", NEED_BUCKET | NEED_PRIMARY, ACCESS_GET, api__cloud_download,
          DOES_READ },
        { HTTP_DELETE, "objects", "mpt-abort", NEED_BUCKET | NEED_OBJECT, ACCESS_PUT, api__upload_abort,
          DOES_WRITE },
        { HTTP_DELETE, "objects", "evict-listrange", NEED_BUCKET | NEED_OBJECT, ACCESS_DELETE_OBJ,
          evict_object, DOES_DELETE },
        { HTTP_DELETE, "objects", NULL, NEED_BUCKET | NEED_OBJECT, ACCESS_DELETE_OBJ, delete_object, DOES_DELETE },
        { HTTP_PATCH, "objects", NULL, NEED_BUCKET | NEED_OBJECT | NEED_ENVELOPE | NEED_ANY_ACTION, ACCESS_UPDATE_OBJ,
          api__object_patch, DOES_WRITE },
        { .fn = NULL },
};
