/* The user's script and its source map. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* source_load copies the script into memory, and returns the length of its code. Both strings end with a zero byte. */
size_t source_load(const char **file, const char **code);

enum { SOURCE_NAME_BYTES = 256 };

/* source_locate translates a line and a column, which count from 1, and returns the name of their source file, which
 * it writes to name. A place that the source map does not cover is returned unchanged. */
const char *source_locate(const char *file, int *line, int *column, char name[SOURCE_NAME_BYTES]);

/* The optional imports that package javascript has kept. Another function has the place of each missing one. */
enum { IMPORTS_PRINCIPAL = 1, IMPORTS_TABLE = 2, IMPORTS_TIME_ZONE = 4, IMPORTS_DECLARE_FIELDS = 8 };
extern uint8_t script_imports;
