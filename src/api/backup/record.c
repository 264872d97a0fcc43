/* api/backup/record.c: a version of an object as one line of JSON, and its pairs back.
 *
 * Names and values are bytes, and travel as base/buf.h's buf_add_text() has them. */
#include "api/backup/backup.h"
#include "store/object.h"

void api__backup_record(struct json_w *w, struct str name, const struct obj_meta *m, bool with_stamp)
{
        struct str custom = m->custom, key, value;
        AUTO_BUF struct buf text = BUF_INIT;
        jw_object(w, NULL);
        jw_str(w, "name", object_name_of(name));
        jw_strf(w, "born", "%016lx", (unsigned long)m->born);
        if (with_stamp)
                jw_uint(w, "stamp", m->stamp.hlc);
        if (m->has_id)
                jw_bool(w, "id", true);
        jw_int(w, "time", m->mtime_ns);
        if (m->marker)
                jw_bool(w, "marker", true);
        else
                jw_uint(w, "size", m->size);
        if (!m->marker && m->cksum_type != CKSUM_NONE && m->cksum.n > 0) {
                jw_cstr(w, "checksum_type", cksum_type_name(m->cksum_type));
                jw_str(w, "checksum", m->cksum);
        }
        if (custom.n > 0) {
                jw_object(w, "custom");
                while (store_custom_next(&custom, &key, &value)) {
                        buf_clear(&text);
                        buf_adds(&text, key);
                        jw_str(w, buf_cstr(&text), value);
                }
                jw_object_end(w);
        }
        jw_object_end(w);
}

struct err *api__backup_pairs(struct arena *a, const json_t *custom, struct str *ret)
{
        AUTO_BUF struct buf packed = BUF_INIT, sorted = BUF_INIT;
        const char *name;
        json_t *text;
        json_object_foreach ((json_t *)(uintptr_t)custom, name, text) {
                struct str key, value;
                if (!json_is_string(text) || name[0] == '\0')
                        return err_new(ERR_MALFORMED,
                                       "custom metadata: expecting an object of strings");
                TRY(str_from_text(a, str_of(name), &key));
                TRY(str_from_text(a, json_str(text), &value));
                buf_add_lstr(&packed, key);
                buf_add_lstr(&packed, value);
        }
        TRY(buf_err(&packed));
        store_custom_merge(STR_NONE, buf_str(&packed), &sorted);
        TRY(buf_err(&sorted));
        *ret = sorted.n > 0 ? str_arena(a, buf_str(&sorted)) : STR_NONE;
        return sorted.n == 0 || ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}
