/* daemon/fsck_command.c: `orlopd fsck`, which `orlop fsck` runs: checks directories that no daemon holds. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/str.h"
#include "daemon/owner.h"
#include "daemon/serve.h"
#include "daemon/settings.h"
#include "store/fsck/fsck.h"

struct output {
        bool json, tty;
};

static void say(void *arg, bool progress, const char *line)
{
        struct output *o = arg;
        if (progress) {
                if (o->tty)
                        fprintf(stderr, "\r\033[K%s", line);
                return;
        }
        fprintf(o->json ? stderr : stdout, "%s%s\n", o->tty ? "\r\033[K" : "", line);
}

static void usage(FILE *f)
{
        fputs("usage: orlopd fsck [--repair | --rebuild] [--accept-loss] [--json] DIR [DIR...]\n\n"
              "Verifies everything that is stored in each DIR. Stop the daemon first.\n\n"
              "  --repair   move corrupt data to quarantine/, delete orphaned files, and repair the metadata database\n"
              "  --rebuild  rebuild lost metadata records from the data files\n"
              "  --accept-loss\n"
              "             repair and rebuild although metadata is lost\n"
              "  --json     print the totals as JSON\n\n"
              "Exit code: 0 clean (or all repaired), 1 something is corrupt, missing or lost, 2 the check could not be done or was refused.\n", f);
}

static void print_report(const struct output *o, const struct fsck_report *r)
{
        if (o->tty)
                fputs("\r\033[K", stderr);
        printf(o->json ? "{\"objects\":%lu,\"bytes\":%lu,\"contents\":%lu,\"corrupt\":%lu,\"missing\":%lu,\"orphans\":%lu,\"repaired\":%lu,\"rebuilt\":%lu,"
                       : "objects %lu, bytes %lu, data files %lu\ncorrupt %lu, missing %lu, orphans %lu, repaired %lu, rebuilt %lu\n",
               (unsigned long)r->objects, (unsigned long)r->bytes, (unsigned long)r->contents, (unsigned long)r->corrupt, (unsigned long)r->missing,
               (unsigned long)r->orphans, (unsigned long)r->repaired, (unsigned long)r->rebuilt);
        if (o->json) {
                printf("\"removed\":%lu,\"lost\":%lu,\"incomplete\":%s}\n", (unsigned long)r->removed, (unsigned long)r->lost,
                       r->incomplete ? "true" : "false");
                return;
        }
        if (r->removed > 0)
                printf("%lu damaged objects were moved to quarantine/. They are lost unless they were rebuilt or have another copy.\n",
                       (unsigned long)r->removed);
        if (r->lost > 0)
                printf("%lu small objects have no metadata record. They are lost unless another node has a copy.\n", (unsigned long)r->lost);
        if (r->incomplete)
                puts("Some metadata was unreadable. Buckets with one copy may lack small objects and delete markers that are not named above.");
}

int fsck_command(int argc, char **argv)
{
        static const struct option options[] = {
                { "repair", no_argument, NULL, 'r' },      { "rebuild", no_argument, NULL, 'b' },
                { "accept-loss", no_argument, NULL, 'a' }, { "json", no_argument, NULL, 'j' },
                { "help", no_argument, NULL, 'h' },        { NULL, 0, NULL, 0 }
        };
        enum fsck_mode mode = FSCK_CHECK;
        bool accept_loss = false;
        struct output out = { false, isatty(STDERR_FILENO) };
        for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
                if (option == 'r' || option == 'b') {
                        mode = option == 'r' ? FSCK_REPAIR : FSCK_REBUILD;
                } else if (option == 'a') {
                        accept_loss = true;
                } else if (option == 'j') {
                        out.json = true;
                } else {
                        usage(option == 'h' ? stdout : stderr);
                        return option == 'h' ? 0 : 2;
                }
        }
        char **dirs = argv + optind;
        unsigned n = (unsigned)(argc - optind);
        if (n == 0 || n > SETTINGS_DIRS_MAX) {
                usage(stderr);
                return 2;
        }
        if (accept_loss && mode == FSCK_CHECK) {
                fputs("orlopd fsck: --accept-loss requires --repair or --rebuild\n", stderr);
                return 2;
        }
        struct fsck_report report = { 0 };
        char *paths[SETTINGS_DIRS_MAX] = { NULL };
        struct err *e = NULL;
        for (unsigned i = 0; e == NULL && i < n; i++) {
                paths[i] = realpath(dirs[i], NULL);
                if (paths[i] == NULL)
                        e = err_sys(errno, "%s", dirs[i]);
        }
        if (e == NULL)
                e = owner_become((const char *const *)paths, n);
        if (e == NULL)
                e = store_fsck((const char *const *)paths, n, accept_loss ? FSCK_ACCEPT_LOSS : mode, say, &out, &report);
        for (unsigned i = 0; i < n; i++)
                free(paths[i]);
        if (e != NULL) {
                char text[2048];
                fprintf(stderr, "orlopd fsck: %s\n", err_text(e, text, sizeof(text)));
                err_free(e);
                return 2;
        }
        print_report(&out, &report);
        return report.lost > 0 || report.incomplete || report.corrupt + report.missing > report.repaired + report.rebuilt ? 1 : 0;
}
