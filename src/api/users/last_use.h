/* api/users/last_use.h: when each access key and person was last used, to within an hour.
 *
 * A node notes the first use in each period in a table, which later requests only read. A task moves
 * the table into the cluster metadata. Workers, except for last_use_note(). */
#ifndef ORLOP_API_USERS_LAST_USE_H
#define ORLOP_API_USERS_LAST_USE_H

#include <stdatomic.h>

#include "base/json.h"
#include "cluster/control.h"

struct last_use;
/* `generation` is incremented after each period, so that cached credentials are noted again. Null: out of memory. */
struct last_use *last_use_new(atomic_uint_fast64_t *generation);
/* Starts the task. */
MUST_CHECK struct err *last_use_start(struct last_use *u, struct cluster *c);
/* Stops it. */
void last_use_stop(struct last_use *u);
/* Null is fine. */
void last_use_free(struct last_use *u);
/* Notes the use of an access key or a person's ID. Any thread; it never waits. */
void last_use_note(struct last_use *u, struct str name);

/* The times that this node has not stored yet. The caller json_decref()s. */
json_t *last_use_recent(struct last_use *u);
/* Adds the stored times. */
MUST_CHECK struct err *last_use_add_stored(struct cluster *c, json_t *times);
/* Adds times from their JSON text. */
MUST_CHECK struct err *last_use_add(json_t *times, struct str text);
/* Nanoseconds since 1970; 0 if no use is known. */
int64_t last_use_of(const json_t *times, struct str name);

#endif
