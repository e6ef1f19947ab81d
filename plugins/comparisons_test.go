//go:build !race

package plugins_test

import (
	"strings"
	"testing"
)

const (
	notComparableReason = "a number is compared with text that is not a number; compare texts with string()"
	notComparable       = "rejected 2: the condition failed: " + notComparableReason
)

// comparisons has conditions that CEL shares, each with values of the field a and their results: true, false or a fault.
var comparisons = map[string][3][]string{
	`value.a > 100`:    {{`"150"`, `" +0150.0 "`, `"1e3"`, `"\u003150"`}, {`"20"`, `"-150"`, `"100"`}, {`"secret"`, `""`, `"1,500"`, `"inf"`}},
	`100 >= value.a`:   {{`"20"`}, {`"150"`}, {`"secret"`}},
	`value.a == 150`:   {{`"150"`, `"150.0"`}, {`"151"`, `null`, `true`, `[150]`}, {`"secret"`}},
	`value.a != 150`:   {{`"151"`, `null`}, {`"150"`}, {`"secret"`}},
	`value.a == '150'`: {{`150`, `150.0`, `"150"`}, {`151`, `"150.0"`, `"secret"`}},
	`value.a > '100'`:  {{`150`, `"20"`}, {`20`}},
	`value.a > 'x'`:    {{`"y"`}, {`"150"`}, {`150`}},

	`value.a == 9007199254740993`: {{`"9007199254740993"`}, {`"9007199254740992"`}},
	`value.a in [1, 2]`:           {{`"2"`}, {`"3"`}, {`"secret"`}},
	`value.a in ['x', '1', 2]`:    {{`"x"`, `1`, `"2"`}, {`"y"`, `3`, `3.5`}},
	`value.a == 'n/a'`:            {{`"n/a"`}, {`150`}},
	`value.a < value.b`:           {{`"5"`}, {`"100"`}, {`"secret"`}},
	`value.a == value.b * 2`:      {{`"40"`}, {`"41"`}, {`"secret"`}},

	`value.a != 'n/a' and value.a > 100`: {{`150`, `"150"`}, {`"n/a"`, `20`}, {`"secret"`}},
	`value.a > 100 and value.a != 'n/a'`: {{`150`}, {`"n/a"`}, {`"secret"`}},
	`value.a == 42 or value.a == 'x'`:    {{`42`, `"x"`}, {`43`}, {`"secret"`}},

	`(value.a > 1 or value.b > 99) and value.b < 9 or value.a == 'x'`: {{`"x"`}, {`"y"`, `5`}},
}

func TestTextIsComparedWithNumbersByValue(t *testing.T) {
	for condition, values := range comparisons {
		inCEL := strings.NewReplacer(" and ", " && ", " or ", " || ").Replace(condition)
		general := strings.ReplaceAll(condition, "value.a", "coalesce(value.a, null)")
		computed := [3]string{"1", "0", "rejected 2: value: " + notComparableReason}
		for _, stage := range []struct {
			name, config string
			fates        [3]string
		}{
			{"filter", `{"keep":` + quoted(condition) + `}`, [3]string{"kept", "dropped", notComparable}},
			{"filter", `{"keep":` + quoted(general) + `}`, [3]string{"kept", "dropped", notComparable}},
			{"route", `{"routes":[{"when":` + quoted(condition) + `,"to":"x"}]}`, [3]string{"to x", "kept", notComparable}},
			{"compute", `{"value":` + quoted("if("+condition+", 1, 0)") + `}`, computed},
			{"cel", `{"keep":` + quoted("[1].all(i, "+inCEL+")") + `}`, [3]string{"kept", "dropped", notComparable}},
		} {
			var pairs []string
			for _, outcome := range []int{2, 0, 1} { // a fault must not affect the next record
				for _, value := range values[outcome] {
					pairs = append(pairs, `{"b":20,"a":`+value+`}`, stage.fates[outcome])
				}
			}
			t.Run(stage.name+stage.config, func(t *testing.T) { becomes(t, load(t, stage.name, stage.config), pairs...) })
		}
	}
}

func TestOtherTestsOfMixedTypes(t *testing.T) {
	for condition, pairs := range map[string][]string{
		`value.a contains 3`:      {`{"a":["x","3"]}`, "kept", `{"a":["4"]}`, "dropped", `{"a":["x",4]}`, notComparable, `{"a":"a3"}`, "kept"},
		`value.a contains '3'`:    {`{"a":[3.0]}`, "kept", `{"a":[4,"x"]}`, "dropped", `{"a":130}`, "kept"},
		`value.a startsWith '75'`: {`{"a":75001}`, "kept", `{"a":7.5e4}`, "kept", `{"a":69001}`, "dropped", `{"a":null}`, "dropped"},
		`value.a matches '^5'`:    {`{"a":503}`, "kept", `{"a":200}`, "dropped"},
		`value.a == true`:         {`{"a":"true"}`, "kept", `{"a":"TRUE"}`, "kept", `{"a":"false"}`, "dropped", `{"a":1}`, "dropped"},
		`value.a == 'false'`:      {`{"a":false}`, "kept", `{"a":true}`, "dropped"},
		`string(value.a) == '42'`: {`{"a":42}`, "kept", `{"a":"x"}`, "dropped"},
	} {
		for _, condition := range []string{condition, withoutShortcuts(condition)} {
			t.Run(condition, func(t *testing.T) { becomes(t, load(t, "filter", `{"keep":`+quoted(condition)+`}`), pairs...) })
		}
	}
	becomes(t, load(t, "filter", `{"keep":"value.a.n > 5"}`),
		`{"a":[{"n":"x"},{"n":"6"}]}`, "kept", `{"a":[{"n":"x"},{"n":5}]}`, notComparable)
}
