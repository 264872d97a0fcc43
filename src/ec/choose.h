/* ec/choose.h: which generation of an object is the truth, out of the slices that are left. Pure.
 *
 * A write puts all its slices on stable storage before the object's owner commits it, and only later are those of the
 * generation before removed. So while no more targets are lost than the code allows for, an acknowledged write has slices
 * enough; one that has not was never acknowledged, nor seen by anybody. docs/design/erasure-coding.md has the proof. */
#ifndef ORLOP_EC_CHOOSE_H
#define ORLOP_EC_CHOOSE_H

#include "ec/codec.h"

/* One slice, or the mark of a delete, as a target told of it. */
struct ec_found {
        uint64_t hlc; /* the write's stamp */
        uint32_t node;
        bool deleted;
        unsigned data, total, index; /* of a slice */
};
enum ec_verdict {
        EC_ABSENT,  /* there is no such object */
        EC_DELETED, /* the newest is a delete */
        EC_OBJECT,  /* can be read */
};
/* The list holds what all targets have, but for at most as many as the code allows to be lost. *ret_newest (for DELETED and
 * OBJECT) is one of the generation's; all others of it carry the same stamp. */
enum ec_verdict ec_choose(const struct ec_found *list, unsigned n, const struct ec_found **ret_newest);
/* How many different slices there are with this one's stamp. */
unsigned ec_count(const struct ec_found *list, unsigned n, const struct ec_found *one);

static inline int ec_found_cmp(const struct ec_found *a, const struct ec_found *b)
{
        if (a->hlc != b->hlc)
                return a->hlc < b->hlc ? -1 : 1;
        return a->node == b->node ? 0 : a->node < b->node ? -1 : 1;
}

#endif
