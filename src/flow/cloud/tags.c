/* flow/cloud/tags.c: see tags.h. */
#include "flow/crypt/data_key.h"
#include "flow/cloud/tags.h"
#include "s3/read.h"

struct err *flow_tags_of(struct node *n, const struct bucket *b, struct str name, struct str custom, struct arena *a, struct str *ret)
{
        if (bck_is_remote(&b->bck) && backend_has_tags(&b->bck))
                return backend_get_tags(n->backends, b, name, a, ret);
        *ret = store_custom_get(custom, STR(S3_PAIR_TAGS));
        return NULL;
}

static struct err *replace_count(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct str *custom,
                                 bool *ret_withheld)
{
        AUTO_BUF struct buf without = BUF_INIT, with = BUF_INIT;
        struct str tags = STR_NONE;
        struct err *e = flow_tags_of(n, b, name, *custom, a, &tags);
        *ret_withheld = err_code(e) == ERR_FORBIDDEN || err_code(e) == ERR_ARCHIVED ||
                        err_code(e) == ERR_NOT_IMPLEMENTED;
        if (!*ret_withheld && err_code(e) != ERR_NOT_FOUND) /* a cached copy may outlive its object */
                TRY(e);
        err_free(e);
        TRY(flow_pair_set(*custom, BACKEND_PAIR_TAG_COUNT, STR_NONE, &without));
        TRY(flow_pair_set(buf_str(&without), S3_PAIR_TAGS, tags, &with));
        *custom = str_arena(a, buf_str(&with));
        return custom->n == with.n ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *flow_resolve_tags(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct str *custom,
                              bool *ret_withheld)
{
        bool withheld = false;
        if (store_custom_get(*custom, STR(BACKEND_PAIR_TAG_COUNT)).n > 0)
                TRY(replace_count(n, b, name, a, custom, &withheld));
        if (ret_withheld != NULL)
                *ret_withheld = withheld;
        return NULL;
}

void flow_keep_cloud_tags(const struct bucket *b, struct str old, struct buf *pairs)
{
        if (old.n == 0 || !bck_is_remote(&b->bck) || !backend_has_tags(&b->bck) ||
            store_custom_get(buf_str(pairs), STR(BACKEND_PAIR_TAG_COUNT)).n > 0)
                return;
        buf_add_lstr(pairs, STR(BACKEND_PAIR_TAG_COUNT));
        buf_add_lstr(pairs, STR("unknown"));
}

struct err *flow__add_current_tags(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct str *custom)
{
        bool withheld;
        return bck_is_remote(&b->bck) ? replace_count(n, b, name, a, custom, &withheld) : NULL;
}
