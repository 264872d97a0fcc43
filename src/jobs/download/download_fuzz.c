/* Any text as a request for a download: what is taken has names that may be stored, each once. The text is also parsed as a Content-Range. */
#include "jobs/download/download.h"
#include "jobs/download/web.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_JSON json_t *doc = NULL;
        struct download_spec s;
        int64_t first, total;
        if (web_content_range((struct str){ (const char *)data, size }, &first, &total))
                ASSERT(first >= 0 && first < total);
        AUTO_ERR struct err *e = json_parse((struct str){ (const char *)data, size }, 1 << 20, &doc);
        if (e)
                return 0;
        AUTO_ERR struct err *f = download_spec_read(doc, &s);
        for (size_t i = 0; !f && i < s.n; i++) {
                AUTO_ERR struct err *bad = object_name_check(s.links[i].name);
                ASSERT(!bad && (s.links[i].url.n > 0) != s.from_cloud && (i == 0 || str_cmp(s.links[i - 1].name, s.links[i].name) < 0));
        }
        download_spec_fini(&s);
        return 0;
}
