//go:build linux

package kafka

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fields are the values of a response, by paths such as Topics[orders].Partitions[0].ErrorCode. The path of a list
// element itself has the value "present".
type fields map[string]string

// identifiers are the fields by which clients find an element in a list. Lists without one are compared in order.
var identifiers = []string{
	"Topic", "Partition", "Group", "ResourceName", "Name", "Key", "User", "TransactionalID", "MemberID", "ApiKey",
}

func flatten(response kmsg.Response) fields {
	if response == nil {
		return fields{"closed": "present"}
	}
	f := fields{}
	f.add("", reflect.ValueOf(response))
	return f
}

func (f fields) add(path string, v reflect.Value) {
	switch {
	case v.Kind() == reflect.Pointer && v.IsNil():
		f[path] = "null"
	case v.Kind() == reflect.Pointer:
		f.add(path, v.Elem())
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			// Messages are for people.
			if name := v.Type().Field(i).Name; name != "UnknownTags" && name != "ErrorMessage" {
				f.add(strings.TrimPrefix(path+"."+name, "."), v.Field(i))
			}
		}
	case strings.HasSuffix(path, "ErrorCode"):
		f[path] = "NONE"
		if err := kerr.TypedErrorForCode(int16(v.Int())); err != nil {
			f[path] = err.Message
		}
	case strings.HasSuffix(path, "RecordBatches"):
		f[path] = describeBatches(v.Bytes())
	case v.Kind() == reflect.Array:
		f[path] = fmt.Sprintf("%x", v.Interface())
	case v.Type() == reflect.TypeFor[[]byte]():
		f[path] = fmt.Sprintf("%q", v.Bytes())
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			element := path + "[" + identify(v.Index(i), i) + "]"
			for f[element] != "" {
				element += "'"
			}
			f[element] = "present"
			f.add(element, v.Index(i))
		}
	case v.Kind() == reflect.Slice:
		var items []string
		for i := range v.Len() {
			items = append(items, fmt.Sprint(v.Index(i)))
		}
		f[path] = fmt.Sprint(slices.Sorted(slices.Values(items)))
	default:
		f[path] = fmt.Sprint(v)
	}
}

func identify(element reflect.Value, index int) string {
	for _, name := range identifiers {
		if v := reflect.Indirect(element.FieldByName(name)); v.IsValid() && v.String() != "" {
			return fmt.Sprint(v)
		}
	}
	return strconv.Itoa(index)
}

// describeBatches lists the records that a consumer without an isolation level gets, and the markers.
func describeBatches(raw []byte) string {
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: raw}, kgo.DefaultDecompressor(), nil)
	var records []string
	for _, r := range fetched.Records {
		text := fmt.Sprintf("%.20s@%d", r.Value, r.Timestamp.UnixMilli())
		switch {
		case r.Attrs.IsControl():
			text = "marker"
		case r.Attrs.TimestampType() == 1:
			text = fmt.Sprintf("%.20s@append", r.Value)
		}
		if codec := r.Attrs.CompressionType(); codec != 0 {
			text += fmt.Sprint("/codec", codec)
		}
		records = append(records, fmt.Sprintf("%d:%s", r.Offset, text))
	}
	if fetched.Err != nil {
		records = append(records, fetched.Err.Error())
	}
	return fmt.Sprint(records)
}

// compress leaves the records as they are for an unknown codec.
func compress(t *testing.T, codec int16, records []byte) []byte {
	t.Helper()
	codecs := map[int16]kgo.CompressionCodec{
		1: kgo.GzipCompression(), 2: kgo.SnappyCompression(), 3: kgo.Lz4Compression(), 4: kgo.ZstdCompression(),
	}
	c, ok := codecs[codec]
	if !ok {
		return records
	}
	compressor, err := kgo.DefaultCompressor(c)
	check(t, err)
	compressed, _ := compressor.Compress(new(bytes.Buffer), records)
	return compressed
}

var (
	// chosen are the fields whose values a broker is free to choose. They are compared as set or not set.
	chosen = regexp.MustCompile(`(^|\.)(TopicID|ClusterID|Host|Port|ProducerID|LeaderEpoch|ClientHost|Dir|Size|` +
		`StartTimestamp|LastTimestamp|LogAppendTime|FinalizedFeaturesEpoch|CoordinatorEpoch)$|` +
		`^(MemberID|LeaderID)$|ErrorRecords\[\d+\]\.ErrorMessage$`)
	unset = regexp.MustCompile(`^(|null|-1|0{32})$`)
	// foreign elements belong to another script or to the broker.
	foreign = regexp.MustCompile(`\[(script-|__)`)
)

// comparable returns the fields without what must differ between brokers and runs.
func (f fields) comparable(variables map[string]string) fields {
	var names []string
	for _, name := range []string{"t", "first", "second"} { // the script's name, and member ids
		if value := variables[name]; value != "" {
			names = append(names, value, "$"+name)
		}
	}
	replacer, out := strings.NewReplacer(names...), fields{}
	for path, value := range f {
		path, value = replacer.Replace(path), replacer.Replace(value)
		if chosen.MatchString(path) && !unset.MatchString(value) && value[0] != '$' {
			value = "set"
		}
		if !foreign.MatchString(path) {
			out[path] = value
		}
	}
	return out
}

// differences returns lines of the form "path: Kafka's value | Wasmill's value".
func differences(kafka, wasmill fields) (lines []string) {
	if kafka["closed"] != wasmill["closed"] {
		return []string{fmt.Sprintf("closed: %t | %t", kafka["closed"] != "", wasmill["closed"] != "")}
	}
	all := maps.Clone(kafka)
	maps.Copy(all, wasmill)
	var missing []string // the elements that only one response has
	for _, path := range slices.Sorted(maps.Keys(all)) {
		within := func(element string) bool { return strings.HasPrefix(path, element+".") }
		if kafka[path] == wasmill[path] || slices.ContainsFunc(missing, within) {
			continue
		}
		if all[path] == "present" {
			missing = append(missing, path)
		}
		lines = append(lines, fmt.Sprintf("%s: %s | %s", path, cmp.Or(kafka[path], "-"), cmp.Or(wasmill[path], "-")))
	}
	return lines
}
