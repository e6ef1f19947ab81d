package transforms

import (
	"encoding/json"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestStagesTakeRoutesAndSecrets(t *testing.T) {
	for text, want := range map[string]string{
		`m,routes=audit+eu-*`:                      `"routes":["audit","eu-*"]`,
		`m,routes=none`:                            `"routes":[]`,
		`m,secret.key=hmac`:                        `"config":{"key":{"$secret":"hmac"}}`,
		`m,secret.key=hmac,config={ }`:             `"config":{"key":{"$secret":"hmac"}}`,
		`m,secret.b=x,secret.a=y,config={"n":1.0}`: `"config":{"a":{"$secret":"y"},"b":{"$secret":"x"},"n":1.0}`,
	} {
		stage, err := parseStage(text)
		if got, _ := json.Marshal(stage); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
	for _, text := range []string{`m,secret.=a`, `m,secret.k=a,config={"k":1}`, `m,secret.k=a,config=[1]`} {
		if _, err := parseStage(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	file, err := parsePipeline([]byte("stages:\n- module: m\n  routes: []\n  config: {key: {$secret: hmac}}\n"))
	if err != nil || file.Stages[0].Routes == nil || string(file.Stages[0].Config) != `{"key":{"$secret":"hmac"}}` {
		t.Errorf("YAML: %+v, %v", file.Stages, err)
	}
}

func TestInlineSecretsGetAWarning(t *testing.T) {
	plugins := map[string]string{"shop@2": "redact", "pii": "pii", "lookup": "lookup"}
	for text, warns := range map[string]bool{
		`shop@2,config={"key":"0123456789abcdef"}`: true,
		`redact,config={"key":"id"}`:               false,
		`pii,config={"secret":"0123456789abcdef"}`: true,
		`shop@2,secret.key=hmac`:                   false,
		`lookup,config={"key":"id"}`:               false,
	} {
		stage, err := parseStage(text)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		warnAboutInlineSecrets(&out, []client.Stage{stage}, func(s client.Stage) string { return plugins[s.Module] })
		if (out.Len() > 0) != warns || strings.Contains(out.String(), "0123") {
			t.Errorf("%s: %q", text, &out)
		}
	}
}
