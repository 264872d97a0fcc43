/* flow/own/install.h (inside flow): taking over a copy that another node has. */
#ifndef ORLOP_FLOW_OWN_INSTALL_H
#define ORLOP_FLOW_OWN_INSTALL_H

#include "base/stream.h"
#include "flow/own/gate.h"
#include "flow/own/parcel.h"

#define FLOW_FETCH_MAX                                                                             \
        ((uint64_t)4 << 20) /* a content up to this is fetched before a reader gets it */

/* Installs a copy (not absent, not moved) whose bytes `read` gives, at the gate of `epoch`,
 * which it enters itself. confirmed: the epoch to be recorded. CONFLICT: another epoch by now. */
MUST_CHECK struct err *flow__install(struct node *n, const struct parcel *p, uint64_t epoch,
                                     uint64_t confirmed, enum space_purpose purpose, source_fn *read,
                                     void *arg, struct parcel_result *ret);
/* The same with a put that has the data, which it ends. The caller has observed the copy's stamp. */
MUST_CHECK struct err *flow__install_put(struct node *n, const struct parcel *p, uint64_t epoch,
                                         uint64_t confirmed, struct put *put,
                                         struct parcel_result *ret);
/* What is recorded of a copy; strings are the parcel's. */
void flow__given_attrs(const struct parcel *p, uint64_t confirmed, struct put_attrs *ret);
/* Admits a copy, writes the bytes that `read` gives, and compares their size and checksum with the
 * record. `read` is first called after the admission. The caller ends *ret. NO_SPACE, BAD_CHECKSUM. */
MUST_CHECK struct err *flow__receive_copy(struct node *n, const struct parcel *p,
                                          enum space_purpose purpose, source_fn *read, void *arg,
                                          struct put **ret);

#endif
