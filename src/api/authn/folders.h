/* api/authn/folders.h (inside api): the folders that policies open to the requester. Workers. */
#ifndef ORLOP_API_AUTHN_FOLDERS_H
#define ORLOP_API_AUTHN_FOLDERS_H

#include "api/request/request.h"

/* Writes the member "folders": [{"bucket", "prefix", "access"}, …]. */
MUST_CHECK struct err *authn_write_folders(struct api_req *r, struct json_w *w);

#endif
