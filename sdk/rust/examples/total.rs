//! Masks the email address of an order's customer, and adds the total price of its items.

use wasmill::{Each, EachOutput, Fields};

#[derive(Fields)]
struct Order {
    customer: Customer,
    items: Vec<Item>,
    total: Option<f64>,
}

#[derive(Fields)]
struct Customer {
    email: String,
}

#[derive(Fields)]
struct Item {
    price: f64,
    quantity: u32,
}

struct Total;

impl Each for Total {
    type Value = Order;

    fn new(_config: &str) -> Result<Self, String> {
        Ok(Total)
    }

    fn each(&mut self, order: &mut Order, out: &mut EachOutput<Order>) {
        let total: f64 = order.items.iter().map(|item| item.price * f64::from(item.quantity)).sum();
        order.total = Some((total * 100.0).round() / 100.0);
        order.customer.email = "***".into();
        out.keep(order);
    }
}

wasmill::each!(Total);
