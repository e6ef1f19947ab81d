package schema

import (
	"errors"
	"strings"

	"github.com/bufbuild/protocompile"
)

const (
	googleType       = `syntax = "proto3"; package google.type; `
	confluentDecimal = `syntax = "proto3"; package confluent.type;
		message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`
)

// builtinFiles declares common types that Confluent's serializers import without registering them. The compiler has
// those of google/protobuf.
var builtinFiles = map[string]string{
	"confluent/meta.proto": `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	"confluent/type/decimal.proto":  confluentDecimal,
	"confluent/types/decimal.proto": confluentDecimal,

	"google/type/date.proto":    googleType + `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
	"google/type/decimal.proto": googleType + `message Decimal { string value = 1; }`,
	"google/type/latlng.proto":  googleType + `message LatLng { double latitude = 1; double longitude = 2; }`,
	"google/type/money.proto": googleType +
		`message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`,
	"google/type/timeofday.proto": googleType +
		`message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`,
}

func builtinProto(path string) (protocompile.SearchResult, error) {
	if text, ok := builtinFiles[path]; ok {
		return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
	}
	return protocompile.SearchResult{}, errors.New("the import is unknown; register it and list it in references")
}
