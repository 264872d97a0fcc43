/* cluster/state/earlier_doc.h: an earlier placement as its difference from the next newer one
 * (docs/format/control.md). With 1,000 targets that takes 0.4 KB instead of 25, so that all unsettled placements fit into
 * their document. Pure. */
#ifndef ORLOP_CLUSTER_STATE_EARLIER_DOC_H
#define ORLOP_CLUSTER_STATE_EARLIER_DOC_H

#include "base/json.h"
#include "cluster/rules/epochs.h"

/* Writes it as an element of an array. */
void cluster__encode_earlier(struct json_w *w, const struct epoch_set *s, const struct epoch_set *newer);
/* Whether it has this form, and not that of the current placement. */
bool cluster__earlier_is_difference(const json_t *j);
/* The caller frees ret->targets. MALFORMED, NO_MEMORY. */
MUST_CHECK struct err *cluster__decode_earlier(const json_t *j, const struct epoch_set *newer, struct epoch_set *ret);
/* Writes the member "weights", if the placement has any. `newer` is null for the current placement. */
void cluster__encode_weights(struct json_w *w, const struct epoch_set *s, const struct epoch_set *newer);
/* Reads that member, which may be null, into the targets of `s`. False: it is malformed. */
bool cluster__decode_weights(const json_t *pairs, const struct epoch_set *newer, struct epoch_set *s);

#endif
