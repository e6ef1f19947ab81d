// Package rawjson encodes values that contain users' JSON, such as records and the configurations of stages.
package rawjson

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"io"
)

var unescaped = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))

// Write writes v and a line feed as encoding/json does, except that the strings of a json.RawMessage keep their bytes.
// It writes nothing if v cannot be encoded.
func Write(w io.Writer, v any, options ...jsonv2.Options) error {
	text, err := jsonv2.Marshal(v, append(options, unescaped)...)
	if err == nil {
		_, err = w.Write(append(text, '\n'))
	}
	return err
}
