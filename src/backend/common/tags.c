/* backend/common/tags.c: the tags of objects, for which S3 and Azure have the same document. */
#include <stdio.h>

#include "backend/common/common.h"

struct str backend_tag_count(struct str tags, char buf[static BACKEND_TAG_COUNT_MAX])
{
        struct str key, value;
        unsigned n = 0;
        while (tags.n > 0 && http_query_next(&tags, &key, &value))
                n++;
        if (n == 0)
                return STR("");
        snprintf(buf, BACKEND_TAG_COUNT_MAX, "%u", n);
        return str_of(buf);
}

void cloud_add_tag_count(struct pairs *p, struct str count)
{
        uint64_t n;
        if (str_u64(count, &n) && n > 0)
                pairs_add(p, STR(BACKEND_PAIR_TAG_COUNT), count);
}

void cloud_add_sent_tag_count(struct pairs *p, struct str tags, struct arena *a)
{
        char count[BACKEND_TAG_COUNT_MAX];
        cloud_add_tag_count(p, str_arena(a, backend_tag_count(tags, count)));
}

static struct err *keep(struct buf *b, struct arena *a, struct str *ret)
{
        TRY(buf_err(b));
        *ret = str_arena(a, buf_str(b));
        return ret->n == b->n ? NULL : err_static(ERR_NO_MEMORY);
}

static void add_tag(struct buf *b, struct str key, struct str value)
{
        if (b->n > 0)
                buf_addc(b, '&');
        buf_add_percent(b, key, false);
        buf_addc(b, '=');
        buf_add_percent(b, value, false);
}

struct err *cloud_tags_encode(struct str tags, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str key, value;
        while (tags.n > 0 && http_query_next(&tags, &key, &value)) {
                TRY(str_percent_decode(a, key, true, &key));
                TRY(str_percent_decode(a, value, true, &value));
                add_tag(&b, key, value);
        }
        return keep(&b, a, ret);
}

struct err *cloud_tags_read(const struct xml_node *root, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct xml_node *set = xml_child(root, "TagSet");
        for (const struct xml_node *tag = set != NULL ? xml_child(set, "Tag") : NULL; tag != NULL; tag = xml_same(tag))
                add_tag(&b, xml_child_text(tag, "Key"), xml_child_text(tag, "Value"));
        return keep(&b, a, ret);
}

struct err *cloud_tags_write(const char *root, struct str tags, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str key, value;
        xml_open(&b, root);
        xml_open(&b, "TagSet");
        while (tags.n > 0 && http_query_next(&tags, &key, &value)) {
                TRY(str_percent_decode(a, key, true, &key));
                TRY(str_percent_decode(a, value, true, &value));
                xml_open(&b, "Tag");
                xml_text(&b, "Key", key);
                xml_text(&b, "Value", value);
                xml_close(&b, "Tag");
        }
        xml_close(&b, "TagSet");
        xml_close(&b, root);
        return keep(&b, a, ret);
}
