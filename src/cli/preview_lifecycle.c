/* cli/preview_lifecycle.c: the dry run of a bucket's lifecycle rules.
 *
 * It passes the listing of versions to s3_life_judge(), as the job does. A version is judged when the next one is known,
 * because a delete marker expires only if no version follows it. */
#include <string.h>

#include "cli/preview.h"
#include "cli/s3_call.h"
#include "cli/settings.h"
#include "os/clock.h"
#include "s3/lifecycle.h"
#include "s3/setting.h"
#include "s3/when.h"

struct walk {
        struct cli *cli;
        const struct orlop_bucket *bucket;
        struct s3_life rules;
        int64_t now_ns;
        json_t *pending;              /* the version that is not judged yet; owned */
        struct s3_life_object object; /* of `pending`, without its tags */
        int code;
};

static bool is_set(const json_t *object, const char *flag)
{
        return json_is_true(json_object_get(object, flag));
}

static int parse_time(const char *text, int64_t *ret_ns)
{
        return s3_when_iso(str_of(text), ret_ns)
                       ? CLI_OK
                       : cli__fail_err(err_new(ERR_MALFORMED,
                                               "the server's listing has an invalid time"));
}

static int read_rules(struct walk *w, struct arena *arena, const json_t *value)
{
        AUTO_BUF struct buf xml = BUF_INIT;
        const struct s3_setting *setting;
        struct s3_fault fault;
        struct err *e = s3_setting_find(s3_bucket_settings, STR("lifecycle"), &setting);
        if (!e)
                e = s3_setting_to_s3(setting, value, &xml);
        if (!e && s3_life_read(arena, str_arena(arena, buf_str(&xml)), &w->rules, &fault) != S3_OK)
                e = err_new(ERR_MALFORMED, "lifecycle rules: %s", fault.text);
        return e ? cli__fail_err(e) : CLI_OK;
}

/* Tags cost a request for each version. */
static bool needs_tags(const struct walk *w)
{
        for (unsigned i = 0; i < w->rules.n && !w->object.marker; i++) {
                const struct s3_life_rule *r = &w->rules.rules[i];
                if (r->enabled && r->tags.n > 0 &&
                    (r->prefix.n == 0 || str_starts(w->object.key, r->prefix)))
                        return true;
        }
        return false;
}

static bool is_locked(const struct walk *w)
{
        int64_t until_ns;
        return is_set(w->pending, "legal_hold") ||
               (s3_when_iso(str_of(cli__field(w->pending, "retain_until")), &until_ns) &&
                until_ns > w->now_ns);
}

static int judge_pending(const struct walk *w, bool is_oldest)
{
        AUTO_JSON json_t *value = NULL;
        struct s3_tag list[S3_OBJECT_TAGS_MAX];
        struct s3_tags tags = { list, 0 };
        if (!w->pending)
                return CLI_OK;
        int code = needs_tags(w) ? cli__read_setting(w->cli, w->bucket, w->pending, "tags", &value)
                                 : CLI_OK;
        if (code)
                return code;
        const json_t *set = json_object_get(value, "TagSet");
        for (; tags.n < json_array_size(set) && tags.n < ARRAY_LEN(list); tags.n++) {
                const json_t *tag = json_array_get(set, tags.n);
                list[tags.n] = (struct s3_tag){ str_of(cli__field(tag, "Key")),
                                                str_of(cli__field(tag, "Value")) };
        }
        struct s3_life_object o = w->object;
        o.tags = &tags;
        o.alone = o.latest && is_oldest;
        enum s3_life_action action = s3_life_judge(&w->rules, &o, w->now_ns, S3_LIFE_DAY_NS, NULL);
        if (action == S3_LIFE_EXPIRE)
                cli__would_object(w->cli, "expire", w->bucket, o.key.p, NULL);
        else if (action != S3_LIFE_KEEP && !is_locked(w))
                cli__would_object(w->cli, "remove", w->bucket, o.key.p,
                                  cli__field(w->pending, "version"));
        return CLI_OK;
}

static bool take_version(void *arg, const json_t *version)
{
        struct walk *w = arg;
        struct s3_life_object o = { .size = cli__number(version, "size"),
                                    .latest = is_set(version, "latest"),
                                    .marker = is_set(version, "delete_marker") };
        bool follows = w->pending && !o.latest &&
                       str_eq(w->object.key, str_of(cli__field(version, "name")));
        w->code = parse_time(cli__field(version, "modified"), &o.modified_ns);
        if (!w->code)
                w->code = judge_pending(w, !follows);
        o.noncurrent_since_ns = follows ? w->object.modified_ns : o.modified_ns;
        o.newer_noncurrent = follows && !w->object.latest ? w->object.newer_noncurrent + 1 : 0;
        json_decref(w->pending);
        w->pending = json_deep_copy(version);
        if (!w->pending)
                w->code = cli__fail_err(err_static(ERR_NO_MEMORY));
        o.key = str_of(cli__field(w->pending, "name"));
        w->object = o;
        return !w->code;
}

static bool take_upload(void *arg, const struct orlop_entry *upload)
{
        struct walk *w = arg;
        int64_t begun_ns = 0;
        w->code = parse_time(upload->modified, &begun_ns);
        if (!w->code &&
            s3_life_aborts(&w->rules, str_of(upload->name), begun_ns, w->now_ns, S3_LIFE_DAY_NS))
                cli__would_object(w->cli, "abort-upload", w->bucket, upload->name, NULL);
        return !w->code;
}

static bool aborts_uploads(const struct s3_life *rules)
{
        for (unsigned i = 0; i < rules->n; i++)
                if (rules->rules[i].enabled && rules->rules[i].abort_days > 0)
                        return true;
        return false;
}

int cli__preview_rules(struct cli *c, const struct orlop_bucket *b, const json_t *rules)
{
        AUTO_ARENA struct arena arena;
        struct walk w = { .cli = c, .bucket = b, .now_ns = clock_wall_ns() };
        struct orlop_error error;
        arena_init(&arena, 0, SIZE_MAX / 2);
        int code = read_rules(&w, &arena, rules);
        if (code || w.rules.n == 0)
                return code;
        if (cli__each_version(c, b, "", take_version, &w, &error))
                code = w.code ? w.code : cli__fail(&error, "versions of %s", b->name);
        else
                code = judge_pending(&w, true);
        json_decref(w.pending);
        if (!code && aborts_uploads(&w.rules))
                code = cli_s3_each_upload(c, &(struct cli_uri){ .bucket = *b }, NULL, take_upload,
                                          &w);
        return w.code ? w.code : code;
}

int cli__preview_lifecycle(struct cli *c, const struct orlop_bucket *b)
{
        AUTO_JSON json_t *props = NULL, *rules = NULL;
        int code = cli__read_props(c, b, &props);
        if (!code && is_set(props, "lifecycle"))
                code = cli__read_setting(c, b, NULL, "lifecycle", &rules);
        return code || !rules ? code : cli__preview_rules(c, b, rules);
}
