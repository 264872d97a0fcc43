/* flow/layout/local.c: see local.h. A slice's index is the one byte that it says about itself. */
#include "flow/layout/local.h"

#include "flow/own/damage.h"
#include "flow/own/gate.h"
#include "meta/name.h"
#include "store/chunks.h"
#include "store/put_direct.h"

void flow__layout_ref_encode(const struct layout_ref *ref, struct buf *b)
{
        buf_add_lstr(b, ref->name);
        buf_add_u64(b, ref->layout);
}

struct err *flow__layout_ref_check(const struct layout_ref *ref)
{
        unsigned data = layout_data(ref->layout);
        if (ref->name.n == 0 || ref->name.n > OBJECT_NAME_MAX || data < 2 || layout_width(ref->layout) == data)
                return err_new(ERR_MALFORMED, "malformed reference to slices");
        return NULL;
}

struct err *flow__layout_ref_decode(struct buf_reader *in, struct layout_ref *ret)
{
        struct layout_ref ref = { .name = buf_get_lstr(in) };
        ref.layout = buf_get_u64(in);
        if (in->bad)
                return err_new(ERR_MALFORMED, "a list of slices is cut off");
        TRY(flow__layout_ref_check(&ref));
        *ret = ref;
        return NULL;
}

struct obj_key flow__slice_key(uint64_t bid, const struct layout_ref *ref, char memory[static SLICE_NAME_MAX])
{
        return store_slice_key(bid | BID_LAYOUTS, ref->name, ref->layout, memory);
}

struct err *flow__slice_begin(struct node *n, uint64_t bid, const struct layout_ref *ref, uint64_t size,
                              enum space_purpose purpose, struct put **ret)
{
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(bid, ref, memory);
        TRY(store_put_begin(n->store, &key, (int64_t)size, purpose, ret));
        store_put_set_direct(*ret, true);
        return NULL;
}

struct err *flow__slice_commit(struct node *n, struct put *put, unsigned index, uint64_t epoch)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        struct put_result unused;
        struct gate_pass pass = { 0 };
        char about = (char)index;
        store_slice_about((struct str){ &about, 1 }, &custom);
        struct err *e = buf_err(&custom);
        if (e == NULL && epoch != 0)
                e = flow__enter_epoch(n, epoch, &pass);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        e = store_put_commit(put, &(struct put_attrs){ .custom = buf_str(&custom) }, &unused);
        return epoch != 0 ? flow__end(n, pass, e) : e;
}

int flow__slice_index_of(const struct obj_meta *m)
{
        struct str about = store_slice_about_of(m);
        return about.n == 1 && (unsigned char)about.p[0] < LAYOUT_SLICES_MAX ? about.p[0] : -1;
}

struct err *flow__slice_index(struct node *n, uint64_t bid, const struct layout_ref *ref, int *ret)
{
        AUTO_ARENA struct arena a;
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(bid, ref, memory);
        struct obj_meta m;
        arena_init(&a, 256, 0);
        struct err *e = store_head(n->store, &key, &a, &m);
        if (e != NULL && e->code != ERR_NOT_FOUND && !flow__is_damage(e))
                return e;
        *ret = e == NULL ? flow__slice_index_of(&m) : -1;
        if (*ret >= 0 && m.chunks > 0 && store_lacks_chunks(n->store, &key))
                *ret |= SLICE_PARTIAL;
        err_free(e);
        return NULL;
}

struct err *flow__slice_open(struct node *n, uint64_t bid, const struct layout_ref *ref, unsigned index,
                             struct content **ret)
{
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(bid, ref, memory);
        struct content *c;
        TRY(store_open_object(n->store, &key, &c));
        if (flow__slice_index_of(content_meta(c)) != (int)index) {
                content_unref(c);
                return err_static(ERR_NOT_FOUND);
        }
        *ret = c;
        return NULL;
}

struct err *flow__slice_remove(struct node *n, uint64_t bid, const struct layout_ref *ref)
{
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(bid, ref, memory);
        struct err *e = store_delete(n->store, &key, NULL, true);
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_BUCKET_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}
