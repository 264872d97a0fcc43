/* cluster/state/pepper.h: the part of the redirect keys that exists only in memory (docs/format/redirect.md).
 *
 * The primary sends its pepper with every response to a heartbeat. A primary that has none creates one. Each node also accepts one other
 * pepper, because some nodes sign with the old one until their next heartbeat.
 * Threads: any, without locks. A reader that overlaps a change gets a pepper that nobody knows, and its client tries again. */
#ifndef ORLOP_CLUSTER_STATE_PEPPER_H
#define ORLOP_CLUSTER_STATE_PEPPER_H

#include "base/str.h"

#define PEPPER_WORDS 4u
#define PEPPER_BYTES ((size_t)32)

enum pepper_slot { PEPPER_CURRENT, PEPPER_OTHER, PEPPER_SLOTS };
struct cluster_peppers {
        _Atomic uint64_t words[PEPPER_SLOTS][PEPPER_WORDS];
};

/* False: the slot is empty. */
bool cluster_pepper_get(const struct cluster_peppers *p, enum pepper_slot slot,
                        unsigned char ret[static PEPPER_BYTES]);
/* Creates the current pepper if there is none. */
void cluster__pepper_ensure(struct cluster_peppers *p);
/* The current pepper in hex; empty if there is none. */
const char *cluster__pepper_text(const struct cluster_peppers *p,
                                 char buf[static 2 * PEPPER_BYTES + 1]);
/* Takes such a text from another node, unless it is the current pepper. A replaced current pepper becomes the other one. */
void cluster__pepper_take(struct cluster_peppers *p, enum pepper_slot slot, struct str text);

#endif
