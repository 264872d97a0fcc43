/* flow/list/turns.h: bounds the listings that use a CPU at once, so that they slow each other and not other requests.
 *
 * A thread that has read more than a few rows waits for a place, in the order of arrival. It queues again after some
 * thousand rows. A thread that is blocked while it has a place, as by a slow disk, loses it to the next one.
 *
 * Threads: any that may block. The calls concern the calling thread. */
#ifndef ORLOP_FLOW_LIST_TURNS_H
#define ORLOP_FLOW_LIST_TURNS_H

#include <stdint.h>

#define LIST_FREE_ROWS 128u  /* need no place, so that lookups and small pages never wait */
#define LIST_TURN_ROWS 8192u /* more than a page between nodes has */

/* Counts a row that is about to be read. It may wait. */
void flow__list_turn_step(void);
/* Releases the place, if the thread has one. Call it at the end of a page, and before waiting for a node or a cloud. */
void flow_list_turn_end(void);
/* For tests: sets the number of places, and for how long a thread can have one while others wait. */
void flow__list_turns_set(unsigned places, int64_t lease_ns);
/* The number of threads that wait for a place. */
unsigned flow__list_turns_waiting(void);

#endif
