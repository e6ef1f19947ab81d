package shuffle

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

func TestEqualJoinKeysShareAGroup(t *testing.T) {
	var values map[string]string
	data, err := os.ReadFile("../../../plugins/testdata/keys.json")
	if err != nil || json.Unmarshal(data, &values) != nil || len(values) == 0 {
		t.Fatal("cannot read the vectors:", err)
	}
	byKey, byField := &Selector{KeyValues: true, by: "key"}, &Selector{KeyValues: true, by: "value.k", readings: [][]string{{"k"}}}
	for key, value := range values {
		inString, _ := json.Marshal(map[string]string{"k": key})
		groups := [][]byte{byKey.Group([]byte(key), nil), byField.Group(nil, inString)}
		if json.Valid([]byte(key)) && key[0] != ' ' {
			groups = append(groups, byField.Group(nil, []byte(`{"k":`+key+`}`)))
		}
		for _, got := range groups {
			if want := byKey.Group([]byte(value), nil); !bytes.Equal(got, want) {
				t.Errorf("%s has the group %s, but its value has %s", key, got, want)
			}
		}
	}
}
