/* os/trace.h: spans of distributed traces (docs/design/network.md).
 *
 * Each thread has a current context: the span on whose behalf it works, or none. New spans are children of that span,
 * so code between two traced layers passes nothing along. Work that moves to another thread takes trace_current() with
 * it and uses TRACE_SCOPE there.
 *
 * A finished span is encoded as an OTLP message and appended to one bounded queue per process, which net/otlp.h
 * empties. A span that does not fit is dropped and counted. Any thread; nothing waits for I/O. */
#ifndef ORLOP_OS_TRACE_H
#define ORLOP_OS_TRACE_H

#include <stdatomic.h>

#include "base/buf.h"

#define TRACE_PARENT_LEN 55u                /* of a traceparent header's value */
#define TRACE_QUEUE_MAX ((size_t)2 << 20)   /* bytes of spans that wait for the exporter */
#define TRACE_TEXT_MAX ((size_t)1024)       /* longer texts are cut */

struct trace_context {
        uint64_t high, low; /* the trace ID */
        uint64_t span;      /* 0: not traced */
};
/* All-zero: not traced. */
struct trace_span {
        struct trace_context context;
        uint64_t parent;
        int64_t start_ns; /* clock_mono */
};
enum trace_kind { TRACE_INTERNAL = 1, TRACE_SERVER = 2, TRACE_CLIENT = 3 }; /* OTLP's SpanKind */
/* A text, which is left out when empty, or a number. */
struct trace_attr {
        const char *key;
        struct str text;
        int64_t number;
        bool is_number;
};
#define TRACE_TEXT(key, value) { (key), (value), 0, false }
#define TRACE_NUMBER(key, value) { (key), { NULL, 0 }, (int64_t)(value), true }

/* Private: read by the inline functions below. */
extern _Thread_local struct trace_context trace_of_thread;
extern atomic_bool trace_enabled;

/* Turns tracing on or off. `per_million` of the requests that bring no context start a trace. */
void trace_configure(bool enabled, uint32_t per_million);
static inline bool trace_is_enabled(void)
{
        return atomic_load_explicit(&trace_enabled, memory_order_relaxed);
}

/* The calling thread's context. */
static inline struct trace_context trace_current(void)
{
        return trace_of_thread;
}
/* Sets the calling thread's context, and returns the previous one. */
static inline struct trace_context trace_swap(struct trace_context next)
{
        struct trace_context before = trace_of_thread;
        trace_of_thread = next;
        return before;
}
static inline void cleanup_trace(const struct trace_context *before)
{
        trace_of_thread = *before;
}
/* Sets the calling thread's context until the end of the scope. */
#define TRACE_SCOPE(context) \
        __attribute__((cleanup(cleanup_trace), unused)) const struct trace_context trace_scope = trace_swap(context)

/* Reads a W3C traceparent value. False: it is invalid and must be ignored. */
bool trace_parent_parse(struct str text, struct trace_context *ret, bool *ret_sampled);
/* The traceparent value of a sampled context; returns buf. */
const char *trace_parent_text(struct trace_context c, char buf[static TRACE_PARENT_LEN + 1]);

/* Starts the span of an incoming request, or leaves *ret untraced. A valid traceparent decides. Without one, the
 * request is sampled by probability if `may_start`. */
void trace_begin_request(struct str traceparent, bool may_start, int64_t start_ns, struct trace_span *ret);
/* Starts a child of the thread's context. It is untraced if the thread has none. */
struct trace_span trace_begin(void);
static inline bool trace_is_on(const struct trace_span *s)
{
        return UNLIKELY(s->context.span != 0);
}
/* Ends and queues a span; an untraced one is ignored. A non-null `failure` marks it as failed and gives the reason. */
void trace_end(struct trace_span *s, enum trace_kind kind, struct str name, const struct trace_attr *attrs, size_t n,
               const char *failure);
/* Ends an internal span without attributes. `e` is borrowed and may be null. */
void trace_end_step(struct trace_span *s, const char *name, const struct err *e);

/* ---- for the exporter ---- */

/* Replaces the content of `spans` with all queued spans, and returns their number. */
size_t trace_take(struct buf *spans);
/* Appends an ExportTraceServiceRequest with what trace_take() returned. */
void trace_encode_request(const struct trace_attr *resource, size_t n, struct str spans, struct buf *out);
/* Counts spans that were taken from the queue. */
void trace_count(uint64_t exported, uint64_t dropped);
/* Totals since the process started. */
void trace_totals(uint64_t *ret_exported, uint64_t *ret_dropped);

#endif
