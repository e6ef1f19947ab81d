package shuffle

import (
	"fmt"
	"strings"
	"testing"
)

func TestARepeatedMemberIsFoundAtAnyDistance(t *testing.T) {
	for _, name := range []string{"a", "auction", strings.Repeat("n", 20)} {
		s, err := NewSelector("value." + name)
		if err != nil {
			t.Fatal(err)
		}
		for before := range 30 {
			for after := range 12 {
				value := fmt.Sprintf(`{%q:1,%*s%q:2%*s}`, name, before, "", name, after, "")
				if got := s.Group(nil, []byte(value)); string(got) != "2" {
					t.Errorf("the group of %s is %s", value, got)
				}
			}
		}
	}
}
