/* meta/tracing.h: what the configuration's section "tracing" means. Pure. */
#ifndef ORLOP_META_TRACING_H
#define ORLOP_META_TRACING_H

#include "meta/config.h"

#define TRACING_URL_MAX 512

/* The share of requests that start a trace. ERR_INVALID. */
MUST_CHECK struct err *tracing_per_million(const struct config *c, uint32_t *ret);
/* The URL that spans are posted to. An endpoint in AIStore's form, HOST:PORT, names a gRPC receiver: the same host is
 * used with OTLP's port for HTTP in place of 4317, and skip_verify means no TLS, as it does there. ERR_INVALID. */
MUST_CHECK struct err *tracing_url(const struct config *c, char ret[static TRACING_URL_MAX]);
/* Checks the whole section. ERR_INVALID names the key. */
MUST_CHECK struct err *tracing_check(const struct config *c);

#endif
