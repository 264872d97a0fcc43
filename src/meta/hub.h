/* meta/hub.h: names and URLs of a model hub, and the configuration's section "hub" (docs/train/hugging-face.md). Pure; any thread.
 *
 * The provider hf has a bucket for each type of repository. Clients name a file ORG/REPO[@REVISION]/PATH. What is stored
 * has other names, which start with a dot (docs/format/hub.md). */
#ifndef ORLOP_META_HUB_H
#define ORLOP_META_HUB_H

#include "meta/config.h"
#include "meta/name.h"

#define HUB_FILES ".files/"
#define HUB_DOCUMENTS ".meta/"
#define HUB_DEFAULT_REVISION "main"
#define HUB_REPO_MAX 193
#define HUB_REVISION_MAX 200
#define HUB_COMMIT_LENGTH 40
#define HUB_ONLY_DOWNLOADS "Orlop serves only downloads of models, data sets and kernels; send this request to the hub itself"

/* Whether the bucket's objects are the files of a hub's repositories. */
static inline bool bck_is_hub(const struct bck *b)
{
        return b->provider == PROVIDER_HF;
}
/* Whether this is the name of something stored in such a bucket, which clients cannot read. */
static inline bool hub_is_stored(struct str name)
{
        return name.n > 0 && name.p[0] == '.';
}
/* Whether the name in this bucket is a client's name for a file of a hub. */
static inline bool hub_is_alias(const struct bck *b, struct str name)
{
        return bck_is_hub(b) && !hub_is_stored(name);
}
enum hub_type { HUB_MODELS, HUB_DATASETS, HUB_KERNELS, HUB_TYPES };
/* The bucket for repositories of this type. Its name is also the type's name in the hub's URLs. */
struct bck hub_bck(enum hub_type type);
/* The type whose bucket has this name, or HUB_TYPES. */
enum hub_type hub_type_of(struct str bucket);
/* The text before the repository in the URL of a file of this bucket, such as "datasets/". */
const char *hub_file_prefix(struct str bucket);

/* "ORG/REPO", or "REPO" alone. */
bool hub_is_repo(struct str s);
/* A branch, a tag or a commit. */
bool hub_is_revision(struct str s);
/* Exactly so many lower-case hexadecimal digits. */
bool hub_is_hash(struct str s, size_t digits);

struct hub_name {
        struct str repo;
        struct str revision; /* decoded; never empty */
        struct str path;     /* may be empty */
        size_t root;         /* the length of what comes before the path, without its slash */
};
/* Reads ORG/REPO[@REVISION][/PATH] or REPO@REVISION[/PATH]. Texts are borrowed or in the arena. False: it is neither. */
bool hub_name_parse(struct arena *a, struct str name, struct hub_name *ret);
/* Whether a job's template is a prefix, although '@' or '%' would make it a range in any other bucket. */
static inline bool hub_template_is_prefix(const struct bck *b, struct str text)
{
        return bck_is_hub(b) && str_find(text, '@') >= 0 && str_find(text, '{') < 0;
}
/* Whether a client's prefix selects whole repositories, so that HUB_FILES followed by it selects their stored files. */
bool hub_prefix_is_whole(struct str prefix);

enum hub_route { HUB_INFO, HUB_TREE, HUB_PATHS, HUB_REFS, HUB_COMMITS, HUB_AUTH_CHECK, HUB_FILE, HUB_PUBLISHER };
struct hub_url {
        enum hub_route route;
        enum hub_type type;
        struct hub_name name; /* without root. For HUB_PUBLISHER, `repo` is an organization */
};
/* Reads the percent-encoded path of a request to a hub. NOT_IMPLEMENTED: another route. INVALID, MALFORMED. */
MUST_CHECK struct err *hub_url_parse(struct arena *a, struct str path, struct hub_url *ret);

/* Whether hub.grants names this repository. */
bool hub_is_granted(const struct config *c, const struct bck *b, struct str repo);
/* The next revision in this bucket that hub.pins names. *rest starts as the option's value. */
bool hub_next_pin(struct arena *a, struct str *rest, const struct bck *b, struct hub_name *ret);
/* Checks the section. INVALID. */
MUST_CHECK struct err *hub_config_check(const struct config *c);

#endif
