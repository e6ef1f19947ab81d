package wire

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// Content codings that bodies and answers may have. Of two that a client wants equally, answers get the first.
const (
	codingZstd = "zstd"
	codingGzip = "gzip"
)

var codings = []string{codingZstd, codingGzip}

// coding is the coding of the request's body; "" for none. The header may be a list, on several lines.
func (b *Body) coding() (string, error) {
	found := ""
	for item := range bytes.SplitSeq(headerList(&b.http.Request.Header, fasthttp.HeaderContentEncoding), []byte{','}) {
		name := strings.ToLower(string(bytes.TrimSpace(item)))
		switch name {
		case "", "identity":
			continue
		case "x-gzip": // RFC 9110, 8.4.1.3
			name = codingGzip
		}
		if found != "" || name != codingGzip && name != codingZstd {
			b.http.Response.Header.Set(fasthttp.HeaderAcceptEncoding, strings.Join(codings, ", "))
			return "", errcode.New(errcode.UnsupportedMediaType,
				"Content-Encoding %q is not supported; send the body uncompressed, or in one of %q", Clip(headerList(&b.http.Request.Header, fasthttp.HeaderContentEncoding)), codings)
		}
		found = name
	}
	return found, nil
}

// maxWindow is the most that a decoder looks back in a body. More is no content coding (RFC 9659).
const maxWindow = 8 << 20

// decoderBytes is the memory that a coding's decoder takes, about.
func decoderBytes(coding string) int64 {
	switch coding {
	case codingZstd:
		return maxWindow
	case codingGzip:
		return 64 << 10
	}
	return 0
}

// decoder reads the plain bytes of a coded body. It is closed once.
type decoder interface {
	io.Reader
	Reset(from io.Reader) error
}

var decoders = map[string]*sync.Pool{
	codingGzip: {New: func() any { return new(gzip.Reader) }},
	codingZstd: {New: func() any {
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			panic(err) // the options are constant
		}
		return d
	}},
}

// decode makes a reader of the plain bytes that from holds in a coding. Faults in the coded bytes are errors of the
// request, while those of from, which have codes, stay what they are.
func decode(coding string, from io.Reader) (r io.Reader, free func(), err error) {
	pool := decoders[coding]
	d := pool.Get().(decoder)
	free = func() {
		// It must not keep the connection in memory. A gzip reader wants a header, and fails here.
		_ = d.Reset(eof{})
		pool.Put(d)
	}
	if err := d.Reset(from); err != nil {
		free()
		return nil, nil, notCoded(coding, err)
	}
	return &decoding{d, coding}, free, nil
}

// eof is a reader without anything in it.
type eof struct{}

func (eof) Read([]byte) (int, error) { return 0, io.EOF }

// decoding is a decoder whose faults have codes.
type decoding struct {
	plain  io.Reader
	coding string
}

func (d *decoding) Read(p []byte) (int, error) {
	n, err := d.plain.Read(p)
	if err == nil || err == io.EOF { // not one that wraps it: an upload that broke off
		return n, err
	}
	return n, notCoded(d.coding, err)
}

func notCoded(coding string, err error) error {
	var cause *errcode.Error
	if errors.As(err, &cause) {
		return cause
	}
	return errcode.New(errcode.InvalidRequest, "the body does not match its Content-Encoding, %s: %w; nothing was done", coding, err)
}

// minCoded is the size from which an answer is worth to be compressed, in bytes.
const minCoded = 1 << 10

// compress makes a JSON answer smaller for a client that asks for it. Answers with an ETag stay as they are, as the
// tag would have to be another one.
func (r *Response) compress(requestID []byte) {
	resp := &r.http.Response
	form := resp.Header.ContentType()
	if string(form) != MediaJSON && string(form) != MediaNDJSON || resp.IsBodyStream() || len(resp.Header.Peek(fasthttp.HeaderETag)) > 0 {
		return
	}
	if !r.http.IsPost() {
		resp.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	}
	plain := resp.Body()
	if len(plain) < minCoded {
		return
	}
	accept := headerList(&r.http.Request.Header, fasthttp.HeaderAcceptEncoding)
	coding, best := "", 0
	for _, offer := range codings {
		if q := codingQuality(accept, offer); q > best {
			coding, best = offer, q
		}
	}
	if coding == "" || r.Hold(len(plain)) != nil {
		return // without memory for both it goes out as it is
	}
	out := newBuffer(len(plain) / 4)
	if coding == codingZstd {
		out.B = zstdEncoder().EncodeAll(plain, out.B)
	} else if err := appendGzip(out, plain); err != nil {
		r.log.Error("a response cannot be compressed", "request_id", string(requestID), "error", err)
		out.free()
		return
	}
	r.replace(out)
	resp.Header.Set(fasthttp.HeaderContentEncoding, coding)
	r.Buffered(resp.StatusCode(), string(form))
}

// zstdEncoder is for all answers: EncodeAll may be called by many at a time.
var zstdEncoder = sync.OnceValue(func() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // the options are constant
	}
	return e
})

var gzipWriters = sync.Pool{New: func() any {
	w, err := gzip.NewWriterLevel(nil, gzip.BestSpeed)
	if err != nil {
		panic(err) // the level is constant
	}
	return w
}}

func appendGzip(out *Buffer, plain []byte) error {
	w := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(w)
	w.Reset((*bufferWriter)(out))
	_, err := w.Write(plain)
	return errors.Join(err, w.Close())
}

// codingQuality is how much an Accept-Encoding header wants a coding, in thousandths. Without the header, or a word
// about the coding, it is not wanted: that a client could take it does not say that it is worth its while.
func codingQuality(accept []byte, coding string) int {
	q := 0
	for name, params := range listItems(accept) {
		switch {
		case IsMedia(name, coding), coding == codingGzip && IsMedia(name, "x-gzip"):
			return qValue(params)
		case string(name) == "*":
			q = qValue(params)
		}
	}
	return q
}

// AcceptsGzip reports whether a request asks for a response in gzip.
func AcceptsGzip(h *fasthttp.RequestHeader) bool {
	return codingQuality(headerList(h, fasthttp.HeaderAcceptEncoding), codingGzip) > 0
}
