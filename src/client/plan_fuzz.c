/* Fuzz target of plan.c: every byte of an accepted plan is in the part of a slice that is requested. */
#include "client/plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
        struct plan plan;
        AUTO_ERR struct err *e = client__plan_parse((struct str){ (const char *)p, n }, &plan);
        if (e == NULL) {
                struct position first = ec_position_of(&plan.segments, plan.offset);
                struct position at =
                        ec_position_of(&plan.segments, plan.offset + (plan.end - plan.offset) / 2);
                struct position last = ec_position_of(&plan.segments, plan.end - 1);
                ASSERT(at.slice < plan.segments.data && at.left > 0);
                ASSERT(ec_slice_offset(&first, at.slice) <= ec_slice_offset(&at, at.slice));
                ASSERT(ec_slice_offset(&at, at.slice) <
                       ec_slice_offset(&last, at.slice) + (at.slice == last.slice));
        }
        client__plan_fini(&plan);
        return 0;
}
