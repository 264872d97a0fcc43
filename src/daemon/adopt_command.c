/* daemon/adopt_command.c: `orlopd adopt`, which `orlop mountpath adopt` runs: disks of a node whose state is lost become a
 * node of their own, with all that they hold.
 *
 * A disk says whose it was, and its records have the numbers of their buckets. So a new cluster of one is made under the
 * old ids, with a bucket for each number; their names and properties are lost. */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster/control.h"
#include "daemon/owner.h"
#include "daemon/serve.h"
#include "daemon/settings.h"
#include "store/store.h"

struct adoption {
        const char *paths[SETTINGS_DIRS_MAX];
        unsigned n;
        char cluster[64], target[64];
        struct cluster *c;
        unsigned buckets;
};

/* All belong to one node, whose state lies on none of them. */
static struct err *whose(struct adoption *a)
{
        const char *home;
        char identity[4096];
        for (unsigned i = 0; i < a->n; i++) {
                char cluster[64], target[64];
                TRY(store_owner(a->paths[i], cluster, target));
                if (i > 0 && (strcmp(cluster, a->cluster) != 0 || strcmp(target, a->target) != 0))
                        return err_new(ERR_FOREIGN, "%s and %s belong to different nodes: adopt them one by one", a->paths[0],
                                       a->paths[i]);
                memcpy(a->cluster, cluster, sizeof(cluster));
                memcpy(a->target, target, sizeof(target));
        }
        TRY(cluster_home(NULL, a->paths, a->n, &home));
        snprintf(identity, sizeof(identity), "%s/orlop/control/identity.json", home);
        if (access(identity, F_OK) == 0)
                return err_new(ERR_EXISTS, "%s has its node identity and needs no adoption: start orlopd with it", home);
        return NULL;
}

static struct err *adopt_bucket(void *arg, uint64_t bid)
{
        struct adoption *a = arg;
        struct bck bck = { .provider = PROVIDER_AIS };
        snprintf(bck.name, sizeof(bck.name), "adopted-%" PRIu64, bid & INT64_MAX);
        if ((bid & BID_SLICES) || !(bid >> 63)) /* parts of coded objects; what a cloud has itself */
                return NULL;
        struct err *e = cluster_bucket_adopt(a->c, &bck, bid);
        if (err_code(e) == ERR_BUCKET_EXISTS) { /* on another disk, too */
                err_free(e);
                return NULL;
        }
        TRY(e);
        printf("ais://%s\n", bck.name);
        a->buckets++;
        return NULL;
}

static struct err *adopt(struct adoption *a)
{
        struct store *s = NULL;
        struct cluster_opts o = { .state_dir = a->paths[0], .cluster_uuid = a->cluster, .target_id = a->target };
        const struct store_options so = { .paths = a->paths, .npaths = a->n, .cluster_uuid = a->cluster, .target_id = a->target };
        TRY(whose(a));
        for (unsigned i = 0; i < CLUSTER_NETS; i++)
                o.addr[i] = (struct cluster_addr){ "127.0.0.1", "8080", "http://127.0.0.1:8080" }; /* until the first start */
        TRY(store_open(&so, &s));
        struct err *e = cluster_open(&o, &a->c);
        if (e == NULL)
                e = store_buckets_each(s, adopt_bucket, a);
        cluster_close(a->c);
        store_close(s);
        return e;
}

static void usage(FILE *f)
{
        fputs("usage: orlopd adopt DIR [DIR...]\n\n"
              "Turns disks that carry no node identity into a standalone node. Their buckets are named adopted-N.\n"
              "Afterwards, start orlopd with the same DIRs. Disks that have a node identity do not need this.\n\n"
              "Exit code: 0 done, 1 not possible, 2 usage.\n", f);
}

int adopt_command(int argc, char **argv)
{
        static const struct option options[] = { { "extract", no_argument, NULL, 'x' },
                                                 { "help", no_argument, NULL, 'h' },
                                                 { NULL, 0, NULL, 0 } };
        struct adoption a = { .n = 0 };
        struct err *e = NULL;
        bool extract = false;
        for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
                if (option != 'x') {
                        usage(option == 'h' ? stdout : stderr);
                        return option == 'h' ? 0 : 2;
                }
                extract = true;
        }
        if (extract)
                return extract_command(argc - optind, argv + optind);
        if (optind == argc || argc - optind >= SETTINGS_DIRS_MAX) {
                usage(stderr);
                return 2;
        }
        for (int i = optind; i < argc && e == NULL; i++) {
                a.paths[a.n] = realpath(argv[i], NULL);
                if (a.paths[a.n] == NULL)
                        e = err_sys(errno, "%s", argv[i]);
                else
                        a.n++;
        }
        if (e == NULL)
                e = owner_become(a.paths, a.n);
        if (e == NULL)
                e = adopt(&a);
        for (unsigned i = 0; i < a.n; i++)
                free((void *)(uintptr_t)a.paths[i]);
        if (e == NULL) {
                printf("%u buckets: start orlopd with these directories\n", a.buckets);
                return 0;
        }
        char text[2048];
        fprintf(stderr, "orlopd adopt: %s\n", err_text(e, text, sizeof(text)));
        err_free(e);
        return 1;
}
