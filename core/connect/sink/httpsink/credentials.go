package httpsink

import (
	"context"
	"maps"

	"github.com/wasmill/wasmill/core/guard/outbound"
)

// credentials are the secrets of one request, which its response may echo. They are immutable.
type credentials struct {
	token   string           // from OAuth, or empty
	secrets outbound.Secrets // to remove from error messages
	echoes  outbound.EchoFilter
}

// currentCredentials gets an OAuth token if the sink needs one.
func (d *Destination) currentCredentials(ctx context.Context) (*credentials, error) {
	c := d.credentials.Load()
	if d.tokens == nil {
		return c, nil
	}
	token, err := d.tokens.Token(ctx)
	if err != nil || token == c.token {
		return c, err
	}
	sent := d.tokens.Secrets() // an endpoint may repeat its response to an attempt with the previous token
	sent["sent token"] = token
	maps.Copy(sent, d.sent)
	c = &credentials{token: token, secrets: maps.Clone(sent), echoes: outbound.NewEchoFilter(sent)}
	maps.Copy(c.secrets, d.Secrets)
	d.credentials.Store(c)
	return c, nil
}
