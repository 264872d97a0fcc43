/* client/edit.h: conditional writes for the mount (docs/design/mount.md). liborlop does not export them.
 * CONFLICT: the condition does not hold. That can also be the result of a repeated request. */
#ifndef ORLOP_CLIENT_EDIT_H
#define ORLOP_CLIENT_EDIT_H

#include "client/orlop.h"

#define CLIENT_EDIT_CKSUM "xxhash2"

struct client_edit {
        const char *condition; /* the ETag from orlop_head(), or EDIT_ABSENT */
        uint64_t keep, size;
        const char *cksum;         /* of the body; may be null */
        const char *const *custom; /* as in orlop_put_options */
};
/* UNSUPPORTED: the cluster does not accept edits and conditional completions yet. */
enum orlop_code client_edit_probe(struct orlop *h, const struct orlop_bucket *b);
/* Changes ranges of an object. meta/edit.h describes the body. */
enum orlop_code client_edit(struct orlop *h, const struct orlop_bucket *b, const char *object,
                            const struct client_edit *edit, const struct orlop_source *body,
                            struct orlop_info *ret_info, struct orlop_error *ret_error);
/* As orlop_rename(). A condition is an ETag from orlop_head(), or null; `to_is` can also be EDIT_ABSENT.
 * With `from_is`, ret_info gets the ETag that the rename gave the object. */
enum orlop_code client_rename(struct orlop *h, const struct orlop_bucket *b, const char *from,
                              const char *from_is, const char *to, const char *to_is,
                              struct orlop_info *ret_info, struct orlop_error *ret_error);
/* As orlop_upload_part(). The server verifies `cksum`, unless it is null. */
enum orlop_code client_upload_part(struct orlop_upload *u, unsigned number,
                                   const struct orlop_source *body, const char *cksum,
                                   struct orlop_error *ret_error);
/* As orlop_upload_complete(). With the condition EDIT_ABSENT or "any", the object gets `custom`. */
enum orlop_code client_upload_complete(struct orlop_upload *u, unsigned nparts,
                                       const char *condition, const char *const *custom,
                                       struct orlop_info *ret_info, struct orlop_error *ret_error);

#endif
