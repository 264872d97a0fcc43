/* gateway/wire.h: what a gateway without secrets and a node add to a client's request and its
 * response (docs/format/gateway.md). Both ends use it.
 *
 * A function named _write appends a whole header line. A parser takes the header's value, borrows
 * from it, and returns false if it is missing or malformed. Pure; any thread. */
#ifndef ORLOP_GATEWAY_WIRE_H
#define ORLOP_GATEWAY_WIRE_H

#include "base/buf.h"
#include "host/cache.h"
#include "meta/name.h"

#define GATEWAY_HEADER "Orlop-Gateway"
#define GATEWAY_MAP_HEADER "Orlop-Map"
#define GATEWAY_PLACEMENT_HEADER "Orlop-Placement"
#define GATEWAY_CACHED_HEADER "Orlop-Cached"
#define GATEWAY_BATCH_HEADER "Orlop-Batch"
#define GATEWAY_COUNT_HEADER "Orlop-Count-Cached" /* from a client to either kind of gateway */
#define GATEWAY_COUNT_LOAD "load"          /* its value if the client will load what is missing */
#define GATEWAY_PROBE_HEADER "Orlop-Probe" /* with a report that is not to be recorded */
#define GATEWAY_MISDIRECTED 421            /* the node belongs to another cluster */

/* ---- routing ---- */

/* Every forwarded request has one. */
struct gateway_mark {
        bool s3;       /* it arrived at the gateway's S3 port */
        bool insecure; /* it crossed a network without TLS */
        bool tls;      /* the client's URL begins with https */
        uint64_t cluster;
        uint64_t map, placement; /* the tags of what the gateway knows; 0: nothing */
};
/* Writes GATEWAY_HEADER. */
void gateway_mark_write(struct buf *b, const struct gateway_mark *m);
/* Parses GATEWAY_HEADER. */
bool gateway_mark_parse(struct str value, struct gateway_mark *ret);

struct gateway_placement {
        uint64_t tag;      /* differs if any other member does */
        unsigned readers;  /* how many of an object's first holders serve reads */
        bool sliced;       /* any target can take a part of an upload without relaying it */
        bool by_host;      /* the bucket's name was in Host, and the whole path named the object */
        struct bck origin; /* the name by which objects are placed */
};
/* Writes GATEWAY_PLACEMENT_HEADER. */
void gateway_placement_write(struct buf *b, const struct gateway_placement *p);
/* Parses GATEWAY_PLACEMENT_HEADER. */
bool gateway_placement_parse(struct str value, struct gateway_placement *ret);

/* The value of GATEWAY_MAP_HEADER is a tag, followed by these. */
struct gateway_target {
        struct str id;
        uint32_t weight;
        unsigned domain; /* the same for targets that fail together; all 0: there are none */
        uint64_t label;  /* its gateway_tag() */
        /* Several are separated by '|'. Empty: the node is no proxy, and takes only redirects. */
        struct str url;
};
/* Appends a blank and the target. */
void gateway_target_add(struct buf *b, const struct gateway_target *t);
/* Cuts the next target off *rest. */
bool gateway_target_cut(struct str *rest, struct gateway_target *ret);
/* The number that stands for a label or a cluster's UUID; 0 for an empty text. */
uint64_t gateway_tag(struct str text);

/* ---- reads ---- */

/* Asks a node to leave out all bytes of the object except [from, to). */
struct gateway_want {
        bool any_version; /* otherwise, only if the current version has this key */
        struct host_key key;
        uint64_t from, to;
};
/* Writes a request's GATEWAY_CACHED_HEADER. */
void gateway_want_write(struct buf *b, const struct gateway_want *w);
/* Parses a request's GATEWAY_CACHED_HEADER. */
bool gateway_want_parse(struct str value, struct gateway_want *ret);

/* The values are part of the format. */
enum gateway_caching { CACHING_NEVER, CACHING_PLAIN, CACHING_ENCRYPTED };

/* The bytes of one version that a client has asked for. */
struct gateway_extent {
        enum gateway_caching caching;
        struct host_key key;
        uint64_t size; /* of the object */
        uint64_t offset, length;
        unsigned char secret[HOST_SECRET_SIZE]; /* with CACHING_ENCRYPTED */
        bool is_arriving;                       /* the node is still fetching it from a cloud */
};
/* Returns the part of the extent that the node sends. It never reaches outside the extent. */
void gateway_narrow(const struct gateway_extent *x, const struct gateway_want *w,
                    uint64_t *ret_offset, uint64_t *ret_length);
/* Writes a response's GATEWAY_CACHED_HEADER. */
void gateway_extent_write(struct buf *b, const struct gateway_extent *x);
/* Parses a response's GATEWAY_CACHED_HEADER. */
bool gateway_extent_parse(struct str value, struct gateway_extent *ret);

/* ---- batches ---- */

/* A request's GATEWAY_BATCH_HEADER is this word, or a set of items with four in each hex digit. */
#define GATEWAY_DESCRIBE "describe"
/* Adds an item to a set, whose digits all begin as '0'. */
void gateway_set_add(char *set, unsigned item);
/* Any text is a valid set. */
bool gateway_set_has(struct str set, unsigned item);

/* One member of a batch's archive. */
struct gateway_item {
        struct str name;
        uint64_t stamp;               /* precedes the item's data, unless it was replaced since */
        struct gateway_extent extent; /* with CACHING_NEVER, only its length is set */
};
/* Appends an item to the description of a batch. */
void gateway_item_add(struct buf *b, const struct gateway_item *item);
/* Reads the next item of a description. */
bool gateway_item_read(struct buf_reader *r, struct gateway_item *ret);

#endif
