package access_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

func (s *secured) registry(ctx context.Context, r registry.Request) (*registry.Answer, error) {
	return broker.NewSchemas(s.Broker.Broker).Serve(ctx, &r)
}

// proto returns a Protobuf file that imports version 1 of some subjects.
func proto(body string, imports ...string) schema.Definition {
	d := schema.Definition{Type: schema.Protobuf, Text: `syntax = "proto3";`}
	for _, name := range imports {
		d.Text += fmt.Sprintf("import %q;", name)
		d.References = append(d.References, schema.Reference{Name: name, Subject: name, Version: 1})
	}
	d.Text += body
	return d
}

const cityFile, addressFile = "common/city.proto", "common/address.proto"

// registerOrders registers raw-value, which imports addressFile, which imports the first of two versions of cityFile.
func (s *secured) registerOrders() (id int) {
	for _, r := range []registry.Request{
		{Subject: cityFile, Definition: proto("message City {}")},
		{Subject: cityFile, Definition: proto("message City { string hidden = 1; }")},
		{Subject: addressFile, Definition: proto("message Address { City city = 1; }", cityFile)},
		{Subject: "raw-value", Definition: proto("message Order { Address to = 1; }", addressFile)},
	} {
		r.Op = registry.Register
		id = ok(s.registry(s.admin, r))(s.t).Versions[0].ID
	}
	return id
}

func TestReaderOfASchemaReadsTheVersionsThatItReferences(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.registerOrders()
	analyst, stranger := s.as("analyst", "read view masked", "write topic out"), s.as("stranger", "all topic out")
	for n, c := range []struct {
		registry.Request
		allowed bool
	}{
		{registry.Request{Op: registry.GetVersion, Subject: addressFile, Version: registry.Latest}, true},
		{registry.Request{Op: registry.GetVersion, Subject: cityFile, Version: 1}, true},
		{registry.Request{Op: registry.Lookup, Subject: cityFile, Definition: proto("message City {}")}, true},
		{registry.Request{Op: registry.Register, Subject: "out-value", Definition: proto("message Out {}", cityFile)}, true},
		{registry.Request{Op: registry.GetVersion, Subject: cityFile, Version: 2}, false},
		{registry.Request{Op: registry.GetVersion, Subject: cityFile, Version: registry.Latest}, false},
		{registry.Request{Op: registry.GetVersion, Subject: "unknown", Version: 1}, false},
		{registry.Request{Op: registry.ListVersions, Subject: cityFile}, false},
		{registry.Request{Op: registry.Register, Subject: cityFile, Definition: proto("message City {}")}, false},
	} {
		if n < 4 && !denied(second(s.registry(stranger, c.Request))) { // before it may describe a referrer
			t.Errorf("request %d was served to a stranger", n)
		}
		if _, err := s.registry(analyst, c.Request); c.allowed && err != nil || !c.allowed && !denied(err) {
			t.Errorf("request %d: %v", n, err)
		}
	}
}

func TestACLCanNameAnImportedFile(t *testing.T) {
	s := start(t, broker.AuthOn)
	for n, grant := range []string{"write topic " + cityFile, "write topic common/*"} {
		r := registry.Request{Op: registry.Register, Subject: cityFile, Definition: proto("message City {}")}
		ok(s.registry(s.as(fmt.Sprint("producer", n), grant), r))(t)
	}
}

func TestLogModeReportsTheSchemasThatItWouldHide(t *testing.T) {
	s := start(t, broker.AuthLog)
	byID := registry.Request{Op: registry.GetID, ID: s.registerOrders()}
	analyst := s.as("analyst", "read view masked")
	ok(s.registry(analyst, byID))(t)
	ok(s.registry(analyst, registry.Request{Op: registry.ListVersions, Subject: "raw-value"}))(t)
	ok(s.registry(analyst, registry.Request{Op: registry.GetVersion, Subject: cityFile, Version: 1}))(t)
	ok(s.registry(s.as("stranger"), byID))(t)
	if lines := s.log.lines("enforced=false"); len(lines) != 1 || !strings.Contains(lines[0], "User:stranger") {
		t.Errorf("logged %q", lines)
	}
}
