package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// lookupTables stores a derivation that joins records with a table and routes one of them, and a view that converts its
// output. tables_test.go in the parent package continues it.
func lookupTables(ctx context.Context, c *client.Client) (err error) {
	for _, name := range []string{"lookup", "route", "pass"} {
		module, missing := plugins.Module(name)
		err = errors.Join(err, missing, errorOf(c.PutModule(ctx, name, module)))
	}
	table := client.TopicSpec{Name: "stores", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}}
	join := client.DerivationSpec{Topic: "receipts", Output: "located", StartFrom: client.Earliest, Stages: []client.Stage{
		{Module: "lookup", Config: json.RawMessage(`{"table":"stores","key":"value.store","fields":["city"]}`)},
		{Module: "route", Config: json.RawMessage(`{"routes":[{"when":"value.city == 'Oslo'","to":"located-north"}]}`)},
	}}
	err = errors.Join(err, errorOf(c.CreateTopic(ctx, table)),
		write(ctx, c, "stores", []byte("1"), []byte(`{"city":"Oslo"}`)), write(ctx, c, "stores", []byte("2"), []byte(`{"city":"Rome"}`)),
		createTopic(ctx, c, "receipts", `{"store":1}`, `{"store":2}`), createTopic(ctx, c, "located"), createTopic(ctx, c, "located-north"),
		errorOf(c.PutDerivation(ctx, "locate", join)),
		errorOf(c.PutView(ctx, "located-json", "located", []client.Stage{{Module: "pass", Encode: "json"}})))
	if err != nil {
		return err
	}
	err = await(func() (bool, error) {
		t, err := c.Topic(ctx, "located")
		return err == nil && t.Records > 0, err
	})
	return errors.Join(err, write(ctx, c, "stores", []byte("1"), []byte(`{"city":"Bern"}`)))
}
