/* flow/object/input.c: see input.h. */
#include "flow/object/input.h"

#include "flow/cloud/cache.h"
#include "flow/cloud/copy.h"
#include "flow/cloud/open.h"
#include "flow/cloud/range.h"
#include "flow/own/begin.h"
#include "meta/validation.h"

/* The owner describes its cached copy, or else the remote object, which has no timestamp. */
static struct err *ask_owner(struct node *n, const struct bucket *b, struct str name, bool latest,
                             struct arena *a, bool *ret_cached)
{
        struct obj_meta here;
        struct backend_object there;
        TRY(flow_head_anywhere(n, b, name, a, &here));
        *ret_cached = here.stamp.hlc != 0;
        if (!*ret_cached || !latest)
                return NULL;
        TRY(flow__object_err(backend_head(n->backends, b, name, a, &there), b, name));
        *ret_cached = flow__is_copy_of(&here, &there);
        return NULL;
}

static struct err *has_usable_copy(struct node *n, const struct bucket *b, struct str name,
                                   bool latest, struct arena *a, bool *ret)
{
        struct obj_meta unused;
        struct err *e =
                latest || bucket_validates_reads(&b->props) ? flow_refresh(n, b, name) : NULL;
        if (e == NULL)
                e = flow_head_present(n, b, name, a, &unused);
        *ret = e == NULL;
        bool elsewhere = err_code(e) == ERR_NOT_OWNER;
        if (!elsewhere && !flow__cloud_stands_in(n, b, e))
                return e;
        err_free(e);
        return elsewhere ? ask_owner(n, b, name, latest, a, ret) : NULL;
}

bool flow_input_is_remote(const struct obj_meta *opened)
{
        return (opened->stamp.hlc & FLOW_COLD_STAMP) != 0;
}

struct err *flow_input_is_outdated(struct node *n, const struct bucket *b, struct str name,
                                   const struct obj_meta *opened, struct arena *a, bool *ret)
{
        struct backend_object there;
        *ret = false;
        if (!flow_is_cache(b) || opened->stamp.hlc == 0)
                return NULL;
        TRY(flow__object_err(backend_head(n->backends, b, name, a, &there), b, name));
        *ret = !flow__is_copy_of(opened, &there);
        return NULL;
}

bool flow_input_downloads_first(const struct bucket *b, struct flow_input how)
{
        return flow_is_cache(b) && how.seeks && b->props.checksum.validate_cold_get;
}

struct err *flow_open_input(struct node *n, const struct bucket *b, struct str name,
                            struct flow_input how, struct arena *a, struct flow_object *ret)
{
        /* A hub's files are cached under their hashes, and cannot be stale. */
        bool in_cluster = true;
        if (flow_is_cache(b))
                TRY(has_usable_copy(n, b, name, how.latest, a, &in_cluster));
        if (in_cluster || flow_input_downloads_first(b, how))
                return flow_open(n, b, name,
                                 FLOW_OPEN(.stored = how.stored, .anywhere = !how.at_owner), a,
                                 ret);
        return flow__object_err(flow__cold_input_open(n, b, name, how.at_once, ret), b, name);
}
