package javascript

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"regexp"
	"strings"
)

// maxSourceMapBytes is the size of the largest comment with a source map. It does not count toward MaxBytes.
const maxSourceMapBytes = 4 * MaxBytes

var sourceMapComment = regexp.MustCompile(`^\n//# sourceMappingURL=data:application/json;(?:charset=[\w-]+;)?base64,`)

// cutSourceMap separates a script's code from the inline source map on its last line. encoded is nil without one.
func cutSourceMap(script []byte) (code, encoded []byte) {
	text := bytes.TrimRight(script, "\r\n")
	at := max(bytes.LastIndexByte(text, '\n'), 0)
	prefix := sourceMapComment.Find(text[at:])
	if prefix == nil {
		return script, nil
	}
	return script[:at+1], text[at+len(prefix):]
}

// A position maps the code from a line and column up to the next position. All numbers count from 0.
// The fields are those of core/source.c.
type position struct{ line, column, name, sourceLine, sourceColumn int32 }

const positionBytes = 20

// continues reports whether p follows from the previous position, as most tokens of code that is not minified do.
func (p position) continues(previous position) bool {
	shift := p.column - previous.column
	previous.column += shift
	previous.sourceColumn += shift
	return p == previous
}

// sourceTable is a source map in the form that the engine searches.
type sourceTable struct {
	positions []byte // in the order of the code
	names     []byte // of the source files, each followed by a newline; position.name is an offset
}

// newSourceTable converts an inline source map. The table of an invalid map is empty, so errors refer to the script.
func newSourceTable(encoded []byte) sourceTable {
	var m struct {
		Sources  []string
		Mappings string
	}
	text, err := base64.StdEncoding.AppendDecode(nil, encoded)
	if err != nil || json.Unmarshal(text, &m) != nil {
		return sourceTable{}
	}
	var t sourceTable
	offsets := make([]int32, len(m.Sources))
	for i, source := range m.Sources {
		offsets[i] = int32(len(t.names))
		t.names = append(append(t.names, sourceName(source)...), '\n')
	}
	if !t.addMappings(m.Mappings, offsets) {
		return sourceTable{}
	}
	return t
}

// sourceName makes a path relative to the project instead of the bundle, and replaces control characters.
func sourceName(path string) string {
	for strings.HasPrefix(path, "../") {
		path = path[len("../"):]
	}
	return strings.Map(func(r rune) rune { return max(r, ' ') }, path)
}

// addMappings reads the "mappings" of ECMA-426. It returns false if they are invalid.
func (t *sourceTable) addMappings(mappings string, names []int32) bool {
	var line int32
	var sums [4]int32 // column, source, line in the source, column in the source
	previous := position{line: -1}
	for segments := range strings.SplitSeq(mappings, ";") {
		sums[0] = 0
		for segment := range strings.SplitSeq(segments, ",") {
			count := addNumbers(segment, sums[:])
			if count == 0 || count == 1 { // an empty line, or code without a source
				continue
			}
			if count < len(sums) || min(sums[0], sums[1], sums[2], sums[3]) < 0 || int(sums[1]) >= len(names) {
				return false
			}
			p := position{line, sums[0], names[sums[1]], sums[2], sums[3]}
			if !p.continues(previous) {
				t.positions = appendWords(t.positions, p.line, p.column, p.name, p.sourceLine, p.sourceColumn)
				previous = p
			}
		}
		line++
	}
	return true
}

// addNumbers adds the Base64 VLQ numbers of a segment to sums, and returns their count, or -1 if they are invalid.
func addNumbers(segment string, sums []int32) (count int) {
	const digits, more = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", 32
	var number, shift uint32
	for _, c := range []byte(segment) {
		digit := strings.IndexByte(digits, c)
		if digit < 0 {
			return -1
		}
		number |= uint32(digit%more) << shift
		shift += 5
		if digit >= more {
			continue
		}
		if count < len(sums) {
			sums[count] += int32(number>>1) * (1 - 2*int32(number&1)) // the lowest bit is the sign
		}
		count, number, shift = count+1, 0, 0
	}
	return count
}

func appendWords[T int | int32](b []byte, words ...T) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint32(b, uint32(w))
	}
	return b
}
