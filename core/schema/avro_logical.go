package schema

import (
	"cmp"
	"encoding/binary"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// The first second of the year 1 and the last of 9999. Python's deserializer fails outside this range.
const minSeconds, maxSeconds = -62135596800, 253402300799

const secondsPerDay = 86400

// logicalRanges are the values of logical types that deserializers can convert.
var logicalRanges = map[string]struct {
	kind     avroKind
	min, max int64
}{
	"date":                   {avroInt, minSeconds / secondsPerDay, maxSeconds / secondsPerDay},
	"time-millis":            {avroInt, 0, secondsPerDay*1e3 - 1},
	"time-micros":            {avroLong, 0, secondsPerDay*1e6 - 1},
	"timestamp-millis":       {avroLong, minSeconds * 1e3, (maxSeconds+1)*1e3 - 1},
	"timestamp-micros":       {avroLong, minSeconds * 1e6, (maxSeconds+1)*1e6 - 1},
	"local-timestamp-millis": {avroLong, minSeconds * 1e3, (maxSeconds+1)*1e3 - 1},
	"local-timestamp-micros": {avroLong, minSeconds * 1e6, (maxSeconds+1)*1e6 - 1},
}

var uuidText = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// fitsLogicalType reports whether deserializers can convert a number, or the content of a string or of bytes.
func (t *avroType) fitsLogicalType(n int64, content []byte) bool {
	switch {
	case t.logical == "":
		return true
	case t.logical == "uuid" && t.kind == avroString:
		return uuidText.Match(content)
	case t.logical == "big-decimal" && t.kind == avroBytes: // the unscaled value as bytes, then the scale as an int
		size, n := binary.Varint(content)
		if n <= 0 || size <= 0 || size >= int64(len(content)-n) {
			return false
		}
		scale, last := binary.Varint(content[n+int(size):])
		return n+int(size)+last == len(content) && int64(int32(scale)) == scale
	}
	limits, known := logicalRanges[t.logical]
	return !known || limits.kind != t.kind || n >= limits.min && n <= limits.max
}

// timeUnits has the unit of each avroType.timeType.
var timeUnits = map[string]time.Duration{
	"date": secondsPerDay * time.Second, "time-millis": time.Millisecond, "time-micros": time.Microsecond, "time-nanos": 1,
	"timestamp-millis": time.Millisecond, "timestamp-micros": time.Microsecond, "timestamp-nanos": 1,
}

// setMeaning sets timeType and bytesScale.
func (t *avroType) setMeaning(n *avro.SchemaNode) {
	switch name, _ := n.Props["connect.name"].(string); {
	case t.kind == avroInt || t.kind == avroLong:
		if t.timeType = strings.TrimPrefix(t.logical, "local-"); timeUnits[t.timeType] == 0 {
			t.timeType = connectTimes[name]
		}
	case t.kind != avroBytes && t.kind != avroFixed || t.precision > 0:
	case t.logical == "decimal":
		t.bytesScale = strconv.Itoa(n.Scale)
	case n.Props[asidePrefix+"logicalType"] == `"decimal"`:
		text, _ := n.Props[asidePrefix+"scale"].(string)
		if scale, err := strconv.Atoi(strings.Trim(cmp.Or(text, "0"), `"`)); err == nil {
			t.bytesScale = strconv.Itoa(scale)
		}
	}
}

// timeOf converts a date or time in the form of RFC 3339 to the unit of t. It never rounds.
func (t *avroType) timeOf(v jsondoc.Value) (n int64, ok bool) {
	content, _ := v.Text()
	text, layout, unit := string(content), time.RFC3339Nano, timeUnits[t.timeType]
	if strings.HasPrefix(t.timeType, "time-") {
		text = "1970-01-01T" + text + "Z"
	} else if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	}
	at, err := time.Parse(layout, text)
	_, fraction, _ := strings.Cut(text, ".")
	const maxPlaces = 9 // Parse ignores further ones
	if err != nil || len(fraction)-len(strings.TrimLeft(fraction, "0123456789")) > maxPlaces {
		return 0, false
	}
	if _, offset := at.Zone(); offset != 0 && (t.timeType == "date" || strings.HasPrefix(t.logical, "local-")) {
		return 0, false
	}
	if t.timeType == "date" {
		return at.Unix() / secondsPerDay, at.Unix()%secondsPerDay == 0 && at.Nanosecond() == 0
	}
	if n = at.UnixNano(); unit > 1 {
		n = at.UnixMicro() / int64(unit/time.Microsecond)
	} else if !time.Unix(0, n).Equal(at) {
		return 0, false
	}
	return n, at.Nanosecond()%int(unit) == 0 && (t.kind == avroLong || int64(int32(n)) == n)
}

// asWritten gives a node the form on which stored fingerprints depend. Its logical type is only one that the type itself
// declares, as in Avro's Java library, and its properties do not repeat that.
func asWritten(n avro.SchemaNode) *avro.SchemaNode {
	if n.Props["logicalType"] != n.LogicalType {
		n.LogicalType, n.Precision, n.Scale = "", 0, 0
		return &n
	}
	n.Props = maps.Clone(n.Props)
	delete(n.Props, "logicalType")
	if n.Precision > 0 {
		delete(n.Props, "precision")
		delete(n.Props, "scale")
	}
	if len(n.Props) == 0 {
		n.Props = nil
	}
	return &n
}
