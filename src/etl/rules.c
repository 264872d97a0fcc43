/* etl/rules.c: see rules.h. */
#include "etl/rules.h"

#include "base/arena.h"
#include "os/sysinfo.h"

#define MEMORY_PER_CORE ((uint64_t)512 << 20)
#define PROCESSES_PER_CORE 32

struct sizes {
        uint64_t memory, scratch, largest;
        int64_t processes, cpus;
        json_t *images, *classes, *commands, *see, *pods, *devices;
        bool open, network;
};

static bool all_texts(const json_t *list)
{
        size_t i;
        json_t *item;
        json_array_foreach(list, i, item)
                if (!json_is_string(item) || strlen(json_string_value(item)) != json_string_length(item))
                        return false;
        return true;
}

static struct err *check_devices(const json_t *list)
{
        size_t i;
        json_t *item;
        json_array_foreach(list, i, item)
                if (!all_texts(list) || !str_starts(json_str(item), STR("/dev/")))
                        return err_new(ERR_INVALID, "\"devices\": expecting paths below /dev/, such as \"/dev/nvidia*\"");
        return NULL;
}

/* Members are matched in any case, so "open" and "Open" would be one setting with two values. */
static struct err *check_distinct(const json_t *object)
{
        json_t *j = (json_t *)(uintptr_t)object;
        for (void *a = json_object_iter(j); a != NULL; a = json_object_iter_next(j, a))
                for (void *b = json_object_iter_next(j, a); b != NULL; b = json_object_iter_next(j, b))
                        if (str_eq_nocase(str_of(json_object_iter_key(a)), str_of(json_object_iter_key(b))))
                                return err_new(ERR_MALFORMED, "\"%s\" is given twice", json_object_iter_key(b));
        return NULL;
}

static struct err *read_image(struct str name, const json_t *j, struct etl_image *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct etl_image, "dir", JSON_F_STR, dir),
                JSON_FIELD(struct etl_image, "command", JSON_F_ARRAY, command),
                JSON_FIELD(struct etl_image, "env", JSON_F_OBJECT, env),
                JSON_FIELD(struct etl_image, "see", JSON_F_ARRAY, see),
                JSON_FIELD(struct etl_image, "allow", JSON_F_ARRAY, allow),
                JSON_FIELD(struct etl_image, "devices", JSON_F_ARRAY, devices),
                JSON_FIELD(struct etl_image, "network", JSON_F_BOOL, network),
        };
        const char *key;
        json_t *value;
        *ret = (struct etl_image){ .name = name };
        if (!json_is_object(j))
                return err_new(ERR_MALFORMED, "expecting an object");
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "it", ret));
        TRY(check_distinct(j));
        TRY(check_devices(ret->devices));
        if (ret->dir.n > 0 && ret->dir.p[0] != '/')
                return err_new(ERR_INVALID, "\"dir\" must be an absolute path");
        json_object_foreach((json_t *)(uintptr_t)ret->env, key, value)
                if (!json_is_string(value))
                        return err_new(ERR_MALFORMED, "\"env\": expecting strings");
        return all_texts(ret->command) && all_texts(ret->see) && all_texts(ret->allow) ? NULL : err_new(ERR_MALFORMED, "expecting lists of strings");
}

static struct err *read_images(struct etl_rules *r, const json_t *images)
{
        const char *name;
        json_t *value;
        r->images = arena_zalloc(&r->arena, (json_object_size(images) + 1) * sizeof(*r->images));
        if (r->images == NULL)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach((json_t *)(uintptr_t)images, name, value)
                TRY_WRAP(read_image(str_of(name), value, &r->images[r->nimages++]), "image \"%s\"", name);
        return NULL;
}

static struct err *read_pods(struct etl_rules *r, const json_t *pods)
{
        struct str account = STR("/var/run/secrets/kubernetes.io/serviceaccount");
        const struct json_field fields[] = { { "account", JSON_F_STR, 0, -1 } };
        if (pods == NULL)
                return NULL;
        TRY(json_decode(pods, fields, ARRAY_LEN(fields), true, "\"pods\"", &account));
        r->pods = str_arena(&r->arena, account).p;
        return r->pods != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_rules(struct etl_rules *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct sizes, "images", JSON_F_OBJECT, images),
                JSON_FIELD(struct sizes, "classes", JSON_F_OBJECT, classes),
                JSON_FIELD(struct sizes, "commands", JSON_F_ARRAY, commands),
                JSON_FIELD(struct sizes, "see", JSON_F_ARRAY, see),
                JSON_FIELD(struct sizes, "memory", JSON_F_SIZE, memory),
                JSON_FIELD(struct sizes, "scratch", JSON_F_SIZE, scratch),
                JSON_FIELD(struct sizes, "largest_result", JSON_F_SIZE, largest),
                JSON_FIELD(struct sizes, "processes", JSON_F_INT, processes),
                JSON_FIELD(struct sizes, "cpus", JSON_F_INT, cpus),
                JSON_FIELD(struct sizes, "open", JSON_F_BOOL, open),
                JSON_FIELD(struct sizes, "pods", JSON_F_OBJECT, pods),
                JSON_FIELD(struct sizes, "devices", JSON_F_ARRAY, devices),
                JSON_FIELD(struct sizes, "network", JSON_F_BOOL, network),
        };
        int64_t cores = sysinfo_cpus();
        struct sizes s = { .memory = MAX(MIN((uint64_t)cores * MEMORY_PER_CORE, sysinfo_memory_limit() / 2), (uint64_t)2 << 30),
                           .scratch = 256ull << 20, .largest = 5ull << 30, .processes = MAX(cores * PROCESSES_PER_CORE, (int64_t)256) };
        if (!json_is_object(r->doc))
                return err_new(ERR_MALFORMED, "expecting an object");
        TRY(json_decode(r->doc, fields, ARRAY_LEN(fields), true, "it", &s));
        TRY(check_distinct(r->doc));
        if (s.memory == 0 || s.scratch == 0 || s.largest == 0 || (s.cpus == 0 && json_get_nocase(r->doc, "cpus") != NULL))
                return err_new(ERR_INVALID, "\"memory\", \"scratch\", \"largest_result\" and \"cpus\" cannot be 0: leave a limit out for its default");
        if (s.processes < 1 || s.processes > 100000 || s.cpus < 0 || s.cpus > 100000)
                return err_new(ERR_INVALID, "\"processes\" and \"cpus\" are out of range");
        if (!all_texts(s.commands) || !all_texts(s.see))
                return err_new(ERR_MALFORMED, "\"commands\" and \"see\": expecting lists of strings");
        r->memory = s.memory;
        r->scratch = s.scratch;
        r->largest = s.largest;
        r->processes = (unsigned)s.processes;
        r->cpus = (unsigned)s.cpus;
        r->commands = s.commands;
        r->see = s.see;
        r->open = s.open;
        r->devices = s.devices;
        r->network = s.network;
        TRY(check_devices(s.devices));
        TRY(read_pods(r, s.pods));
        if (s.classes != NULL)
                TRY_WRAP(read_image(STR("classes"), s.classes, &r->classes), "\"classes\"");
        if (s.classes != NULL && json_array_size(r->classes.command) == 0)
                return err_new(ERR_INVALID, "\"classes\" requires a Python interpreter, such as \"command\": [\"/usr/bin/python3\"]");
        return read_images(r, s.images);
}

struct err *etl__rules_parse(struct str text, struct etl_rules **ret)
{
        struct etl_rules *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&r->arena, 4096, 0);
        struct err *e = json_parse_file(text, ETL_RULES_MAX, &r->doc);
        if (e == NULL)
                e = read_rules(r);
        if (e != NULL)
                etl__rules_free(r);
        else
                *ret = r;
        return e;
}

void etl__rules_free(struct etl_rules *r)
{
        if (r == NULL)
                return;
        json_decref(r->doc);
        arena_fini(&r->arena);
        free(r);
}

const struct etl_image *etl__rules_image(const struct etl_rules *r, struct str name)
{
        struct str bare = name;
        for (int tries = 0; tries < 2; tries++) {
                for (unsigned i = 0; i < r->nimages; i++)
                        if (str_eq(r->images[i].name, bare))
                                return &r->images[i];
                const char *colon = bare.n > 0 ? memrchr(bare.p, ':', bare.n) : NULL;
                if (colon == NULL || memchr(colon, '/', (size_t)(bare.p + bare.n - colon)) != NULL)
                        return NULL;
                bare.n = (size_t)(colon - bare.p);
        }
        return NULL;
}

bool etl__rules_command(const struct etl_rules *r, struct str program)
{
        size_t i;
        json_t *item;
        json_array_foreach(r->commands, i, item)
                if (str_eq(json_str(item), program) || str_eq(json_str(item), STR("*")))
                        return true;
        return false;
}
