/* store/custom_limit.h: the limit of an object's user metadata. */
#ifndef ORLOP_STORE_CUSTOM_LIMIT_H
#define ORLOP_STORE_CUSTOM_LIMIT_H

#define CUSTOM_USER_MAX 8192u /* bytes of packed pairs */

#endif
