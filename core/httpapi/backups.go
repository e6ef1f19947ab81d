package httpapi

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
)

// backupBufferBytes holds a chunk, unless its last entry is large.
const backupBufferBytes = 8 << 20

// backupCall is a request about a backup session.
type backupCall struct {
	*call
	backups broker.Backups
}

func backupRoutes() []*route {
	on := func(method, path string, handle func(backupCall) error) *route {
		serve := func(c *call, b *broker.Broker) error {
			c.http.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
			return handle(backupCall{c, broker.NewBackups(b)})
		}
		return &route{method: method, pattern: "/v1/backup" + path, handle: withOptional(serve)}
	}
	return []*route{
		on("POST", "/sessions", backupCall.begin),
		on("POST", "/sessions/{session}/renew", backupCall.renew),
		on("DELETE", "/sessions/{session}", backupCall.end),
		on("POST", "/read", backupCall.read),
		on("GET", "/modules/{sha256}", backupCall.module),
	}
}

func (c backupCall) begin() error {
	session, err := c.backups.Begin(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusCreated, session)
}

func (c backupCall) renew() error {
	if err := c.backups.Renew(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}

func (c backupCall) end() error {
	if err := c.backups.End(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}

func (c backupCall) read() (err error) {
	var q api.BackupRead
	if err := c.decode(&q); err != nil {
		return err
	}
	size := backupBufferBytes
	if q.State {
		size = 0
	}
	out := c.buffer(size)
	if out.b, err = c.backups.Read(c.ctx, out.b, q); err != nil {
		return err
	}
	return c.respond(out.b)
}

func (c backupCall) module() error {
	wasm, err := c.backups.Module(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.respond(wasm)
}

func (c backupCall) respond(data []byte) error {
	if err := c.hold(len(data)); err != nil {
		return err
	}
	c.answerRaw(fasthttp.StatusOK, mediaOctets, data)
	return nil
}
