package catalog

import (
	"maps"
	"net/http"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// SigV4 says how to sign requests for AWS.
type SigV4 struct {
	Credentials     awsauth.Provider
	Service, Region string
}

// UseOAuth replaces Token. Only a token endpoint within the catalog gets the headers; Apache Polaris selects its realm by one.
func (c *Client) UseOAuth(o api.OAuth2) {
	client := *c.HTTP
	if strings.HasPrefix(o.TokenURL, strings.TrimSuffix(c.URL, "/")+"/") {
		client.Transport = headerTransport{client.Transport, c.Headers}
	}
	c.tokens = outbound.NewFormTokenSource(&client, o, c.Secrets)
}

type headerTransport struct {
	inner   http.RoundTripper
	headers http.Header
}

func (t headerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	maps.Copy(request.Header, t.headers)
	return t.inner.RoundTrip(request)
}

// reportStatus tells the token source whether the catalog has accepted a token.
func (c *Client) reportStatus(token string, status int) {
	const authenticationTimeout = 419
	switch {
	case c.tokens == nil:
	case status == http.StatusUnauthorized || status == authenticationTimeout:
		c.tokens.Reject(token)
	default:
		c.tokens.Accept()
	}
}

// authorize adds the credentials to a request, and returns the token among them.
func (c *Client) authorize(request *http.Request, body []byte) (token string, err error) {
	if s := c.SigV4; s != nil {
		credentials, err := s.Credentials.Retrieve(request.Context())
		if err == nil {
			credentials.Sign(request, body, s.Service, s.Region)
		}
		return credentials.SessionToken, err
	}
	if token = c.Token; c.tokens != nil {
		token, err = c.tokens.Token(request.Context())
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return token, err
}
