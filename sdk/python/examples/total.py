"""Masks the email address of an order's customer, and adds the total price of its items."""

import wasmill


@wasmill.paths("customer.email", "items.price: number", "items.quantity: integer", "total")
def transform(order: dict, out: wasmill.Output) -> None:
    order["customer"]["email"] = "***"
    total = 0
    for item in order["items"]:
        total += item["price"] * item["quantity"]
    order["total"] = round(total * 100) / 100
    out.keep()
