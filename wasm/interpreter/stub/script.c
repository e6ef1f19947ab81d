#include <stdint.h>

/* wasmill_script copies a part of the data segment that holds the user's script. This one only keeps the place: package
 * interpreter replaces its body. It is in a file of its own so that no caller relies on what it does. */
__attribute__((export_name("wasmill_script"))) void wasmill_script(void *, uint32_t, uint32_t) {}
