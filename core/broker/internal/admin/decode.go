package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxDecodedBytes bounds the JSON of one Decode call, apart from the value that exceeds it.
const maxDecodedBytes = 4 << 20

// Decode implements broker.Schemas.Decode. mayRead is called once for each schema id.
func Decode(
	ctx context.Context, schemas *serde.Cache, values [][]byte, mayRead func(id int) (bool, error),
	reserve func(bytes int) error,
) ([]api.DecodedValue, error) {
	session := schemas.Begin(ctx)
	defer session.Close()
	results, readable, total := make([]api.DecodedValue, len(values)), map[int]bool{}, 0
	for i, value := range values {
		id, err := schema.ID(value)
		if err != nil {
			results[i].Error = err.Error()
			continue
		}
		if _, known := readable[id]; !known && id > 0 {
			if readable[id], err = mayRead(id); err != nil {
				return nil, err
			}
		}
		if !readable[id] {
			results[i].Error = fmt.Sprintf("schema %d does not exist, or the caller may not read it", id)
			continue
		}
		if total > maxDecodedBytes {
			results[i].Error = "the response is full; send fewer values"
			continue
		}
		text, err := session.Decode(nil, value)
		abort, aborted := errors.AsType[*pipeline.AbortError](err)
		if aborted && !errcode.Is(err, errcode.InvalidRecord) { // the registry is unavailable, or the budgets are full
			return nil, abort.Err
		}
		if err != nil {
			results[i].Error = err.Error()
		}
		if err := reserve(2 * len(text)); err != nil { // the result and the response
			return nil, err
		}
		results[i].JSON, total = string(text), total+len(text)
	}
	return results, nil
}
