package schema

import (
	"encoding/binary"
	"errors"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// indexing says how the producers of a schema number nested messages. A map field declares a nested entry type.
// Serializers that work from a descriptor count these types. Confluent's Java serializer counts only the messages that
// its text spells out.
type indexing uint8

const (
	countsEntries indexing = iota // a descriptor, or a text with explicit entries
	skipsEntries                  // a text in the layout of Confluent's Java library
	eitherWay                     // any other text, which both kinds of serializers look up
	unknownOrder                  // see protoFormat.unordered
)

// First lines of printed texts. They let a reader that has only the text choose the same indexing.
const (
	countedMark    = "// Message indexes count the entry types of map fields.\n"
	normalizedMark = "// Normalized.\n"
)

func indexingOf(text string, linked linkedProto, unordered bool) indexing {
	switch {
	case linked.descriptor, linked.entries, strings.HasPrefix(text, countedMark):
		return countsEntries
	case unordered:
		return unknownOrder
	case hasJavaLayout(text):
		return skipsEntries
	}
	return eitherWay
}

var javaPreamble = regexp.MustCompile(`^((syntax|edition) = "\w+";\n)?(package [\w.]+;\n)?\n`)

// hasJavaLayout recognizes what Confluent's Java library prints: no comments, no blank line between two messages, and
// in each message the fields, a blank line and then the nested messages.
func hasJavaLayout(text string) bool {
	opened := map[int]string{} // the keyword of the last declaration, by indentation
	blank := false
	for line := range strings.Lines(text) {
		content := strings.TrimLeft(line, " ")
		indent := len(line) - len(content)
		word, _, _ := strings.Cut(strings.TrimSpace(content), " ")
		before := opened[indent]
		switch {
		case word == "" || word == "}":
			blank = word == ""
			continue
		case content[0] == '/' || content[0] == '\t' || indent%2 != 0:
			return false
		case word == "message" && before != "" && blank == (before == "message"):
			return false
		case before == "message" && !slices.Contains([]string{"message", "enum", "extend", "service"}, word):
			return false
		}
		opened[indent], opened[indent+2], blank = word, "", false
	}
	return javaPreamble.MatchString(text)
}

// isGroup reports whether a nested message is declared by a group field.
func isGroup(m protoreflect.MessageDescriptor) bool {
	parent, ok := m.Parent().(protoreflect.MessageDescriptor)
	if !ok {
		return false
	}
	field := parent.Fields().ByName(protoreflect.Name(strings.ToLower(string(m.Name()))))
	return field != nil && field.Kind() == protoreflect.GroupKind
}

// isMixed reports whether a map entry or a group has a sibling that is not a map entry, at any depth.
func isMixed(level protoreflect.MessageDescriptors) bool {
	implicit, ordinary := false, false
	for i := range level.Len() {
		m := level.Get(i)
		implicit, ordinary = implicit || m.IsMapEntry() || isGroup(m), ordinary || !m.IsMapEntry()
		if isMixed(m.Messages()) {
			return true
		}
	}
	return implicit && ordinary && level.Len() > 1
}

func moveEntriesLast(messages []*descriptorpb.DescriptorProto) {
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(messages, func(a, b *descriptorpb.DescriptorProto) int {
		return rank[a.GetOptions().GetMapEntry()] - rank[b.GetOptions().GetMapEntry()]
	})
	for _, m := range messages {
		moveEntriesLast(m.GetNestedType())
	}
}

// candidates returns the messages of a level that an index can stand for, the most likely first. A value is never a map
// entry.
func (x indexing) candidates(level protoreflect.MessageDescriptors, index int) (found []protoreflect.MessageDescriptor) {
	if index >= level.Len() {
		return nil
	}
	declared := level.Get(index)
	if x == countsEntries && !declared.IsMapEntry() {
		return append(found, declared)
	}
	var spelled []protoreflect.MessageDescriptor
	for i := range level.Len() {
		if m := level.Get(i); !m.IsMapEntry() && (x != unknownOrder || !isGroup(m)) {
			spelled = append(spelled, m)
		}
	}
	if x == skipsEntries || x == eitherWay {
		if index < len(spelled) {
			found = append(found, spelled[index])
		}
		if !declared.IsMapEntry() && !slices.Contains(found, declared) {
			found = append(found, declared)
		}
		if x == eitherWay {
			slices.Reverse(found) // protoc's numbering comes first
		}
	}
	if found == nil { // the implicit types could have been anywhere
		found = spelled[max(0, index-(level.Len()-len(spelled))):min(index+1, len(spelled))]
	}
	return found
}

var errMessageIndex = errors.New("its message index names no message of the schema")

// ErrUnclearIndex occurs when a value fits several nested messages of a schema that was stored without its descriptor.
// The value can be decoded once the schema is repaired.
var ErrUnclearIndex = errors.New("its message index fits several nested messages, because the schema was stored " +
	"without its descriptor; register the schema again from the producer")

var errEitherIndex = errors.New("its message index fits several nested messages, because serializers count map fields " +
	"differently; declare nested messages before map fields in the .proto file, and register it")

// messagesOf reads the path of indexes that selects a message type, and appends the types that it can stand for to dst.
// It returns the rest of the payload.
func (f *protoFormat) messagesOf(dst []protoreflect.MessageDescriptor, payload []byte) (_ []protoreflect.MessageDescriptor, rest []byte, err error) {
	const maxCandidates = 32
	count, n := binary.Varint(payload)
	top := f.file.Messages()
	if n <= 0 || count < 0 || top.Len() == 0 {
		return nil, nil, errMessageIndex
	}
	dst, rest = append(dst, top.Get(0)), payload[n:] // an empty path stands for the first message
	for depth := range count {
		i, n := binary.Varint(rest)
		if n <= 0 || i < 0 || i > MaxTextBytes || depth == 0 && i >= int64(top.Len()) {
			return nil, nil, errMessageIndex
		}
		if rest = rest[n:]; depth == 0 {
			dst[0] = top.Get(int(i))
			continue
		}
		var nested []protoreflect.MessageDescriptor
		for _, parent := range dst {
			nested = append(nested, f.indexing.candidates(parent.Messages(), int(i))...)
		}
		if dst = nested; len(dst) == 0 {
			return nil, nil, errMessageIndex
		} else if len(dst) > maxCandidates {
			return nil, nil, errors.New("its message index can stand for too many messages; register the schema's descriptor")
		}
	}
	return dst, rest, nil
}

// indexedBy reports how well stored, which declares the same messages, resolves the indexes that f's producers write.
func (f *protoFormat) indexedBy(stored *protoFormat) Likeness {
	return f.compareLevel(f.file.Messages(), stored.file.Messages(), stored.indexing)
}

func (f *protoFormat) compareLevel(own, stored protoreflect.MessageDescriptors, x indexing) Likeness {
	result, theirs := Same, indexesOf(stored, x)
	for name, index := range indexesOf(own, f.indexing) {
		other := stored.ByName(name)
		if other == nil {
			return Different
		}
		if theirs[name] != index {
			found := x.candidates(stored, index)
			switch at := slices.Index(found, other); {
			case at < 0, at > 0 && x == skipsEntries:
				return Different
			case x == countsEntries:
				result = min(result, Decodable)
			default:
				result = min(result, Interchangeable)
			}
		}
		result = min(result, f.compareLevel(own.ByName(name).Messages(), other.Messages(), x))
	}
	return result
}

// indexesOf returns the most likely index of each message of a level that is not a map entry.
func indexesOf(level protoreflect.MessageDescriptors, x indexing) map[protoreflect.Name]int {
	indexes := map[protoreflect.Name]int{}
	for i := range level.Len() {
		switch m := level.Get(i); {
		case m.IsMapEntry():
		case x == skipsEntries:
			indexes[m.Name()] = len(indexes)
		default:
			indexes[m.Name()] = i
		}
	}
	return indexes
}
