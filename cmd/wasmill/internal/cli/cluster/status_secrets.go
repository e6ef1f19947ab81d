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

// addAccess notes the authentication mode of the broker that is asked.
func (h *Health) addAccess(ctx context.Context, c *client.Client) error {
	who, err := client.NewSecurity(c).WhoAmI(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates authentication
		return nil
	}
	if err != nil {
		return err
	}
	h.Auth = who.Mode
	return h.addSecrets(ctx, c)
}

func (h *Health) showAccess(w io.Writer) {
	if h.Auth == api.AuthOff || h.Auth == api.AuthLog {
		fmt.Fprintf(w, "Access       auth=%s: anyone who can connect can read and change all data\n", h.Auth)
	}
	h.showSecrets(w)
}

// addSecrets notes how secrets are stored, unless the cluster has neither keys nor authentication.
func (h *Health) addSecrets(ctx context.Context, c *client.Client) error {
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
