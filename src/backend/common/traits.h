/* backend/common/traits.h: what the store of a bucket has shown about its conditions. Threads: any worker. */
#ifndef ORLOP_BACKEND_TRAITS_H
#define ORLOP_BACKEND_TRAITS_H

#include "backend/common/common.h"

enum cloud_trait {
        CLOUD_IGNORES,  /* it has failed a probe */
        CLOUD_NO_GUARD, /* it rejects the condition, or says that it has none */
        CLOUD_UNQUOTED, /* it compares the ETag without quotes */
        CLOUD_REFUSES,  /* it responds with 412 to a condition that holds */
};

/* Whether the trait is known for this step and kind of condition. Only then is *ret set. */
bool cloud_recall(struct backends *be, const struct bucket *b, const struct cloud_condition *x,
                  enum cloud_trait trait, bool *ret);
/* A trait that the store has is forgotten after an hour, because the store may be upgraded. */
void cloud_remember(struct backends *be, const struct bucket *b, const struct cloud_condition *x,
                    enum cloud_trait trait, bool has);

#endif
