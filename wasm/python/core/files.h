/* The files of a module: the standard library, the script and what is bundled with it. */
#pragma once

#include <stdint.h>

/* files_open reads the directory of the files, and returns the path of the script. */
const char *files_open(void);

/* The optional imports that package python has kept. Another function has the place of each missing one. */
enum { IMPORTS_PRINCIPAL = 1, IMPORTS_TABLE = 2, IMPORTS_STATE = 4, IMPORTS_PATHS = 8 };
extern uint32_t script_imports;
