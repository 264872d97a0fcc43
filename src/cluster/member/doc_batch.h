/* cluster/member/doc_batch.h (inside cluster): adds several documents in one change. Threads: workers. */
#ifndef ORLOP_CLUSTER_MEMBER_DOC_BATCH_H
#define ORLOP_CLUSTER_MEMBER_DOC_BATCH_H

#include "base/json.h"
#include "cluster/control.h"

/* Stores the documents of {KEY: TEXT} that do not exist yet. They must fit into one Raft command. */
MUST_CHECK struct err *cluster__doc_batch_add(struct cluster *c, json_t *texts);

#endif
