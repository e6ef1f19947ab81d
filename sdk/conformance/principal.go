package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Principal tests an SDK's accessor. The module user replaces each key with the principal and rejects anonymous
// records. The module other does not call the accessor, so it must not have the import, which older brokers lack.
func Principal(t *testing.T, user, other []byte) {
	g, err := Load(t, user, `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for _, principal := range []string{"User:alice", "", "User:CN=Zoë,O=" + strings.Repeat("x", 300), "User:bob"} {
		g.principal = principal
		got := g.Run(record.Record{Key: []byte("forged"), Value: []byte("v")})
		if principal == "" {
			if got.Verdicts[0].Kind != pipeline.Rejected {
				t.Errorf("an anonymous record is %v", got.Verdicts[0].Kind)
			}
		} else if len(got.Own) != 1 || string(got.Own[0].Key) != principal || string(got.Own[0].Value) != "v" {
			t.Errorf("%s: records %+v, verdicts %+v", principal, got.Own, got.Verdicts)
		}
	}
	if !importsPrincipal(t, user) || importsPrincipal(t, other) {
		t.Error("only the module that calls the accessor must import it")
	}
}

func importsPrincipal(t *testing.T, wasm []byte) bool {
	return slices.Contains(importsOf(t, wasm), abi.ImportModule+"."+abi.ImportPrincipal)
}
