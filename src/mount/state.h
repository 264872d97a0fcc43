/* mount/state.h: how the data of an open file relates to its object. Pure. */
#ifndef ORLOP_MOUNT_STATE_H
#define ORLOP_MOUNT_STATE_H

enum file_state {
        FILE_CLEAN, /* everything that was written is stored */
        FILE_DIRTY, /* changes wait for close or fsync */
        FILE_REFUSED, /* storing them failed; close or fsync tries again, the release of a handle does not */
        FILE_BROKEN, /* a write was lost, so the file must not be stored */
        FILE_STATES,
};

enum file_event {
        EVENT_WRITTEN,
        EVENT_WRITE_FAILED,
        EVENT_EMPTIED,
        EVENT_STORED,
        EVENT_STORE_FAILED,
        EVENT_DISCARDED, /* the last writer is gone */
        FILE_EVENTS,
};

/* The state after an event. FILE_STATES: the event is impossible in this state. */
enum file_state mount__next_state(enum file_state state, enum file_event event);

#endif
