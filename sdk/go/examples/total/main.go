// Total masks the email address of an order's customer, and adds the total price of its items.
package main

import (
	"math"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

// Order has the fields that the transform reads or writes. The others stay as they are.
type Order struct {
	Customer struct{ Email string }              `json:"customer"`
	Items    []struct{ Price, Quantity float64 } `json:"items" wasmill:"required"`
	Total    float64                             `json:"total"`
}

func init() {
	wasmill.Each(func(o *Order, out *wasmill.Output) {
		total := 0.0
		for _, item := range o.Items {
			total += item.Price * item.Quantity
		}
		o.Customer.Email, o.Total = "***", math.Round(total*100)/100
		out.Keep()
	})
}

func main() {}
