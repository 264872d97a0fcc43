/* store/upload/activity.h: tells an upload or append that is still sending from an abandoned one.
 *
 * Both the store's own uploads and the replicated ones (meta/upload_key.h) are known by the 16 random characters
 * of their IDs. Uploads share the entries of a table, so a write can go unnoticed. Threads: any. */
#ifndef ORLOP_STORE_UPLOAD_ACTIVITY_H
#define ORLOP_STORE_UPLOAD_ACTIVITY_H

#include "store/store.h"

/* The number by which the calls below know an upload; never 0. */
uint64_t store_upload_tag(struct str id);
/* Whether this node has got data of the upload since the last call. */
bool store_upload_has_sent(struct store *s, uint64_t tag);
/* Inside store: notes that data has arrived. */
void store__upload_sends(struct store *s, uint64_t tag);

#endif
