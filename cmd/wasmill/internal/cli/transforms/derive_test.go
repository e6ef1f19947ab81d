package transforms

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestDerivationState(t *testing.T) {
	lossy := &client.Account{Problem: "3 records were discarded"}
	for want, d := range map[string]client.Derivation{
		"ok":                       {Account: &client.Account{}},
		"3 records were discarded": {Account: lossy},
		"paused":                   {Paused: true, Account: lossy},
		"paused: bad record":       {Paused: true, PauseReason: "paused: bad record", Progress: []client.DerivationProgress{{Error: "halted"}}},
		"no leader":                {Account: lossy, Progress: []client.DerivationProgress{{Error: "no leader"}, {}}},
	} {
		if _, got := derivationState(d); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
