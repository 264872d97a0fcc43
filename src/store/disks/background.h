/* store/disks/background.h (inside store): life of the background threads, and what they call. */
#ifndef ORLOP_STORE_DISKS_BACKGROUND_H
#define ORLOP_STORE_DISKS_BACKGROUND_H

#include "store/engine.h"


struct content;

/* What the threads do: open.c hands it over, so that background.c knows queues and times alone. */
struct background_task {
        unsigned every; /* so many seconds */
        void (*run)(struct store *s);
};
struct background_disk_task {
        unsigned every;
        void (*run)(struct mountpath *mp);
};
struct background_work {
        void (*close)(struct content *c); /* what store__close_later took */
        enum space_state (*space)(struct store *s); /* from SPACE_HIGH on, trash is emptied at once */
        void (*hangs)(struct store *s);   /* each second, unless this process stood still itself */
        const struct background_task *store;     /* ended by a null run, as the next one */
        const struct background_disk_task *disk; /* short ones */
        /* They may take minutes. */
        void (*drop)(struct mountpath *mp);  /* after background_drop_kick */
        void (*clean)(struct mountpath *mp); /* after an opening */
        void (*mend)(struct store *s, struct mountpath *mp, const struct obj_key *key); /* after background_mend */
};
/* Its lists, ready to take work; no thread yet. work is borrowed for its life. */
MUST_CHECK struct err *background_new(struct store *s, const struct background_work *work, struct background **ret);
/* Starts the threads. They touch mountpaths only through s->mp and mountpath_enter. */
MUST_CHECK struct err *background_start(struct background *b);
/* Starts those of a mountpath that was attached since; they are there already for one that comes back. */
MUST_CHECK struct err *background_join(struct mountpath *mp);
/* Ends the threads; work that still comes is kept. Null is fine. */
void background_stop(struct background *b);
/* Does the work that came after the stop, then frees. Before the mountpaths are closed. Null is fine. */
void background_free(struct background *b);
/* A bucket waits for its removal. */
void background_drop_kick(struct background *b);

/* What lies on mp of this key is bad, while another copy is whole: it is put right soon. Any thread. */
void background_mend(struct mountpath *mp, const struct obj_key *key);

/* drop.c: reads the markers of dropped buckets of a mountpath that was just opened. */
MUST_CHECK struct err *store__drop_load(struct store *s, struct mountpath *mp);
/* drop.c: removes what is left of dropped buckets on a mountpath, a bounded step at a time until nothing is left or the
 * store ends. */
void store__drop_run(struct mountpath *mp);
/* set_change.c: opens mountpaths again that failed for want of space, once there is some. */
void store__mountpaths_revive(struct store *s);
/* set_change.c: closes mountpaths that were taken out and that nobody holds any more. */
void store__mountpaths_close_idle(struct store *s);

#endif
