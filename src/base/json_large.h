/* base/json_large.h: parses JSON whose size grows with a cluster, such as the manifest of a backup. */
#ifndef ORLOP_BASE_JSON_LARGE_H
#define ORLOP_BASE_JSON_LARGE_H

#include "base/json.h"

/* As json_parse(), without limits on bytes and values. A server must not use it for requests. */
MUST_CHECK struct err *json_parse_large(struct str text, json_t **ret);

#endif
