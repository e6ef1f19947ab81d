// Replaces the field email with its HMAC. The configuration has the key.
/* global wasmill */

let key;

export function init(config) {
  key = config.key;
}

export function transform(record, out) {
  const user = record.json();
  user.email = wasmill.hmacSha256(key, user.email);
  out.keepValue(user);
}
