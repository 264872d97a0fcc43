/* net/rpc_bulk_wire.c: see rpc_bulk_wire.h. */
#include "net/rpc_bulk_wire.h"

#include "net/rpc.h"

void rpc_bulk_add(struct buf *b, struct str head, struct str body)
{
        buf_add_lstr(b, head);
        buf_add_lstr(b, body);
}

void rpc_bulk_add_error(struct buf *b, const struct err *e)
{
        char text[512];
        rpc_bulk_add(b, str_of(err_code_name(e->code)), str_of(err_text(e, text, sizeof(text))));
}

struct err *rpc_bulk_decode(struct str bytes, unsigned max, struct rpc_bulk_item *ret,
                            unsigned *ret_n)
{
        unsigned n = 0;
        for (struct buf_reader in = buf_reader_of(bytes); in.p != in.end; n++) {
                if (n == max)
                        return err_new(ERR_MALFORMED,
                                       "a list of calls or results has more than %u items", max);
                ret[n].head = buf_get_lstr(&in);
                ret[n].body = buf_get_lstr(&in);
                if (in.bad)
                        return err_new(ERR_MALFORMED, "a list of calls or results is cut off");
        }
        *ret_n = n;
        return NULL;
}

struct err *rpc_bulk_error(const struct rpc_bulk_item *result, const char *peer)
{
        if (result->head.n == 0)
                return NULL;
        enum err_code code = err_code_find(result->head.p, result->head.n);
        return err_new(code != ERR_NONE ? code : ERR_UNAVAILABLE, "%s: " STR_FMT, peer,
                       STR_ARG(result->body));
}
