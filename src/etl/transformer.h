/* etl/transformer.h (inside etl): one ETL that runs on this node.
 *
 * Made and ended by etl_run(); calls hold references. What changes is atomic, or guarded by its lock. */
#ifndef ORLOP_ETL_TRANSFORMER_H
#define ORLOP_ETL_TRANSFORMER_H

#include <stdatomic.h>

#include "base/digest.h"
#include "base/list.h"
#include "etl/etl.h"
#include "etl/pod.h"
#include "etl/spec.h"
#include "etl/warden.h"
#include "net/http_client.h"
#include "os/stop.h"
#include "os/thread.h"

#define ETL_ERRORS_PER_JOB 128u
#define ETL_ERRORS_MAX 4096u

struct etls {
        struct node *node;
        struct pool *pool;
        struct etl_launcher *launcher;
        char *file;              /* of --etl; null: nothing may run */
        struct mutex lock;       /* RANK_FLOW; guards all below */
        struct buf rules;        /* the text of that file, as it was last read */
        struct {
                uint64_t *keys;
                size_t slots, used;
        } dropped;               /* result.c */
        struct list running;     /* struct transformer */
        struct list errors;      /* of objects, newest last: errors.c */
        unsigned nerrors;
};

struct transformer {
        struct list link;
        struct etls *all;
        atomic_uint refs;
        struct arena arena;
        struct etl_spec spec;
        char job[40];
        char definition[40]; /* see etl_record */
        struct str owner; /* see etl_record */
        int64_t begun_ns; /* clock_mono */
        char secret[17];
        struct digest source; /* of what makes its results: kept.c */
        struct digest identity; /* identity.c */
        uint64_t largest; /* bytes of a result */
        uint64_t results_bid; /* of the bucket that caches them */
        struct etl_warden *warden; /* null: it is a pod */
        struct etl_pod *pod;       /* null: it is a process here */
        struct http_client *client;
        atomic_bool ready, over; /* over: calls end, no new ones begin */
        atomic_bool replace;     /* it hangs, and is to be started again */
        atomic_uint workers;     /* spec.workers, or fewer if they do not fit */
        _Atomic uint64_t objects, in_bytes, out_bytes;
        atomic_uint serving;  /* connections that fetch objects */
        atomic_uint quick;    /* answers of a function, in a row, that came quickly */
        _Atomic int64_t quick_from_ns; /* clock_mono: before then no event loop asks it */
        struct mutex lock;    /* guards what follows */
        struct buf log;
        uint64_t log_total;   /* bytes that it has ever had */
        struct list waiters;  /* for their turn: turns.c */
        unsigned active;      /* objects that have their turn */
        uint64_t admitted;    /* all that ever had one */
        bool exclusive;       /* the active one must stay alone */
        struct list flights;  /* objects that it may fetch now: pull.c */
        struct list callers;  /* processes that wait for an object: function.c */
        unsigned ncallers;    /* the busy ones too */
        unsigned napart;      /* those of event loops, which ncallers has not */
        struct cond free_caller;
};
/* The rules as the file has them now; the caller frees them. UNSUPPORTED: ETL is disabled. */
MUST_CHECK struct err *etl__rules_now(struct etls *t, struct etl_rules **ret);
/* The one of this name, once it is ready here; the caller unrefs it. pace may be null. JOB_NOT_FOUND, CANCELLED. */
MUST_CHECK struct err *etl__transformer_get(struct etls *t, struct str name, const struct etl_pace *pace, struct transformer **ret);
/* The same without waiting; null: none runs here. */
struct transformer *etl__transformer_find(struct etls *t, struct str name);
/* An ETL's owner controls its code and reads its log, so it gets no data of other users, or of administrators. */
static inline bool etl__serves(struct str owner, struct str user)
{
        return owner.n == 0 || str_eq(owner, user);
}
/* FORBIDDEN unless etl__serves(). */
MUST_CHECK struct err *etl__permit_one(struct str name, struct str owner, struct str user);
/* One reference less. Null is fine. */
void etl__transformer_unref(struct transformer *t);
/* Where its port is. */
struct http_endpoint etl__transformer_at(const struct transformer *t);
/* The end of its log, as a text of up to `most` bytes in the arena. */
struct str etl__transformer_words(struct transformer *t, struct arena *a, size_t most);

/* Makes the log of a pod its own. */
void etl__transformer_read_pod(struct transformer *t);

/* Reads some of what it has printed; does not wait. False: there was nothing. */
bool etl__log_read(struct transformer *t);
/* What it has printed since log_total was `from`: the last `most` bytes, in the arena. */
struct str etl__log_since(struct transformer *t, uint64_t from, struct arena *a, size_t most);
/* Whether its web server responds. */
bool etl__probe(struct transformer *t);
/* Whether it has ended, or its sandbox has. */
bool etl__is_lost(struct transformer *t);
/* Whether it is one web server that all objects share. */
static inline bool etl__is_server(const struct transformer *t)
{
        return t->spec.command.n == 0;
}
/* Adds a text and its length. */
void etl__digest_text(struct digest *d, struct str s);
/* The digest of what it computes, with its files as they are now. */
struct digest etl__identity_of(const struct etl_spec *s);

/* ---- calls ---- */

#define ETL_DROPPED ERR_NOT_MODIFIED /* inside calls: the transformer has dropped the object */
/* One attempt to transform an object. */
struct etl_attempt {
        struct str args;
        const struct etl_input *in;
        struct flow_spool *out;
        bool alone; /* no other object may be in the transformer */
        /* Set by turns.c: */
        uint64_t number;   /* 1: it is the transformer's first */
        uint64_t log_from; /* log_total at its start */
        bool solitary;     /* no other object was in the transformer */
        /* Set by the attempt: */
        bool suspect; /* another object may have caused the failure */
        bool hung;    /* and the transformer must be replaced */
};
static inline bool etl__is_cancelled(const struct etl_input *in)
{
        return in->pace != NULL && stop_requested();
}
/* Waits until the transformer has room for the attempt. CANCELLED, OVERLOAD. */
MUST_CHECK struct err *etl__turn_begin(struct transformer *t, struct etl_attempt *a);
/* Ends what etl__turn_begin() has begun. */
void etl__turn_end(struct transformer *t, struct etl_attempt *a);
/* Makes attempts until the object has a result, or a failure is its own (blame.c). *t becomes the transformer's
 * replacement if there is one. */
MUST_CHECK struct err *etl__transform_supervised(struct transformer **t, struct str args, const struct etl_input *in,
                                                 struct flow_spool **ret, uint64_t *ret_size);
/* Gives an attempt an empty `out`, in place of the one that it has. */
MUST_CHECK struct err *etl__attempt_restart(struct transformer *t, struct etl_attempt *a);
/* One attempt at a web server with this endpoint. Here and below: INVALID is the transformer's own error; ETL_DROPPED. */
MUST_CHECK struct err *etl__call_http(struct transformer *t, struct etl_attempt *a, struct http_endpoint at, int64_t deadline_ns);
/* One attempt at programs that read their standard input (command.c). */
MUST_CHECK struct err *etl__command(struct transformer *t, struct etl_attempt *a);
/* One attempt at the workers of a function or a class (function.c). JOB_NOT_FOUND: no worker can start. */
MUST_CHECK struct err *etl__function(struct transformer *t, struct etl_attempt *a);
/* Records the content type that a transformer gives, unless it says nothing. */
void etl__set_type(const struct etl_input *in, struct str type);
/* Starts the first worker, unless the thread's token is stopped meanwhile: CANCELLED. TIMEOUT. */
MUST_CHECK struct err *etl__function_ready(struct transformer *t);
/* Ends the workers that wait for an object. Once the transformer is over, the busy ones end by themselves. */
void etl__function_end(struct transformer *t);
/* Adds bytes of a result, of which *size are there: TOO_LARGE beyond what the operator allows. */
MUST_CHECK struct err *etl__take(struct transformer *t, struct flow_spool *out, uint64_t *size, const void *p, size_t n);

/* ---- results that are kept (kept.c) ---- */

#define ETL_KEPT_NAME 80u
/* Once it is known what it runs. */
void etl__kept_begin(struct transformer *t, uint64_t results_bid);
/* The name of what the ETL makes of this. */
MUST_CHECK struct err *etl__kept_name(const struct transformer *t, struct str args, const struct etl_input *in, char ret[static ETL_KEPT_NAME]);
/* Null: there is none. */
struct flow_spool *etl__kept_find(const struct transformer *t, const char *name, const struct etl_input *in, uint64_t *ret_size);
/* If it can not be kept, the log has the reason. */
void etl__kept_add(const struct transformer *t, const char *name, const struct flow_spool *result, const char *type);

/* ---- objects that it fetches (pull.c) ---- */

struct flight {
        struct list link;
        struct mutex lock; /* held while it is read */
        atomic_bool over;
        struct str uname;
        const struct etl_input *in;
};
/* Lets it fetch an object until etl__flight_end(). The uname is borrowed. */
void etl__flight_begin(struct transformer *t, struct flight *f, struct str uname, const struct etl_input *in);
void etl__flight_end(struct transformer *t, struct flight *f);
/* Serves those that connect now; does not wait. */
void etl__pull_accept(struct transformer *t);

/* ---- errors of objects (errors.c) ---- */

/* object: as clients write it. */
void etl__error_add(struct etls *t, struct str etl, struct str owner, const char *job,
                    struct str object, const struct err *e);
/* Writes those of a job as an array. */
void etl__errors_write(struct etls *t, struct str etl, const char *job, struct json_w *w, const char *key);
/* Forgets those of an ETL; empty: all. */
void etl__errors_forget(struct etls *t, struct str etl);

#endif
