/* flow/object/append_list.c: see append_list.h. */
#include "flow/object/append_list.h"

#include <stdio.h>

#include "flow/object/upload_finished.h"
#include "flow/object/upload_list.h"
#include "store/slices.h"

/* The store reports a missing append as NOT_FOUND. */
static struct err *as_upload_error(struct err *e, struct str id)
{
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return flow__no_upload(id);
}

static struct err *find_local(struct node *n, const struct obj_key *key, struct str id,
                              struct upload_part *ret)
{
        struct str local_id;
        TRY(flow__own_upload(n, flow__plain_upload_id(id), &local_id));
        return as_upload_error(store_append_info(n->store, key, local_id, ret), id);
}

struct err *flow__append_exists(struct node *n, const struct bucket *b, struct str name,
                                struct str id, struct arena *a)
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        const struct str plain = flow__plain_upload_id(id);
        struct upload_part unused;
        if (flow__upload_is_replicated(plain))
                return flow__upload_open(n, b, name, UPLOAD_APPEND, plain, false, a, &u);
        return find_local(n, &(struct obj_key){ b->bid, name }, id, &unused);
}

struct err *flow__append_pieces(struct node *n, const struct bucket *b, struct str name,
                                struct str id, struct arena *a, struct upload_part **ret,
                                unsigned *ret_n)
{
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        const struct str plain = flow__plain_upload_id(id);
        struct upload_parts pieces = { .n = 1 };
        if (flow__upload_is_replicated(plain)) {
                TRY(flow__upload_open(n, b, name, UPLOAD_APPEND, plain, false, a, &u));
                TRY(flow__upload_list_parts(&u, 0, a, &pieces));
        } else {
                pieces.about = arena_alloc(a, sizeof(*pieces.about));
                if (pieces.about == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(find_local(n, &(struct obj_key){ b->bid, name }, id, pieces.about));
        }
        *ret = pieces.about;
        *ret_n = pieces.n;
        return NULL;
}

struct err *flow__append_drop(struct node *n, const struct bucket *b, struct str name,
                              struct str id)
{
        AUTO_ARENA struct arena a;
        AUTO_UPLOAD struct upload_record u = { .node = NULL };
        const struct str plain = flow__plain_upload_id(id);
        struct unfinished *local;
        struct str local_id;
        arena_init(&a, 1024, 0);
        if (flow__upload_is_replicated(plain)) {
                TRY(flow__upload_open(n, b, name, UPLOAD_APPEND, plain, true, &a, &u));
                return flow__upload_finished(&u);
        }
        TRY(flow__own_upload(n, plain, &local_id));
        const struct obj_key key = { b->bid, name };
        TRY(as_upload_error(store_append_open(n->store, &key, local_id, &local), id));
        return store_unfinished_close(local, true);
}

struct visitor {
        upload_visit_fn *visit;
        void *arg;
};

static struct err *visit_with_prefix(void *arg, const struct upload_info *listed)
{
        const struct visitor *v = arg;
        struct upload_info u = *listed;
        char id[sizeof(APPEND_ID_PREFIX) + FLOW_UPLOAD_ID_MAX];
        snprintf(id, sizeof(id), APPEND_ID_PREFIX STR_FMT, STR_ARG(u.id));
        u.id = str_of(id);
        return v->visit(v->arg, &u);
}

struct err *flow_appends_each(struct node *n, const struct bucket *b, enum upload_scope scope,
                              upload_visit_fn *visit, void *arg)
{
        struct visitor v = { visit, arg };
        return flow__unfinished_each(n, b, UPLOAD_APPEND, scope, visit_with_prefix, &v);
}
