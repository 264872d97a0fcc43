/* flow/site/evidence.h: tells what the source has deleted from what it has lost
 * (docs/design/recovery.md).
 *
 * Replication destroys a version at the destination only if a logged change or an operator's
 * approval accounts for that. No I/O; any thread. */
#ifndef ORLOP_FLOW_SITE_EVIDENCE_H
#define ORLOP_FLOW_SITE_EVIDENCE_H

#include "flow/changes/log.h"

/* As the version of an entry: the approval of a comparison that could not finish this name. */
#define SITE_APPROVED UINT64_MAX

struct site_evidence {
        const struct changed_name *changes; /* the entries that are being replicated */
        unsigned n;
        uint64_t approved; /* losses until this time are accepted; 0: none */
        uint64_t started;  /* this target has been running since then, so it was not rolled back */
};
enum site_harm {
        HARM_DELETE,
        HARM_REPLACE, /* by an older version */
        HARM_REVERT,  /* its locks are weakened, or its metadata is replaced by older metadata */
};
/* Whether this may be done to a version. maybe_null: its ID is "null", or is unknown. A null `e`
 * allows everything. */
bool flow__is_explained(const struct site_evidence *e, struct str name, enum site_harm harm,
                        uint64_t born, bool maybe_null);

/* Whether an entry says that a version was deleted. by_marker: a later delete marker counts too. An
 * approval does not count, and a null `e` has no entries. */
bool flow__is_deleted(const struct site_evidence *e, struct str name, uint64_t born,
                      bool by_marker);

/* Whether an entry must outlast a dropped backlog. A comparison sends delete markers only to
 * Orlop. */
bool flow__is_evidence(const struct changed_name *c, bool to_orlop);
/* Appends an entry in the packed form of docs/format/change-log.md. */
void flow__evidence_pack(const struct changed_name *c, struct buf *ret);
/* Reads the next one. False at the end, or if it is malformed. */
bool flow__evidence_unpack(struct buf_reader *r, struct changed_name *ret);

#endif
