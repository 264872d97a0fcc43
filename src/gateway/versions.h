/* gateway/versions.h (inside gateway): remembers which version of each name was read last, so that
 * one request can both revalidate the cached bytes and fetch the others.
 *
 * An entry is a guess. A wrong or missing one only makes a node send more bytes. Threads: any. */
#ifndef ORLOP_GATEWAY_VERSIONS_H
#define ORLOP_GATEWAY_VERSIONS_H

#include "base/err.h"
#include "host/key.h"

struct known_version {
        uint64_t name; /* a hash; 0 is never remembered */
        struct host_key key;
        uint64_t size;
};

struct gateway_versions;
/* A table that grows up to this much memory. Null: out of memory. */
struct gateway_versions *gateway__versions_new(size_t memory);
/* Loads the file in `dir`, waiting some seconds at most, and from then on saves changes there. */
MUST_CHECK struct err *gateway__versions_start(struct gateway_versions *v, const char *dir);
/* Saves the last changes. Null is fine. */
void gateway__versions_free(struct gateway_versions *v);
/* False: the name is unknown. */
bool gateway__version_find(struct gateway_versions *v, uint64_t name, struct known_version *ret);
/* In a full table, it replaces another name. The size 0 makes the name unknown. */
void gateway__version_note(struct gateway_versions *v, const struct known_version *x);

#endif
