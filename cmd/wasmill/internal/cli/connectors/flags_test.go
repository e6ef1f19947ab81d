package connectors

import (
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/core/api"
)

func TestTLSFlagsChangeOnlyTheirSettings(t *testing.T) {
	old := &api.ClientTLS{CA: "ca", Certificate: "cert", KeySecret: "key"}
	for _, c := range []struct {
		args      string
		old, want *api.ClientTLS
	}{
		{"", nil, nil},
		{"--remote-tls", nil, &api.ClientTLS{}},
		{"", old, old},
		{"--remote-tls", old, old},
		{"--remote-server-name a", old, &api.ClientTLS{CA: "ca", Certificate: "cert", KeySecret: "key", ServerName: "a"}},
		{"--remote-cert= --remote-key-secret=", old, &api.ClientTLS{CA: "ca"}},
		{"--remote-tls=false", old, nil},
	} {
		var f TLSFlags
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.Add(flags)
		if err := flags.Parse(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		if got, err := f.Change(flags, c.old); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q changes %+v to %+v (%v), want %+v", c.args, c.old, got, err, c.want)
		}
	}
}
