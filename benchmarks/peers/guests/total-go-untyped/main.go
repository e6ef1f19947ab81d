// Command total-go-untyped is the SDK's example total without declared fields. It parses each value with encoding/json.
package main

import (
	"encoding/json"
	"math"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

// Order has all fields, because json.Marshal writes no others.
type Order struct {
	ID       int64  `json:"id"`
	At       int64  `json:"at"`
	Type     string `json:"type"`
	Customer struct {
		Name  string `json:"name"`
		Email string `json:"email"`
	} `json:"customer"`
	Items []struct {
		SKU      string  `json:"sku"`
		Price    float64 `json:"price"`
		Quantity int     `json:"quantity"`
	} `json:"items"`
	Session string  `json:"session"`
	Total   float64 `json:"total"`
}

func transform(r *wasmill.Record, out *wasmill.Output) {
	var o Order
	if err := json.Unmarshal(r.Value(), &o); err != nil {
		out.Reject(1, err.Error())
		return
	}
	total := 0.0
	for _, item := range o.Items {
		total += item.Price * float64(item.Quantity)
	}
	o.Customer.Email, o.Total = "***", math.Round(total*100)/100
	value, err := json.Marshal(&o)
	if err != nil {
		out.Reject(1, err.Error())
		return
	}
	r.SetValue(value)
	out.Keep()
}

func init() { wasmill.Register(wasmill.Transform{Fields: wasmill.FieldValue, Record: transform}) }

func main() {}
