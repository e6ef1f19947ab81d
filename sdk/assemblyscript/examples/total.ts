// Masks the email address of an order's customer, and adds the total price of its items.

import { Bytes, Output, Record, VALUE, register } from "../wasmill";
import { JsonItems, JsonPath } from "../json";
export { wasmill_alloc, wasmill_fields_v1, wasmill_init_v1, wasmill_process_v1 } from "../wasmill";

const email = new JsonPath("customer.email");
const items = new JsonPath("items");
const price = new JsonPath("price");
const quantity = new JsonPath("quantity");

function numberAt(path: JsonPath, item: Bytes): f64 {
  return path.search(item) && !path.value.isNull ? parseFloat(path.value.toString()) : NaN;
}

register(VALUE, (r: Record, out: Output): void => {
  let total: f64 = items.search(r.value) && !items.value.isNull && email.search(r.value) ? 0 : NaN;
  const all = new JsonItems(items.value);
  while (!isNaN(total) && all.next()) total += numberAt(price, all.value) * numberAt(quantity, all.value);
  if (!isFinite(total) || all.invalid) {
    out.reject(1, "the value is not an order");
    return;
  }
  const masked = email.replace('"***"').toString();
  const rounded = Math.round(total * 100) / 100;
  out.keepValue(Bytes.of(`${masked.slice(0, masked.lastIndexOf("}"))},"total":${rounded}}`));
});
