/* cli/usable.c: see usable.h. */
#include "cli/usable.h"

#include <inttypes.h>

#include "cli/settings.h"

json_t *cli_usable_of(const struct cli *c, const struct orlop_bucket *b)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct orlop_reply *reply;
        json_t *row = NULL;
        cli__target_of("buckets", b, "", NULL, &t);
        const struct orlop_call call = { .method = "GET",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query),
                                         .action = "usable-space" };
        if (orlop_call(c->h, &call, &reply, NULL))
                return NULL;
        err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &row));
        orlop_reply_free(reply);
        return row;
}

void cli_usable_print(const json_t *row)
{
        char all[32], below[32];
        uint64_t bytes = cli__number(row, "bytes"), high = cli__number(row, "bytes_below_highwm");
        bool by_quota = json_is_true(json_object_get(row, "limited_by_quota"));
        if (!json_is_integer(json_object_get(row, "bytes"))) {
                printf("unknown: %s\n",
                       row ? "a target is unavailable, and does not report its space"
                           : "the endpoint gave no estimate");
                return;
        }
        printf("about %s more%s", cli__bytes(bytes, all), by_quota ? " within the quota" : "");
        if (!by_quota || high < bytes)
                printf(", %s below space.highwm", cli__bytes(high, below));
        printf("\n");
}

void cli_usable_print_all(const json_t *rows)
{
        printf("usable space (estimate; all redundancies share the same disks)\n");
        if (json_array_size(rows) == 0) {
                printf("  ");
                cli_usable_print(NULL);
        }
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *row = json_array_get(rows, i);
                char name[64], mirror[32] = "";
                if (cli__number(row, "mirror") > 1)
                        snprintf(mirror, sizeof(mirror), ", mirror %" PRIu64,
                                 cli__number(row, "mirror"));
                snprintf(name, sizeof(name), "redundancy %.16s%s", cli__field(row, "redundancy"),
                         mirror);
                printf("  %-25s ", name);
                cli_usable_print(row);
        }
}
