/* flow/own/damage.h (inside flow): which errors of the store another copy can remedy. */
#ifndef ORLOP_FLOW_OWN_DAMAGE_H
#define ORLOP_FLOW_OWN_DAMAGE_H

#include "store/unstored.h"

/* Whether stored data is damaged or its disk has failed. `e` may be null. */
static inline bool flow__is_damage(const struct err *e)
{
        return err_code(e) == ERR_CORRUPT || err_code(e) == ERR_IO || store_is_vanished(e);
}

#endif
