/* cluster/member_url.h: the address at which clients reach a member. Any thread. */
#ifndef ORLOP_CLUSTER_MEMBER_URL_H
#define ORLOP_CLUSTER_MEMBER_URL_H

#include "cluster/control.h"

/* The public URL of one of s->members. The map lacks it while the member is down. Borrowed from s. */
const char *snapshot_member_url(const struct snapshot *s, const struct cluster_member *m);

#endif
