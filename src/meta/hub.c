/* meta/hub.c: see hub.h. */
#include "meta/hub.h"

#include "meta/option.h"

#define SEGMENT_MAX 96u

static const struct {
        const char *bucket, *file_prefix;
} types[HUB_TYPES] = {
        [HUB_MODELS] = { "models", "" }, [HUB_DATASETS] = { "datasets", "datasets/" }, [HUB_KERNELS] = { "kernels", "kernels/" },
};

struct bck hub_bck(enum hub_type type)
{
        struct bck b = { .provider = PROVIDER_HF };
        ASSERT(type < HUB_TYPES);
        str_copy(b.name, sizeof(b.name), str_of(types[type].bucket));
        return b;
}

enum hub_type hub_type_of(struct str bucket)
{
        enum hub_type type = HUB_MODELS;
        while (type < HUB_TYPES && !str_eq(bucket, str_of(types[type].bucket)))
                type++;
        return type;
}

const char *hub_file_prefix(struct str bucket)
{
        enum hub_type type = hub_type_of(bucket);
        return type < HUB_TYPES ? types[type].file_prefix : "";
}

static bool is_segment(struct str s)
{
        for (size_t i = 0; i < s.n; i++)
                if (!str_is_unreserved(s.p[i]) || s.p[i] == '~')
                        return false;
        return s.n > 0 && s.n <= SEGMENT_MAX && s.p[0] != '.' && str_find_str(s, STR("..")) < 0;
}

bool hub_is_repo(struct str s)
{
        bool two = str_find(s, '/') >= 0;
        struct str first = str_cut(&s, '/');
        return is_segment(first) && (!two || is_segment(s));
}

bool hub_is_revision(struct str s)
{
        for (size_t i = 0; i < s.n; i++)
                if ((unsigned char)s.p[i] <= ' ' || s.p[i] == 0x7f)
                        return false;
        return s.n > 0 && s.n <= HUB_REVISION_MAX && s.p[0] != '.' && str_find_str(s, STR("..")) < 0;
}

bool hub_is_hash(struct str s, size_t digits)
{
        for (size_t i = 0; i < s.n; i++)
                if (str_find(STR("0123456789abcdef"), s.p[i]) < 0)
                        return false;
        return s.n == digits;
}

/* ---- object names ---- */

bool hub_name_parse(struct arena *a, struct str name, struct hub_name *ret)
{
        struct str rest = name, root = str_cut(&rest, '/');
        if (str_find(root, '@') < 0) {
                struct str second = str_cut(&rest, '/');
                if (second.n == 0)
                        return false;
                root.n += 1 + second.n;
        }
        struct hub_name n = { .revision = STR(HUB_DEFAULT_REVISION), .path = rest, .root = root.n };
        bool named = str_find(root, '@') >= 0;
        n.repo = str_cut(&root, '@');
        AUTO_ERR struct err *e = named ? str_percent_decode(a, root, false, &n.revision) : NULL;
        if (e != NULL || !hub_is_repo(n.repo) || !hub_is_revision(n.revision))
                return false;
        *ret = n;
        return true;
}

bool hub_prefix_is_whole(struct str prefix)
{
        struct str rest = prefix;
        str_cut(&rest, '/');
        str_cut(&rest, '/');
        return rest.n == 0 && str_find(prefix, '@') < 0 && !hub_is_stored(prefix);
}

/* ---- URLs ---- */

static bool skip(struct str *s, const char *prefix)
{
        bool starts = str_starts(*s, str_of(prefix));
        if (starts)
                *s = str_skip(*s, strlen(prefix));
        return starts;
}

static const struct verb {
        const char *word;
        enum hub_route route;
        bool api, revision, path;
} verbs[] = {
        { "", HUB_INFO, true, false, false },          { "revision", HUB_INFO, true, true, false },
        { "tree", HUB_TREE, true, true, true },        { "paths-info", HUB_PATHS, true, true, false },
        { "refs", HUB_REFS, true, false, false },      { "commits", HUB_COMMITS, true, true, false },
        { "auth-check", HUB_AUTH_CHECK, true, false, false }, { "resolve", HUB_FILE, false, true, true },
};

/* Matches "REPO/VERB/REVISION/PATH" for a repository of so many segments. The texts stay encoded. */
static bool match(struct str path, bool api, unsigned segments, struct hub_url *ret)
{
        struct str rest = path, repo = str_cut(&rest, '/');
        if (segments == 2) {
                struct str second = str_cut(&rest, '/');
                bool is_verb = rest.n == 0 && (str_eq(second, STR("refs")) || str_eq(second, STR("auth-check")));
                if (second.n == 0 || is_verb)
                        return false;
                repo.n += 1 + second.n;
        }
        struct str word = str_cut(&rest, '/');
        for (const struct verb *v = verbs; v < verbs + ARRAY_LEN(verbs); v++) {
                if (v->api != api || !str_eq(word, str_of(v->word)))
                        continue;
                struct str revision = v->revision ? str_cut(&rest, '/') : STR(HUB_DEFAULT_REVISION);
                ret->route = v->route;
                ret->name = (struct hub_name){ .repo = repo, .revision = revision, .path = rest };
                return revision.n > 0 && (v->path || rest.n == 0);
        }
        return false;
}

/* Removes a bucket's name and its slash. HUB_TYPES: the text starts with none. */
static enum hub_type skip_type(struct str *s)
{
        struct str rest = *s;
        enum hub_type type = str_find(rest, '/') >= 0 ? hub_type_of(str_cut(&rest, '/')) : HUB_TYPES;
        if (type < HUB_TYPES)
                *s = rest;
        return type;
}

/* The library "kernels" loads only the kernels of organizations that the hub trusts. */
static bool match_publisher(struct str path, struct hub_url *ret)
{
        if (!skip(&path, "/api/organizations/"))
                return false;
        struct str organization = str_cut(&path, '/');
        *ret = (struct hub_url){ HUB_PUBLISHER, HUB_KERNELS, { .repo = organization, .revision = STR(HUB_DEFAULT_REVISION), .path = STR("") } };
        return str_eq(path, STR("overview"));
}

static bool match_repo(struct str path, struct hub_url *ret)
{
        bool api = skip(&path, "/api/"), known = api || skip(&path, "/");
        ret->type = skip_type(&path);
        if (ret->type == HUB_TYPES) {
                ret->type = HUB_MODELS;
                known = known && !api && !str_starts(path, STR("spaces/"));
        }
        return known && (match(path, api, 2, ret) || match(path, api, 1, ret));
}

/* huggingface_hub asks for a Xet token if its cached list of files came from the hub itself. No response makes it use HTTP then. */
static struct err *not_served(struct str path)
{
        if (str_starts(path, STR("/api/")) && str_find_str(path, STR("/xet-read-token/")) >= 0)
                return err_new(ERR_NOT_IMPLEMENTED, "Orlop sends files by HTTP, but the client's cache says to use Xet; set HF_HUB_DISABLE_XET=1");
        return err_new(ERR_NOT_IMPLEMENTED, HUB_ONLY_DOWNLOADS);
}

struct err *hub_url_parse(struct arena *a, struct str path, struct hub_url *ret)
{
        struct hub_url u = { .type = HUB_MODELS };
        if (!match_publisher(path, &u) && !match_repo(path, &u))
                return not_served(path);
        TRY(str_percent_decode(a, u.name.revision, false, &u.name.revision));
        if (u.name.path.n > 0)
                TRY(str_percent_decode(a, u.name.path, false, &u.name.path));
        if (!hub_is_repo(u.name.repo))
                return err_new(ERR_INVALID, "invalid repository name: expecting ORG/REPO, made of letters, digits, '-', '_' and '.'");
        if (!hub_is_revision(u.name.revision))
                return err_new(ERR_INVALID, "invalid revision: expecting a branch, a tag or a commit of at most %d bytes", HUB_REVISION_MAX);
        *ret = u;
        return NULL;
}

/* ---- configuration ---- */

/* The next item of a list, without its scheme. */
static struct str next_item(struct str *rest)
{
        struct str item = str_trim(str_cut(rest, ','));
        skip(&item, "hf://");
        return item;
}

bool hub_is_granted(const struct config *c, const struct bck *b, struct str repo)
{
        for (struct str rest = str_of(config_str_at(c, CONFIG_O_HUB_GRANTS)); rest.n > 0;) {
                struct str item = next_item(&rest);
                if (str_eq(item, STR("*")))
                        return true;
                struct str bucket = str_cut(&item, '/');
                if (str_eq(bucket, str_of(b->name)) && str_glob(item, repo))
                        return true;
        }
        return false;
}

bool hub_next_pin(struct arena *a, struct str *rest, const struct bck *b, struct hub_name *ret)
{
        while (rest->n > 0) {
                struct str item = next_item(rest), bucket = str_cut(&item, '/');
                if (str_eq(bucket, str_of(b->name)) && hub_name_parse(a, item, ret))
                        return true;
        }
        return false;
}

static bool skip_bucket(struct str *item)
{
        return skip_type(item) < HUB_TYPES;
}

static bool is_grant(struct str item)
{
        char plain[HUB_REPO_MAX + 1];
        if (str_eq(item, STR("*")))
                return true;
        if (!skip_bucket(&item) || !str_copy(plain, sizeof(plain), item))
                return false;
        for (char *star; (star = strchr(plain, '*')) != NULL;)
                *star = 'x';
        return hub_is_repo(str_of(plain));
}

struct err *hub_config_check(const struct config *c)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 256, 0);
        for (struct str rest = str_of(config_str_at(c, CONFIG_O_HUB_GRANTS)); rest.n > 0;) {
                struct str item = next_item(&rest);
                if (!is_grant(item))
                        return err_new(ERR_INVALID, "invalid hub.grants: \"" STR_FMT "\" (expecting hf://models/ORG/REPO, or the same with datasets or "
                                                    "kernels, in which * matches any text)", STR_ARG(item));
        }
        for (struct str rest = str_of(config_str_at(c, CONFIG_O_HUB_PINS)); rest.n > 0;) {
                struct str whole = next_item(&rest), item = whole;
                struct hub_name pin;
                if (!skip_bucket(&item) || !hub_name_parse(&a, item, &pin) || pin.path.n > 0)
                        return err_new(ERR_INVALID, "invalid hub.pins: \"" STR_FMT "\" (expecting hf://models/ORG/REPO@REVISION, or the "
                                                    "same with datasets or kernels)", STR_ARG(whole));
        }
        return NULL;
}
