/* etl/identity.c: a digest of what an ETL computes, by which jobs recognize results that are up to date.
 *
 * It is the same on every target and after a restart, so it leaves out the times of files. It cannot cover the modules
 * that a program imports, so each new definition of an ETL has another digest. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>

#include "etl/transformer.h"
#include "os/file.h"

#define PIECE ((size_t)64 * 1024)
#define READ_MAX ((off_t)64 << 20) /* a larger file counts with its size and these first bytes */
#define PAYLOAD "ETL_CLASS_PAYLOAD="
#define IMAGE_REVISION                                                                             \
        "2" /* raise it when the results of @image change, so that jobs replace them */

void etl__digest_text(struct digest *d, struct str s)
{
        uint64_t n = s.n;
        digest_update(d, &n, sizeof(n));
        if (n > 0)
                digest_update(d, s.p, s.n);
}

static void add_file(struct digest *d, const char *path)
{
        struct stat st;
        if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
                return;
        AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        AUTO_FREE char *piece = malloc(PIECE);
        digest_update(d, &st.st_size, sizeof(st.st_size));
        for (off_t at = 0; fd >= 0 && piece != NULL && at < MIN(st.st_size, READ_MAX);
             at += (off_t)PIECE) {
                size_t n = 0;
                err_free(file_pread(fd, piece, PIECE, at, &n));
                digest_update(d, piece, n);
        }
}

static void add_directory(struct digest *d, const char *dir)
{
        struct dirent **names;
        char path[4096];
        int n = scandir(dir, &names, NULL, alphasort);
        for (int i = 0; i < n; i++) {
                if (snprintf(path, sizeof(path), "%s/%s", dir, names[i]->d_name) <
                    (int)sizeof(path))
                        add_file(d, path);
                free(names[i]);
        }
        if (n >= 0)
                free((void *)names);
}

/* cloudpickle gives each class a random UUID: a string of 32 bytes, followed by the opcodes MEMOIZE, NONE and TUPLE. */
static void add_class(struct digest *d, struct str base64)
{
        AUTO_ARENA struct arena a;
        struct str pickle = base64;
        size_t from = 0;
        arena_init(&a, 4096, 0);
        err_free(str_base64_decode(&a, base64, &pickle));
        for (size_t i = 0; i + 37 <= pickle.n; i++) {
                const char *p = pickle.p + i;
                if (i < from || memcmp(p, "\x8c\x20", 2) != 0 || p[14] != '4' ||
                    memcmp(p + 34, "\x94Nt", 3) != 0)
                        continue;
                digest_update(d, pickle.p + from, i - from);
                from = i + 34;
        }
        etl__digest_text(d, str_skip(pickle, from));
}

struct digest etl__identity_of(const struct etl_spec *s)
{
        struct digest d;
        struct str words = s->is_class ? STR_NONE : s->command.n > 0 ? s->command : s->start.argv;
        digest_init(&d, DIGEST_SHA256);
        etl__digest_text(&d, s->pod);
        etl__digest_text(&d, words);
        if (s->ready != NULL && s->ready->script == NULL)
                etl__digest_text(&d, STR(IMAGE_REVISION));
        while (words.n > 0) {
                struct str word = str_cut(&words, '\0');
                if (str_starts(word, STR("/")))
                        add_file(&d, word.p);
        }
        if (s->start.dir.n > 0)
                add_directory(&d, s->start.dir.p);
        for (struct str rest = s->client_env; rest.n > 0;) {
                struct str one = str_cut(&rest, '\0');
                if (str_starts(one, STR(PAYLOAD)))
                        add_class(&d, str_skip(one, strlen(PAYLOAD)));
                else if (!str_starts(one, STR("NUM_WORKERS=")))
                        etl__digest_text(&d, one);
        }
        return d;
}

static bool takes_arguments(const struct etl_spec *s)
{
        return s->ready == NULL &&
               (s->way != ETL_COMMAND || str_find_str(s->command, STR("{}")) >= 0);
}

struct err *etl_describe(struct etls *all, struct str names, struct str args,
                         const struct etl_pace *pace, struct digest *identity,
                         unsigned *ret_workers)
{
        unsigned workers = 0;
        etl__digest_text(identity, args);
        for (; names.n > 0; args = STR_NONE) {
                struct str name = str_cut(&names, ',');
                struct transformer *t;
                unsigned char sum[DIGEST_MAX];
                if (name.n == 0)
                        continue;
                TRY(etl__transformer_get(all, name, pace, &t));
                /* A command is started for each object. Other transformers read their files once. */
                struct digest d =
                        t->spec.way == ETL_COMMAND ? etl__identity_of(&t->spec) : t->identity;
                bool ignored = args.n > 0 && !takes_arguments(&t->spec);
                if (t->definition[0] != '\0')
                        etl__digest_text(&d, str_of(t->definition));
                digest_update(identity, sum, digest_final(&d, sum));
                workers += atomic_load(&t->workers);
                etl__transformer_unref(t);
                if (ignored)
                        return err_new(ERR_INVALID,
                                       "ETL \"" STR_FMT
                                       "\" takes no arguments: its command has no \"{}\"",
                                       STR_ARG(name));
        }
        *ret_workers = workers;
        return NULL;
}
