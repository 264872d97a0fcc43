/* cli/backup/state.c: see state.h. */
#include "cli/backup/state.h"

#include <stdlib.h>

#define REQUEST_MAX ((size_t)63 << 20) /* the server's limit, less room for --revive */

struct err *state_next_removals(json_t *removals, size_t max, void **at, json_t **ret)
{
        AUTO_JSON json_t *page = json_object();
        for (; *at != NULL && json_object_size(page) < max;
             *at = json_object_iter_next(removals, *at))
                if (json_object_set(page, json_object_iter_key(*at), json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(page);
        return NULL;
}

struct err *state_check_size(const json_t *state)
{
        AUTO_JSON json_t *page = NULL, *parsed = NULL;
        json_t *removals = json_object_get(state, "removals");
        void *at = json_object_iter(removals);
        TRY(state_next_removals(removals, STATE_PAGE_SMALL, &at, &page));
        AUTO_JSON json_t *request = json_pack("[O?, O?, O?, O]", json_object_get(state, "config"),
                                              json_object_get(state, "documents"),
                                              json_object_get(state, "names"), page);
        AUTO_FREE char *text = json_dumps(request, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY_WRAP(json_parse(str_of(text), REQUEST_MAX, &parsed),
                 "the users, roles and keys are too large for restore --state; delete unused ones, "
                 "or make backups with --no-state");
        return NULL;
}
