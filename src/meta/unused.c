/* meta/unused.c: see unused.h. */
#include "meta/unused.h"

#include <stdio.h>

#include "meta/bucket_priv.h"
#include "meta/describe.h"

#define KNOWN_FLAGS 32
#define TENSORFLOW_QUERY 29

/* By bit. Orlop implements the other known flags, or always behaves as if they were set. */
static const char *const unused_flags[KNOWN_FLAGS] = {
        [2] = "Do-not-Auto-Detect-FileShare",
        [5] = "LZ4-Block-1MB",
        [8] = "Ignore-LimitedCoexistence-Conflicts",
        [14] = "S3-Use-Path-Style",
        [15] = "Do-not-Delete-When-Rebalancing",
        [17] = "Trust-Crypto-Safe-Checksums",
        [25] = "Enable-Go-Runtime-Metrics",
        [26] = "Dload-Allow-Private-Egress",
        [28] = "Disable-KTLS",
        [TENSORFLOW_QUERY] = "S3-TensorFlow-Query",
        [30] = "Disable-GET-Deadline",
        [31] = "Count-Client-Disconnect-Stats",
};

static void add(struct buf *list, const char *name)
{
        buf_printf(list, "%s%s", list->n > 0 ? ", " : "", name);
}

void unused_features(uint64_t features, struct buf *list)
{
        char number[32];
        for (unsigned bit = 0; bit < 64; bit++) {
                if (!(features >> bit & 1))
                        continue;
                if (bit >= KNOWN_FLAGS) {
                        snprintf(number, sizeof(number), "feature bit %u", bit);
                        add(list, number);
                } else if (unused_flags[bit] != NULL) {
                        add(list, unused_flags[bit]);
                }
        }
}

static void add_if_unused(enum describe_table table, size_t i, struct buf *list)
{
        struct description d;
        if (describe_at(table, i, &d) && d.no_effect && !d.read_only)
                add(list, d.key);
}

/* A cloud's region and credentials come from the environment and from bucket properties. */
static void add_cloud_options(const struct config *c, struct buf *list)
{
        AUTO_JSON json_t *clouds = json_loads(config_str_at(c, CONFIG_O_BACKEND), 0, NULL);
        const char *provider;
        json_t *options;
        char name[64];
        json_object_foreach (clouds, provider, options) {
                json_object_del(options, "disabled");
                snprintf(name, sizeof(name), "backend.%s.*", provider);
                if (strcmp(provider, "ais") != 0 && json_object_size(options) > 0)
                        add(list, name);
        }
}

void unused_config(const struct config *before, const struct config *now, struct buf *list)
{
        if (config__is_changed(before, now, CONFIG_O_BACKEND))
                add_cloud_options(now, list);
        for (enum config_option o = 0; o < CONFIG_OPTION_COUNT; o++)
                if (config__is_changed(before, now, o))
                        add_if_unused(DESCRIBE_CONFIG, o, list);
        uint64_t old = before != NULL ? (uint64_t)config_int_at(before, CONFIG_O_FEATURES) : 0;
        unused_features((uint64_t)config_int_at(now, CONFIG_O_FEATURES) & ~old, list);
}

struct err *unused_refuse(const struct config *before, const struct config *now)
{
        uint64_t old = before != NULL ? (uint64_t)config_int_at(before, CONFIG_O_FEATURES) : 0;
        uint64_t added = (uint64_t)config_int_at(now, CONFIG_O_FEATURES) & ~old;
        if (!(added >> TENSORFLOW_QUERY & 1))
                return NULL;
        return err_new(ERR_INVALID,
                       "features: %s is not supported, because an encoded \"?\" is always part of "
                       "the object's name: remove this flag (%u)",
                       unused_flags[TENSORFLOW_QUERY], 1u << TENSORFLOW_QUERY);
}

struct err *unused_initial(const struct config *c, const json_t *file, struct buf *list)
{
        struct config *wanted = config_clone(c);
        if (wanted == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = config_apply(wanted, file, CONFIG_SCOPE_CLUSTER, NULL);
        for (enum config_option o = 0; o < CONFIG_OPTION_COUNT; o++) {
                const char *path = option__config(o)->path;
                bool differs = config__is_changed(c, wanted, o) || config__is_changed(wanted, c, o);
                /* A node reads its TLS settings from the file at every start. */
                if (differs && !(str_starts(str_of(path), STR("net.http.")) &&
                                 (option__config(o)->flags & F_R)))
                        add(list, path);
        }
        config_free(wanted);
        return e;
}

static bool is_changed(const struct prop *p, const struct bucket_props *before,
                       const struct bucket_props *now)
{
        const struct option *o = bucket__prop_option(p);
        const char *value = (const char *)now + p->offset;
        if (before != NULL && memcmp((const char *)before + p->offset, value, p->size) == 0)
                return false;
        if (p->kind == PROP_TEXT)
                return value[0] != '\0' && strcmp(value, o->dflt) != 0;
        AUTO_OPTION_VALUE struct option_value initial = { 0 };
        AUTO_ERR struct err *e = option__from_text(o, str_of(o->dflt), &initial);
        return e == NULL && bucket__prop_int(p, now) != initial.i;
}

void unused_props(const struct bucket_props *before, const struct bucket_props *now,
                  struct buf *list)
{
        for (size_t i = 0; i < bucket__prop_count(); i++) {
                const struct prop *p = bucket__prop(i);
                if (p->inherits >= 0 && p->kind <= PROP_TEXT && is_changed(p, before, now))
                        add_if_unused(DESCRIBE_BUCKET, i, list);
        }
        unused_features(now->features & ~(before != NULL ? before->features : 0), list);
}
