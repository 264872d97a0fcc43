/* gateway/map.h (inside gateway): where objects are, as far as responses have revealed it. With a
 * wrong map, nodes relay requests and send a new one. Threads: any. */
#ifndef ORLOP_GATEWAY_MAP_H
#define ORLOP_GATEWAY_MAP_H

#include "gateway/nodes.h"
#include "gateway/subject.h"
#include "gateway/wire.h"
#include "host/choice.h"

/* The nodes that can serve a request without relaying it, the best one first. */
struct gateway_route {
        struct gateway_nodes *nodes; /* set by the caller, to skip failed addresses; may be null */
        unsigned n;
        struct gateway_holder {
                struct node_url url;
                bool near;
        } holders[HOST_CANDIDATES_MAX];
        bool needs_redirect; /* the best node is no proxy */
};

struct gateway_map;
/* Null: out of memory. */
struct gateway_map *gateway__map_new(struct str label);
/* Null is fine. */
void gateway__map_free(struct gateway_map *m);
/* Takes the values of a response's two headers, each of which may be missing or malformed. */
void gateway__map_learn(struct gateway_map *m, const struct gateway_subject *s, struct str targets,
                        struct str placement);
/* Finds a request's route, and sets the tags in its mark. It forgets the map of another cluster. */
void gateway__map_route(struct gateway_map *m, const struct gateway_subject *s, bool is_read,
                        struct gateway_mark *mark, struct gateway_route *ret);

#endif
