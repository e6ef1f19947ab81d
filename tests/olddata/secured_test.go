package olddata

import (
	"errors"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// checkSecured checks what make/secured.go stored. It omits the group offsets, which expire.
func checkSecured(t *testing.T, data string, version int) {
	b := harness.Start(t, harness.Options{Data: data, Args: []string{"--auth"}, Env: Env(version)})
	if version >= 10 {
		checkIdentities(t, b)
	}
	quotas, err := client.NewSecurity(b.ClientWith(t, client.Options{Token: AdminToken})).Quotas(deadline(t))
	if succeed(t, err); len(quotas) != 2 || quotas[0].Connections != 100 {
		t.Errorf("quotas: %+v", quotas)
	}
	encryption, err := client.NewSecurity(b.ClientWith(t, client.Options{Token: AdminToken})).SecretEncryption(deadline(t))
	succeed(t, err)
	if encrypted := encryption.Secrets > 0 && encryption.Unencrypted == 0; encrypted != (version >= EncryptedSince) {
		t.Errorf("the secrets: %+v", encryption)
	}
	for _, name := range []string{"early", "late"} {
		user := b.ClientWith(t, client.Options{Username: name, Password: Password})
		fetch := func(topic string) (*client.FetchResult, error) {
			return user.Fetch(deadline(t), client.FetchRequest{Partitions: []client.FetchFrom{{Topic: topic}}})
		}
		var denial *client.Error
		if _, err := fetch(name); !errors.As(err, &denial) || denial.Code != errcode.TopicAuthorizationFailed {
			t.Errorf("%s reads the topic: %v", name, err)
		}
		resp, err := fetch(name + "-view")
		succeed(t, err)
		if got := recordtest.ValuesOf(t, resp.Partitions[0].Batches); !slices.Equal(got, []string{"by HTTP", "first", "second"}) {
			t.Errorf("%s reads %q", name, got)
		}
	}
}
