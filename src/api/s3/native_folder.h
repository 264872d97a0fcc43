/* api/s3/native_folder.h (inside api): what a client must know about a bucket to work in one folder.
 * Unlike the bucket's HEAD, it requires no right beyond that folder. Workers. */
#ifndef ORLOP_API_S3_NATIVE_FOLDER_H
#define ORLOP_API_S3_NATIVE_FOLDER_H

#include "api/request/request.h"

/* GET /v1/buckets/BUCKET?prefix=FOLDER with the action "show-folder". */
api_handler_fn api__folder_show;

#endif
