//go:build !race

package plugins_test

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/record"
)

func TestPIINextToOtherText(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		`4111 1111 1111 1111 5500 0000 0000 0004`, `[card] [card]`,
		`ref 1234 4111-1111-1111-1111-12/27`, `ref 1234 [card]-12/27`,
		`London SW19 4111 1111 1111 1111`, `London SW19 [card]`,
		`{"pan":4111111111111111.0}`, `{"pan":"[card].0"}`,
		`LIKE '%4012888888881881%'`, `LIKE '%[card]%'`,
		`q=my+4111+1111+1111+1111&r=%253Dann%2540x.org`, `q=my+[card]&r=%253D[email]`,
		`202-555-0147x12 or +1 202 555 0147 2 times`, `[phone]x12 or [phone] 2 times`,
		`10.0.0.1-10.0.0.9 ::ffff:10.0.0.1:8080`, `[ip]-[ip] [ip]:8080`,
		"\x1b[32m10.0.0.1\x1b[0m", "\x1b[32m[ip]\x1b[0m",
		`0.4111111111111111 4111111111111111.5 200 512 1024`, "kept")
}

func TestPIILabels(t *testing.T) {
	const value = `{"order_id": 4111111111111111,"card_id":4111111111111111,"version":"1.2.3.4"}`
	const masked = `{"order_id": "[card]","card_id":"[card]","version":"[ip]"}`
	becomes(t, load(t, "pii", `{}`), value, `{"order_id": 4111111111111111,"card_id":"[card]","version":"1.2.3.4"}`,
		`card for my order: 4111111111111111`, `card for my order: [card]`,
		`{"id":"4111 1111 1111 1111","paid":4111111111111111}`, `{"id":"[card]","paid":"[card]"}`)
	becomes(t, load(t, "pii", `{"trust_labels":false}`), value, masked)
	becomes(t, load(t, "pii", `{"fields":["order_id","card_id","version"]}`), value, masked)
}

func TestPIITellsVersionsFromAddresses(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		`upgraded the agent from 7.1.2.3 to 7.2.0.1`, "kept", `bump lib to 4.3.2.1`, "kept", `build 5.4.3.2`, "kept",
		`Assembly 4.0.0.0`, "kept", `(X11; rv:1.9.2.20)`, "kept", `lib-1.2.3.4.jar 2.0.1.7-rc1`, "kept",
		`upgraded connection to 203.0.113.5`, `upgraded connection to [ip]`,
		`upgraded plan from 203.0.113.5`, `upgraded plan from [ip]`,
		`upgrading client to 203.0.113.5:443`, `upgrading client to [ip]:443`,
		`updated record to 203.0.113.5`, `updated record to [ip]`,
		`release 10.0.0.5`, `release [ip]`, `203.0.113.5.example.net`, `[ip].example.net`)
	becomes(t, load(t, "pii", `{"trust_labels":false}`), `build 5.4.3.2 4.0.0.0`, `build [ip] [ip]`)
}

func TestPIIFindsAnnouncedPhoneNumbers(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		`My new number is 2025550147.`, `My new number is [phone].`,
		`her phone number is 0171 1234567`, `her phone number is [phone]`,
		`call me on 2025550147`, `call me on [phone]`, `ring (020) 7946 0958`, `ring [phone]`,
		`tel: (0360)-789233`, `tel: [phone]`, `the phone is 08-07 07 61`, `the phone is [phone]`,
		`bought a phone on 31-01-2026`, "kept",
		`my order number is 2025550147`, "kept", `the number is 2025550147`, "kept", `called at 1766077200`, "kept",
		`call 8812345678 failed`, "kept", `call me on 2026-01-31 12:30`, "kept", `call me on 01.02.2026`, "kept")
}

func TestPIITellsLongIDsFromCards(t *testing.T) {
	const unionPay, rare = "6205500000000000004", "362866273703108696"
	becomes(t, load(t, "pii", `{}`),
		`{"post":`+unionPay+`}`, "kept", `{"pan":`+unionPay+`}`, `{"pan":"[card]"}`,
		`card 630493137628`, `card [card]`, `630493137628`, "kept",
		`{"x":"`+unionPay+`"}`, `{"x":"[card]"}`, `post `+rare, "kept", `paid with `+rare, `paid with [card]`)
	becomes(t, load(t, "pii", `{"fields":["post"]}`), `{"post":`+rare+`}`, `{"post":"[card]"}`)
}

func TestPIIDoesNotCorruptBinaryValues(t *testing.T) {
	g := load(t, "pii", `{}`)
	for name, value := range map[string]string{
		"Protobuf":           "\x08\x07\x12\x0fann@example.org\x18\x2a",
		"printable Protobuf": "\n\tann@x.org",
		"tag after a number": "\x12\x104111111111111111H\x01",
		"Avro":               "\x02\x12ann@x.org",
		"printable Avro":     " anna@example.org",
		"MessagePack":        "\x81\xa1m\xa9ann@x.org",
	} {
		got := fates(g.Run(record.Record{Value: []byte(value)}))[0]
		if !strings.HasPrefix(got, "rejected 3: the value is binary") {
			t.Errorf("%s: %q", name, got)
		}
	}
	becomes(t, g, "Gr\xfc\xdfe ann@x.org", "Gr\xfc\xdfe [email]")
	becomes(t, load(t, "pii", `{"on_binary":"search"}`), "\x08\x07\x12\x02a1", "kept", "\x01::1\x00", "kept",
		"\x12\x104111111111111111H\x01", "rejected 3: the value is binary and has a card number that cannot be masked; "+
			"send JSON or UTF-8 text, or use a registered schema and decode=true")
	becomes(t, load(t, "pii", `{"on_binary":"drop"}`), "\x01ann@x.org", "dropped")
	becomes(t, load(t, "pii", `{"on_binary":"mask"}`), "\x01ann@x.org", "\x01[email]")
}

func base64Field(data string) string {
	return `{"raw":"` + base64.StdEncoding.EncodeToString([]byte(data)) + `","ok":true}`
}

func TestPIIMasksPrintableAndDeepMessages(t *testing.T) {
	nested := func(levels int, content string) string {
		for range levels {
			content = string(protowire.AppendString([]byte{0x12}, content))
		}
		return base64Field(content)
	}
	const tail = " has asked for a copy of her data" // 33 bytes
	becomes(t, load(t, "pii", `{}`),
		base64Field(`"*ann@x.org`+tail), base64Field(`"*[email]`+tail+"  "), // field 4, with 42 bytes
		base64Field(`"1annabelle2@x.org`+tail), base64Field(`"1[email]`+tail+"         "), // the length looks like a digit
		base64Field("2,\n*ann@x.org"+tail), base64Field("2,\n*[email]"+tail+"  "), // a message in field 6
		base64Field(`" ann@mail.university-of-somewhere.edu`), base64Field(`" [email]`), // a field of 32 bytes, then a fixed32
		base64Field("\x0b\x12\x0fann@example.org\x0c"), base64Field("\x0b\x12\x07[email]\x0c"), // a group
		base64Field(`"*ann@x.org`+tail+"9(\n\"7\xfaO\xdf?"), base64Field(`"*[email]`+tail+"  9(\n\"7\xfaO\xdf?"), // a double
		nested(100, "ann@x.org"), nested(100, "[email]"))
}

// TestPIIKeepsRandomMessagesValid nests strings whose tags and lengths are mostly printable.
func TestPIIKeepsRandomMessagesValid(t *testing.T) {
	g, rng := load(t, "pii", `{}`), rand.New(rand.NewPCG(1, 2))
	type node struct {
		number   protowire.Number
		text     string
		children []node
	}
	var generate func(depth int) (nodes []node, message []byte)
	generate = func(depth int) (nodes []node, message []byte) {
		for number := 1 + rng.Int32N(8); number < 16; number += 1 + rng.Int32N(24) {
			n := node{number: protowire.Number(number)}
			var content []byte
			if depth > 0 && rng.IntN(2) == 0 {
				n.children, content = generate(depth - 1)
			} else {
				n.text = "with " + strings.Repeat("a", 1+rng.IntN(30)) + "@example.org"
				content = []byte(n.text)
			}
			nodes, message = append(nodes, n), protowire.AppendBytes(protowire.AppendTag(message, n.number, protowire.BytesType), content)
		}
		return nodes, message
	}
	var matches func(nodes []node, message []byte) bool
	matches = func(nodes []node, message []byte) bool {
		for _, n := range nodes {
			rest, tagged := bytes.CutPrefix(message, protowire.AppendTag(nil, n.number, protowire.BytesType))
			content, size := protowire.ConsumeBytes(rest)
			if !tagged || size < 0 || n.text == "" && !matches(n.children, content) ||
				n.text != "" && strings.TrimRight(string(content), " ") != "with [email]" {
				return false
			}
			message = rest[size:]
		}
		return len(message) == 0
	}
	for range 5000 {
		nodes, message := generate(3)
		var masked struct{ Raw []byte }
		got := g.Run(record.Record{Value: []byte(base64Field(string(message)))})
		if len(got.Own) != 1 || json.Unmarshal(got.Own[0].Value, &masked) != nil || !matches(nodes, masked.Raw) {
			t.Fatalf("%q became %q", message, masked.Raw)
		}
	}
}

func TestPIIKeepsTheEntriesOfProtobufMaps(t *testing.T) {
	entry := func(tag byte, key string) string {
		return string(protowire.AppendString([]byte{tag}, string(protowire.AppendString([]byte{0x0a}, key))+"\x10\x01"))
	}
	becomes(t, load(t, "pii", `{}`),
		base64Field(entry(0x12, "ann@x.org")+entry(0x12, "other")+entry(0x12, "bob@x.org")+entry(0x1a, "cy@x.org")),
		base64Field(entry(0x12, "[email]")+entry(0x12, "other")+entry(0x12, "[email]#2")+entry(0x1a, "[email]")))
	becomes(t, load(t, "pii", `{}`),
		base64Field(entry(0x12, "ann@x.org")+entry(0x12, "[email]")+entry(0x12, "[email]#2")),
		base64Field(entry(0x12, "[email]#3")+entry(0x12, "[email]")+entry(0x12, "[email]#2")))
}

func TestPIIMasksJSONInBase64(t *testing.T) {
	twice := func(data string) string { return base64Field(base64Field(data)) }
	inString := func(data string) string {
		return base64Field(string(protowire.AppendString([]byte{0x12}, base64.StdEncoding.EncodeToString([]byte(data)))))
	}
	between := func(data, address string) string {
		return `{"` + address + `":1,"in":` + base64Field(data) + `,"to":"` + address + `"}`
	}
	becomes(t, load(t, "pii", `{}`),
		base64Field(`{"card":4111111111111111}`), base64Field(`{"card":"[card]"}`),
		base64Field(`{"ann@x.org":1,"bob@x.org":2}`), base64Field(`{"[email]":1,"[email]#2":2}`),
		base64Field("[\"ann@x.org\"]\n[4111111111111111]\n"), base64Field("[\"[email]\"]\n[\"[card]\"]\n"),
		base64Field("[warn] ann@x.org"), base64Field("[warn] [email]"),
		between(`["bob@x.org"]`, "ann@x.org"), between(`["[email]"]`, "[email]"),
		twice("ann@x.org"), twice("[email]"), inString("ann@x.org"), inString("[email]"), twice(`{"n":7}`), "kept")
	becomes(t, load(t, "pii", `{"replacement":"\""}`), base64Field(`["ann@x.org"]`), base64Field(`["\""]`))
}

func TestPIIMasksBase64(t *testing.T) {
	field := base64Field
	long := strings.Repeat("x", 120)
	g := load(t, "pii", `{}`)
	for _, indent := range []string{"", " ", "  "} { // Base64 depends on the position
		becomes(t, g,
			field(indent+"ann@x.org"), field(indent+"[email]"),
			field(indent+"4111111111111111"), field(indent+"[card]"),
			field(indent+"tel 06-12-34-56-78"), field(indent+"tel [phone]"),
			field(indent+"10.0.0.1"), field(indent+"[ip]"))
	}
	becomes(t, g,
		field(`{"to":"ann@x.org","n":7}`), field(`{"to":"[email]","n":7}`),
		field("\x08\x07\x12\x0b\n\tann@x.org\x18\x2a"), field("\x08\x07\x12\x0b\n\t[email]  \x18\x2a"),
		field("\x12\x82\x01"+long+" ann@x.org"), field("\x12\x80\x01"+long+" [email]"),
		`{"raw":"YW5uYUB4Lm9yZw\u003d\u003d","to":"bob@x.org"}`, `{"raw":"W2VtYWlsXQ==","to":"[email]"}`,
		field("nothing personal"), "kept", field("see ::1 now"), "kept", field("\x89PNG\x00ann@x.org"), "kept",
		`{"country":"Portugal","YW5uQHgub3Jn":1}`, "kept", `not JSON "A\u12345\"`, "kept")
	becomes(t, load(t, "pii", `{"fields":["other"]}`), field("ann@x.org"), "kept")
	becomes(t, load(t, "pii", `{"detect":["email"],"on_found":"reject"}`), field("ann@x.org"), "rejected 2: the value has an e-mail address")
}

func TestPIIInKeysAndHeaders(t *testing.T) {
	const hash = "8777c9bd7d6398b1241c1f9e269344c946bca25e1129c473a32d73f0a417cde1" // as redact computes it
	update := record.Record{Key: []byte("ann@x.org"), Value: []byte("v"), Headers: []record.RecordHeader{
		{Key: []byte("null")}, {Key: []byte("peer"), Value: []byte("10.0.0.1:80")},
	}}
	g := load(t, "pii", `{"secret":"0123456789abcdef"}`)
	got := g.Run(update, record.Record{Key: update.Key}, record.Record{Key: []byte("k"), Value: update.Key}).Own
	if h := got[0].Headers; string(got[0].Key) != hash || h[0].Value != nil || string(h[1].Value) != "[ip]:80" {
		t.Errorf("key %s, headers %q", got[0].Key, h)
	}
	if string(got[1].Key) != hash || got[1].Value != nil {
		t.Errorf("the tombstone has key %s and value %q", got[1].Key, got[1].Value)
	}
	if string(got[2].Key) != "k" || string(got[2].Value) != "[email]" {
		t.Errorf("key %s, value %s", got[2].Key, got[2].Value)
	}
	expectFates(t, "pii", `{"keys":false,"headers":false}`, "kept", update)
	const needsSecret = `rejected 2: the key has an e-mail address; ` +
		`give pii a "secret" to hash such keys, or set "keys": false to keep them readable`
	for _, config := range []string{`{}`, `{"fields":["a"]}`, `{"keys":true}`} {
		expectFates(t, "pii", config, needsSecret+"; "+needsSecret, update, record.Record{Key: update.Key})
	}
	expectFates(t, "pii", `{"on_found":"reject"}`, "rejected 2: the key has an e-mail address", update)
	expectFates(t, "pii", `{"keys":false,"on_found":"reject"}`, "rejected 2: a header has an IP address", update)
	refusals(t, "pii", map[string]string{`{"secret":"short"}`: `"secret" is too short`})
}

func TestPIIKeepsAKeyThatTheValueLabelsAsAnID(t *testing.T) {
	const id = "4111111111111111"
	keyed := func(key, value string) record.Record {
		return record.Record{Key: []byte(strings.ReplaceAll(key, "#", id)), Value: []byte(strings.ReplaceAll(value, "#", id))}
	}
	for _, r := range []record.Record{
		keyed("#", `{"order_id":#}`), keyed("user:#", `{"user":{"id":"#"}}`), keyed(`{"n":#}`, `{"userId":#}`), keyed("order-#", `{}`),
		keyed("1767225600000000001", `{}`), keyed("4111111111111112", `{}`), keyed("2025550147", `{}`),
	} {
		expectFates(t, "pii", `{}`, "kept", r)
	}
	for config, records := range map[string][]record.Record{
		`{}`: {
			keyed("#", `{}`), keyed("#", `{"card_id":#}`), keyed("#", `{"id":#,"pan":#}`), keyed("#", `{"id":#`),
			keyed("#/5500000000000004", `{"id":#}`), keyed("#@x.org", `{"id":#}`), {Key: []byte(id)},
		},
		`{"trust_labels":false}`: {keyed("#", `{"id":#}`)},
	} {
		for _, r := range records {
			if got := fates(load(t, "pii", config).Run(r))[0]; !strings.HasPrefix(got, "rejected 2: the key has") {
				t.Errorf("%s: %s %s: %s", config, r.Key, r.Value, got)
			}
		}
	}
	r := keyed("#", `{"id":#}`) // with a secret, the row and its tombstone get one hash
	if got := load(t, "pii", `{"secret":"0123456789abcdef"}`).Run(r, record.Record{Key: r.Key}).Own; !bytes.Equal(got[0].Key, got[1].Key) {
		t.Errorf("the keys are %s and %s", got[0].Key, got[1].Key)
	}
}

func withHeader(name, value string) record.Record {
	return record.Record{Key: []byte("k"), Value: []byte("v"), Headers: []record.RecordHeader{{Key: []byte(name), Value: []byte(value)}}}
}

func TestPIIPassesBinaryKeysAndHeaders(t *testing.T) {
	for _, data := range []string{"\x00\x00\x00\x00\x00\x00\x00\x07", "\x00\x00\x00\x00\x01\x1eann@example.org", "\x9f\x01 10.0.0.1", "::3\xe8"} {
		r := withHeader("h", data)
		r.Key = []byte(data)
		expectFates(t, "pii", `{}`, "kept", r)
		expectFates(t, "pii", `{"secret":"0123456789abcdef"}`, "kept", r)
	}
}

func TestPIIReadsTheNamesOfHeaders(t *testing.T) {
	g := load(t, "pii", `{}`)
	for header, want := range map[string]string{
		"phone=0171 1234567": "phone=[phone]", "x=4111111111111111": `x=[card]`, "ann@x.org=1": "[email]=1", "x=1.2.3.4": "x=[ip]",
		`user={"mail":"ann@x.org"}`: `user={"mail":"[email]"}`, "order-id=4111111111111111": "", "version=1.2.3.4": "",
		"traceparent=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01": "", "sent=1767225600000": "",
		"request=123e4567-e89b-12d3-a456-426614174000": "",
	} {
		name, value, _ := strings.Cut(header, "=")
		h := g.Run(withHeader(name, value)).Own[0].Headers[0]
		if got := string(h.Key) + "=" + string(h.Value); got != cmp.Or(want, header) {
			t.Errorf("%s becomes %s", header, got)
		}
	}
}

func TestPIIKeepsATombstoneWithPersonalHeaders(t *testing.T) {
	tombstone := withHeader("by", "ann@x.org")
	tombstone.Value = nil
	for _, action := range []string{"mask", "reject", "drop"} {
		got := load(t, "pii", `{"on_found":"`+action+`"}`).Run(tombstone).Own
		if len(got) != 1 || string(got[0].Key) != "k" || got[0].Value != nil || string(got[0].Headers[0].Value) != "[email]" {
			t.Errorf("%s: %+v", action, got)
		}
	}
}

// TestPIIKeepsJSONValid joins fragments that drive the detectors to the edges of a text.
func TestPIIKeepsJSONValid(t *testing.T) {
	fragments := strings.Split(`4111|4111 |1111 1111 |1|0|202|555-|0147|4111111111111111|10.0.0.1|+|+49| |-|.|,|;|:|::`+
		`|(|)|/|@|2x.|a|x.org|%|%40|%25|%C3|%A4|\|\u00|"|tel |id=|１|ä|中|`+"\x1b[", "|")
	g, rng := load(t, "pii", `{}`), rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		var text strings.Builder
		for range 1 + rng.IntN(9) {
			text.WriteString(fragments[rng.IntN(len(fragments))])
		}
		got := g.Run(record.Record{Value: []byte(quoted(text.String()))})
		if len(got.Own) != 1 || !json.Valid(got.Own[0].Value) {
			t.Fatalf("%q: %q", text.String(), fates(got))
		}
	}
}

func TestPIIKeepsJSONLinesValid(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		"{\"a\":4111111111111111}\r\n\n[4111111111111111]\n", "{\"a\":\"[card]\"}\r\n\n[\"[card]\"]\n",
		"[1]\n[2]", "kept",
		"[\"a@x.org\"]\nb@x.org", "[\"[email]\"]\n[email]")
}
