package schema

import "testing"

// The registry stores fingerprints, so an update of the Avro library must not change them.
func TestAvroFingerprintsGolden(t *testing.T) {
	for field, want := range map[string]string{
		`"type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`: "8d041fa29f5b2bc7",
		`"type":{"type":"long","logicalType":"timestamp-millis","note":"a"}`:      "9555e8871103be2c",
		`"type":{"type":"string","logicalType":"other","precision":3}`:            "804834bda0d487db",
		`"type":"long","logicalType":"timestamp-millis"`:                          "6e641c98a4bce4b1",
		`"type":["null","long"],"logicalType":"timestamp-millis","default":null`:  "0defb5e62d9e8c3f",
		`"type":{"type":"map","values":"float"},"default":{"a":1.1},"x":[1,2.5]`:  "bd41f27773bf7456",
	} {
		s, err := Compile(Source{Type: Avro, Text: `{"type":"record","name":"R","fields":[{"name":"a",` + field + `}]}`})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Fingerprint[:16]; got != want {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}
