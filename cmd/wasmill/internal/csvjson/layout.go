package csvjson

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
)

// layout is the structure of a file.
type layout struct {
	separator rune
	firstLine int
	unitsLine int      // 0: none
	header    []string // the trimmed cells on firstLine; nil if that line has data
	names     []string // of each column up to the last named one; empty for a column that must be blank
	padded    bool     // spaces around the cells are only for alignment
}

func isBlank(cell string) bool { return strings.TrimSpace(cell) == "" }

// filled counts the cells that are not blank.
func filled(cells []string) (n int) {
	for _, cell := range cells {
		if !isBlank(cell) {
			n++
		}
	}
	return n
}

// extent counts the cells up to the last one that is not blank.
func extent(cells []string) int {
	for len(cells) > 0 && isBlank(cells[len(cells)-1]) {
		cells = cells[:len(cells)-1]
	}
	return len(cells)
}

// setHeader names the columns. One that has data but no name, such as a pandas index, is named by its position.
func (l *layout) setHeader(header sampleRow, data []sampleRow) {
	l.firstLine, l.unitsLine = header.line, unitsLine(data)
	indented := 0
	for column, cell := range header.cells[:extent(header.cells)] {
		name := strings.TrimSpace(cell)
		if name != cell {
			indented++
		}
		l.header = append(l.header, name)
		hasData := func(r sampleRow) bool { return column < len(r.cells) && !isBlank(r.cells[column]) }
		if name == "" && slices.ContainsFunc(data, hasData) {
			name = fmt.Sprintf("column_%d", column+1)
		}
		l.names = append(l.names, name)
	}
	l.padded = indented >= max(len(l.header)-1, 1)
	for column, name := range l.header {
		if l.padded && len(name) > 2 && name[0] == '"' && name[len(name)-1] == '"' { // the sample kept them
			l.header[column] = strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
			l.names[column] = l.header[column]
		}
	}
}

func (l *layout) named() []string { return slices.DeleteFunc(slices.Clone(l.names), isBlank) }

func (l *layout) checkNames() error {
	seen := map[string]bool{}
	for _, name := range l.named() {
		if seen[name] {
			return fmt.Errorf("two columns are named %q; rename one, or set --columns and --header-line", name)
		}
		seen[name] = true
	}
	return nil
}

func (l *layout) column(name string) (int, error) {
	if column := slices.Index(l.names, name); column >= 0 && name != "" {
		return column, nil
	}
	path, _ := schema.ParsePath(name) // a column becomes a field, so the path of that field names it too
	for _, keys := range path.Readings {
		if column := slices.Index(l.names, keys[0]); column >= 0 && len(keys) == 1 && keys[0] != "" {
			return column, nil
		}
	}
	return 0, fmt.Errorf("there is no column %q; the columns are %q", name, l.named())
}

// isHeader reports whether a row repeats the header. With one column, it could be data.
func (l *layout) isHeader(cells []string) bool {
	same := func(cell, name string) bool { return strings.TrimSpace(cell) == name }
	return len(l.header) > 1 && slices.EqualFunc(cells[:extent(cells)], l.header, same)
}

// fit checks that a row has a cell for each column, and a column for each cell that is not blank.
func (l *layout) fit(cells []string) error {
	if len(cells) < len(l.names) || extent(cells) > len(l.names) {
		return fmt.Errorf("expected %d cells but found %d; correct or remove the row, or check --separator and --header-line",
			len(l.names), len(cells))
	}
	for column, name := range l.names {
		if name == "" && !isBlank(cells[column]) {
			return fmt.Errorf("column %d has a value but no name; name it in the header", column+1)
		}
	}
	return nil
}
