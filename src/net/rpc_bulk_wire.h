/* net/rpc_bulk_wire.h: lists of calls and of their results, as bytes (docs/format/replica.md#shared-calls). Pure. */
#ifndef ORLOP_NET_RPC_BULK_WIRE_H
#define ORLOP_NET_RPC_BULK_WIRE_H

#include "base/buf.h"
#include "base/err.h"

#define RPC_BULK_ITEM_MAX                                                                          \
        ((size_t)64 << 10) /* of both strings together; a larger call travels alone */
#define RPC_BULK_BYTES(count) ((size_t)(count) * (RPC_BULK_ITEM_MAX + 16))
/* Senders put at most so much small object data into one request. The data of files may come on top. */
#define RPC_BULK_RECORDS_MAX ((size_t)2 << 20)
#define RPC_BULK_FILES_MAX ((size_t)16 << 20)
#define RPC_BULK_ALONE "alone" /* the head of a result that is too large */

/* A call is its query and its body. A result is "" and its body, or the name of an error code and a message. */
struct rpc_bulk_item {
        struct str head, body;
};
/* Appends one to a list. */
void rpc_bulk_add(struct buf *b, struct str head, struct str body);
/* Appends an error as a result. */
void rpc_bulk_add_error(struct buf *b, const struct err *e);
/* Decodes a list of at most `max` items, which borrow from `bytes`. MALFORMED. */
MUST_CHECK struct err *rpc_bulk_decode(struct str bytes, unsigned max, struct rpc_bulk_item *ret,
                                       unsigned *ret_n);
/* The error that a result stands for, or null. */
MUST_CHECK struct err *rpc_bulk_error(const struct rpc_bulk_item *result, const char *peer);

#endif
