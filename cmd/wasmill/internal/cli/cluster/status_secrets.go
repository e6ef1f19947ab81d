package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// examineSecrets notes how secrets are stored, unless the cluster has neither keys nor authentication. Only a broker that
// cannot decrypt a secret is a problem, so the status succeeds during a rolling restart that adds a key.
func (h *Health) examineSecrets(ctx context.Context, c *client.Client) error {
	security := client.NewSecurity(c)
	e, err := security.SecretEncryption(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates secrets
		return nil
	}
	if e == nil {
		return err
	}
	if e.State == api.EncryptionOff {
		if who, err := security.WhoAmI(ctx); err != nil || who.Mode == api.AuthOff {
			return err
		}
	}
	h.Secrets = e
	for _, b := range e.Brokers {
		if len(b.MissingKeyIDs) > 0 {
			h.Problems = append(h.Problems, problem{
				What: "broker", Name: b.ID,
				Error: "it cannot decrypt secrets without key " + strings.Join(b.MissingKeyIDs, " and ") +
					", so their stages and connectors do not run there",
				Remedy: "Restart it with the key. If the key is lost, give all brokers a new key and set the secrets again.",
			})
		}
	}
	return nil
}

func (h *Health) showSecrets(w io.Writer) {
	e := h.Secrets
	if e == nil {
		return
	}
	var text string
	switch e.State {
	case api.EncryptionOff:
		text = "not encrypted on disk or in backups; start the brokers with --secret-key-file"
	case api.EncryptionOn:
		text = "encrypted with key " + e.KeyID
		if len(e.UnusedKeyIDs) > 0 {
			text += "; unused keys can be removed: " + strings.Join(e.UnusedKeyIDs, ", ")
		}
	default:
		text = "pending: " + e.Reason
		if e.Unencrypted > 0 {
			text = fmt.Sprintf("%d of %d not encrypted; %s", e.Unencrypted, e.Secrets, text)
		}
	}
	fmt.Fprintf(w, "Secrets      %s\n", display.Plain(text))
}
