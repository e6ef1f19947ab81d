/* Package javascript adds one data segment: a header, the positions and the names of the source map, the file's name, a
 * zero byte, and the script. The source map stays in the segment, so it costs an instance neither time nor memory. */
#include "source.h"

#include <stdlib.h>
#include <string.h>

#include "stop.h"

void wasmill_script(void *where, uint32_t offset, uint32_t size); /* script.c */

static struct {
    uint32_t imports, position_count, names_size;
    uint32_t text_size; /* of the file's name, the zero byte and the script without its source map */
} header;

/* A position maps the code from its line and column up to the next position. All numbers count from 0. */
typedef struct {
    int32_t line, column, name, source_line, source_column;
} position;

uint8_t script_imports;
static char *text;

static uint32_t position_offset(uint32_t index) { return sizeof header + index * sizeof(position); }

size_t source_load(const char **file, const char **code) {
    wasmill_script(&header, 0, sizeof header);
    if ((text = malloc(header.text_size + 1)) == NULL) stop("there is not enough memory for the script");
    wasmill_script(text, position_offset(header.position_count) + header.names_size, header.text_size);
    text[header.text_size] = 0;
    script_imports = (uint8_t)header.imports;
    *file = text;
    *code = text + strlen(text) + 1;
    return header.text_size - (size_t)(*code - text);
}

/* position_at returns a position on no line if there is none with that index. */
static position position_at(uint32_t index) {
    position p = {.line = -1};
    if (index < header.position_count) wasmill_script(&p, position_offset(index), sizeof p);
    return p;
}

/* find_position returns the last position of the line that does not follow the column, or else the next position. */
static position find_position(int line, int column) {
    uint32_t low = 0, high = header.position_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        position p = position_at(middle);
        if (p.line < line || (p.line == line && p.column <= column))
            low = middle + 1;
        else
            high = middle;
    }
    position before = position_at(low - 1);
    return before.line == line ? before : position_at(low);
}

const char *source_locate(const char *file, int *line, int *column, char name[SOURCE_NAME_BYTES]) {
    if (header.position_count == 0 || *line < 1 || strcmp(file, text) != 0) return file;
    position p = find_position(*line - 1, *column - 1);
    if (p.line != *line - 1) return file;
    *line = p.source_line + 1;
    *column = p.source_column + (*column > p.column ? *column - p.column : 1);

    uint32_t size = header.names_size - (uint32_t)p.name;
    if (size >= SOURCE_NAME_BYTES) size = SOURCE_NAME_BYTES - 1;
    wasmill_script(name, position_offset(header.position_count) + (uint32_t)p.name, size);
    name[size] = 0;
    name[strcspn(name, "\n")] = 0;
    return name;
}
