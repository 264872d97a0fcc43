/* os/unmount.h: FUSE mounts whose process has died. Both functions may block. */
#ifndef ORLOP_OS_UNMOUNT_H
#define ORLOP_OS_UNMOUNT_H

#include <stdbool.h>

/* Whether the path is in such a mount. */
bool unmount_is_needed(const char *at);
/* Detaches the topmost mount, even if it is in use. Returns whether that succeeded. */
bool unmount_lazily(const char *at);

#endif
