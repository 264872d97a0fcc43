/* base/arena_hold.h: lets an arena keep shared memory alive, so that its owner can use that like the arena's own. */
#ifndef ORLOP_BASE_ARENA_HOLD_H
#define ORLOP_BASE_ARENA_HOLD_H

#include <stdbool.h>

#include "base/arena.h"

/* Calls release(arg) when the arena is reset or finished. False: the arena is full, and release is not called. */
MUST_CHECK bool arena_hold(struct arena *a, void (*release)(void *arg), void *arg);

#endif
