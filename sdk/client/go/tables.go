package client

import (
	"context"
	"net/url"

	"github.com/wasmill/wasmill/core/api"
)

// The types of Tables.
type (
	Table     = api.Table
	TableCopy = api.TableCopy
	TableUser = api.TableUser
)

// Tables describes lookup tables: the compacted topics that stored stages read by key. It also reads rows.
type Tables struct{ Client *Client }

// Tables returns the calls that describe lookup tables.
func (c *Client) Tables() Tables { return Tables{Client: c} }

// List returns the tables by name.
func (t Tables) List(ctx context.Context) ([]Table, error) {
	var out api.TableList
	err := t.Client.doJSON(ctx, get("list tables", "/v1/tables"), nil, &out)
	return out.Tables, err
}

// Describe returns a table with each broker's copy of it.
func (t Tables) Describe(ctx context.Context, name string) (*Table, error) {
	out := new(Table)
	if err := t.Client.doJSON(ctx, get("describe table "+name, "/v1/tables/"+seg(name)), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Row returns the latest committed record of a key in a compacted topic, or in a view of one. If there is no row, the
// error has CodeUnknownRow.
func (t Tables) Row(ctx context.Context, name string, key []byte) (*ConsumedRecord, error) {
	r := get("read a row of "+name, "/v1/tables/"+seg(name)+"/row")
	r.query = url.Values{"key": {string(key)}, "text": {"true"}}
	var row textRecord
	if err := t.Client.doJSON(ctx, r, nil, &row); err != nil {
		return nil, err
	}
	return new(row.consumed(name)), nil
}
