/* meta/unused.h: finds the settings and feature flags that someone has set although they have no
 * effect. The log, `orlop` and `orlop doctor` name them. Pure; any thread. */
#ifndef ORLOP_META_UNUSED_H
#define ORLOP_META_UNUSED_H

#include "meta/bucket.h"
#include "meta/config.h"

/* Appends the names of the flags without effect to a list that is separated by commas. */
void unused_features(uint64_t features, struct buf *list);
/* The same for keys and flags that differ from their defaults, and from `before` unless it is null. */
void unused_config(const struct config *before, const struct config *now, struct buf *list);
/* Refuses a flag without effect that would change results in AIStore, unless `before` has it too. `before` may be null. */
MUST_CHECK struct err *unused_refuse(const struct config *before, const struct config *now);
/* As unused_config(), for the properties of a bucket. */
void unused_props(const struct bucket_props *before, const struct bucket_props *now,
                  struct buf *list);
/* The same for the keys to which a file gives other values than `c` has. Errors of config_apply(). */
MUST_CHECK struct err *unused_initial(const struct config *c, const json_t *file, struct buf *list);

#endif
