/* flow/object/edit.c: see edit.h. Object data is immutable, so this is a conditional write of the whole object.
 * An edit that only appends can link the old files. */
#include "flow/object/edit.h"

#include "flow/cloud/tags.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/condition.h"
#include "flow/object/extension.h"
#include "flow/object/write.h"
#include "meta/edit.h"

#define STEP ((uint64_t)256 << 10)

static void inherit(struct str old, struct buf *ret)
{
        for (struct str rest = old, key, value; store_custom_next(&rest, &key, &value);)
                if (!store_custom_is_content(key) && !store_custom_is_origin(old, key) &&
                    !edit_key_is_of_data(key) && !str_eq(key, STR("ETag"))) {
                        buf_add_lstr(ret, key);
                        buf_add_lstr(ret, value);
                }
        flow__add_tags_and_acl(old, ret);
}

static struct err *begin_write(struct flow_edit *edit, bool appends)
{
        AUTO_KEY struct data_key key = { .parts = false };
        const struct obj_meta *old = &edit->old.meta;
        const struct encryption by = flow_object_encryption(old->custom);
        if (flow_bucket_encryption(edit->node, edit->bucket).kind == ENCRYPTION_NONE)
                TRY(flow_key_new(edit->node, &by, NULL, false, &key));
        const struct flow_put_options o = {
                .size = (int64_t)edit->size,
                .custom = buf_str(&edit->custom),
                .has_custom = true,
                .custom_replace = true,
                .cond = edit->exists ? flow_unchanged(edit->bucket, old)
                                     : (struct obj_cond){ .kind = COND_ABSENT },
                .key = &key,
        };
        edit->written = appends ? edit->keep : 0;
        const struct flow_extension_base base = { .old = &edit->old,
                                                  .keep = edit->written,
                                                  .follows_owner = true };
        return flow_extension_begin(edit->node, edit->bucket, edit->name, &o, &base, &edit->write);
}

struct err *flow_edit_begin(struct node *n, const struct bucket *b, struct str name,
                            struct str custom, struct flow_edit *edit)
{
        AUTO_BUF struct buf inherited = BUF_INIT;
        const struct obj_meta *old = &edit->old.meta;
        if (edit->keep > old->size || edit->keep > edit->size)
                return err_new(ERR_INVALID, "edit: edit-keep exceeds the old or the new size");
        edit->node = n;
        edit->bucket = b;
        edit->name = name;
        inherit(old->custom, &inherited);
        flow_keep_cloud_tags(b, old->custom, &inherited);
        store_custom_merge(buf_str(&inherited), custom, &edit->custom);
        TRY(err_first(buf_err(&inherited), buf_err(&edit->custom)));
        bool may_append = edit->keep == old->size && edit->keep > 0 && edit->size > edit->keep;
        return may_append ? NULL : begin_write(edit, false);
}

static struct err *write_unchanged(struct flow_edit *edit, uint64_t end)
{
        if (edit->write == NULL)
                TRY(begin_write(edit, end >= edit->keep));
        ASSERT(edit->written <= end && end <= edit->size);
        AUTO_FREE char *p = malloc(MIN(end - edit->written, STEP) + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        while (edit->written < end) {
                size_t n = MIN(end - edit->written, STEP);
                if (edit->written < edit->keep) {
                        n = MIN(n, edit->keep - edit->written);
                        TRY(flow_object_read(&edit->old, edit->written, p, n));
                } else {
                        memset(p, 0, n);
                }
                TRY(flow_extension_write(edit->write, p, n));
                edit->written += n;
        }
        return NULL;
}

struct err *flow_edit_write(void *edit, uint64_t offset, struct str data)
{
        struct flow_edit *x = edit;
        TRY(write_unchanged(x, offset));
        x->written += data.n;
        return flow_extension_write(x->write, data.p, data.n);
}

struct err *flow_edit_commit(struct flow_edit *edit, struct arena *a, struct obj_meta *ret)
{
        TRY(write_unchanged(edit, edit->size));
        struct flow_extension *write = edit->write;
        edit->write = NULL;
        return flow_extension_commit(write, a, ret);
}

void flow_edit_fini(struct flow_edit *edit)
{
        flow_extension_abort(edit->write);
        buf_fini(&edit->custom);
        flow_object_close(&edit->old);
}
