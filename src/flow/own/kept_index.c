/* flow/own/kept_index.c: see kept_index.h. */
#include "flow/own/kept_index.h"

#include <stdio.h>

#include "archive/archive.h"
#include "base/hash.h"

/* "<bucket id><digest of the name>": another shard with the same digest replaces it, which costs
 * making it again. */
struct obj_key flow__index_key(const struct bucket *b, struct str name, char text[static 33])
{
        snprintf(text, 33, "%016lx%016lx", (unsigned long)b->bid,
                 (unsigned long)hash_xxh64(name.p, name.n, 0));
        return (struct obj_key){ FLOW_SHARD_BID, { text, 32 } };
}

void flow__index_forget(struct node *n, const struct bucket *b, struct str name)
{
        char text[33];
        if (archive_format_of_name(name) == ARCHIVE_NONE)
                return;
        struct obj_key key = flow__index_key(b, name, text);
        err_free(store_delete(n->store, &key, NULL, true));
}
