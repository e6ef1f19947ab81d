// Command oidcprovider runs ZITADEL's OpenID Provider library on loopback for e2e.TestOIDC. It is a separate module,
// so that users of Wasmill do not depend on that library.
//
// It prints its issuer URL and serves until its standard input closes. The client credentials grant accepts any client:
// the client id becomes the subject, and scopes of the form aud:NAME and group:NAME set the audience and the groups.
// POST /rotate replaces the signing key.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

func main() {
	cert, key := flag.String("cert", "", "certificate file"), flag.String("key", "", "key file")
	flag.Parse()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	issuer := "https://" + ln.Addr().String()
	var current atomic.Pointer[op.Provider]
	rotate := func(http.ResponseWriter, *http.Request) { // a new storage generates a new key
		var config op.Config
		rand.Read(config.CryptoKey[:])
		provider, err := op.NewProvider(&config, clients{storage.NewStorage(storage.NewUserStore(issuer))}, op.StaticIssuer(issuer))
		if err != nil {
			log.Fatal(err)
		}
		current.Store(provider)
	}
	rotate(nil, nil)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /rotate", rotate)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { current.Load().ServeHTTP(w, r) })
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() { log.Fatal(server.ServeTLS(ln, *cert, *key)) }()
	fmt.Fprintln(os.Stdout, issuer)
	_, _ = io.Copy(io.Discard, os.Stdin) // an error means that the test has ended too
}

// clients adds the test's clients to the library's in-memory storage.
type clients struct{ *storage.Storage }

// jwtClient gets JSON Web Tokens through the client credentials grant.
type jwtClient struct{ op.Client }

func (jwtClient) AccessTokenType() op.AccessTokenType { return op.AccessTokenTypeJWT }
func (jwtClient) GrantTypes() []oidc.GrantType {
	return []oidc.GrantType{oidc.GrantTypeClientCredentials}
}

func (clients) ClientCredentials(_ context.Context, id, secret string) (op.Client, error) {
	return jwtClient{storage.WebClient(id, secret)}, nil
}

func (clients) ClientCredentialsTokenRequest(_ context.Context, id string, scopes []string) (op.TokenRequest, error) {
	return &oidc.JWTTokenRequest{Subject: id, Audience: withPrefix(scopes, "aud:"), Scopes: scopes}, nil
}

func (clients) GetPrivateClaimsFromScopes(_ context.Context, _, _ string, scopes []string) (map[string]any, error) {
	return map[string]any{"groups": withPrefix(scopes, "group:")}, nil
}

func withPrefix(scopes []string, prefix string) (names []string) {
	for _, scope := range scopes {
		if name, ok := strings.CutPrefix(scope, prefix); ok {
			names = append(names, name)
		}
	}
	return names
}
