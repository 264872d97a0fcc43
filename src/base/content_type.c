/* base/content_type.c: see content_type.h. */
#include "base/content_type.h"

#include <string.h>

#include "base/str.h"

static const char *const types[][2] = {
        { "aac", "audio/aac" },
        { "avif", "image/avif" },
        { "bmp", "image/bmp" },
        { "bz2", "application/x-bzip2" },
        { "css", "text/css" },
        { "csv", "text/csv" },
        { "flac", "audio/flac" },
        { "gif", "image/gif" },
        { "gz", "application/gzip" },
        { "htm", "text/html" },
        { "html", "text/html" },
        { "ico", "image/vnd.microsoft.icon" },
        { "jpeg", "image/jpeg" },
        { "jpg", "image/jpeg" },
        { "js", "text/javascript" },
        { "json", "application/json" },
        { "jsonl", "application/x-ndjson" },
        { "log", "text/plain" },
        { "m4a", "audio/mp4" },
        { "md", "text/markdown" },
        { "mjs", "text/javascript" },
        { "mkv", "video/x-matroska" },
        { "mov", "video/quicktime" },
        { "mp3", "audio/mpeg" },
        { "mp4", "video/mp4" },
        { "ogg", "audio/ogg" },
        { "opus", "audio/ogg" },
        { "otf", "font/otf" },
        { "parquet", "application/vnd.apache.parquet" },
        { "pdf", "application/pdf" },
        { "png", "image/png" },
        { "svg", "image/svg+xml" },
        { "tar", "application/x-tar" },
        { "tgz", "application/gzip" },
        { "tif", "image/tiff" },
        { "tiff", "image/tiff" },
        { "tsv", "text/tab-separated-values" },
        { "ttf", "font/ttf" },
        { "txt", "text/plain" },
        { "wasm", "application/wasm" },
        { "wav", "audio/wav" },
        { "webm", "video/webm" },
        { "webp", "image/webp" },
        { "woff", "font/woff" },
        { "woff2", "font/woff2" },
        { "xml", "application/xml" },
        { "xz", "application/x-xz" },
        { "yaml", "application/yaml" },
        { "yml", "application/yaml" },
        { "zip", "application/zip" },
        { "zst", "application/zstd" },
};

const char *content_type_of_name(const char *name)
{
        const char *dot = strrchr(name, '.');
        for (size_t i = 0; dot && i < ARRAY_LEN(types); i++)
                if (str_eq_nocase(str_of(dot + 1), str_of(types[i][0])))
                        return types[i][1];
        return NULL;
}
