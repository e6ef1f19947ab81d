package outbound

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const maxTokenResponseBytes = 1 << 20

// clientAuth is a way to send the client's credentials. Providers accept different ones.
type clientAuth int

const (
	authEscapedHeader clientAuth = iota // as RFC 6749 specifies
	authBody
	authPlainHeader // as curl -u sends it
)

// tokenClient makes the requests of the client credentials grant. It is not safe for concurrent use.
//
// golang.org/x/oauth2 cannot send authPlainHeader, and refuses a fractional expires_in.
type tokenClient struct {
	url, id, secret string
	form            url.Values
	auths           []clientAuth // the one that last succeeded is first
}

// issuedToken is a bearer token.
type issuedToken struct {
	value   string
	expires time.Time // zero if the provider did not say
}

// tokenRefusal is a response without a token. Its text contains no credential.
type tokenRefusal struct {
	status       int
	code, reason string
	pause        time.Duration // from Retry-After
}

func (r *tokenRefusal) Error() string {
	return fmt.Sprintf("the token endpoint responded with %s; check %s", strings.TrimSpace(fmt.Sprintf("%d %s", r.status, r.reason)), r.settings())
}

// settings names the settings that can cause the refusal.
func (r *tokenRefusal) settings() string {
	switch {
	case r.code == "invalid_scope":
		return "oauth.scope"
	case strings.HasPrefix(r.code, "invalid_client") || r.status == http.StatusUnauthorized:
		return "oauth.client_id and oauth.client_secret"
	case r.code == "":
		return "oauth.token_url"
	}
	return "oauth.parameters and the client's grants"
}

// secrets returns the client's secret as the requests contain it.
func (c *tokenClient) secrets() Secrets {
	return Secrets{"client secret": c.secret, "escaped client secret": url.QueryEscape(c.secret)}
}

// request tries each clientAuth until the endpoint accepts the client. It returns the most specific refusal, and does not
// repeat a throttled request. secrets are removed from a refusal.
func (c *tokenClient) request(ctx context.Context, client *http.Client, secrets Secrets) (none issuedToken, failure error) {
	for i, auth := range c.auths {
		token, err := c.post(ctx, client, auth, secrets)
		if err == nil {
			c.auths = slices.Insert(slices.Delete(c.auths, i, i+1), 0, auth)
			return token, nil
		}
		r, refused := errors.AsType[*tokenRefusal](err)
		if failure == nil || !refused || r.pause > 0 || r.code != "" && r.code != "invalid_client" {
			failure = err
		}
		if !refused || r.status > http.StatusForbidden || r.code == "invalid_scope" {
			break
		}
	}
	return none, failure
}

func (c *tokenClient) post(ctx context.Context, client *http.Client, auth clientAuth, secrets Secrets) (none issuedToken, _ error) {
	form := maps.Clone(c.form)
	if auth == authBody {
		form.Set("client_id", c.id)
		form.Set("client_secret", c.secret)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, strings.NewReader(form.Encode()))
	if err != nil {
		return none, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	switch auth {
	case authEscapedHeader:
		request.SetBasicAuth(url.QueryEscape(c.id), url.QueryEscape(c.secret))
	case authPlainHeader:
		request.SetBasicAuth(c.id, c.secret)
	}
	response, err := client.Do(request) //nolint:bodyclose // ReadBody closes it
	if err != nil {
		return none, WithTLSRemedy(err)
	}
	body, _, err := ReadBody(response, maxTokenResponseBytes)
	if err != nil {
		return none, err
	}
	fields := tokenFields(body)
	token, succeeded := issuedToken{value: fields.Get("access_token")}, response.StatusCode/100 == 2
	refusal := &tokenRefusal{status: response.StatusCode, code: fields.Get("error")}
	refusal.pause, _ = RetryAfter(response.Header, time.Now())
	switch {
	case refusal.code != "":
		refusal.reason = secrets.Excerpt([]byte(refusal.code+" "+fields.Get("error_description")), maxReasonBytes)
	case !succeeded && token.value == "":
		refusal.reason = secrets.Excerpt(body, maxReasonBytes)
	case !succeeded:
	case token.value == "": // the body may have a token under another name
		return none, errors.New("the response has no access_token; check oauth.token_url")
	case strings.ContainsFunc(token.value, func(r rune) bool { return r < ' ' || r > '~' }):
		return none, errors.New("the token is not printable ASCII; check oauth.token_url")
	default:
		if seconds, _ := strconv.ParseFloat(fields.Get("expires_in"), 64); seconds > 0 {
			token.expires = time.Now().Add(time.Duration(min(seconds, math.MaxInt32) * float64(time.Second)))
		}
		return token, nil
	}
	return none, refusal
}

// tokenFields returns the strings and numbers of a JSON object, or the parameters of a form.
func tokenFields(body []byte) url.Values {
	var members map[string]any
	if json.Unmarshal(body, &members) != nil {
		form, _ := url.ParseQuery(strings.TrimSpace(string(body))) // another body has no token
		return form
	}
	fields := url.Values{}
	for name, value := range members {
		switch value.(type) {
		case string, float64:
			fields.Set(name, fmt.Sprint(value))
		}
	}
	return fields
}
