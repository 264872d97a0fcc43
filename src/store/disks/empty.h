/* store/disks/empty.h: recognizes a disk that was replaced by an empty one. Threads: any that may block. */
#ifndef ORLOP_STORE_DISKS_EMPTY_H
#define ORLOP_STORE_DISKS_EMPTY_H

#include "store/store.h"

/* Whether the mountpath is out of service, and its directory is writable and has no part of a store. */
bool store_mountpath_is_empty(const struct mountpath_info *m);

#endif
