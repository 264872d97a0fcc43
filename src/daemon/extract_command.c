/* daemon/extract_command.c: `orlopd adopt --extract DIR`, the offline half of `orlop mountpath recover`: tells what a disk's copy holds.
 *
 * For each version on stdout, numbers as the machine has them: its bucket's id (8), size (8), lengths of name and pairs (4, 4),
 * the name, the pairs as "key=value" texts that end in NUL, whether it is the current object (1), and its head of s3/transfer.h.
 * The other side answers by bytes on stdin: 'n' asks for the next version, and 'y' for the content.
 * Then come 'y' and the bytes, or 'n': they are damaged, or encrypted. An id of 0 is the end. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/log.h"
#include "daemon/owner.h"
#include "daemon/serve.h"
#include "daemon/settings.h"
#include "s3/transfer.h"
#include "store/chunks.h"
#include "store/store.h"

#define PIECE ((size_t)256 << 10)

static struct err *tell(const void *p, size_t n)
{
        return fwrite(p, 1, n, stdout) == n ? NULL : err_new(ERR_CLOSED, "the reader of the extracted objects has closed the pipe");
}

static struct err *tell_head(uint64_t bid, struct str version_key, const struct obj_meta *m)
{
        struct str name = object_name_of(version_key);
        AUTO_BUF struct buf head = BUF_INIT, pairs = BUF_INIT;
        struct str rest = m->custom, key, value;
        while (store_custom_next(&rest, &key, &value))
                if (!store_custom_is_content(key) && !store_custom_is_origin(m->custom, key))
                        buf_printf(&pairs, STR_FMT "=" STR_FMT "%c", STR_ARG(key), STR_ARG(value), '\0');
        buf_add_u64(&head, bid);
        buf_add_u64(&head, m->size);
        buf_add_u32(&head, (uint32_t)name.n);
        buf_add_u32(&head, (uint32_t)pairs.n);
        buf_adds(&head, name);
        buf_adds(&head, buf_str(&pairs));
        buf_addc(&head, (char)(!object_is_older(version_key) && !m->marker));
        s3_transfer_head(&head, &(struct s3_transfer){ .op = TRANSFER_WRITE, .has_id = m->has_id, .marker = m->marker, .born = m->born,
                                                       .mtime_ns = m->mtime_ns, .number = m->version, .size = m->size, .name = name,
                                                       .pairs = m->custom });
        TRY(err_first(buf_err(&head), buf_err(&pairs)));
        TRY(tell(head.p, head.n));
        return fflush(stdout) == 0 ? NULL : err_new(ERR_CLOSED, "the reader of the extracted objects has closed the pipe");
}

static struct err *tell_bytes(struct content *c)
{
        AUTO_FREE char *piece = malloc(PIECE);
        uint64_t size = content_meta(c)->size;
        struct str mem = content_mem(c);
        if (piece == NULL)
                return err_static(ERR_NO_MEMORY);
        if (mem.p != NULL)
                return tell(mem.p, mem.n);
        for (uint64_t at = 0; at < size; at += PIECE) {
                size_t n = (size_t)MIN((uint64_t)PIECE, size - at);
                TRY(content_read(c, at, piece, n));
                TRY(tell(piece, n));
        }
        return NULL;
}

static struct err *tell_content(struct store *s, const struct obj_key *key)
{
        struct content *c = NULL;
        struct err *bad = store_open_object(s, key, &c);
        if (bad == NULL)
                bad = content_verify(c, 0, content_meta(c)->size);
        if (bad == NULL && store_custom_get(content_meta(c)->custom, STR(CUSTOM_SEALED)).p != NULL)
                bad = err_new(ERR_UNSUPPORTED, "it is encrypted");
        if (bad != NULL && store_lacks_chunks(s, key))
                fputs("orlop: the next object has chunks on other disks of its node: name them with --with\n", stderr);
        struct err *e = tell(bad != NULL ? "n" : "y", 1);
        if (e == NULL && bad == NULL)
                e = tell_bytes(c);
        if (c != NULL)
                content_unref(c);
        if (e == NULL && fflush(stdout) != 0)
                e = err_new(ERR_CLOSED, "the reader of the extracted objects has closed the pipe");
        err_free(bad);
        return e;
}

struct extraction {
        struct store *store;
        struct buf done; /* bucket IDs: a bucket is visited once for each disk */
};

static struct err *one_bucket(void *arg, uint64_t bid)
{
        struct extraction *x = arg;
        struct store *s = x->store;
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        struct err *e = NULL;
        if (bid & BID_SLICES)
                return NULL;
        for (struct buf_reader r = buf_reader_of(buf_str(&x->done)); r.p != r.end;)
                if (buf_get_u64(&r) == bid)
                        return NULL;
        buf_add_u64(&x->done, bid);
        TRY(buf_err(&x->done));
        TRY(store_scan_open_versions(s, bid, STR_NONE, STR_NONE, false, &sc));
        while (e == NULL && store_scan_next(sc, true, &name, &m)) {
                const struct obj_key key = { bid, name };
                e = tell_head(bid, name, &m);
                int answer = EOF;
                while (e == NULL && (answer = getchar()) == 'y')
                        e = tell_content(s, &key);
                if (e == NULL && answer != 'n')
                        e = err_new(ERR_CLOSED, "the reader of the extracted objects has closed the pipe");
        }
        return err_first(e, store_scan_close(sc));
}

/* `others` is a list with commas, or null. */
static struct err *extract(const char *dir, char *others)
{
        static char resolved[SETTINGS_DIRS_MAX][PATH_MAX];
        const char *dirs[SETTINGS_DIRS_MAX] = { dir };
        unsigned n = 1;
        char cluster[64], target[64];
        struct store *s;
        TRY(log_set_levels(STR("warn")));
        TRY(owner_become(&dir, 1));
        for (const char *other; (other = strsep(&others, ",")) != NULL; n++) {
                if (n == SETTINGS_DIRS_MAX)
                        return err_new(ERR_INVALID, "a node has at most %d disks", SETTINGS_DIRS_MAX);
                if ((dirs[n] = realpath(other, resolved[n])) == NULL)
                        return err_sys(errno, "%s", other);
                TRY(store_owner(dirs[n], cluster, target)); /* or the store would make it a new disk */
        }
        TRY(store_owner(dir, cluster, target));
        const struct store_options o = { .paths = dirs, .npaths = n, .cluster_uuid = cluster, .target_id = target };
        TRY(store_open(&o, &s));
        struct extraction x = { .store = s, .done = BUF_INIT };
        struct err *e = store_buckets_each(s, one_bucket, &x);
        buf_fini(&x.done);
        store_close(s);
        const uint64_t end = 0;
        return e != NULL ? e : tell(&end, sizeof(end));
}

int extract_command(int count, char **operands)
{
        if (count != 1 && count != 2) {
                fputs("usage: orlopd adopt --extract DIR [DIR,...] (used by \"orlop mountpath recover\")\n", stderr);
                return 2;
        }
        char text[2048], *dir = realpath(operands[0], NULL);
        struct err *e = dir != NULL ? extract(dir, operands[1]) : err_sys(errno, "%s", operands[0]);
        free(dir);
        if (e == NULL)
                return fflush(stdout) == 0 ? 0 : 1;
        fprintf(stderr, "orlop: %s\n", err_text(e, text, sizeof(text)));
        err_free(e);
        return 1;
}
