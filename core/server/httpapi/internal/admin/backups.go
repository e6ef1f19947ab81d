package admin

import (
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Backups handles the requests of backup sessions and topic restores.
type Backups struct{ Broker broker.Backups }

// backupBufferBytes holds a chunk, unless its last entry is large.
const backupBufferBytes = 8 << 20

func (h Backups) Begin(c *wire.Call) error {
	session, err := h.Broker.Begin(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusCreated, session)
}

func (h Backups) Renew(c *wire.Call) error {
	if err := h.Broker.Renew(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Backups) End(c *wire.Call) error {
	if err := h.Broker.End(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Backups) Read(c *wire.Call) (err error) {
	var q api.BackupRead
	if err := c.Body.Decode(c.Ctx, &q); err != nil {
		return err
	}
	size := backupBufferBytes
	if q.State {
		size = 0
	}
	out := c.Response.Buffer(size)
	if out.B, err = h.Broker.Read(c.Ctx, out.B, q); err != nil {
		return err
	}
	return h.respond(c, out.B)
}

func (h Backups) Module(c *wire.Call) error {
	wasm, err := h.Broker.Module(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return h.respond(c, wasm)
}

func (h Backups) Complete(c *wire.Call) error {
	var body struct { // Decode does not support time.Time
		TakenAt string `json:"taken_at"`
	}
	if err := c.Body.Decode(c.Ctx, &body); err != nil {
		return err
	}
	takenAt, _ := time.Parse(time.RFC3339, body.TakenAt) // the broker refuses the zero time, after it has authorized the caller
	if err := h.Broker.Complete(c.Ctx, api.BackupCompletion{TakenAt: takenAt}); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Backups) BeginRestore(c *wire.Call) error {
	var r api.TopicRestore
	if err := c.Body.Decode(c.Ctx, &r); err != nil {
		return err
	}
	topic, err := h.Broker.BeginRestore(c.Ctx, r)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusCreated, topic)
}

func (h Backups) Restore(c *wire.Call) error {
	topic, err := restoreID(c)
	if err != nil {
		return err
	}
	partition, err := c.Partition(1)
	if err != nil {
		return err
	}
	body, err := c.Body.Read(c.Ctx, c.Limits.MaxBodyBytes)
	if err != nil {
		return err
	}
	defer body.Close()
	offsets, err := h.Broker.Restore(c.Ctx, topic, partition, body.Bytes())
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, offsets)
}

func (h Backups) FinishRestore(c *wire.Call) error {
	topic, err := restoreID(c)
	if err != nil {
		return err
	}
	var completion api.RestoreCompletion
	if err := c.Body.Decode(c.Ctx, &completion); err != nil {
		return err
	}
	if err := h.Broker.FinishRestore(c.Ctx, topic, completion); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func restoreID(c *wire.Call) (uint64, error) {
	id, err := strconv.ParseUint(c.Param(0), 10, 64)
	if err != nil {
		return 0, errcode.New(errcode.InvalidRequest, "%.64q is not a topic id; use the topic_id that began the restore", c.Param(0))
	}
	return id, nil
}

func (Backups) respond(c *wire.Call, data []byte) error {
	if err := c.Response.Hold(len(data)); err != nil {
		return err
	}
	c.Response.Raw(fasthttp.StatusOK, wire.MediaOctets, data)
	return nil
}
