//go:build !race

package plugins_test

import (
	"strings"
	"testing"
)

func TestStatefulPlugins(t *testing.T) {
	long := strings.Repeat("x", 5000)
	for _, tt := range []struct {
		name, config string
		steps        []string
	}{
		{"unique", `{"within":"10ms"}`, []string{
			"1 a 1 > a 1", "2 a 2", "3 b 3 > b 3", "10 a 4", "11 a 5 > a 5", "12 b null > b ", "12 b 6 > b 6",
		}},
		{"unique", `{"by":"value.id","within":"1d"}`, []string{
			`1 a {"id":1} > a {"id":1}`, `2 b {"id":1}`, `3 c {} > c {}`, `3 c {} > c {}`, `4 d no > rejected 1`,
		}},
		{"unique", `{"by":"value","within":"1d"}`, []string{
			"1 a " + long + "1 > a " + long + "1", "1 a " + long + "2 > a " + long + "2", "1 b " + long + "1",
		}},
		{"aggregate", `{}`, []string{`1 a x > a {"count":1}`, `1 b x > b {"count":1}`, `1 a null`, `1 a x > a {"count":2}`}},
		{"aggregate", `{"fields":["n"]}`, []string{
			`1 a {"n":0.1} > a {"count":1,"fields":{"n":{"count":1,"sum":0.1,"min":0.1,"max":0.1,"avg":0.1}}}`,
			`1 a {"n":2e-1} > a {"count":2,"fields":{"n":{"count":2,"sum":0.3,"min":0.1,"max":0.2,"avg":0.15}}}`,
			`1 a {"n":"1"} > rejected 2`, `1 b {} > b {"count":1,"fields":{"n":{"count":0}}}`,
			`1 b {"n":-9007199254740993} > b {"count":2,"fields":{"n":{"count":1,"sum":-9007199254740993,` +
				`"min":-9007199254740993,"max":-9007199254740993,"avg":-9007199254740993}}}`,
		}},
		{"aggregate", `{"size":"10ms","grace":"2ms"}`, []string{
			"1 a@b x", "11 b x", "9 a@b x", `12 b x > a@b {"start":0,"end":10,"count":2}`, "9 a x > rejected 3",
			`99 c x > b {"start":10,"end":20,"count":2}`,
		}},
		{"aggregate", `{"size":"10ms","advance":"5ms","late":"route","late_topic":"late"}`, []string{
			"7 a x", `12 a x > a {"start":0,"end":10,"count":1}`, "6 a x", "4 a x > to late",
			`20 b x > a {"start":5,"end":15,"count":3} > a {"start":10,"end":20,"count":1}`,
		}},
		{"aggregate", `{"size":"10ms","emit":"updates","late":"drop"}`, []string{
			`1 a x > a {"start":0,"end":10,"count":1}`, `10 a x > a {"start":10,"end":20,"count":1}`, "1 a x",
		}},
	} {
		p := newPartition(t, tt.name)
		p.configure(tt.config)
		p.play(tt.steps...)
	}
}

func TestStatefulPluginsRefuseMistakes(t *testing.T) {
	for _, tt := range [][3]string{
		{"unique", `{}`, `"within" must say`}, {"unique", `{"within":"1 week"}`, "whole number"},
		{"aggregate", `{"grace":"1s"}`, `need "size"`}, {"aggregate", `{"size":"0s"}`, "above zero"},
		{"aggregate", `{"size":"1d","advance":"1ms"}`, "1000 times"}, {"aggregate", `{"late":"route"}`, "late_topic"},
	} {
		if _, err := start(t, tt[0], tt[1]); err == nil || !strings.Contains(err.Error(), tt[2]) {
			t.Errorf("%s %s: %v", tt[0], tt[1], err)
		}
	}
}
