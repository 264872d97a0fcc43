/* mount/state.c: see state.h. */
#include "mount/state.h"

#define NEVER FILE_STATES

enum file_state mount__next_state(enum file_state state, enum file_event event)
{
        /* The columns are the states before the event: clean, dirty, refused, broken. */
        static const enum file_state next[FILE_EVENTS][FILE_STATES] = {
                [EVENT_WRITTEN] = { FILE_DIRTY, FILE_DIRTY, FILE_DIRTY, NEVER },
                [EVENT_WRITE_FAILED] = { FILE_BROKEN, FILE_BROKEN, FILE_BROKEN, FILE_BROKEN },
                [EVENT_EMPTIED] = { FILE_DIRTY, FILE_DIRTY, FILE_DIRTY, FILE_DIRTY },
                [EVENT_STORED] = { NEVER, FILE_CLEAN, FILE_CLEAN, NEVER },
                [EVENT_STORE_FAILED] = { NEVER, FILE_REFUSED, FILE_REFUSED, NEVER },
                [EVENT_DISCARDED] = { NEVER, NEVER, FILE_CLEAN, FILE_CLEAN },
        };
        return next[event][state];
}
