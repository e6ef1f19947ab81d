//go:build linux

package kafka

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"net"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"
)

// step is one request of a script. A script is a YAML mapping from names to steps. Its values may use $variables.
type step struct {
	name    string
	key     kmsg.Key
	request *yaml.Node // the fields of the kmsg type. A single value stands for a list with one element

	Since, Upto int16             // skip the step outside these versions; 0 for no limit
	Version     *int16            // replaces the version of the pass
	On          string            // the connection. "" and "admin..." are superusers; "ann" has no permissions
	Later       bool              // leave the response to a later step
	Receive     bool              // read the response that was left on the connection
	Until       string            // repeat the request until the response has this "path=value"
	Save        map[string]string // variables and their paths in the response
	Quiet       bool              // do not compare the response
}

func readScript(t *testing.T, path string) (steps []step) {
	t.Helper()
	keys := map[string]kmsg.Key{}
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		keys[key.Name()] = key
	}
	for name, node := range pairs(readYAML(t, path)) {
		s := step{name: name}
		check(t, node.Decode(&s))
		for field, value := range pairs(node) {
			if key, ok := keys[field]; ok {
				s.key, s.request = key, value
			}
		}
		if s.request == nil && !s.Receive {
			t.Fatalf("step %q of %s has no request", name, path)
		}
		steps = append(steps, s)
	}
	return steps
}

func readYAML(t *testing.T, path string) *yaml.Node {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return document.Content[0]
}

// pairs iterates over a mapping, in order.
func pairs(mapping *yaml.Node) iter.Seq2[string, *yaml.Node] {
	return func(yield func(string, *yaml.Node) bool) {
		for pair := range slices.Chunk(mapping.Content, 2) {
			if !yield(pair[0].Value, pair[1]) {
				return
			}
		}
	}
}

// player runs scripts against one broker.
type player struct {
	t         *testing.T
	dial      func(t *testing.T, connection string) *connection
	versions  map[kmsg.Key]int16
	defaults  *yaml.Node // fields by kmsg type
	variables map[string]string
	open      map[string]*connection
}

// play returns the response, and the request that it belongs to. The request is nil if there is nothing to compare.
func (p *player) play(s step) (kmsg.Request, fields) {
	version := p.versions[s.key]
	if s.Version != nil {
		version = *s.Version
	}
	if version < s.Since || s.Upto > 0 && version > s.Upto {
		return nil, nil
	}
	if p.open[s.On] == nil {
		p.open[s.On] = p.dial(p.t, s.On)
	}
	c := p.open[s.On]
	q := c.asked
	if !s.Receive {
		q = s.key.Request()
		p.fill(reflect.ValueOf(q).Elem(), s.request)
		q.SetVersion(version)
	}
	if s.Later {
		c.send(p.t, q)
		return nil, nil
	}
	var got fields
	eventually(p.t, func() error {
		if !s.Receive {
			c.send(p.t, q)
		}
		got = flatten(c.receive(p.t))
		return p.settled(s, got)
	})
	for name, path := range s.Save {
		if value, ok := got[p.expand(path)]; ok {
			p.variables[name] = value
		} else {
			p.t.Fatalf("%s: the response has no %s: %v", s.name, path, got)
		}
	}
	if got["closed"] != "" {
		delete(p.open, s.On)
	}
	return q, got
}

// transient errors occur while a broker elects leaders, loads state or writes markers.
var transient = regexp.MustCompile(strings.Join([]string{
	kerr.LeaderNotAvailable.Message, kerr.NotLeaderForPartition.Message, kerr.NotCoordinator.Message,
	kerr.CoordinatorLoadInProgress.Message, kerr.CoordinatorNotAvailable.Message, kerr.ConcurrentTransactions.Message,
}, "|"))

func (p *player) settled(s step, got fields) error {
	path, want, _ := strings.Cut(p.expand(s.Until), "=")
	if got[path] != want {
		return fmt.Errorf("%s: want %s in %v", s.name, s.Until, got)
	}
	for _, value := range got {
		if s.Until == "" && !s.Receive && transient.MatchString(value) {
			return fmt.Errorf("%s: %v", s.name, got)
		}
	}
	return nil
}

var variable = regexp.MustCompile(`\$[a-z]+`)

func (p *player) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string { return p.variables[name[1:]] })
}

// fill sets a value from a script. Bytes are text, a batch, or a topic subscription.
func (p *player) fill(v reflect.Value, node *yaml.Node) {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	switch text := p.expand(node.Value); {
	case node.Tag == "!!null":
		v.SetZero()
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		p.fill(v.Elem(), node)
	case v.Kind() == reflect.Struct:
		p.fillStruct(v, node)
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Array:
		var id []byte
		_, _ = fmt.Sscanf(text, "%x", &id) // zero if the variable is not set
		reflect.Copy(v, reflect.ValueOf(id))
	case v.Type() == reflect.TypeFor[[]byte]() && node.Kind == yaml.ScalarNode:
		v.SetBytes([]byte(text))
	case v.Type() == reflect.TypeFor[[]byte]():
		var b scriptedBytes
		p.fill(reflect.ValueOf(&b).Elem(), node)
		v.SetBytes(b.encode(p.t))
	case v.Kind() == reflect.Slice:
		items := node.Content
		if node.Kind != yaml.SequenceNode {
			items = []*yaml.Node{node}
		}
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
		for i, item := range items {
			p.fill(v.Index(i), item)
		}
	case v.CanInt(): // a sum, such as $epoch+1
		v.SetZero()
		for term := range strings.SplitSeq(text, "+") {
			var n int64
			check(p.t, yaml.Unmarshal([]byte(term), &n))
			v.SetInt(v.Int() + n)
		}
	default:
		check(p.t, yaml.Unmarshal([]byte(text), v.Addr().Interface()))
	}
}

func (p *player) fillStruct(v reflect.Value, node *yaml.Node) {
	if d, ok := v.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	set := func(mapping *yaml.Node) {
		for name, value := range pairs(mapping) {
			if !v.FieldByName(name).IsValid() {
				p.t.Fatalf("line %d: %v has no field %s", value.Line, v.Type(), name)
			}
			p.fill(v.FieldByName(name), value)
		}
	}
	for name, defaults := range pairs(p.defaults) {
		if name == v.Type().Name() {
			set(defaults)
		}
	}
	set(node)
}

// scriptedBytes is a record batch, or with Subscribe the metadata of a classic consumer.
type scriptedBytes struct {
	Subscribe []string

	Values          []string // record i has the timestamp Time+10*i
	Key             *string
	Pad             int // added to each value
	Time            int64
	ProducerID      int64
	Epoch           int16
	Sequence        int32
	Attributes      int16
	Magic           int8
	Miscount        int32 // added to the record count
	Corrupt, Double bool  // a wrong checksum; two batches
}

func (s scriptedBytes) encode(t *testing.T) []byte {
	t.Helper()
	if s.Subscribe != nil {
		return (&kmsg.ConsumerMemberMetadata{Topics: s.Subscribe}).AppendTo(nil)
	}
	n := int32(len(s.Values))
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: s.Magic, Attributes: s.Attributes, LastOffsetDelta: n - 1,
		FirstTimestamp: s.Time, MaxTimestamp: s.Time + 10*int64(n-1), ProducerID: s.ProducerID,
		ProducerEpoch: s.Epoch, FirstSequence: s.Sequence, NumRecords: n + s.Miscount,
	}
	for i, value := range s.Values {
		r := kmsg.Record{
			TimestampDelta64: 10 * int64(i), OffsetDelta: int32(i), Value: []byte(value + strings.Repeat("x", s.Pad)),
		}
		if s.Key != nil {
			r.Key = []byte(*s.Key)
		}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	b.Records = compress(t, b.Attributes&7, b.Records)
	raw := b.AppendTo(nil)
	b.Length, b.CRC = int32(len(raw)-12), int32(crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	if s.Corrupt {
		b.CRC++
	}
	if s.Double {
		return b.AppendTo(b.AppendTo(nil))
	}
	return b.AppendTo(nil)
}

// connection sends requests at exactly their version.
type connection struct {
	net.Conn
	asked kmsg.Request
}

func dial(t *testing.T, address string) *connection {
	t.Helper()
	socket, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	check(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	return &connection{Conn: socket}
}

func (c *connection) send(t *testing.T, q kmsg.Request) {
	t.Helper()
	check(t, c.SetDeadline(time.Now().Add(patience)))
	c.asked = q
	// If the broker has closed the connection, receive reports it.
	_, _ = c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("script")).AppendRequest(nil, q, 1))
}

// receive returns nil if the broker closes the connection.
func (c *connection) receive(t *testing.T) kmsg.Response {
	t.Helper()
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); os.IsTimeout(err) {
		t.Fatalf("no response to %#v", c.asked)
	} else if err != nil {
		return nil
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(c, frame)
	check(t, err)
	response := c.asked.ResponseKind()
	frame = frame[4:]
	if c.asked.Key() == int16(kmsg.ApiVersions) {
		if int16(binary.BigEndian.Uint16(frame)) == kerr.UnsupportedVersion.Code {
			response.SetVersion(0)
		}
	} else if response.IsFlexible() {
		frame = frame[1:]
	}
	check(t, response.ReadFrom(frame))
	return response
}

func (c *connection) ask(t *testing.T, q kmsg.Request) kmsg.Response {
	t.Helper()
	c.send(t, q)
	return c.receive(t)
}

func (c *connection) login(t *testing.T, mechanism, message string) *connection {
	t.Helper()
	c.ask(t, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism})
	got := flatten(c.ask(t, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(message)}))
	if got["ErrorCode"] != "NONE" {
		t.Fatalf("login with %s: %v", mechanism, got)
	}
	return c
}
