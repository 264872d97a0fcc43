/* store/only_copy.h: the warning in every message that advises to replace a disk, or to declare it lost. */
#ifndef ORLOP_STORE_ONLY_COPY_H
#define ORLOP_STORE_ONLY_COPY_H

/* The warning follows the name of the disk, and precedes the command. */
#define MAY_HAVE_ONLY_COPY "may have the only copy of objects"

#endif
