/* backend/aws/table.c: what a cloud that speaks S3 can be asked for. */
#include "backend/aws/aws.h"

const struct backend_ops backend__aws = {
        .bucket_head = aws_bucket_head,
        .bucket_names = aws_bucket_names,
        .list = aws_list,
        .head = aws_head,
        .get = aws_get,
        .remove = aws_delete,
        .ignores = aws_ignores,
        .set_custom = aws_set_custom,
        .get_tags = aws_get_tags,
        .set_tags = aws_set_tags,
        .pass = aws_pass,
        .describe = aws_describe,
        .whole = aws_whole,
        .start = aws_start,
        .part = aws_part,
        .complete = aws_complete,
        .abort = aws_abort,
};
