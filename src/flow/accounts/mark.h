/* flow/accounts/mark.h: the mark of a disabled user, decoded from its document
 * (docs/format/control.md). Pure; any thread.
 *
 * A person gets another ID when their issuer is renamed or changes its name claim. A mark therefore
 * says whom it means: the person whose token from `url` has `name` in `claim`. */
#ifndef ORLOP_FLOW_ACCOUNTS_MARK_H
#define ORLOP_FLOW_ACCOUNTS_MARK_H

#include "base/json.h"

#define DISABLED_DOC "authn/disabled:"

/* Everything is borrowed from the document and the ID. */
struct disabled_mark {
        const json_t *doc; /* the stored form; null: the user is not disabled */
        struct str id;     /* under which they were disabled */

        struct str url; /* of their provider; empty for a local user, or if only the ID is known */
        struct str issuer; /* the name with which the ID starts; empty if none is recorded */
        struct str claim;  /* gave them the ID */
        struct str name;   /* the ID without the issuer's prefix */

        /* Lists, or null. */
        const json_t *subjects; /* their known values of the claim `sub` */
        const json_t *refused;  /* the values of `sub` that have since tried with this login name */
        const json_t
                *others; /* after their issuer's removal: created_ns of other providers at `url` */

        bool has_url; /* the document records `url`; those of earlier releases are empty */
        bool unseen;  /* nobody had signed in with the ID, so it may be a login name */
};

/* `doc` may be null. */
struct disabled_mark flow_mark_decode(struct str id, const json_t *doc);
/* Whether the mark means the person with this value of the claim `sub`. */
bool flow_mark_has_subject(const struct disabled_mark *m, struct str subject);
/* Whether a sign-in with this value of `sub` is recorded in `refused`. */
bool flow_mark_has_refused(const struct disabled_mark *m, struct str subject);
/* Whether `others` has the issuer that was created at this time. */
bool flow_mark_spares(const struct disabled_mark *m, int64_t created_ns);

#endif
