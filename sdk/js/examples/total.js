// total.js masks the email address of an order's customer, and adds the total price of its items.

export const paths = ["customer.email: string", "items.price: number", "items.quantity: integer", "total"];

export function each(order, out) {
  order.customer.email = "***";
  let total = 0;
  for (const item of order.items) total += item.price * item.quantity;
  order.total = Math.round(total * 100) / 100;
  out.keep();
}
