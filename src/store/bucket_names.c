/* store/bucket_names.c: see bucket_names.h. */
#include "store/bucket_names.h"

#include "store/engine.h"
#include "store/slices.h"

void store_set_bucket_names(struct store *s, store_bucket_name_fn *fn, void *arg)
{
        s->bucket_name_arg = arg;
        s->bucket_name = fn;
}

const char *store__object_text(const struct store *s, const struct obj_key *key, struct buf *out)
{
        struct obj_key object = { .bid = key->bid & ~(BID_SLICES | BID_LAYOUTS) };
        if (key->bid & BID_SLICES) {
                struct str rest = key->name;
                object.name = str_cut(&rest, SLICE_SEPARATOR);
                buf_adds(out, STR("a slice of "));
                key = &object;
        }
        if (s->bucket_name != NULL && s->bucket_name(s->bucket_name_arg, key->bid, out))
                buf_printf(out, "/" STR_FMT, STR_ARG(key->name));
        else
                buf_printf(out, STR_FMT " of bucket %016llx", STR_ARG(key->name), (unsigned long long)key->bid);
        const char *text = buf_cstr(out);
        return text != NULL ? text : "an object";
}
