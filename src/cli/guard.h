/* cli/guard.h: checks that keep a command from destroying what the user did not name. Main thread. */
#ifndef ORLOP_CLI_GUARD_H
#define ORLOP_CLI_GUARD_H

#include "cli/priv.h"

/* Reserves a destination for one source. `claims` is a JSON object that lives as long as the command.
 * False: the source must be skipped. That is reported as a failure, unless the same source was named twice. */
bool cli__claim(struct cli_work *w, json_t *claims, const char *source, const char *destination);
/* Whether an object is one of the sources of cp or mv. Their last argument is the destination. */
bool cli__is_source(const struct cli_args *a, const struct orlop_bucket *b, const char *object);
/* The names that a listing for -r has found. All zero at first. */
struct cli_selection {
        bool any;                            /* the object of that name, or one in the folder */
        char neighbor[ORLOP_OBJECT_MAX + 1]; /* the first name that only begins with the prefix */
};
/* Whether a listed name is the object or is in the folder that the prefix names. Updates `s`. */
bool cli__in_folder(const char *prefix, const char *name, struct cli_selection *s);
/* Fails if the listing had only neighbors. `remedy` tells how to select those. Returns an exit code. */
int cli__check_partial_name(const struct cli_uri *u, const struct cli_selection *s,
                            const char *remedy);
/* Whether a URI without a final "/" names a folder. For a user who may not list it, it does not. Returns an exit code. */
int cli__is_folder(const struct cli *c, const struct cli_uri *u, bool *ret);
/* Lists for a command that means only the object and the folder of this name, like orlop_list(). A user who may not
 * list the other names with that prefix gets the folder. */
enum orlop_code cli__list_folder(const struct cli *c, const struct cli_uri *u, unsigned flags,
                                 bool (*fn)(void *arg, const struct orlop_entry *e), void *arg,
                                 struct orlop_error *ret_error);
/* Refuses an empty argument, and reports a local destination that looks like a mistyped URI. Returns an exit code. */
int cli__check_paths(const struct cli_args *a, bool removes_source);
/* In a dry run, fails if the destination bucket does not exist. Returns an exit code. */
int cli__check_dry_bucket(const struct cli *c, const struct orlop_bucket *b);
/* For a dry run: whether a file, or with a final "/" a directory, could be created. Prints why not. `planned` is a JSON
 * object that collects the paths of one command. One thread at a time. */
bool cli__plan_path(json_t *planned, const char *path);
/* Appends a space and a word to a command that the user is told to run, quoted for a shell. */
void cli__add_argument(struct buf *command, const char *word);
/* Whether a file has this checksum. Any thread. */
bool cli__file_has(const char *path, const char *type, const char *want);
/* Adds the final slash to the name of a folder if the user may list it only with that. */
void cli__enter_own_folder(const struct cli *c, struct cli_uri *u);

#endif
