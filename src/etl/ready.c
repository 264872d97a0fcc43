/* etl/ready.c: see ready.h. Each but @image is a line of shell around a program of Debian. One that has to go back in the object, or
 * in its result, gets a file without a name, which goes with it however it ends. */
#include "etl/ready.h"

#include <stdio.h>
#include <unistd.h>

#include "base/regex.h"

#define FILE_3 "t=$(mktemp) && exec 3<>\"$t\" && rm \"$t\" && "
#define FILE_4 "t=$(mktemp) && exec 4<>\"$t\" && rm \"$t\" && "

static const struct etl_ready all[] = {
        { "@archive", "tar|tgz|tar.lz4|zip", "^(tar|tgz|tar\\.lz4|zip)$", "bsdtar", "libarchive-tools",
          "case $1 in tgz) set -- --format=pax -z;; tar.lz4) set -- --format=pax --lz4;; tar) set -- --format=pax;; *) set -- --format=zip;; esac\n"
          "exec bsdtar -c -f - \"$@\" @-" },
        { "@audio", "HERTZ [wav|flac|ogg]", "^[1-9][0-9]{2,5}(\n(wav|flac|ogg))?$", "ffmpeg", "ffmpeg",
          /* For a file that was cut off, ffmpeg only warns and exits with 0. It says nothing if an Ogg stream lacks its last page. */
          FILE_3 FILE_4 "cat >&3 || exit\n"
          "said=$(ffmpeg -nostdin -v warning -i /proc/self/fd/3 -vn -ar \"$1\" -y -f \"${2:-wav}\" /proc/self/fd/4 2>&1) ||\n"
          "  { echo \"$said\" >&2; exit 1; }\n"
          "refuse() { echo \"the file is truncated or damaged: $1\" >&2; exit 1; }\n"
          "case $said in\n"
          "*'Error while decoding'*|*'Decoding error'*|*'partial file'*|*'ended prematurely'*|*'filesize and duration do not match'*) refuse \"$said\";;\n"
          "*'Packet corrupt'*) od -An -tx4 -j4 -N4 /proc/self/fd/3 | grep -qE 'ffffffff|00000000| 7fff' || refuse \"$said\";;\n" /* a WAV from a pipe has no length */
          "esac\n"
          "if [ \"$(head -c 4 /proc/self/fd/3 | tr -d '\\0')\" = OggS ]; then\n" /* RFC 3533, 6: the flag of the last page, and its table of sizes */
          "  at=$(LC_ALL=C grep -obaP 'OggS\\x00[\\x04-\\x07]' /proc/self/fd/3 | tail -n 1 | cut -d: -f1)\n"
          "  [ -n \"$at\" ] || refuse 'its last Ogg page is missing'\n"
          "  n=$(($(od -An -tu1 -j$((at + 26)) -N1 /proc/self/fd/3) + 0)); end=$((at + 27 + n))\n"
          "  for size in $(od -An -v -tu1 -j$((at + 27)) -N$n /proc/self/fd/3); do end=$((end + size)); done\n"
          "  [ $end -le $(wc -c </proc/self/fd/3) ] || refuse 'its last Ogg page is incomplete'\n"
          "fi\n"
          "exec cat /proc/self/fd/4" },
        { "@image", "WIDTHxHEIGHT [jpg|png|webp|ppm] [keep]", "^[1-9][0-9]{0,4}x[1-9][0-9]{0,4}(\n(jpg|png|webp|ppm))?(\nkeep)?$", "vipsthumbnail",
          "libvips-tools", NULL },
        { "@tokens", "/PATH/OF/MODEL", "^/[^\n]+$", "spm_encode", "sentencepiece", "exec spm_encode --model=\"$1\" --output_format=id" },
};

const struct etl_ready *etl__ready_find(struct str name)
{
        for (size_t i = 0; i < ARRAY_LEN(all); i++)
                if (str_eq(name, str_of(all[i].name)))
                        return &all[i];
        return NULL;
}

static void add_word(struct buf *b, struct str word)
{
        buf_adds(b, word);
        buf_addc(b, '\0');
}

struct err *etl__ready_expand(const struct etl_ready *r, const json_t *command, struct buf *b)
{
        AUTO_BUF struct buf lines = BUF_INIT;
        AUTO_REGEX struct regex *expects = NULL;
        bool good;
        if (r->script != NULL) {
                add_word(b, STR("sh"));
                add_word(b, STR("-c"));
                add_word(b, str_of(r->script));
        }
        add_word(b, str_of(r->name));
        for (size_t i = 1; i < json_array_size(command); i++) {
                struct str word = json_str(json_array_get(command, i));
                buf_printf(&lines, "%s" STR_FMT, i > 1 ? "\n" : "", STR_ARG(word));
                add_word(b, word);
        }
        TRY(buf_err(&lines));
        TRY(regex_new(str_of(r->expects), &expects));
        TRY(regex_find(expects, buf_str(&lines), &good));
        return good ? NULL : err_new(ERR_INVALID, "expecting %s %s", r->name, r->usage);
}

struct err *etl__ready_check(const struct etl_ready *r)
{
        static const char *const folders[] = { "/usr/local/bin", "/usr/bin", "/bin" };
        char path[128];
        for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
                snprintf(path, sizeof(path), "%s/%s", folders[i], r->program);
                if (access(path, X_OK) == 0)
                        return NULL;
        }
        return err_new(ERR_UNSUPPORTED, "%s needs the program %s: install the package %s on every target", r->name, r->program, r->package);
}
