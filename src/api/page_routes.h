/* api/page_routes.h (inside api): the handlers of /v1/pages. dispatch.c passes the function that takes each PUT. Workers. */
#ifndef ORLOP_API_PAGE_ROUTES_H
#define ORLOP_API_PAGE_ROUTES_H

#include "api/request/request.h"

/* POST. `locate` runs a PUT as far as its redirect. Without one, the status stays 0, and the PUT is not counted. */
MUST_CHECK struct err *api__locate_page(struct api_req *r, api_handler_fn *locate);
/* PUT. `dispatch` runs a PUT until its handler takes the body. */
MUST_CHECK struct err *api__store_page(struct api_req *r, api_handler_fn *dispatch);

#endif
