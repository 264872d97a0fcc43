/* What comes from outside: the hub's headers and documents, and a stored tree. */
#include "backend/hf/hf.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A page that was accepted can be read back whole. */
static void read_page(struct str text)
{
        AUTO_JSON json_t *page = NULL;
        AUTO_BUF struct buf tree = BUF_INIT;
        AUTO_FREE struct hub_entry *entries = NULL;
        size_t n = 0;
        AUTO_ERR struct err *e = json_parse(text, 1 << 20, &page);
        if (e == NULL)
                e = hf_tree_add(page, &tree);
        if (e != NULL)
                return;
        e = hub_tree_read(buf_str(&tree), &entries, &n);
        ASSERT(e == NULL && n == json_array_size(page));
}

/* So can the path, ETag and size of a single file. */
static void read_file(struct str text)
{
        AUTO_BUF struct buf tree = BUF_INIT;
        AUTO_FREE struct hub_entry *entries = NULL;
        struct str path = str_cut(&text, '\n'), etag = str_cut(&text, '\n');
        size_t n = 0;
        AUTO_ERR struct err *e = hf_tree_add_file(path, etag, text, &tree);
        if (e != NULL)
                return;
        e = hub_tree_read(buf_str(&tree), &entries, &n);
        ASSERT(e == NULL && n == 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_FREE struct hub_entry *entries = NULL;
        struct str text = { (const char *)data, size };
        struct hub_info info;
        size_t n;
        ASSERT(hf_next_link(text).n <= size);
        hf_reset_seconds(text);
        read_file(text);
        err_free(hub_info_read(text, &info));
        err_free(hub_tree_read(text, &entries, &n));
        read_page(text);
        return 0;
}
