package wire

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
)

// maxAdminBytes bounds the JSON body of calls that carry no records.
const maxAdminBytes = 1 << 20

// DecodedPerByte estimates the memory of the values that one byte of such a body decodes to.
const DecodedPerByte = 4

// Decode reads the request's JSON body into v, strictly: see recordjson.Decode.
func (b *Body) Decode(ctx context.Context, v any) error {
	if err := b.WantJSON(); err != nil {
		return err
	}
	p, err := b.Read(ctx, min(maxAdminBytes, b.limits.MaxBodyBytes))
	if err != nil {
		return err
	}
	defer p.Close()
	if err := b.Memory.Add(DecodedPerByte * len(p.Bytes())); err != nil {
		return err
	}
	return recordjson.Decode(p.Bytes(), v)
}

// WantJSON refuses a body that says it is something else. Saying nothing is taken for JSON.
func (b *Body) WantJSON() error {
	t := MediaType(b.http.Request.Header.ContentType())
	if len(t) == 0 || IsMedia(t, MediaJSON) || IsAlias(t, MediaJSON) {
		return nil
	}
	return errcode.New(errcode.UnsupportedMediaType, "Content-Type is %q; this endpoint accepts %s", Clip(t), MediaJSON)
}
