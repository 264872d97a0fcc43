/* client/owners.c: which target has what. Nodes and clients place objects in the same way (meta/placement.h); who takes
 * part in it is asked for now and then.
 *
 * Nothing but speed depends on it: a target that is asked for what another one has gets it from there. */
#include "client/priv.h"
#include "meta/placement.h"
#include "os/clock.h"

void client__owners_unref(struct owners *o)
{
        if (!o || atomic_fetch_sub(&o->refs, 1) != 1)
                return;
        for (unsigned i = 0; o->places && i < o->n; i++)
                free(o->places[i]);
        free((void *)o->places);
        json_decref(o->doc);
        free(o->ids);
        free(o);
}

struct owners *client__owners_known(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        if (!h->owners || clock_mono_ns() >= h->owners_until_ns)
                return NULL;
        atomic_fetch_add(&h->owners->refs, 1);
        return h->owners;
}

void client__owners_forget(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        h->owners_until_ns = 0;
}

/* A renamed bucket becomes the one that it was at first: by that its objects are placed. */
static void to_origin(const struct owners *o, struct bck *b)
{
        char uname[192];
        struct str origin = json_str(json_object_get(json_object_get(o->doc, "renamed"), bck_uname(b, uname)));
        if (origin.n > 0)
                err_free(uname_parse(origin, b, NULL)); /* it only takes longer */
}

void client__owners_of(const struct owners *o, struct bck b, const struct orlop_item *items,
                       size_t n, uint16_t *ret)
{
        struct placement_bucket in;
        to_origin(o, &b);
        placement_bucket_init(&in, &b);
        for (size_t i = 0; i < n; i++) {
                struct str name = str_of(items[i].object);
                name.n = MIN(name.n, (size_t)OBJECT_NAME_MAX); /* a longer one is refused by any */
                uint64_t digest = placement_bucket_digest(&in, name);
                ret[i] = (uint16_t)placement_choose(o->digests, o->weights, o->n, digest);
        }
}

void client__place_note(_Atomic(char *) *place, const char *url)
{
        struct str s = str_of(url);
        ptrdiff_t scheme = str_find_str(s, STR("://"));
        ptrdiff_t slash = scheme < 0 ? -1 : str_find(str_skip(s, (size_t)scheme + 3), '/');
        char *text = slash < 0 ? NULL : str_dup((struct str){ s.p, (size_t)(scheme + 3 + slash) }), *none = NULL;
        if (text && !atomic_compare_exchange_strong(place, &none, text))
                free(text); /* another thread was first */
}
