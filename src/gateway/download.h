/* gateway/download.h (inside gateway): a node's response with object data, from which the cache is
 * filled. Simultaneous reads can share one, which ends when the last of them leaves.
 * Threads: workers, unless noted. */
#ifndef ORLOP_GATEWAY_DOWNLOAD_H
#define ORLOP_GATEWAY_DOWNLOAD_H

#include "gateway/call.h"

/* It still has the bytes [at, end) of a version. After a failure, it has none. */
struct download {
        struct host_key key;
        _Atomic uint64_t at;
        uint64_t end;
        /* Private: */
        struct download_slot *slot; /* its lock guards the next three */
        struct list link;
        unsigned readers;
        bool is_busy; /* a reader uses the call */
        struct cond idle;
        struct gateway_call *call;
};

/* Null: out of memory. */
struct gateway_downloads *gateway__downloads_new(void);
/* After the last read. Null is fine. */
void gateway__downloads_free(struct gateway_downloads *all);

/* Takes *c, whose body is [from, to). Null: out of memory. */
struct download *gateway__download_new(struct gateway_call **c, struct host_key key, uint64_t from,
                                       uint64_t to);
/* Lets other reads join. All of its readers must put what they fetch into the cache. */
void gateway__download_share(struct download *d);
/* Joins the oldest shared download whose next byte is in [from, to), or returns null. */
struct download *gateway__download_join(struct gateway_downloads *all, struct host_key key,
                                        uint64_t from, uint64_t to);
/* Leaves *d, which may be null, and makes it null. Any thread. */
void gateway__download_leave(struct download **d);

/* Reads up to n bytes at this offset; none if the download does not have that offset. `is_lean`
 * selects gateway__call_read_lean(), unless these bytes end the download. */
MUST_CHECK struct err *gateway__download_read(struct download *d, uint64_t offset, char *p,
                                              size_t n, bool is_lean, size_t *ret_n);
/* Discards its bytes before this offset, and returns their number. */
uint64_t gateway__download_skip(struct download *d, uint64_t offset);
/* See http_reply_splice(). */
size_t gateway__download_splice(struct download *d, int pipe_fd, size_t n);

/* Lets equal requests that arrive together wait for the first one's download. */
struct announcement {
        struct download_slot *slot;
        uint64_t request;
        unsigned ended; /* announcements of the slot, before this one was prepared */
        bool is_made;
};
/* To be called before looking for a download. `request` is a hash of a name and a range. */
struct announcement gateway__announcement_of(struct gateway_downloads *all, uint64_t request);
/* False: another read was first, and this one has waited for it. Look for a download again. */
bool gateway__announce(struct announcement *a);
/* Wakes the reads that wait. It does nothing if the announcement was not made. Any thread. */
void gateway__announcement_end(struct announcement *a);

#endif
