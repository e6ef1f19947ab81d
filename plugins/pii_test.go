//go:build !race

package plugins_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestPII(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		`{"a":"x joe@x.org, y","b":[{"c":"ann@y.net"}],"n":1}`, `{"a":"x [email], y","b":[{"c":"[email]"}],"n":1}`,
		`{"joe@x.org":{"a":1}}`, `{"[email]":{"a":1}}`,
		`{"a":"one\njoe@x.org\u00e4\"joe@x.org\""}`, "{\"a\":\"one\\n[email]\\\"[email]\\\"\"}",
		`{"a":"joe\u0040x.org"}`, `{"a":"[email]"}`,
		`"joe@x.org"`, `"[email]"`,
		`joe@x.org wrote`, `[email] wrote`,
		`{"x":"joe@x.org"`, `{"x":"[email]"`,
		`{"card":4000123412341235}`, "kept", // the check digit is wrong
		`{"card":4111111111111111,"n":[4.5]}`, `{"card":"[card]","n":[4.5]}`,
		`{"a":"pay 4111 1111-1111 1111, thanks to +49 (0)171 1234567 or (555) 123-4567"}`, `{"a":"pay [card], thanks to [phone] or [phone]"}`,
		`{"a":"from 10.0.0.1 to 2001:db8::1: ok"}`, `{"a":"from [ip] to [ip]: ok"}`,
		`{"at":1766077200000,"time":"2026-01-31T12:30:45.123Z","version":"1.2.3","std":"std::net"}`, "kept",
		`{"version":"1:1.2.4.1-16"}`, "kept", `{"line":"1:10.2.4.1"}`, `{"line":"1:[ip]"}`,
		`{"a":"b"}`, "kept", ``, "kept", `{"a":"@"}`, "kept", `root@localhost`, "kept")
}

// TestPIIDetects has texts that are found as a whole, and others in which there is nothing.
func TestPIIDetects(t *testing.T) {
	for kind, texts := range map[string][2][]string{
		"email": {
			{"a@b.cd", "joe.x+y_z%1@mail.example.org", "jürgen@müller.de", "x@a-b.c0m", "o'neil@x.org", "a@b.cd@e.fg"},
			{"@b.cd", "a@", "a@b", "a@b.c", "a@1.2.33", "a b", "a@.cd", "a@b..cd", "…@b.cd"},
		},
		"card": {
			{"4111111111111111", "5500 0000 0000 0004", "3400-0000-0000-009", "6011000990139424", "30569309025904", "4222222222222"},
			{"4111111111111112", "1766077200000", "411111111111", "41111111111111111111", "a4111111111111111", "4111111111111111b", "4111  1111 1111 1111"},
		},
		"phone": {
			{"+4917112345678", "+1 555 123 4567", "+44 20/7946.0958", "(555) 123-4567", "555-123-4567", "555.123.4567"},
			{"+1234567", "+1234567890123456", "5551234567", "12-555-123-4567", "555-123-45678", "+", "2026-01-31", "x+ 4917112345678"},
		},
		"ip": {
			{"10.0.0.1", "255.255.255.255", "::1", "fe80::1", "2001:db8:0:0:0:0:0:1", "::ffff:10.0.0.1", "abcd::1"},
			{"10.0.0.256", "10.0.0", "1.2.3.4.5", "12:30:45", "::", "a::b", "x10.0.0.1", "10.0.0.1x", "01.2.3.4", "fe80:::1"},
		},
	} {
		g := load(t, "pii", `{"detect":["`+kind+`"],"replacement":"-"}`)
		for _, text := range texts[0] {
			becomes(t, g, quoted(text), `"-"`, quoted("["+text+"], and"), quoted("[-], and"), quoted("at "+text+"."), quoted("at -."))
		}
		for _, text := range texts[1] {
			becomes(t, g, quoted(text), "kept", quoted("a "+text+" b"), "kept")
		}
	}
}

// TestPIIIsFoundAnywhere moves an address through plain text and JSON, past the bytes that are looked at together.
func TestPIIIsFoundAnywhere(t *testing.T) {
	var pairs []string
	for before := range 140 {
		for _, after := range []int{0, 1, 16, 64} {
			text := strings.Repeat(" ", before) + "a@b.cd" + strings.Repeat(" ", after)
			for _, value := range []string{text, `{"n":1,"a":"x","b":"` + text + `"}`} {
				pairs = append(pairs, value, strings.Replace(value, "a@b.cd", "[email]", 1))
			}
		}
	}
	becomes(t, load(t, "pii", `{}`), pairs...)
}

func TestPIIInFields(t *testing.T) {
	becomes(t, load(t, "pii", `{"fields":["m","u.x","u"],"replacement":"\"-"}`),
		`{"x":"joe@x.org","m":"ann@y.net"}`, `{"x":"joe@x.org","m":"\"-"}`,
		`{"m":[{"a":["j@x.org"]}],"m":"k@x.org"}`, `{"m":[{"a":["\"-"]}],"m":"\"-"}`,
		`{"u":{"x":"j@x.org","y":"j@x.org"}}`, `{"u":{"x":"\"-","y":"\"-"}}`,
		`{"x":"joe@x.org"`, `{"x":""-"`)
}

func TestPIIIsNotLetIn(t *testing.T) {
	becomes(t, load(t, "pii", `{"on_found":"reject"}`), `{"a":"joe@x.org"}`, "rejected 2: the value has an e-mail address", `{"a":1}`, "kept")
	becomes(t, load(t, "pii", `{"on_found":"drop"}`), `10.0.0.1`, "dropped", `{"a":1}`, "kept")
	refusals(t, "pii", map[string]string{
		`{"detect":["name"]}`:   `"detect" has "name"; it can have "email", "card", "phone", "ip"`,
		`{"on_found":"ignore"}`: `"on_found" is "ignore"; it can be "mask", "reject", "drop"`,
		`{"field":["a"]}`:       `"field" is not known; there are "detect", "fields"`,
	})
}

// TestPIITakesLongTexts has texts on which a search could take time that grows with the square of their length.
func TestPIITakesLongTexts(t *testing.T) {
	g := load(t, "pii", `{}`)
	for _, part := range []string{"a", "@", "a@", "a.", "@a.", "1", "1-", "4 ", "1.", ":", "a:", "1:", "+", "+1", "(", "ä", "\\u0061", "\xff"} {
		value := []byte(`"` + strings.Repeat(part, 1<<20/len(part)) + `"`)
		if got := fates(g.Run(record.Record{Value: value}))[0]; strings.HasPrefix(got, "rejected") {
			t.Errorf("512 KiB of %q is %s", part, got)
		}
	}
}

// FuzzPIILeavesNothing masks what it has masked: there must be nothing left, and JSON is still JSON.
func FuzzPIILeavesNothing(f *testing.F) {
	g := load(fuzzing{f}, "pii", `{}`)
	for _, seed := range []string{
		`{"a":"joe@x.org"}`, `{"a":"joe\u0040x.org"}`, `joe@x.org`, `["\ud83d\ude00a@b.cd\\"]`, `{"a":"\n\"j@x.org"`,
		`{"a":{"b@c.de":["x@y.zz",1,null]}} `, "\"\xff@x.org\"", `"a@b.c\u002e\u0064e"`, `{"a":4111111111111111,"b":["10.0.0.1+4917112345678"]}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		fate := fates(g.Run(record.Record{Value: value}))[0]
		if fate == "kept" || strings.HasPrefix(fate, "rejected 3") {
			return
		}
		if json.Valid(value) && !json.Valid([]byte(fate)) {
			t.Fatalf("%q became %q, which is not JSON", value, fate)
		}
		if again := fates(g.Run(record.Record{Value: []byte(fate)}))[0]; again != "kept" {
			t.Fatalf("%q leaves something in %q: %q", value, fate, again)
		}
	})
}

// TestPIIEscapesTheReplacement covers strings without escapes, strings with escapes, and numbers.
func TestPIIEscapesTheReplacement(t *testing.T) {
	becomes(t, load(t, "pii", `{"replacement":"\"\\"}`),
		`["to a@x.org, b@x.org.","\ta@x.org",4111111111111111]`, `["to \"\\, \"\\.","\t\"\\","\"\\"]`)
}

func TestPIIKeepsGitRemotes(t *testing.T) {
	g := load(t, "pii", `{}`)
	for _, remote := range []string{
		"git@github.com:acme/shop.git", "git clone git@git.example.org:shop", "ssh://git@example.org", "ssh -T git@gitlab.com",
		"git+ssh://git@example.org:2222/acme/shop", "deploy@code.example.org:team/app.git.", "ssh://ann@example.org:29418/app.git",
		"https://acme@bitbucket.org/acme/shop.git", "git@ssh.dev.azure.com:v3/acme/shop/shop", "git@example.org:a/b.git@v1",
	} {
		becomes(t, g, remote, "kept")
	}
	becomes(t, g,
		"ann@example.org: fix a.git", "[email]: fix a.git", "ann@example.org:fix/login", "[email]:fix/login",
		"write to git@example.org: thanks", "write to [email]: thanks", "ann.git@example.org:a/b", "[email]:a/b",
		"ssh://ann@example.org", "ssh://[email]", "/users/ann@example.org/a.git", "/users/[email]/a.git",
		"git@example.org:bob@example.org", "[email]:[email]", "git@github.com:a/b.git ann@example.org", "git@github.com:a/b.git [email]",
		"https://ann%40example.org@example.com/a.git", "https://[email]/a.git")
}
