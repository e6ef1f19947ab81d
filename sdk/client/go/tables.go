package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// The types of Tables.
type (
	Table     = api.Table
	TableCopy = api.TableCopy
	TableUser = api.TableUser
)

// Tables describes lookup tables: the compacted topics that stored stages read by key.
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
