/* gateway/saved.h: the addresses of a cluster's proxies, which both kinds of gateway save, so that
 * they can start after the first nodes were replaced.
 *
 * The calls wait for a disk only for some seconds, so that one that hangs cannot stop a gateway. */
#ifndef ORLOP_GATEWAY_SAVED_H
#define ORLOP_GATEWAY_SAVED_H

#include "base/buf.h"

/* Tries to create a directory. False: its disk hangs. Otherwise no thread is left running. */
bool gateway_dir_responds(const char *dir);
/* Creates the folder for a gateway's own files below `parent`. Null: that is not writable. */
const char *gateway_state_dir(struct arena *a, const char *parent);
/* Replaces the saved text. `origin` is the option by which the gateway has found this cluster, and
 * is not stored. It does nothing if `dir` is null. */
MUST_CHECK struct err *gateway_saved_write(const char *dir, struct str origin, struct str text);
/* Appends the saved text, unless it is missing, damaged, or was saved for another origin. */
void gateway_saved_read(const char *dir, struct str origin, struct buf *ret);

#endif
