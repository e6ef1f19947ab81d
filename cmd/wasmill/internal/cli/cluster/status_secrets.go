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

// examineAccess notes the authentication mode of the broker that is asked.
func (h *Health) examineAccess(ctx context.Context, c *client.Client) error {
	who, err := client.NewSecurity(c).WhoAmI(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates authentication
		return nil
	}
	if err != nil {
		return err
	}
	h.Auth = who.Mode
	return h.examineSecrets(ctx, c)
}

func (h *Health) showAccess(w io.Writer) {
	if h.Auth == api.AuthOff || h.Auth == api.AuthLog {
		fmt.Fprintf(w, "Access       auth=%s: anyone who can connect can read and change all data\n", h.Auth)
	}
	h.showSecrets(w)
}

// examineSecrets notes how secrets are stored, unless the cluster has neither keys nor authentication. Only a broker that
// cannot decrypt a secret is a problem, so the status succeeds during a rolling restart that adds a key.
func (h *Health) examineSecrets(ctx context.Context, c *client.Client) error {
	e, err := client.NewSecurity(c).SecretEncryption(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates secrets
		return nil
	}
	if e == nil {
		return err
	}
	if e.State == api.EncryptionOff && h.Auth == api.AuthOff {
		return nil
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
