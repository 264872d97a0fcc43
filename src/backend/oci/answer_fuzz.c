/* What comes from outside: a page of OCI's, and the file that says who we are. */
#include "backend/oci/oci.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_page(struct str text)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct backend_entry *list;
        unsigned n = 0;
        arena_init(&a, 1024, 0);
        struct err *e = json_parse(text, 1 << 20, &doc);
        if (e == NULL)
                e = oci_entries(doc, &a, &list, &n);
        for (unsigned i = 0; e == NULL && i < n; i++)
                ASSERT(list[i].name.n > 0);
        err_free(e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct str text = { (const char *)data, size };
        if (size > 0 && data[0] == '{') {
                read_page(text);
                return 0;
        }
        AUTO_ARENA struct arena a;
        struct oci_settings settings;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e = oci_settings_read(text, STR("OTHER"), &a, &settings);
        ASSERT(e == NULL || err_code(e) == ERR_MALFORMED);
        ASSERT(str_find(settings.user, '\n') < 0);
        return 0;
}
