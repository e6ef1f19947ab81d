// Total masks the email address of an order's customer, and adds the total price of its items.
package main

import (
	"bytes"
	"math"
	"strconv"

	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/jsonscan"
)

const codeNotAnOrder = 1

var (
	email    = jsonscan.NewPath("customer.email")
	items    = jsonscan.NewPath("items")
	price    = jsonscan.NewPath("price")
	quantity = jsonscan.NewPath("quantity")

	value []byte // reused for every record
)

func numberAt(path *jsonscan.Path, item []byte) (float64, error) {
	text, err := path.Find(item)
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(string(text), 64)
}

func totalOf(order []byte) (total float64, err error) {
	list, err := items.Find(order)
	if err != nil {
		return 0, err
	}
	err = jsonscan.Elements(list, func(item []byte) error {
		each, err := numberAt(price, item)
		if err != nil {
			return err
		}
		count, err := numberAt(quantity, item)
		total += each * count
		return err
	})
	return math.Round(total*100) / 100, err
}

func record(r *wasmill.Record, out *wasmill.Output) {
	order := r.Value()
	total, err := totalOf(order)
	var addresses []jsonscan.Span
	if err == nil {
		addresses, err = email.All(order)
	}
	if err != nil {
		out.Reject(codeNotAnOrder, "the value is not an order")
		return
	}
	value = value[:0]
	from := 0
	for _, at := range addresses {
		value = append(append(value, order[from:at.Start]...), `"***"`...)
		from = at.End
	}
	value = append(append(value, order[from:bytes.LastIndexByte(order, '}')]...), `,"total":`...)
	value = append(strconv.AppendFloat(value, total, 'f', -1, 64), '}')
	r.SetValue(value)
	out.Keep()
}

func init() { wasmill.Register(wasmill.Transform{Fields: wasmill.FieldValue, Record: record}) }

func main() {}
