package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/tests/harness"
)

const cardLikeID, otherCardLikeID = "4111111111111111", "5500000000000004"

const piiFlow = `
topics: [{name: raw, partitions: 1}, {name: masked, partitions: 1}, {name: derived, partitions: 1}]
pipelines: [{topic: masked, stages: [{module: pii}]}]
views: [{name: shown, topic: raw, stages: [{module: pii}]}]
derivations: [{name: derive, topic: raw, output: derived, stages: [{module: pii}]}]
tests:
  - name: hashes a key
    input: [{topic: masked, records: [{key: "%s", value: {}}]}]
    expect: [{topic: masked, records: [{key: "%s", value: {}}]}]
`

func TestPIIHashesKeysWithAGeneratedSecret(t *testing.T) {
	t.Parallel()
	mac := hmac.New(sha256.New, []byte(builtin.TestSecret))
	mac.Write([]byte(cardLikeID))
	testHash := fmt.Sprintf("%x", mac.Sum(nil))
	manifest, value := inputFile(t, fmt.Sprintf(piiFlow, cardLikeID, testHash)), inputFile(t, `{}`)
	b := harness.Start(t, harness.Options{})
	wantText(t, cliOutput(t, b, "test", "-f", manifest), "1 of 1 test passed")
	cliOutput(t, b, "apply", "-f", manifest)
	keyOf := func(b *harness.Broker, key string) string {
		t.Helper()
		cliOutput(t, b, "produce", "masked", "--file", value, "--key", key)
		stored := rows(t, b.Client(t), "masked", 0)
		return string(stored[len(stored)-1].Key)
	}
	hash := keyOf(b, cardLikeID)
	if len(hash) != len(testHash) || hash == testHash || hash == keyOf(b, otherCardLikeID) || keyOf(b, "k") != "k" {
		t.Fatalf("the key became %q", hash)
	}
	cliOutput(t, b, "produce", "raw", "--file", value, "--key", cardLikeID)
	for _, source := range [][]string{{"shown"}, {"derived"}, {"raw", "--module", "pii"}} {
		wantText(t, cliOutput(t, b, append([]string{"consume", "--follow", "--count", "1", "--format", "%k"}, source...)...), hash)
	}
	wantText(t, cliOutput(t, b, "pipeline", "test", "raw", "--last", "1", "--stage", "pii", "--json"), testHash)
	for _, args := range [][]string{{"pipeline", "get", "masked", "--json"}, {"diff", "-f", manifest}, {"export", t.TempDir(), "--json"}} {
		if shown := cliOutput(t, b, args...); strings.Contains(shown, `"secret"`) || strings.Contains(shown, builtin.GeneratedSecret) {
			t.Errorf("%q shows the secret: %s", args, shown)
		}
	}
	wantText(t, cliFailure(t, b, "secret", "delete", builtin.GeneratedSecret), "is used by")

	backups, data := filepath.Join(t.TempDir(), "backups"), filepath.Join(t.TempDir(), "data")
	cliOutput(t, b, "backup", "create", backups)
	cliOutput(t, b, "restore", backups, "--data", data)
	b.Kill(t)
	b = b.Restart(t)
	cliOutput(t, b, "pipeline", "delete", "masked")
	cliOutput(t, b, "pipeline", "set", "masked", "--stage", `pii,config={"detect":["card"]}`)
	wantText(t, keyOf(b, cardLikeID), hash)
	wantText(t, keyOf(harness.Start(t, harness.Options{Data: data}), cardLikeID), hash)
}
