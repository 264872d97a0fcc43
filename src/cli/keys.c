/* cli/keys.c: lists of configuration keys and bucket properties, and advice about keys that the user has typed.
 *
 * The server decides what is valid: it may be newer than this program, so an unknown key is sent anyway. */
#include "cli/keys.h"

#include <string.h>

#include "cli/suggest.h"
#include "meta/unused.h"

static void print_key(const struct cli *c, const struct description *d)
{
        const char *text = d->text ? d->text : "";
        if (!c->json) {
                printf("%s  (%s%s%s%s%s%s)\n    %s%s\n", d->key, d->type, d->range[0] ? " " : "", d->range, d->initial[0] ? ", default " : "",
                       d->initial, d->read_only ? ", read-only" : "", d->no_effect ? "No effect. " : "", text);
                return;
        }
        struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "key", d->key);
        jw_cstr(&w, "type", d->type);
        jw_cstr(&w, "default", d->initial);
        jw_cstr(&w, "range", d->range);
        jw_cstr(&w, "description", text);
        jw_bool(&w, "no_effect", d->no_effect);
        jw_bool(&w, "read_only", d->read_only);
        jw_bool(&w, "per_node", d->per_node);
        jw_bool(&w, "inherited", d->inherited);
        cli__json_end(&w);
}

int cli__run_keys(struct cli *c, const struct cli_args *a)
{
        enum describe_table table = strcmp(a->command->name, "config keys") == 0 ? DESCRIBE_CONFIG : DESCRIBE_BUCKET;
        struct description d;
        bool found = false;
        for (size_t i = 0; describe_at(table, i, &d); i++) {
                if (a->npos ? !str_starts(str_of(d.key), str_of(a->pos[0])) : d.no_effect && !cli_has(a, "all"))
                        continue;
                print_key(c, &d);
                found = true;
        }
        if (!found)
                cli__error("no key begins with \"%s\"", a->pos[0]);
        return found ? CLI_OK : CLI_NOT_FOUND;
}

static struct str key_of(const char *arg)
{
        struct str rest = str_of(arg);
        return str_cut(&rest, '=');
}

static void warn_features(struct str mask)
{
        AUTO_BUF struct buf names = BUF_INIT;
        uint64_t features;
        if (str_u64(mask, &features))
                unused_features(features, &names);
        if (names.n > 0)
                cli__error("warning: these feature flags have no effect: " STR_FMT, STR_ARG(buf_str(&names)));
}

void cli__keys_warn(enum describe_table table, const char *const *args, unsigned n)
{
        struct description d;
        for (unsigned i = 0; i < n; i++) {
                if (!describe_find(table, key_of(args[i]), &d))
                        continue;
                if (d.no_effect)
                        cli__error("warning: %s is accepted for compatibility with AIStore, but has no effect. %s", d.key, d.text);
                else if (str_starts(str_of(args[i]), STR("features=")))
                        warn_features(str_skip(str_of(args[i]), strlen("features=")));
                else if (strcmp(args[i], "versioning.enabled=true") == 0)
                        cli__error("warning: versioning.enabled only counts overwrites. To keep old versions, enable S3 versioning: "
                                   "orlop bucket settings set BUCKET versioning on");
        }
}

void cli__keys_suggest(enum describe_table table, const char *const *args, unsigned n)
{
        const char *list = table == DESCRIBE_CONFIG ? "orlop config keys" : "orlop bucket props keys";
        struct description d;
        for (unsigned i = 0; i < n; i++) {
                struct cli_nearest near;
                if (describe_find(table, key_of(args[i]), &d))
                        continue;
                cli_nearest_init(&near, key_of(args[i]));
                for (size_t k = 0; describe_at(table, k, &d); k++)
                        cli_nearest_try(&near, str_of(d.key));
                if (near.word[0])
                        cli__error("hint: did you mean %s? \"%s\" lists the keys", near.word, list);
                else
                        cli__error("hint: \"%s\" lists the keys", list);
        }
}
