#include <stdint.h>

/* date_parse is Date.parse for UTF-16 text that ends with a zero. It returns Unix milliseconds, or NaN. */
double date_parse(const uint16_t *text);
