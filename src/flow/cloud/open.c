/* flow/cloud/open.c: see open.h. */
#include "flow/cloud/open.h"

#include "backend/hub.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/object.h"
#include "flow/cloud/range.h"
#include "flow/cloud/pieces.h"
#include "flow/cloud/arrival.h"
#include "flow/own/begin.h"
#include "meta/features.h"
#include "os/clock.h"
#include "store/slices.h"

bool flow__cloud_stands_in(struct node *n, const struct bucket *b, const struct err *e)
{
        char path[STORE_PATH_MAX];
        if (err_code(e) == ERR_NOT_FOUND)
                return bck_is_remote(&b->bck);
        return err_code(e) == ERR_UNAVAILABLE && flow_is_cache(b) &&
               !(b->props.features & FEATURE_DISABLE_COLD_GET) &&
               cluster_has_lease(n->cluster, clock_mono_ns()) && store_away(n->store, path);
}

struct err *flow__open_uncached(struct node *n, const struct bucket *b, struct str name,
                                struct arena *a, struct flow_object *ret)
{
        struct obj_meta m;
        TRY(flow_cloud_head(n, b, name, a, &m));
        return flow__cold_range_open(n, b, name, &m, ret);
}

struct err *flow__bypass_full_cache(struct node *n, const struct bucket *b, struct str name,
                                    struct err *e, struct arena *a, struct flow_object *ret)
{
        if (err_code(e) != ERR_BEING_WRITTEN && !flow__cache_is_bypassed(b, e) &&
            !(bck_is_hub(&b->bck) && err_code(e) == ERR_NO_SPACE))
                return e;
        err_free(e);
        return flow__open_uncached(n, b, name, a, ret);
}

static struct err *open_cold(struct node *n, const struct bucket *b, struct str name,
                             const struct flow_fetch_options *how, struct arena *a,
                             struct flow_object *ret)
{
        *ret = (struct flow_object){ .content = NULL };
        if (how != NULL && how->partial &&
            (flow_keeps_pieces(b) || strcmp(b->props.extra.cold_range, "none") == 0))
                return flow__open_uncached(n, b, name, a, ret);
        if (flow__cache_is_tight(
                    n, b)) { /* one HEAD request then serves both the decision and the reader */
                struct obj_meta m;
                TRY(flow_cloud_head(n, b, name, a, &m));
                AUTO_ERR struct err *full = flow__cache_reserve(n, b, name, m.size);
                if (full != NULL)
                        return flow__cold_range_open(n, b, name, &m, ret);
                flow__cache_release(n, b, m.size);
        }
        struct err *e =
                how != NULL ? flow__object_err(flow__arrival_open(n, b, name, how, ret), b, name)
                            : flow__fetch_for_read(n, b, name);
        if (err_code(e) == ERR_BEING_WRITTEN && how != NULL && !how->partial) {
                err_free(
                        e); /* without a HEAD request, the change cannot come between that and the GET */
                return flow__object_err(flow__cold_input_open(n, b, name, true, ret), b, name);
        }
        return flow__bypass_full_cache(n, b, name, e, a, ret);
}

struct err *flow__cloud_open(struct node *n, const struct bucket *b, struct str name,
                             const struct flow_open_options *o, struct err *miss, struct arena *a,
                             struct flow_object *ret)
{
        if (miss->code == ERR_NOT_FOUND && bck_is_hub(&b->bck) &&
            (o->arriving == NULL || backend_hub_is_suspect(n->backends, b, name))) {
                err_free(miss); /* nothing is sent before it is verified */
                return open_cold(n, b, name, NULL, a, ret);
        }
        bool disk_away = miss->code != ERR_NOT_FOUND;
        if (!flow__cloud_stands_in(n, b, miss) || (b->props.features & FEATURE_DISABLE_COLD_GET))
                return miss;
        err_free(miss);
        bool partial = o->arriving != NULL && o->arriving->partial;
        if (disk_away || (o->range_only && partial && !b->props.checksum.validate_cold_get))
                return flow__open_uncached(n, b, name, a, ret);
        return open_cold(n, b, name, o->arriving, a, ret);
}
