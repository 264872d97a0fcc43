/* backend/aws/process.c: keys that a program prints, by a profile's credential_process. Source: "Process credential provider" in
 * AWS's SDKs and Tools Reference Guide.
 *
 * Errors reach clients, so they name the profile and never the command or its output. */
#include "backend/aws/aws.h"
#include "os/stop.h"

#define RERUN_S 3600 /* keys without an expiration */

static struct err *read_keys(struct str text, struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_JSON json_t *doc = NULL;
        err_free(json_parse(text, AWS_OUTPUT_MAX, &doc)); /* its message could quote a secret */
        struct str key = json_str(json_object_get(doc, "AccessKeyId")), secret = json_str(json_object_get(doc, "SecretAccessKey"));
        struct str token = json_str(json_object_get(doc, "SessionToken")), ends = json_str(json_object_get(doc, "Expiration"));
        if (json_integer_value(json_object_get(doc, "Version")) != 1 || key.n == 0 || secret.n == 0)
                return err_new(ERR_FORBIDDEN, "the program must print JSON with Version 1, AccessKeyId and SecretAccessKey");
        if (ends.n > 0)
                return aws_pack_keys_until(key, secret, token, ends, ret_text, ret_seconds);
        *ret_seconds = RERUN_S;
        return aws_pack_keys(key, secret, token, ret_text);
}

struct err *aws_process_keys(struct aws_fetch *q, struct buf *ret_text, int64_t *ret_seconds)
{
        char *text = arena_alloc(&q->arena, AWS_OUTPUT_MAX);
        size_t n = 0;
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        STOP_SCOPE(&stop_node); /* other requests need the keys too */
        struct err *e = aws_helper_runs(q->be->o.helper, q->who->process) ? aws_helper_run(q->be, q->who->process, text, &n)
                                                                          : aws_run(q->who->process, text, &n);
        if (e == NULL)
                e = read_keys((struct str){ text, n }, ret_text, ret_seconds);
        explicit_bzero(text, n);
        return err_wrap(e, "credential_process of profile \"" STR_FMT "\"", STR_ARG(q->who->name));
}
