package authn

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// tokenPrefix lets secret scanners recognize tokens.
const tokenPrefix = "wmt_"

// NewToken returns a token with 260 random bits.
func NewToken() string { return tokenPrefix + rand.Text() + rand.Text() }

// NewTokenID returns a public identifier that is unrelated to the token.
func NewTokenID() string { return strings.ToLower(rand.Text()[:12]) }

// HashToken returns the form in which a token is stored.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// IsGenerated reports whether a token has the form that NewToken returns.
func IsGenerated(token string) bool {
	return strings.HasPrefix(token, tokenPrefix) && len(token) == len(NewToken())
}
