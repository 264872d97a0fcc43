/* backend/hf/formats.c: what the hub's responses say, and the form in which a tree is stored (docs/format/hub.md). */
#include "backend/hf/hf.h"

#include "s3/when.h"

enum { ENTRY_FILE, ENTRY_LFS, ENTRY_DIR };

struct str hf_next_link(struct str header)
{
        while (header.n > 0) {
                str_cut(&header, '<');
                struct str url = str_cut(&header, '>'), rest = header, parameters = str_cut(&rest, '<');
                if (str_find_str(parameters, STR("rel=\"next\"")) >= 0)
                        return url;
        }
        return STR("");
}

/* For example: "api";r=0;t=55 */
uint64_t hf_reset_seconds(struct str header)
{
        uint64_t seconds = 0;
        while (header.n > 0) {
                struct str item = str_trim(str_cut(&header, ';'));
                if (str_starts(item, STR("t=")) && str_u64(str_skip(item, 2), &seconds))
                        return seconds;
        }
        return 0;
}

struct err *hub_info_read(struct str document, struct hub_info *ret)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(document, HUB_DOCUMENT_MAX, &doc));
        struct str commit = json_str(json_object_get(doc, "sha")), repo = json_str(json_object_get(doc, "id"));
        if (!hub_is_hash(commit, HUB_COMMIT_LENGTH))
                return err_new(ERR_MALFORMED, "the description of a revision has no commit");
        *ret = (struct hub_info){ .files = json_array_size(json_object_get(doc, "siblings")),
                                  .is_public = json_is_false(json_object_get(doc, "private")) && json_is_false(json_object_get(doc, "gated")) };
        str_copy(ret->commit, sizeof(ret->commit), commit);
        if (hub_is_repo(repo))
                str_copy(ret->repo, sizeof(ret->repo), repo);
        if (!s3_when_iso(json_str(json_object_get(doc, "lastModified")), &ret->mtime_ns))
                ret->mtime_ns = 0;
        return NULL;
}

bool hf_is_path(struct str path)
{
        bool valid = path.n > 0 && path.p[path.n - 1] != '/' && str_find(path, '\0') < 0;
        while (valid && path.n > 0) {
                struct str segment = str_cut(&path, '/');
                valid = segment.n > 0 && !str_eq(segment, STR(".")) && !str_eq(segment, STR(".."));
        }
        return valid;
}

static bool is_entry(const struct hub_entry *e, unsigned kind)
{
        return kind <= ENTRY_DIR && hf_is_path(e->path) && e->size <= INT64_MAX &&
               (kind == ENTRY_DIR || hub_is_hash(kind == ENTRY_LFS ? e->sha256 : e->oid, kind == ENTRY_LFS ? 64 : 40));
}

static void add_entry(const struct hub_entry *e, unsigned kind, struct buf *tree)
{
        buf_addc(tree, (char)kind);
        buf_add_lstr(tree, e->path);
        buf_add_varint(tree, e->size);
        buf_add_lstr(tree, e->oid);
        if (kind == ENTRY_LFS) {
                buf_add_lstr(tree, e->sha256);
                buf_add_varint(tree, e->pointer_size);
        }
}

struct err *hf_tree_add(const json_t *page, struct buf *tree)
{
        if (!json_is_array(page))
                return err_new(ERR_MALFORMED, "the list of files is not an array");
        for (size_t i = 0; i < json_array_size(page); i++) {
                const json_t *item = json_array_get(page, i), *lfs = json_object_get(item, "lfs");
                bool dir = str_eq(json_str(json_object_get(item, "type")), STR("directory"));
                unsigned kind = dir ? ENTRY_DIR : json_is_object(lfs) ? ENTRY_LFS : ENTRY_FILE;
                const json_t *size = json_object_get(kind == ENTRY_LFS ? lfs : item, "size");
                struct hub_entry e = { .path = json_str(json_object_get(item, "path")), .oid = json_str(json_object_get(item, "oid")),
                                       .sha256 = json_str(json_object_get(lfs, "oid")), .size = (uint64_t)json_integer_value(size) };
                if (!is_entry(&e, kind) || (!dir && !json_is_integer(size)))
                        return err_new(ERR_MALFORMED, "an entry in the list of files lacks a valid path, size or hash");
                e.pointer_size = (uint64_t)MAX(json_integer_value(json_object_get(lfs, "pointerSize")), (json_int_t)0);
                add_entry(&e, kind, tree);
        }
        return buf_err(tree);
}

struct err *hf_tree_add_file(struct str path, struct str etag, struct str size, struct buf *tree)
{
        struct str hash = backend__unquote(str_starts(etag, STR("W/")) ? str_skip(etag, 2) : etag);
        unsigned kind = hash.n == 64 ? ENTRY_LFS : ENTRY_FILE;
        struct hub_entry e = { .path = path, .oid = kind == ENTRY_LFS ? STR("") : hash, .sha256 = hash };
        if (!str_u64(size, &e.size) || !is_entry(&e, kind))
                return err_new(ERR_UNSUPPORTED, "the hub does not give the hash and size of a single file");
        add_entry(&e, kind, tree);
        return buf_err(tree);
}

static bool read_entry(struct buf_reader *r, struct hub_entry *ret)
{
        unsigned kind = buf_get_u8(r);
        *ret = (struct hub_entry){ .dir = kind == ENTRY_DIR };
        ret->path = buf_get_lstr(r);
        ret->size = buf_get_varint(r);
        ret->oid = buf_get_lstr(r);
        if (kind == ENTRY_LFS) {
                ret->sha256 = buf_get_lstr(r);
                ret->pointer_size = buf_get_varint(r);
        }
        return !r->bad && is_entry(ret, kind);
}

static int by_path(const void *a, const void *b)
{
        return str_cmp(((const struct hub_entry *)a)->path, ((const struct hub_entry *)b)->path);
}

struct err *hub_tree_read(struct str document, struct hub_entry **ret, size_t *ret_n)
{
        struct hub_entry one;
        size_t n = 0;
        for (struct buf_reader r = buf_reader_of(document); r.p != r.end; n++)
                if (!read_entry(&r, &one))
                        return err_new(ERR_MALFORMED, "entry %zu of a list of files is invalid", n);
        struct hub_entry *list = calloc(n + 1, sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        struct buf_reader r = buf_reader_of(document);
        for (size_t i = 0; i < n; i++)
                read_entry(&r, &list[i]);
        qsort(list, n, sizeof(*list), by_path);
        *ret = list;
        *ret_n = n;
        return NULL;
}
