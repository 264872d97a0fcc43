/* Which format a file has: by its name, a mime type, or its first bytes. */
#include "archive/archive.h"

static const struct {
        struct str ext;
        enum archive_format format;
} extensions[] = { { STR(".tar.gz"), ARCHIVE_TGZ },
                   { STR(".tar.lz4"), ARCHIVE_TLZ4 },
                   { STR(".tgz"), ARCHIVE_TGZ },
                   { STR(".tar"), ARCHIVE_TAR },
                   { STR(".zip"), ARCHIVE_ZIP } };

enum archive_format archive_format_of_name(struct str name)
{
        for (size_t i = 0; i < ARRAY_LEN(extensions); i++)
                if (name.n >= extensions[i].ext.n &&
                    str_eq_nocase(str_skip(name, name.n - extensions[i].ext.n), extensions[i].ext))
                        return extensions[i].format;
        return ARCHIVE_NONE;
}

enum archive_format archive_format_of_mime(struct str mime)
{
        /* The first match counts: "gzip" contains "zip", and "tar.gz" contains "tar". */
        static const struct {
                struct str text;
                enum archive_format format;
        } words[] = { { STR("tar.gz"), ARCHIVE_TGZ }, { STR("tgz"), ARCHIVE_TGZ }, { STR("gzip"), ARCHIVE_TGZ },
                      { STR("lz4"), ARCHIVE_TLZ4 },   { STR("tar"), ARCHIVE_TAR }, { STR("zip"), ARCHIVE_ZIP } };

        for (size_t i = 0; i < ARRAY_LEN(words); i++)
                for (size_t at = 0; at < mime.n; at++)
                        if (str_starts_nocase(str_skip(mime, at), words[i].text))
                                return words[i].format;
        return ARCHIVE_NONE;
}

enum archive_format archive_format_of_magic(const void *p, size_t n)
{
        struct str s = { p, n };

        if (str_starts(s, STR("\x1f\x8b")))
                return ARCHIVE_TGZ;
        if (str_starts(s, STR("\x04\x22\x4d\x18")))
                return ARCHIVE_TLZ4;
        if (str_starts(s, STR("PK\3\4")) || str_starts(s, STR("PK\5\6")))
                return ARCHIVE_ZIP;
        if (n >= 262 && str_starts(str_skip(s, 257), STR("ustar")))
                return ARCHIVE_TAR;
        return ARCHIVE_NONE;
}

const char *archive_foreign_format(const void *p, size_t n)
{
        static const struct {
                struct str magic;
                const char *name;
        } known[] = { { STR("BZh"), "bzip2" },
                      { STR("\3757zXZ"), "xz" },
                      { STR("\x28\xb5\x2f\xfd"), "zstd" },
                      { STR("7z\xbc\xaf\x27\x1c"), "7-Zip" },
                      { STR("Rar!"), "RAR" } };

        for (size_t i = 0; i < ARRAY_LEN(known); i++)
                if (str_starts((struct str){ p, n }, known[i].magic))
                        return known[i].name;
        return NULL;
}

const char *archive_format_ext(enum archive_format f)
{
        static const char *const ext[] = { [ARCHIVE_NONE] = "", [ARCHIVE_TAR] = ".tar", [ARCHIVE_TGZ] = ".tgz", [ARCHIVE_TLZ4] = ".tar.lz4",
                                           [ARCHIVE_ZIP] = ".zip" };

        return ext[f];
}
