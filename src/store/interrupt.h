/* store/interrupt.h: ends the waits of store/waits.h early. Any thread. */
#ifndef ORLOP_STORE_INTERRUPT_H
#define ORLOP_STORE_INTERRUPT_H

struct store;

/* The writes that are waiting for an eviction now fail with OVERLOAD, unless their next attempt finds room. */
void store_interrupt_waits(struct store *s);

#endif
