/* Tells a missing disk whose objects have been rebuilt from a disk that an administrator has disabled.
 * The store reports both as disabled, but the first stays enabled in the node's list of mountpaths. */
#ifndef ORLOP_API_ADMIN_REBUILT_DISK_H
#define ORLOP_API_ADMIN_REBUILT_DISK_H

struct mountpath_info;
struct snapshot;
struct store;

/* Whether the disk is out of service and no longer needed, although nobody has disabled it. */
bool disk_is_rebuilt(struct store *store, const struct snapshot *s, const struct mountpath_info *d);

#endif
