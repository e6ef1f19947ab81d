package setups

// encoding is the format to which a node converts its output.
type encoding struct {
	format
	target   schema // its name is also the subject
	schemaID int
}

// encodedSchema stands for encoding.target in message.Schema.
const encodedSchema = -1

// encoders add a node whose last stage has the option encode. They return the node and the option's value.
var encoders = table[func(g *generator, source, output *topic) (*node, string)]{
	"encode as JSON in a view":       encodeAsJSON(inView),
	"encode as JSON in a derivation": encodeAsJSON(inDerivation),
	"encode for a subject": func(g *generator, source, output *topic) (*node, string) {
		return g.node(oneOf(g, []*place{inView, inDerivation}), source, output), "subject:" + g.schemaFor(output)
	},
	"encode for the destination": func(g *generator, source, output *topic) (*node, string) {
		output.config["value.schema.subject"] = g.schemaFor(output)
		return g.node(inDerivation, source, output), "destination"
	},
}

func encodeAsJSON(p *place) func(*generator, *topic, *topic) (*node, string) {
	return func(g *generator, source, output *topic) (*node, string) {
		output.encoding = &encoding{format: formats["JSON"]}
		return g.node(p, source, output), "json"
	}
}

// schemaFor gives an output an Avro or Protobuf schema, and returns its subject.
func (g *generator) schemaFor(output *topic) string {
	name := oneOf(g, []string{"Avro", "Protobuf"})
	g.kinds["encode as "+name] = true
	output.encoding = &encoding{format: formats[name], target: schema{name: g.name + "encoded", card: "card", note: true}}
	return output.encoding.target.name
}

// addEncoder adds a node whose output no other node reads.
func (g *generator) addEncoder() {
	source := oneOf(g, g.readable)
	output := &topic{name: g.nextName(), partitions: 1 + g.Int32N(3), config: map[string]string{}, redacted: source.redacted}
	_, add := pick(g, encoders)
	n, option := add(g, source, output)
	if g.encoded = output; n.place != inView {
		g.topics = append(g.topics, output)
	}
	last := filterOut(span{})
	last.encode, last.apply = option, func(_ *trial, m message) ([]message, outcome) {
		m.Schema = encodedSchema
		return keep(m)
	}
	g.kinds["encode from "+g.formatName()] = true
	g.mixed(n, last)
}

func (r *run) registerEncoding() {
	if t := r.encoded; t != nil && t.encoding.schema != nil {
		t.encoding.schemaID = r.register(t.encoding.target.name, t.encoding.schema(t.encoding.target))
	}
}

func (e *encoding) parse(value []byte) (event, error) {
	if e.schema != nil {
		frame := frameOf(e.schemaID)
		if len(value) < len(frame) || string(value[:len(frame)]) != string(frame) {
			return event{}, errMalformed
		}
		value = value[len(frame):]
	}
	return e.decode(e.target, value)
}
