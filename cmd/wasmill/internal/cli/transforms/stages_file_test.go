package transforms

import (
	"strings"
	"testing"
)

func TestYAMLScalarsKeepTheirMeaning(t *testing.T) {
	for text, want := range map[string]string{
		`[01234, 08901, 007, 00, -012, 01.10]`: `["01234","08901","007","00","-012","01.10"]`,
		`[+491711234567, NO, on, 12:30]`:       `["+491711234567","NO","on","12:30"]`,
		`[0, -0.5, 1.10, +5, .5, 1_000]`:       `[0,-0.5,1.10,5,0.5,1000]`,
		`[0x1F, 0o17, !!int 017]`:              `[31,15,15]`,
		`[a, null, ~]`:                         `["a",null,null]`,
		`{01234: a, 1.10: b, null: c}`:         `{"01234":"a","1.10":"b","null":"c"}`,
		`[&zip 01234, *zip]`:                   `["01234","01234"]`,
		"- a\n- # b\n- ''":                     `["a",""]`,
	} {
		if got, err := yamlToJSON([]byte(text)); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestStageFilesAreReadExactly(t *testing.T) {
	for name, tc := range map[string]struct{ text, config, fault string }{
		"numbers":        {"stages:\n- module: m\n  config: {n: 12345678901234567890, x: 1.0}", `{"n":12345678901234567890,"x":1.0}`, ""},
		"times and text": {"stages:\n- module: m\n  config: {d: 2026-01-02, s: 'yes', b: true, z: null}", `{"b":true,"d":"2026-01-02","s":"yes","z":null}`, ""},
		"JSON":           {`{"stages":[{"module":"m","config":{ "a": 1.0 }}]}`, `{ "a": 1.0 }`, ""},
		"two of YAML":    {"stages:\n- module: m\n---\nstages: []", "", "another document begins"},
		"two of JSON":    {`{"stages":[{"module":"m"}]} {}`, "", "unexpected data after the first document"},
		"repeated":       {"stages: []\nstages: []", "", "already defined"},
		"unknown":        {"stagse: []", "", `unknown field "stagse"`},
		"text":           {"hello", "", "cannot unmarshal"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := parsePipeline([]byte(tc.text))
			if tc.fault != "" {
				if err == nil || !strings.Contains(err.Error(), tc.fault) {
					t.Errorf("%v, want %q", err, tc.fault)
				}
				return
			}
			if err != nil || len(p.Stages) != 1 || string(p.Stages[0].Config) != tc.config {
				t.Errorf("%+v, %v", p, err)
			}
		})
	}
}
