#pragma once

#include <stdint.h>

/* wasmill_script is in script.c. Its text is one byte of imports, the file's name, a zero byte, and the script. */
uint32_t wasmill_script(char *where);

/* The optional imports that package javascript has kept. Another function has the place of each missing one. */
enum { IMPORTS_PRINCIPAL = 1, IMPORTS_TABLE = 2, IMPORTS_TIME_ZONE = 4 };
extern uint8_t script_imports;
