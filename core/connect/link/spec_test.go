package link

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

func TestTopicPatterns(t *testing.T) {
	for patterns, want := range map[string]string{
		"*":               "orders orders.eu tmp-orders aba",
		"*,!tmp-*":        "orders orders.eu aba",
		"!orders,orders*": "orders.eu",
		"*.eu,_schemas":   "orders.eu _schemas",
		"o*d*s":           "orders",
		"ab*ba":           "",
		"_*":              "_schemas",
	} {
		var got []string
		for _, name := range []string{"orders", "orders.eu", "tmp-orders", "_schemas", "aba"} {
			if selectsTopic(strings.Split(patterns, ","), name) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s selects %q, want %q", patterns, got, want)
		}
	}
}

func TestInvalidDefinitions(t *testing.T) {
	for want, change := range map[string]func(*api.LinkSpec){
		"HOST:PORT":       func(s *api.LinkSpec) { s.From.Brokers = nil },
		"selects nothing": func(s *api.LinkSpec) { s.Topics = []string{"!a"} },
		"is invalid":      func(s *api.LinkSpec) { s.Topics = []string{"orders-[0-9]+"} },
		"1 to 1024 bytes": func(s *api.LinkSpec) { s.Groups = []string{""} },
		"start_from":      func(s *api.LinkSpec) { s.StartFrom = "1960-01-01T00:00:00Z" },
		"keep_records":    func(s *api.LinkSpec) { s.KeepRecords = true },
		"registry.url":    func(s *api.LinkSpec) { s.SchemaRegistry = &api.SchemaRegistry{URL: "http://user:password@host"} },
		"password_secret": func(s *api.LinkSpec) { s.SchemaRegistry = &api.SchemaRegistry{URL: "http://host", User: "u"} },
	} {
		old := api.LinkSpec{From: api.KafkaConnection{Brokers: []string{"host:9092"}}, Topics: []string{"*"}}
		spec := old
		change(&spec)
		if _, err := Prepare(spec, &old); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
}
