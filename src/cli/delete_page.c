/* cli/delete_page.c: see delete_page.h. The request has the credentials of the native API, and never
 * an access key, so it acts as the same user as a single delete. */
#include "cli/delete_page.h"

#include <string.h>

#include "base/digest.h"
#include "cli/s3_call.h"
#include "os/clock.h"

bool cli_page_accepts(const char *name)
{
        struct str s = str_of(name);
        for (size_t i = 0; i < s.n; i++)
                if ((unsigned char)s.p[i] < ' ')
                        return false;
        return s.n <= ORLOP_OBJECT_MAX && str_is_utf8(s) && str_trim(s).n == s.n &&
               !strstr(name, "\xef\xbf\xbe") && !strstr(name, "\xef\xbf\xbf");
}

static void write_request(const struct cli_page *page, struct buf *body)
{
        xml_open(body, "Delete");
        for (unsigned i = 0; i < page->n; i++) {
                char date[32];
                xml_open(body, "Object");
                xml_cstr(body, "Key", page->keys[i].name);
                if (page->keys[i].written_s != 0)
                        xml_cstr(body, "LastModifiedTime",
                                 clock_http_date(page->keys[i].written_s * NS_PER_SEC, date));
                xml_close(body, "Object");
        }
        xml_close(body, "Delete");
}

/* The results have the order of the request. */
static void read_results(const struct xml_node *results, struct cli_page *page)
{
        const struct xml_node *deleted = xml_child(results, "Deleted");
        for (unsigned i = 0; i < page->n && deleted != NULL; i++) {
                struct cli_page_key *key = &page->keys[i];
                key->deleted = str_eq(xml_child_text(deleted, "Key"), str_of(key->name));
                if (key->deleted)
                        deleted = xml_same(deleted);
        }
}

bool cli_page_delete(const struct cli *c, const struct orlop_bucket *b, struct cli_page *page)
{
        static const struct xml_limits limits = { .bytes = 16 << 20, .depth = 16, .nodes = 100000 };
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf body = BUF_INIT;
        unsigned char md5[DIGEST_MAX];
        const struct xml_node *results = NULL;
        struct orlop_reply *reply = NULL;
        arena_init(&a, 0, SIZE_MAX / 2);
        write_request(page, &body);
        digest_of(DIGEST_MD5, body.p, body.n, md5);
        struct str sum = str_base64(&a, md5, digest_size(DIGEST_MD5));
        const struct orlop_call call = {
                .method = "POST",
                .path = cli_s3_path(&a, b, STR("")).p,
                .query = "delete",
                .json = buf_cstr(&body),
                .header = { str_printf(&a, "Content-MD5: " STR_FMT, STR_ARG(sum)).p },
        };
        if (call.path == NULL || call.json == NULL || call.header[0] == NULL ||
            orlop_call(c->h, &call, &reply, NULL) != ORLOP_OK)
                return false;
        AUTO_ERR struct err *e =
                xml_parse(&a, str_of(orlop_reply_body(reply, NULL)), &limits, &results);
        if (e == NULL)
                read_results(results, page);
        orlop_reply_free(reply);
        return e == NULL;
}
