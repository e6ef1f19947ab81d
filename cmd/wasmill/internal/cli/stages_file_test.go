package cli

import "testing"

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
