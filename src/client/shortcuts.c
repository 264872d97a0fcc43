/* client/shortcuts.c: reads that skip the endpoint's redirect (docs/design/clients.md#reads-without-a-redirect).
 *
 * A range goes to the signed URL to which the last range of its object was redirected. Without a token, any other read goes to
 * the object's owner. Nothing but speed depends on either: a node that does not own the object redirects the request. */
#include "base/hash.h"
#include "client/priv.h"
#include "os/clock.h"

#define KEPT_NS (10 * NS_PER_SEC) /* a signature lasts a minute by default */

struct redirect {
        int64_t until_ns;
        const char *location; /* behind the target */
        char target[];
};

static struct redirect **slot_of(struct orlop *h, struct str target)
{
        return &h->ranges[hash_xxh3(target.p, target.n) % ARRAY_LEN(h->ranges)];
}

static char *signed_url(struct orlop *h, struct str target)
{
        LOCK_SCOPE(&h->lock);
        const struct redirect *r = *slot_of(h, target);
        bool fits = r && str_eq(str_of(r->target), target) && clock_mono_ns() < r->until_ns;
        return fits ? str_dup(str_of(r->location)) : NULL;
}

static void keep_signed_url(struct orlop *h, struct str target, const char *location)
{
        struct redirect *r = malloc(sizeof(*r) + target.n + 1 + strlen(location) + 1);
        if (!r)
                return;
        r->until_ns = clock_mono_ns() + KEPT_NS;
        str_copy(r->target, target.n + 1, target);
        r->location = memcpy(r->target + target.n + 1, location, strlen(location) + 1);
        LOCK_SCOPE(&h->lock);
        struct redirect **slot = slot_of(h, target);
        free(*slot);
        *slot = r;
}

/* Null: the owners are not known, or the bucket's name is invalid. */
static _Atomic(char *) *owner_place(const struct owners *o, const struct client_request *rq)
{
        const struct orlop_bucket *b = rq->bucket;
        struct bck bck;
        uint16_t owner;
        if (!o)
                return NULL;
        AUTO_ERR struct err *e =
                bck_make(str_of(b->name), str_of(b->provider), str_of(b->namespace_), &bck);
        if (e)
                return NULL;
        client__owners_of(o, bck, &(struct orlop_item){ .object = rq->object }, 1, &owner);
        return &o->places[owner];
}

static char *owner_url(struct orlop *h, const struct client_request *rq)
{
        AUTO_BUF struct buf url = BUF_INIT;
        struct owners *o = client__owners_known(h);
        _Atomic(char *) *place = owner_place(o, rq);
        const char *address = place ? atomic_load(place) : NULL;
        if (address)
                buf_printf(&url, "%s" STR_FMT, address, STR_ARG(buf_str(&rq->target)));
        client__owners_unref(o);
        return url.n > 0 && !url.bad ? str_dup(buf_str(&url)) : NULL;
}

char *client__shortcut(struct orlop *h, const struct client_request *rq)
{
        if (!rq->object || clock_mono_ns() < h->no_shortcuts_until_ns)
                return NULL;
        char *url = rq->is_range ? signed_url(h, buf_str(&rq->target)) : NULL;
        return url || h->has_token ? url : owner_url(h, rq);
}

void client__shortcut_learn(struct orlop *h, const struct client_request *rq, const char *location)
{
        if (!rq->object)
                return;
        if (rq->is_range)
                keep_signed_url(h, buf_str(&rq->target), location);
        struct owners *o = client__owners_known(h);
        _Atomic(char *) *place = owner_place(o, rq);
        if (place)
                client__place_note(place, location);
        else
                h->redirected_reads++;
        client__owners_unref(o);
}

/* Everything that is known now has expired after this pause. */
void client__shortcut_failed(struct orlop *h)
{
        h->no_shortcuts_until_ns = clock_mono_ns() + KEPT_NS;
}

void client__shortcuts_free(struct orlop *h)
{
        for (size_t i = 0; i < ARRAY_LEN(h->ranges); i++)
                free(h->ranges[i]);
}
