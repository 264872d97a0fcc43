/* store/tournament.h (inside store): finds the smallest of n keys, with log2(n) comparisons after
 * each change of one key. Pure; it belongs to one thread. */
#ifndef ORLOP_STORE_TOURNAMENT_H
#define ORLOP_STORE_TOURNAMENT_H

#include "base/str.h"

struct tournament;

/* All n > 0 keys are absent at first. The caller frees it with free(). Null: out of memory. */
struct tournament *tournament_new(unsigned n);
/* Replaces key i, which is borrowed. A null pointer makes it absent. No other key that is present
 * may have changed in memory. */
void tournament_set(struct tournament *t, unsigned i, struct str key);
/* Writes the numbers of the keys that equal the smallest, in ascending order, and returns how many
 * there are. They stay valid until the next call of this function. It compares nothing. */
unsigned tournament_smallest(struct tournament *t, const unsigned **ret);

#endif
