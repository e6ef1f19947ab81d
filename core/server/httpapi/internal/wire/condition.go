package wire

import (
	"bytes"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// Expected is the version that a PUT, PATCH, DELETE or POST says its resource must have: If-Match: "N" names it,
// If-None-Match: * says that there must be none yet, which is version 0. nil without either: any.
func (c *Call) Expected() (*uint64, error) {
	h := &c.HTTP.Request.Header
	match, none := headerList(h, fasthttp.HeaderIfMatch), headerList(h, fasthttp.HeaderIfNoneMatch)
	var version uint64
	switch {
	case match == nil && none == nil:
		return nil, nil
	case match != nil && none != nil:
		return nil, errcode.New(errcode.InvalidRequest, "If-Match and If-None-Match are mutually exclusive")
	case none != nil:
		if string(none) != "*" {
			return nil, errcode.New(errcode.InvalidRequest, "If-None-Match is %s; this endpoint accepts only *, which requires that the resource does not exist", Clip(none))
		}
	default:
		n, err := strconv.ParseUint(unquoted(match), 10, 64)
		if err != nil || n == 0 {
			return nil, errcode.New(errcode.InvalidRequest, `If-Match is %s; it must be one ETag returned by this resource, a version in quotes such as "3"`, Clip(match))
		}
		version = n
	}
	return &version, nil
}

// unquoted is what is between the quotes of a strong entity tag, "" when it is none.
func unquoted(tag []byte) string {
	if n := len(tag); n > 2 && tag[0] == '"' && tag[n-1] == '"' {
		return string(tag[1 : n-1])
	}
	return ""
}

// PutStatus is the status of a PUT that succeeded.
func PutStatus(created bool) int {
	if created {
		return fasthttp.StatusCreated
	}
	return fasthttp.StatusOK
}

// Versioned answers with v, whose version is its ETag. A client that reads again what it has (If-None-Match) is
// told so alone.
func (r *Response) Versioned(status int, version uint64, v any) error {
	tag := append(r.number[:0], '"')
	tag = append(strconv.AppendUint(tag, version, 10), '"')
	r.http.Response.Header.SetBytesV(fasthttp.HeaderETag, tag)
	if r.http.IsGet() || r.http.IsHead() {
		for known := range listItems(headerList(&r.http.Request.Header, fasthttp.HeaderIfNoneMatch)) {
			if string(known) == "*" || bytes.Equal(bytes.TrimPrefix(known, []byte("W/")), tag) {
				r.http.SetStatusCode(fasthttp.StatusNotModified)
				return nil
			}
		}
	}
	return r.JSON(status, v)
}
