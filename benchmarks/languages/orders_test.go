//go:build !race

package languages_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// An order is an input record and the value that the transform must make of it.
type order struct{ value, want string }

// orders returns the same JSON values on every call. They differ in their keys, the order of keys, the number of items
// and the lengths of strings. Some have escapes, characters outside ASCII or integers of 19 digits.
func orders(count int) []order {
	random := rand.New(rand.NewPCG(1, 2))
	all := make([]order, count)
	for i := range all {
		all[i] = newOrder(random)
	}
	return all
}

func newOrder(random *rand.Rand) order {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	sorted := random.IntN(4) == 0 // some producers sort their keys
	object := func(members ...string) string {
		if sorted {
			slices.Sort(members)
		}
		return "{" + strings.Join(members, ",") + "}"
	}
	cents := 0
	items := make([]string, 1+random.IntN(3))
	for i := range items {
		price, quantity := 50+random.IntN(20_000), 1+random.IntN(5)
		cents += price * quantity
		items[i] = object(fmt.Sprintf(`"sku":"%s-%d"`, pick("A", "BK", "TOY"), random.IntN(10_000)),
			fmt.Sprintf(`"price":%v`, float64(price)/100), fmt.Sprintf(`"quantity":%d`, quantity))
	}
	email := fmt.Sprintf(`"%s%d@example.%s"`, pick("ann", "j.smith", "li"), random.IntN(1000), pick("org", "com"))
	name := pick("Ann Berg", "John Smith", "Li Wei", "Priya Raman", "Omar Haddad", "Eva Novak", "José Núñez", "山田 花子")
	members := []string{
		fmt.Sprintf(`"id":%d`, random.IntN(1e9)),
		fmt.Sprintf(`"at":%d`, 1767225600000+random.Int64N(1e10)),
		fmt.Sprintf(`"status":%q`, pick("new", "paid", "shipped")),
		`"customer":` + object(`"name":"`+name+`"`, `"email":`+email),
		`"items":[` + strings.Join(items, ",") + "]",
	}
	for _, optional := range []string{
		`"gift":` + pick("true", "false"),
		`"coupon":` + pick("null", `"SPRING10"`),
		`"tags":` + pick(`[]`, `["app"]`, `["web","returning"]`),
		`"note":` + pick(`"Leave it at the door"`, `"Ring twice.\nAsk for \"Sam\""`),
		fmt.Sprintf(`"trace":%d`, 1e18+random.Int64N(8e18)),
		fmt.Sprintf(`"geo":[%v,%v]`, float64(random.IntN(9e5))/1e4, float64(-1-random.IntN(18e5))/1e4),
		fmt.Sprintf(`"session":"%016x"`, random.Uint64()),
	} {
		if random.IntN(7) < 3 {
			members = append(members, optional)
		}
	}
	value := object(members...)
	masked := strings.Replace(value[:len(value)-1], email, `"***"`, 1)
	return order{value, fmt.Sprintf(`%s,"total":%v}`, masked, float64(cents)/100)}
}
