package authn

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
)

// verifyRepeatedNonce checks a final message that has the client's nonce once more before the combined nonce.
// librdkafka 2.0 sends that. The SCRAM library cannot verify it, because the proof covers the message as it was sent.
// The proof still covers the server's nonce, so it cannot be replayed.
func (e *Exchange) verifyRepeatedNonce(final string) (reply string, ok bool) {
	encode := base64.StdEncoding.EncodeToString
	hello := strings.SplitN(e.hello, ",", 3) // binding flag, identity, bare message
	_, clientNonce, _ := strings.Cut(hello[2], ",r=")
	nonce, _, _ := strings.Cut(strings.TrimPrefix(e.greeted, "r="), ",")
	signed := "c=" + encode([]byte(hello[0]+","+hello[1]+",")) + ",r=" + clientNonce + nonce
	proof, ok := strings.CutPrefix(final, signed+",p=")
	if !ok {
		return "", false
	}
	return e.verifyProof(e.stored, signed, proof)
}

// verifyProof checks the proof of a final message against a credential. signed is the message without the proof.
func (e *Exchange) verifyProof(c metadata.Credential, signed, proof string) (reply string, ok bool) {
	clientKey, err := base64.StdEncoding.DecodeString(proof)
	stored := e.hash()
	if err != nil || len(clientKey) != stored.Size() {
		return "", false
	}
	sign := func(key []byte) []byte {
		mac := hmac.New(e.hash, key)
		mac.Write([]byte(strings.SplitN(e.hello, ",", 3)[2] + "," + e.greeted + "," + signed))
		return mac.Sum(nil)
	}
	subtle.XORBytes(clientKey, clientKey, sign(c.StoredKey))
	stored.Write(clientKey)
	if !hmac.Equal(stored.Sum(nil), c.StoredKey) {
		return "", false
	}
	return "v=" + base64.StdEncoding.EncodeToString(sign(c.ServerKey)), true
}
