package metadata

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

func reencrypt(s *Secret, ciphertext string) PutSecret {
	return PutSecret{Name: s.Name, KeyID: "k", Ciphertext: ciphertext, Replaces: new(s.Revision), SameValue: true}
}

func TestEncryptedSecretFormats(t *testing.T) {
	put := reencrypt(&Secret{Name: "hmac"}, "AAAA")
	const want = `{"type":"put_secret","v":2,"at":"2026-03-01T12:00:00Z","data":` +
		`{"name":"hmac","value":"","key_id":"k","ciphertext":"AAAA","replaces":0,"same_value":true}}`
	data, err := EncodeEntry(Entry{time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), put})
	if string(data) != want || err != nil || Needs(put) != CustodyVersion {
		t.Errorf("got %s, %v, which needs version %d", data, err, Needs(put))
	}
	checkLater(t, 10, "image-v10.golden", PutSecret{Name: "hmac", Value: "v"}, PutSecret{Name: "plain", Value: "v"},
		AgreeVersion{Version: CustodyVersion}, put)
}

func TestReencryptionYieldsToOtherChanges(t *testing.T) {
	for name, changes := range map[string][]Command{
		"changed":      {PutSecret{Name: "hmac", Value: "two"}},
		"deleted":      {DeleteSecret{Name: "hmac"}},
		"recreated":    {DeleteSecret{Name: "hmac"}, PutSecret{Name: "hmac", Value: "two"}},
		"re-encrypted": {reencrypt(&Secret{Name: "hmac"}, "newer")},
	} {
		t.Run(name, func(t *testing.T) {
			e := evolve(t)
			e.must(PutSecret{Name: "hmac", Value: "one"}, AgreeVersion{Version: CustodyVersion})
			late := reencrypt(e.Access().Secret("hmac"), "late")
			e.must(changes...)
			e.refuse(late, errcode.VersionConflict)
		})
	}
}

func TestEncryptedSecretInUse(t *testing.T) {
	e := evolve(t)
	use := SetPipeline{Topic: "orders", Stages: secretStage()}
	e.must(AgreeVersion{Version: CustodyVersion}, PutSecret{Name: "hmac", Value: "one"}, use)
	plain, pipeline := e.Access().Secret("hmac"), e.Pipeline("orders")
	e.at = e.at.Add(time.Hour)
	e.must(reencrypt(plain, "first"))
	if s := e.Access().Secret("hmac"); s.Value != "" || !s.UpdatedAt.Equal(plain.UpdatedAt) || e.Pipeline("orders") != pipeline {
		t.Errorf("re-encryption left %+v, or changed the pipeline", *s)
	}
	e.refuse(PutSecret{Name: "hmac", KeyID: "k", Ciphertext: "second"}, errcode.SecretInUse)
	e.refuse(PutSecret{Name: "new", Value: "one", KeyID: "k", Ciphertext: "second"}, errcode.InvalidRequest)
	e.refuse(PutSecret{Name: "new", KeyID: "k", Ciphertext: "second", SameValue: true}, errcode.InvalidRequest)
	if config, _, err := e.Access().ExpandSecretsWith(pipeline.Stages[0], nil); !errcode.Is(err, errcode.ModuleUnavailable) {
		t.Errorf("without a key, the configuration is %s, %v", config, err)
	}
	e.must(DeletePipeline{Topic: "orders"}, use) // the state machine needs no key
}
