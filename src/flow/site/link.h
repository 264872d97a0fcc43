/* flow/site/link.h (inside flow): the way from a bucket to its destination, and what both kinds of destination do with it.
 * Threads: any that may block; several may share a link. */
#ifndef ORLOP_FLOW_SITE_LINK_H
#define ORLOP_FLOW_SITE_LINK_H

#include "backend/s3_call.h"
#include "flow/accounts/removals.h"
#include "flow/site/config.h"
#include "flow/site/evidence.h"
#include "flow/site/plan.h"
#include "s3/transfer.h"

#define SITE_DEADLINE_NS (10 * NS_PER_SEC) /* for a request to reach an Orlop destination */
#define SITE_SKEW_MAX_NS (30 * NS_PER_SEC) /* between the clocks of two Orlop sites */

/* Outlives the links of one bucket. All zero at first. */
struct site_flow {
        _Atomic uint64_t rate;          /* this target's share of the bandwidth, in bytes per second; 0: no limit */
        _Atomic int64_t paced_ns;       /* clock_mono until which the bandwidth is used up */
        _Atomic int64_t quiet_ns;       /* clock_mono until which a request that had no response may still take effect */
        atomic_bool unrecorded;         /* a request without a response could not be recorded (unanswered.h) */
        atomic_uint late;               /* how often entries have missed their deadline, which doubles it */
        _Atomic uint64_t changes, bytes; /* sent */
        _Atomic int64_t items;           /* the digest of the settings and accounts at the last checkpoint */

        atomic_int
                idle_lanes; /* of the page that is being sent; the parts of large objects use them */
        struct removals_sent {
                _Atomic size_t
                        counts[REMOVAL_RANGES]; /* records that the destination has accepted */
                atomic_uint next_repeat;
        } removals; /* removal_pages.c */
};
/* Immutable. */
struct site_link {
        struct node *node;
        const struct bucket *bucket;
        const struct site_config *config;
        struct site_flow *flow;
        struct bucket remote; /* for backend/ */
        char source[64];      /* SITE_SOURCE */
        bool dry;             /* differences are only reported */
        const struct site_evidence *evidence; /* null: the destination may lose anything */
        /* Not null: how the versions of a name are merged or counted, instead of replicated. */
        const struct site_merge *merge;
        struct site_losses *losses;
        bool absent; /* the destination bucket does not exist yet; requires `dry` */
        const struct site_clearance *clearance; /* null: commit markers are sent like other names */
};
/* Everything is borrowed. INVALID: the profile's name is too long, or a setting of the store is invalid. */
MUST_CHECK struct err *flow__link_init(struct site_link *l, struct node *n, const struct snapshot *s, const struct bucket *b,
                                       const struct site_config *c, struct site_flow *flow);
/* Waits until so many bytes may be sent. CANCELLED. */
MUST_CHECK struct err *flow__link_pace(const struct site_link *l, uint64_t bytes);
/* A request without a response body of interest. */
MUST_CHECK struct err *flow__link_call(const struct site_link *l, const struct backend_s3_call *rq);
/* The same with an XML document and its Content-MD5. ret_unanswered: as in struct backend_s3_call. */
MUST_CHECK struct err *flow__link_put_setting(const struct site_link *l, struct str key,
                                              struct str query, struct str xml, bool *ret_unanswered);

/* Sends a HEAD for the bucket, to find out whether the destination is Orlop. INVALID: it is, but its
 * feature level is too low. */
MUST_CHECK struct err *flow__link_probe(const struct site_link *l, bool *ret_orlop);
/* Checks that the bucket exists, and that an Orlop destination can still take changes. once: the
 * request is not retried. */
MUST_CHECK struct err *flow__link_check(const struct site_link *l, bool once);
/* Creates the destination bucket. */
MUST_CHECK struct err *flow__link_create(const struct site_link *l);
/* Sends a message (message.h). ret may be null; the caller json_decref()s. */
MUST_CHECK struct err *flow__link_message(const struct site_link *l, const char *kind,
                                          const json_t *message, json_t **ret);

/* Reads what TRANSFER_LIST returns; the strings point into `bytes`. MALFORMED. */
MUST_CHECK struct err *flow__versions_parse(struct str bytes, struct arena *a, struct site_versions *ret);
/* Opens a version of the source as it is sent: decrypted, unless the key is the customer's. NOT_FOUND: it is gone. */
MUST_CHECK struct err *flow__link_open(const struct site_link *l, struct str name, const struct s3_transfer *version, struct arena *a,
                                       struct flow_object *ret);

/* An object name that is being replicated. */
struct site_name {
        struct str name;
        struct buf listed;         /* the source's versions, as TRANSFER_LIST returns them */
        struct site_versions here; /* the same */
        enum site_difference { SITE_SAME, SITE_MISSING, SITE_DIFFERENT, SITE_EXTRA } found; /* the first difference */
        struct err *err;           /* why it is still different */
        bool retained;             /* the only reason is data that the source may have lost */
        bool unanswered;           /* see unanswered.h */
        struct site_outcome merged;
        uint64_t queued; /* the time of its oldest entry in the page; 0: it has none */
        uint64_t awaits; /* of a deferred commit marker: the time that the clearance must pass */
        bool deferred;   /* it was not its turn; `err` is set */
        bool copied;     /* the destination had a copy already */
        bool vanished;   /* neither site has its data */
        bool torn;       /* a commit marker that must not be sent (torn.h) */
        bool clears;     /* a flag whose delete is due (unfinished.h) */
};
static inline void flow__name_differs(struct site_name *name, enum site_difference how)
{
        if (name->found == SITE_SAME)
                name->found = how;
}
/* As flow__is_explained(). If not, the name is marked as retained. */
static inline bool flow__may_harm(const struct site_link *l, struct site_name *name,
                                  enum site_harm harm, uint64_t born, bool maybe_null)
{
        bool explained = flow__is_explained(l->evidence, name->name, harm, born, maybe_null);
        name->retained = name->retained || !explained;
        return explained;
}
/* What a kind of destination does. */
struct site_kind {
        unsigned lanes, batch; /* threads, and the most names of one call of sync() */
        /* Makes the names that have no error equal to `here`. An error is one of the destination as a whole. */
        struct err *(*sync)(const struct site_link *l, struct site_name *names, unsigned n);
        /* Appends up to `most` names of the destination, each with its length. *ret_more: others may follow. */
        struct err *(*names)(const struct site_link *l, struct str prefix, struct str after, unsigned most, struct buf *ret, bool *ret_more);
        /* The `born` of the destination's current version of a name, 0 for none, or SITE_FOREIGN. */
        struct err *(*current)(const struct site_link *l, struct str name, uint64_t *ret);
        /* Removes a commit marker until sync() restores it. It may set `unanswered`. */
        struct err *(*withdraw)(const struct site_link *l, struct site_name *marker);
};
#define SITE_FOREIGN UINT64_C(1) /* no replication has written the object */
extern const struct site_kind flow__site_orlop, flow__site_s3;
static inline const struct site_kind *flow__site_kind(const struct site_link *l)
{
        return l->config->to_orlop ? &flow__site_orlop : &flow__site_s3;
}
/* Makes the destination, an Orlop bucket, the replica of the link's bucket. */
MUST_CHECK struct err *flow__site_claim(const struct site_link *l);

#endif
