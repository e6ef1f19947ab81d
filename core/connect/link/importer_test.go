package link

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/schema/registry"
)

// A subject is given as the ids of its versions, with 0 for a missing version.
func TestLocalVersionNumbers(t *testing.T) {
	versionsOf := func(ids []int) (versions []registry.Version) {
		for i, id := range ids {
			if id != 0 {
				versions = append(versions, registry.Version{Version: i + 1, ID: id})
			}
		}
		return versions
	}
	for name, c := range map[string]struct{ source, local, want []int }{
		"new":                     {[]int{0, 5, 6}, nil, []int{0, 5, 6}},
		"imported late":           {[]int{4, 5}, []int{0, 5}, []int{4, 5}},
		"registered again":        {[]int{4, 5, 4}, []int{4, 5}, []int{4, 5, 4}},
		"deleted and registered":  {[]int{0, 5, 4}, []int{4, 5}, []int{4, 5, 4}},
		"re-created":              {[]int{7, 8, 9}, []int{4, 5}, []int{4, 5, 7, 8, 9}},
		"re-created, number free": {[]int{7}, []int{0, 5}, []int{0, 5, 7}},
		"both have added":         {[]int{4, 5}, []int{4, 9}, []int{4, 9, 5}},
		"linked both ways":        {[]int{4, 9, 5}, []int{4, 5}, []int{4, 5, 9}},
	} {
		all := newListing()
		for _, v := range versionsOf(c.source) {
			all.add(sourceVersion{Version: v})
		}
		local := append(c.local, make([]int, 20)...)
		for _, v := range slices.Repeat(versionsOf(c.source), 2) { // a second import changes nothing
			local[localNumber(versionKey{subjectVersion{"", v.Version}, v.ID}, versionsOf(local), all)-1] = v.ID
		}
		if !slices.Equal(local[:len(c.want)+1], append(c.want, 0)) {
			t.Errorf("%s: got %v, want %v", name, local, c.want)
		}
	}
}
