/* api/objects/content_type.c: see content_type.h. */
#include "api/objects/content_type.h"

#include "api/request/browser.h"
#include "store/object.h"

#define ANY_BYTES "application/octet-stream"

struct str api__stored_type(struct str custom)
{
        struct str type = store_custom_get(custom, STR("content-type")); /* the S3 API's key */
        if (type.n == 0)
                type = store_custom_get(custom, STR("Content-Type")); /* AIStore's key */
        for (size_t i = 0; i < type.n; i++)
                if (type.p[i] < ' ' || type.p[i] > '~')
                        return STR("");
        bool is_default = str_eq(type, STR(ANY_BYTES)) || str_eq(type, STR("binary/octet-stream"));
        return is_default ? STR("") : type;
}

void api__type_headers(struct str type, struct buf *out)
{
        buf_adds(out, STR("Content-Type: "));
        buf_adds(out, type.n > 0 ? type : STR(ANY_BYTES));
        buf_adds(out, STR("\r\n"));
        if (type.n > 0)
                buf_adds(out, browser_sandbox_lines(type));
}
