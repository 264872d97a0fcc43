/* etl/caller_image.c: @image, as a function of the program in caller_main.c.
 *
 * It loads libvips at run time, so only the nodes that use @image need that library.
 * Source: the libvips 8 reference for vips_thumbnail_buffer(), VipsFailOn and VipsInterpretation. */
#include <dlfcn.h>
#include <malloc.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etl/caller.h"
#include "etl/orlop_etl.h"

#define HEAP_KEPT (16 << 20)

enum {
        CROP_CENTRE = 1,
        ACCESS_SEQUENTIAL = 1,
        KERNEL_CUBIC = 2,
        FAIL_ON_TRUNCATED = 1,
        FORMAT_UCHAR = 0,
        SPACE_CMYK = 15,
        SPACE_SRGB = 22,
        SPACE_RGB16 = 25,
        SPACE_GREY16 = 26
};

static struct {
        int (*init)(const char *program);
        void (*concurrency_set)(int threads);
        void (*cache_set_max)(int operations);
        int (*thumbnail_buffer)(const void *data, size_t size, void **out, int width, ...);
        int (*jpegload_buffer)(const void *data, size_t size, void **out, ...);
        void *(*image_new_from_buffer)(const void *data, size_t size, const char *options, ...);
        int (*thumbnail_image)(void *in, void **out, int width, ...);
        int (*copy)(void *in, void **out, ...);
        int (*invert)(void *in, void **out, ...);
        int (*image_get_format)(const void *image);
        size_t (*image_get_typeof)(const void *image, const char *field);
        void *(*image_copy_memory)(void *image);
        int (*extract_area)(void *in, void **out, int left, int top, int width, int height, ...);
        int (*resize)(void *in, void **out, double scale, ...);
        int (*image_get_width)(const void *image);
        int (*image_get_height)(const void *image);
        int (*image_get_bands)(const void *image);
        int (*image_get_orientation)(void *image);
        int (*colourspace)(void *in, void **out, int space, ...);
        int (*flatten)(void *in, void **out, ...);
        void *(*array_double_new)(const double *values, int n);
        void (*area_unref)(void *array);
        int (*image_get_interpretation)(const void *image);
        int (*image_hasalpha)(void *image);
        int (*image_write_to_buffer)(void *in, const char *suffix, void **out, size_t *size, ...);
        const char *(*error_buffer)(void);
        void (*error_clear)(void);
        void (*unref)(void *object);
        void (*free)(void *p);
} vips;
static int width, height;
static char suffix[8] = ".jpg";
static bool keeps_channels, keeps_alpha;

const char *etl__image_load(const char *const *words)
{
        const struct {
                const char *name;
                void *to;
        } symbols[] = {
                { "vips_init", (void *)&vips.init },
                { "vips_concurrency_set", (void *)&vips.concurrency_set },
                { "vips_cache_set_max", (void *)&vips.cache_set_max },
                { "vips_thumbnail_buffer", (void *)&vips.thumbnail_buffer },
                { "vips_jpegload_buffer", (void *)&vips.jpegload_buffer },
                { "vips_image_new_from_buffer", (void *)&vips.image_new_from_buffer },
                { "vips_thumbnail_image", (void *)&vips.thumbnail_image },
                { "vips_copy", (void *)&vips.copy },
                { "vips_invert", (void *)&vips.invert },
                { "vips_image_get_format", (void *)&vips.image_get_format },
                { "vips_image_get_typeof", (void *)&vips.image_get_typeof },
                { "vips_image_copy_memory", (void *)&vips.image_copy_memory },
                { "vips_extract_area", (void *)&vips.extract_area },
                { "vips_resize", (void *)&vips.resize },
                { "vips_image_get_width", (void *)&vips.image_get_width },
                { "vips_image_get_height", (void *)&vips.image_get_height },
                { "vips_image_get_bands", (void *)&vips.image_get_bands },
                { "vips_image_get_orientation", (void *)&vips.image_get_orientation },
                { "vips_colourspace", (void *)&vips.colourspace },
                { "vips_flatten", (void *)&vips.flatten },
                { "vips_array_double_new", (void *)&vips.array_double_new },
                { "vips_area_unref", (void *)&vips.area_unref },
                { "vips_image_get_interpretation", (void *)&vips.image_get_interpretation },
                { "vips_image_hasalpha", (void *)&vips.image_hasalpha },
                { "vips_image_write_to_buffer", (void *)&vips.image_write_to_buffer },
                { "vips_error_buffer", (void *)&vips.error_buffer },
                { "vips_error_clear", (void *)&vips.error_clear },
                { "g_object_unref", (void *)&vips.unref },
                { "g_free", (void *)&vips.free },
        };
        void *library = dlopen("libvips.so.42", RTLD_LAZY | RTLD_GLOBAL);
        if (!library)
                return dlerror();
        for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
                void *symbol = dlsym(library, symbols[i].name);
                if (!symbol)
                        return dlerror();
                memcpy(symbols[i].to, (const void *)&symbol, sizeof(symbol));
        }
        if (vips.init("orlop-etl-call") != 0)
                return vips.error_buffer();
        (void)mallopt(M_MMAP_THRESHOLD,
                      HEAP_KEPT / 2); /* else each image faults its pages in again */
        (void)mallopt(M_TRIM_THRESHOLD, HEAP_KEPT);
        vips.concurrency_set(1); /* the node runs several of these processes */
        vips.cache_set_max(0);   /* the cache identifies an input by its address */

        char *rest; /* ready.c has checked the words */
        width = (int)strtol(words[0], &rest, 10);
        height = (int)strtol(rest + 1, NULL, 10);
        for (words++; *words; words++)
                if (strcmp(*words, "keep") == 0)
                        keeps_channels = true;
                else
                        snprintf(suffix, sizeof(suffix), ".%s", *words);
        keeps_channels = keeps_channels && strcmp(suffix, ".ppm") != 0;
        keeps_alpha = keeps_channels && strcmp(suffix, ".jpg") != 0;
        return NULL;
}

static void replace(void **image, void *next)
{
        vips.unref(*image);
        *image = next;
}

static bool make_rgb(void **image)
{
        void *next;
        if (vips.image_get_interpretation(*image) != SPACE_SRGB) {
                if (vips.colourspace(*image, &next, SPACE_SRGB, NULL) != 0)
                        return false;
                replace(image, next);
        }
        return true;
}

/* libvips's own background is black, which would hide a black drawing. */
static bool put_on_white(void **image)
{
        if (!vips.image_hasalpha(*image))
                return true;
        int space = vips.image_get_interpretation(*image);
        double most = space == SPACE_RGB16 || space == SPACE_GREY16 ? 65535 : 255;
        void *white = vips.array_double_new(&most, 1), *next;
        bool good = vips.flatten(*image, &next, "background", white, "max_alpha", most, NULL) == 0;
        vips.area_unref(white);
        if (good)
                replace(image, next);
        return good;
}

static bool open_jpeg(const struct orlop_etl *e, int shrink, void **ret)
{
        return vips.jpegload_buffer(e->data, e->size, ret, "shrink", shrink, "access",
                                    ACCESS_SEQUENTIAL, "fail_on", FAIL_ON_TRUNCATED, NULL) == 0;
}

/* Decodes all of the image, so that a truncated file is noticed, and reduces only the part that is not cropped. */
static bool fit(void **image)
{
        void *next = vips.image_copy_memory(*image);
        if (!next)
                return false;
        replace(image, next);
        long long w = vips.image_get_width(*image), h = vips.image_get_height(*image);
        bool wider = w * height > h * width;
        int part_w = (int)(wider ? h * width / height : w),
            part_h = (int)(wider ? h : w * height / width);
        if (vips.extract_area(*image, &next, (int)(w - part_w) / 2, (int)(h - part_h) / 2, part_w,
                              part_h, NULL) != 0)
                return false;
        replace(image, next);
        if (vips.resize(*image, &next, (double)width / part_w, "vscale", (double)height / part_h,
                        "kernel", KERNEL_CUBIC, NULL) != 0)
                return false;
        replace(image, next);
        return vips.image_get_width(*image) == width && vips.image_get_height(*image) == height;
}

/* The common case takes less time than vips_thumbnail_buffer(): an upright grey or RGB JPEG that becomes smaller.
 * False: this is another case, or it has failed. */
static bool reduce_jpeg(const struct orlop_etl *e, void **ret)
{
        void *image, *smaller;
        if (e->size < 2 || memcmp(e->data, "\xff\xd8", 2) != 0 || !open_jpeg(e, 1, &image))
                return false;
        int w = vips.image_get_width(image), h = vips.image_get_height(image), shrink = 1;
        bool good = w >= width && h >= height && vips.image_get_bands(image) <= 3 &&
                    vips.image_get_orientation(image) == 1;
        while (shrink < 8 && w / shrink >= 2 * width && h / shrink >= 2 * height)
                shrink *= 2;
        if (good && shrink > 1) {
                good = open_jpeg(e, shrink, &smaller);
                if (good)
                        replace(&image, smaller);
        }
        good = good && fit(&image);
        if (good)
                *ret = image;
        else
                vips.unref(image);
        return good;
}

/* A JPEG or TIFF in CMYK that has no color profile, or null. */
static void *open_plain_cmyk(const struct orlop_etl *e)
{
        if (e->size < 2 || (memcmp(e->data, "\xff\xd8", 2) != 0 && memcmp(e->data, "II", 2) != 0 &&
                            memcmp(e->data, "MM", 2) != 0))
                return NULL;
        void *image = vips.image_new_from_buffer(e->data, e->size,
                                                 "access=sequential,fail_on=truncated", NULL);
        if (image &&
            (vips.image_get_interpretation(image) != SPACE_CMYK ||
             vips.image_get_bands(image) != 4 || vips.image_get_format(image) != FORMAT_UCHAR ||
             vips.image_get_typeof(image, "icc-profile-data") != 0))
                replace(&image, NULL);
        return image;
}

/* libvips would assume the profile of a printing press. Pillow computes red as (1 - C) * (1 - K), which is the
 * inverted image on black, with K as its alpha channel. */
static bool reduce_cmyk(void **image)
{
        void *next;
        if (vips.invert(*image, &next, NULL) != 0)
                return false;
        replace(image, next);
        if (vips.copy(*image, &next, "interpretation", SPACE_SRGB, NULL) != 0)
                return false;
        replace(image, next);
        if (vips.flatten(*image, &next, NULL) != 0)
                return false;
        replace(image, next);
        next = vips.image_copy_memory(*image); /* notices a truncated file */
        if (!next)
                return false;
        replace(image, next);
        if (vips.thumbnail_image(*image, &next, width, "height", height, "crop", CROP_CENTRE,
                                 NULL) != 0)
                return false;
        replace(image, next);
        return true;
}

static bool make_thumbnail(const struct orlop_etl *e, void **ret)
{
        if (reduce_jpeg(e, ret))
                return true;
        *ret = open_plain_cmyk(e);
        vips.error_clear();
        if (*ret) {
                if (!reduce_cmyk(ret))
                        replace(ret, NULL);
                return *ret != NULL;
        }
        return vips.thumbnail_buffer(e->data, e->size, ret, width, "height", height, "crop",
                                     CROP_CENTRE, "fail_on", FAIL_ON_TRUNCATED, "option_string",
                                     "fail_on=truncated", NULL) == 0;
}

const char *etl__image_transform(struct orlop_etl *e)
{
        void *image, *file;
        size_t size;
        if (e->size == 0)
                return "an empty object is not an image";
        vips.error_clear();
        if (!make_thumbnail(e, &image))
                return vips.error_buffer();
        bool written = (keeps_channels || make_rgb(&image)) &&
                       (keeps_alpha || put_on_white(&image)) &&
                       vips.image_write_to_buffer(image, suffix, &file, &size, NULL) == 0;
        vips.unref(image);
        if (!written)
                return vips.error_buffer();
        char *to = e->room(e, size);
        if (to) {
                memcpy(to, file, size);
                e->result = size;
        }
        vips.free(file);
        return to ? NULL : "there is no memory for the result";
}
