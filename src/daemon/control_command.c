/* daemon/control_command.c: `orlopd control`, which `orlop control` runs: looks at the ordered state of a stopped voter,
 * prints it, or makes the voter the only one. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cluster/offline.h"
#include "daemon/owner.h"
#include "daemon/serve.h"

struct options {
        bool json, yes;
        const char *verb, *dir;
};

static void usage(FILE *f)
{
        fputs("usage: orlopd control inspect|export|recover [--json] [--yes] STATE-DIR\n\n"
              "Works on the Raft state of a stopped node. STATE-DIR is its --state, or its first DIR.\n\n"
              "  inspect   show the term, the last entry, a hash of the cluster metadata, and the voters\n"
              "  export    print the cluster metadata as JSON lines; the output contains secret keys\n"
              "  recover   make this node the only voter after the majority is permanently lost. The directory "
              "is copied first.\n"
              "            Stop all other voters; they must join as new nodes. Without --yes, only prints what "
              "it would do.\n\n"
              "Exit code: 0 done, 1 the state is damaged or in use, 2 usage.\n", f);
}

static void inspect_text(const struct offline_voter *v)
{
        const struct raft_inspection *in = &v->now;
        printf("cluster     %s\nmember      %s, voter %" PRIu64 "%s\nterm        %" PRIu64 "\nlast entry  %" PRIu64 "\ndocuments   %" PRIu64
               "\nhash        %016" PRIx64 "\n", v->cluster, v->member, v->id, v->address[0] ? "" : " (not a voter now)", in->term, in->last_index,
               in->documents, in->state_hash);
        printf("applied     %" PRIu64 "\n", v->copy_index);
        if (v->log_error[0] != '\0')
                printf("The Raft log cannot be used: %s\nA recovery would use the cluster metadata in %s.\n", v->log_error, v->copy);
        for (unsigned i = 0; i < in->voters; i++)
                printf("%s %" PRIu64 " %s\n", in->voter[i].voting ? "voter      " : "spare      ", in->voter[i].id, in->voter[i].address);
}

static struct err *print_buf(struct buf *b)
{
        TRY(buf_err(b));
        buf_addc(b, '\n');
        fwrite(b->p, 1, b->n, stdout);
        return NULL;
}

static struct err *inspect_json(const struct offline_voter *v)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct raft_inspection *in = &v->now;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "cluster", v->cluster);
        jw_cstr(&w, "member", v->member);
        jw_u64s(&w, "voter", v->id);
        jw_u64s(&w, "term", in->term);
        jw_u64s(&w, "last_index", in->last_index);
        jw_u64s(&w, "documents", in->documents);
        jw_strf(&w, "state_hash", "%016" PRIx64, in->state_hash);
        jw_u64s(&w, "applied_index", v->copy_index);
        if (v->log_error[0] != '\0')
                jw_cstr(&w, "log_error", v->log_error);
        jw_array(&w, "voters");
        for (unsigned i = 0; i < in->voters; i++) {
                jw_object(&w, NULL);
                jw_u64s(&w, "id", in->voter[i].id);
                jw_cstr(&w, "address", in->voter[i].address);
                jw_bool(&w, "voting", in->voter[i].voting);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return print_buf(&b);
}

static struct err *export_doc(void *arg, const struct doc *d)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        AUTO_JSON json_t *parsed = NULL;
        struct err *e = json_parse(d->body, SIZE_MAX, &parsed);
        (void)arg;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "key", d->key);
        jw_u64s(&w, "modified", d->modified);
        if (e) /* all of ours are JSON; whatever else there is must be seen too */
                jw_str(&w, "text", d->body);
        else
                jw_raw(&w, "body", d->body);
        err_free(e);
        jw_object_end(&w);
        return print_buf(&b);
}

static struct err *recover(const struct options *o, const struct offline_voter *v)
{
        if (!o->yes && v->log_error[0] != '\0') {
                printf("Node %s has no usable Raft log: %s\n"
                       "It would become the only voter of cluster %s, with its copy of the cluster metadata up to entry %" PRIu64 ".\n"
                       "Later changes would be lost: inspect the other proxies, and recover the one with the highest entry.\n"
                       "Add --yes to continue.\n", v->member, v->log_error, v->cluster, v->copy_index);
                return NULL;
        }
        if (!o->yes && v->address[0] == '\0') {
                printf("Node %s is not a voter of cluster %s. It would become the only voter, with its own "
                       "copy of the cluster metadata.\n"
                       "Changes that it has not received would be lost: if a voter is left, recover that voter instead.\n"
                       "Never start another proxy with its old directory afterwards. Add --yes to continue.\n", v->member, v->cluster);
                return NULL;
        }
        if (!o->yes) {
                printf("Node %s would become the only voter of cluster %s, with entry %" PRIu64 " of term "
                       "%" PRIu64 " as its last.\n"
                       "Later changes that only other voters have would be lost. Never start those voters with "
                       "their old directories afterwards.\n"
                       "Add --yes to continue.\n", v->member, v->cluster, v->now.last_index, v->now.term);
                return NULL;
        }
        TRY(cluster_offline_recover(v));
        printf("Node %s is now the only voter of cluster %s. Start it, and then the nodes that have no usable Raft log.\n"
               "Remove each lost node with \"orlop cluster remove NODE --lost\", and join replacements as new nodes.\n", v->member, v->cluster);
        return NULL;
}

static struct err *run(const struct options *o)
{
        struct offline_voter v;
        TRY(cluster_offline_inspect(o->dir, &v));
        if (strcmp(o->verb, "export") == 0)
                return cluster_offline_export(&v, export_doc, NULL);
        if (strcmp(o->verb, "recover") == 0)
                return recover(o, &v);
        if (o->json)
                return inspect_json(&v);
        inspect_text(&v);
        return NULL;
}

static bool is_verb(const char *word)
{
        return strcmp(word, "inspect") == 0 || strcmp(word, "export") == 0 || strcmp(word, "recover") == 0;
}

int control_command(int argc, char **argv)
{
        static const struct option options[] = { { "json", no_argument, NULL, 'j' },
                                                 { "yes", no_argument, NULL, 'y' },
                                                 { "help", no_argument, NULL, 'h' },
                                                 { NULL, 0, NULL, 0 } };
        struct options o = { .verb = NULL };
        for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
                if (option == 'j') {
                        o.json = true;
                } else if (option == 'y') {
                        o.yes = true;
                } else {
                        usage(option == 'h' ? stdout : stderr);
                        return option == 'h' ? 0 : 2;
                }
        }
        if (argc - optind != 2 || !is_verb(argv[optind])) {
                usage(stderr);
                return 2;
        }
        o.verb = argv[optind];
        o.dir = argv[optind + 1];
        struct err *e = owner_become(&o.dir, 1);
        if (e == NULL)
                e = run(&o);
        if (e == NULL)
                return fflush(stdout) == 0 ? 0 : 1;
        char text[2048];
        fprintf(stderr, "orlopd control: %s\n", err_text(e, text, sizeof(text)));
        err_free(e);
        return 1;
}
