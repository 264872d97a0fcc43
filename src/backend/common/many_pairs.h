/* backend/common/many_pairs.h: metadata with more keys than struct pairs holds. */
#ifndef ORLOP_BACKEND_COMMON_MANY_PAIRS_H
#define ORLOP_BACKEND_COMMON_MANY_PAIRS_H

#include "backend/common/common.h"

/* As pairs_pack(), for a list of any length. */
MUST_CHECK struct err *pairs_pack_list(struct pair *list, size_t n, struct arena *a,
                                       struct str *ret);

#endif
