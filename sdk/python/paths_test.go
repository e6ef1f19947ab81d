//go:build !race

package python_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
)

func TestDeclaredFields(t *testing.T) {
	g := load(t, `import copy, decimal, json, wasmill
@wasmill.paths("id: integer?", "user.name", "items.n", "any.x", "any", "a\\.b")
def transform(v, out, record): exec(record.key)
`, nil)
	const items = `{"items":[{"n":1,"x":"a"},{"n":2,"x":"b"},{"n":3,"x":"c"}]}`
	const user, undeclared = `{"user":{"ssn":"1"}}`, `rejected: the field "user.ssn" is not declared; add it to wasmill.paths`
	const long = "0.12345678901234567890123"
	const twins = `{"items":[{"n":1,"x":"a"},{"n":1,"x":"b"}]}`
	for _, c := range []struct{ code, value, want string }{
		{`out.keep()`, `{ "id": 1, "any": [1.50, 1e2, 12345678901234567890123, 0.12345678901234567890123] }`, "unchanged"},
		{`v["id"] += 1; out.keep()`, `{"z":1.50,"id":9007199254740992}`, `{"z":1.50,"id":9007199254740993}`},
		{`v["user"]["name"] += "\n"; out.keep()`, `{"user":{"age":3,"name":"\u00e9"}}`, `{"user":{"age":3,"name":"é\n"}}`},
		{`del v["id"]; v["user"] = {"name": None}; out.keep()`, `{"id":1,"z":0}`, `{"z":0,"user":{"name":null}}`},
		{`v["any"] = (True, 2**64, decimal.Decimal("0.10"), {1: 0.5}); out.keep()`, `{}`, `{"any":[true,18446744073709551616,0.10,{"1":0.5}]}`},
		{`v["items"] = [i for i in v["items"] if i["n"] != 2][::-1]; out.keep()`, items, `{"items":[{"n":3,"x":"c"},{"n":1,"x":"a"}]}`},
		{`v["items"] = [{**i, "n": 2 * i["n"]} for i in v["items"]][::-1]; out.keep()`, items, `rejected: "items" has only its declared`},
		{`v["items"] = [i | {"n": 2 * i["n"]} for i in v["items"]][:0:-1]; out.keep()`, items, `{"items":[{"n":6,"x":"c"},{"n":4,"x":"b"}]}`},
		{`v["items"] = copy.deepcopy(v)["items"][2:] + [v["items"][0].copy()]; out.keep()`, items, `{"items":[{"n":3,"x":"c"},{"n":1,"x":"a"}]}`},
		{`v["items"].remove(v["items"][1]); out.keep()`, items, `{"items":[{"n":1,"x":"a"},{"n":3,"x":"c"}]}`},
		{`v["items"].remove(v["items"][1]); out.keep()`, twins, `rejected: "items" has only its declared`},
		{`globals()["earlier"] = v["items"][0]; print(v); out.keep()`, items, "unchanged"},
		{`v["any"] = globals().get("earlier", 1); out.keep()`, `{}`, `{"any":1}`}, // it fails, and is retried on a new instance
		{`del v["user"]["ssn"]; out.keep()`, user, undeclared},
		{`v["user"].pop("ssn", None); out.keep()`, user, undeclared},
		{"try: del v['user']['ssn']\nexcept Exception: out.keep()", user, undeclared},
		{`v["user"]["ssn"]`, user, undeclared},
		{`v["user"].get("ssn") or out.keep()`, user, undeclared},
		{`v["user"].setdefault("ssn"); out.keep_value("")`, user, undeclared},
		{`"ssn" in v["user"] or out.keep()`, user, undeclared},
		{`v.pop("z", None); out.keep()`, user, `rejected: the field "z" is not declared`},
		{`v["user"].clear(); out.keep()`, user, `rejected: "user" has only its declared`},
		{`for k in v["user"]: pass`, user, `rejected: "user" has only its declared`},
		{`len(v["user"])`, user, `rejected: "user" has only its declared`},
		{`out.keep_value({"u": v["user"]})`, user, `rejected: "user" has only its declared`},
		{`out.keep_value(json.dumps(v["user"]))`, user, `rejected: "user" has only its declared`},
		{`out.keep_value(dict(v))`, user, "rejected: the value has only its declared"},
		{`v["any"] = [bool(v["user"]), v.get("a.b", 1), v.pop("id", 2), "name" in v["user"], isinstance(v, dict)]; out.keep()`, user,
			`{"user":{"ssn":"1"},"any":[true,1,2,false,true]}`},
		{`v["any"] = [bool(v["user"]), v["user"] == {}, list(v["any"])]; out.keep()`, `{"user":{},"any":{"y":1}}`, `{"user":{},"any":[false,true,["y"]]}`},
		{`v["id"]`, user, "rejected: KeyError"},
		{`v["user"] = {}; out.keep()`, `{"user":{"ssn":"1"}}`, "rejected: a new object cannot replace it"},
		{`v["items"].insert(0, {"n": 0}); out.keep()`, `{"items":[{"n":1,"x":"a"}]}`, `{"items":[{"n":0},{"n":1,"x":"a"}]}`},
		{`v["id"] = 2; out.route("a", 0); v["id"] = 3; out.emit(topic="b", key="k"); out.keep_value({"id": v["id"]})`, `{"id":1,"z":0}`,
			`{"id":3} | a/0: {"id":2,"z":0} | b/-1: {"id":3,"z":0}`},
		{`out.keep()`, `{"id":"1"}`, `rejected: id`},
		{`v["z"] = 1; out.keep()`, `{}`, `rejected: z`},
		{`out.keep_value(v)`, `{"z":0}`, "unchanged"},
		{`out.keep_value(v | {"id": 2}); out.emit(topic="b", value=v | {"id": 3})`, `{"id":1,"z":0}`, `{"id":2,"z":0} | b/-1: {"id":3,"z":0}`},
		{`out.keep_value({**v, "id": 2})`, `{"z":0}`, "rejected: the value has only its declared"},
		{`v["any"] = [v["a.b"], v["a.b"] * 3, str(v["a.b"])]; out.keep()`, `{"a.b":` + long + `}`,
			`{"a.b":` + long + `,"any":[` + long + `,0.370370367037037,"0.12345678901234568"]}`},
		{`v["any"] = v["a.b"] + 0.01; out.keep()`, `{"a.b":19.990000000000000001}`, `{"a.b":19.990000000000000001,"any":20}`},
		{`v["a.b"] = decimal.Decimal(f"{v['a.b']:.2f}"); out.keep()`, `{"a.b":19.989999999999998}`, `{"a.b":19.99}`},
		{`record.json()`, `{}`, "rejected: only as the declared fields"},
		{`v["any"] = v; out.keep()`, `{}`, "rejected: contains itself"},
		{`v["any"] = b""; out.keep()`, `{}`, "rejected: bytes is not JSON serializable"},
	} {
		got := outcome(g.Run(record.Record{Key: []byte(c.code), Value: []byte(c.value)}))
		reason, fails := strings.CutPrefix(c.want, "rejected: ")
		if got != c.want && (!fails || !strings.HasPrefix(got, "rejected: ") || !strings.Contains(got, reason)) {
			t.Errorf("%s: got %s, want %s", c.code, got, c.want)
		}
	}
	if got := outcome(g.Run(record.Record{Key: []byte("1 / 0")})); got != "unchanged" {
		t.Errorf("a tombstone: %s", got)
	}
	g = load(t, "import wasmill\ntransform = wasmill.paths('a')(lambda v, out: 1 / 0)\ndef tombstone(record, out): out.keep_value(record.key)", nil)
	if got := outcome(g.Run(record.Record{Key: []byte("k")})); got != "k" {
		t.Errorf("a tombstone with its function: %s", got)
	}
}

// After an assignment to the parameter with the record, out.keep() would store the original.
func TestAssignedParameter(t *testing.T) {
	const declared, masked = "import wasmill\n@wasmill.paths('email')\n", `{"email":"***","z":0}`
	for script, line := range map[string]string{
		declared + "def transform(o, out): o = o | {'email': '***'}; out.keep()":                                     "2",
		declared + "def transform(o, out): o = {**o, 'email': '***'}; out.emit(key='k')":                             "2",
		declared + "def transform(o, out):\n def mask():\n  nonlocal o\n  o = o.copy()\n mask(); out.keep()":         "2",
		declared + "def transform(o, out): mask(o, out)\ndef mask(o, out): o = o.copy(); out.route('a')":             "4",
		declared + "def transform(o, out): A().f(o, out)\nclass A:\n def f(self, o, out): o = o.copy(); out.keep()":  "5",
		declared + "def transform(o, out): o = o.copy(); out.keep_value(o) if o['email'] else out.route(o['email'])": "2",
		declared + "def transform(o, out): o = o.copy(); keep(out)\ndef keep(out): out.keep()":                       "2",
		"def transform(o, out): o = o.json(); o['email'] = '***'; out.keep()":                                        "1",
	} {
		want := "the function at my.py:" + line + ` assigns to its parameter "o"`
		if _, err := conformance.LoadInto(t, shared, module(t, script, nil), `{}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", script, err, want)
		}
	}
	for _, script := range []string{
		declared + "def transform(o, out): changed = o | {'email': '***'}; out.keep_value(changed)",
		declared + "def transform(o, out): o |= {'email': '***'}; [o for o in 'ab']; out.keep()",
		declared + "def transform(o, out): o['email'] = stars('*', 3); out.keep()\ndef stars(s, n): s = s * n; return s",
		declared + "def transform(o, out):\n if not o['email']: return out.reject(1, 'no')\n o = o | {'email': '***'}; out.keep_value(o)",
		declared + "def transform(o, out): o['email'] = '***'; out.keep()\ndef send(t, out): t = t.strip(); out.route(t)",
		"def transform(o, out): o = o.json(); o['email'] = '***'; out.keep_value(o)",
	} {
		if got := outcome(load(t, script, nil).Run(record.Record{Value: []byte(`{"email":"a@b.c","z":0}`)})); got != masked {
			t.Errorf("%q: got %s", script, got)
		}
	}
}
