"""Sends webhooks that the libraries of Shopify, Slack, Twilio and Standard Webhooks sign or accept.

Usage: senders.py URL_PREFIX SECRET. Prints each body that the broker must have stored.
"""

import base64
import hmac
import sys
import time
import uuid
from datetime import UTC, datetime
from urllib.parse import urlencode
from xml.etree.ElementTree import canonicalize

import requests
from multidict import MultiDict
from shopify_app import ShopifyApp
from slack_sdk.signature import SignatureVerifier
from standardwebhooks import Webhook
from twilio.request_validator import RequestValidator
from twilio.twiml.messaging_response import MessagingResponse

PREFIX, SECRET = sys.argv[1:]
FORM, JSON = "application/x-www-form-urlencoded", "application/json"
EVENT = '{"event_id": "Ev1", "text": "Grüße & 100%; a=b"}'
PARAMETERS = [("To", "+15550100"), ("Body", "Grüße & 100%; a=b"), ("City", ""), ("a", "2"), ("a", "1"), ("a", "2")]
session = requests.Session()
session.trust_env = False


def post(source: str, body: str, headers: dict[str, str]) -> str:
    """Returns the text of the response. The signature must not cover another body."""
    forged = session.post(PREFIX + source, (body + " ").encode(), headers=headers)
    response = session.post(PREFIX + source, body.encode(), headers=headers)
    assert (forged.status_code, response.status_code) == (401, 200), (source, forged.text, response.text)
    return response.text


def deliver_twice(source: str, body: str, headers: dict[str, str]) -> str:
    print(body)
    post(source, body, headers)
    return post(source, body, headers)


def shopify() -> None:
    """The library only verifies, so it checks the request before the broker does."""
    signature = base64.b64encode(hmac.digest(SECRET.encode(), EVENT.encode(), "sha256")).decode()
    for prefix in ("X-Shopify-", "Shopify-"):
        values = {"Hmac-Sha256": signature, "Shop-Domain": "a.myshopify.com", "Webhook-Id": str(uuid.uuid4())}
        headers = {prefix + name: value for name, value in values.items()}
        request = {"method": "POST", "url": PREFIX + "shopify", "headers": headers, "body": EVENT}
        assert ShopifyApp("client", SECRET).verify_webhook_req(request).ok
        deliver_twice("shopify", EVENT, headers)


def slack() -> None:
    def signed(body: str, content_type: str) -> tuple[str, dict[str, str]]:
        now = str(int(time.time()))
        signature = SignatureVerifier(SECRET).generate_signature(timestamp=now, body=body)
        return body, {"Content-Type": content_type, "X-Slack-Request-Timestamp": now, "X-Slack-Signature": signature}

    assert post("slack", *signed('{"challenge": "abc", "type": "url_verification"}', JSON)) == "abc"
    assert deliver_twice("slack", *signed(EVENT, JSON)) == ""
    assert post("slack", *signed(urlencode(PARAMETERS), FORM)) == ""
    print(urlencode(PARAMETERS))


def twilio() -> None:
    validator = RequestValidator(SECRET)
    for algorithm in ("HMAC_SHA1", "HMAC_SHA256"):
        for content_type, query, body, parameters in (
            (FORM, "", urlencode(PARAMETERS), PARAMETERS),
            (FORM, "?z=a%2Fb&a=1", urlencode(PARAMETERS), PARAMETERS),
            (JSON, "?bodySHA256=" + validator.compute_hash(EVENT), EVENT, []),
        ):
            signature = validator.compute_signature(PREFIX + "twilio" + query, MultiDict(parameters), algorithm)
            headers = {
                "Content-Type": content_type,
                "X-Twilio-Signature": signature,
                "I-Twilio-Idempotency-Token": str(uuid.uuid4()),
            }
            reply = deliver_twice("twilio" + query, body, headers)
            assert canonicalize(reply) == canonicalize(str(MessagingResponse())), reply


def standard() -> None:
    now = datetime.now(UTC)
    signature = Webhook(SECRET).sign("msg_1", now, EVENT)
    headers = {"webhook-id": "msg_1", "webhook-timestamp": str(int(now.timestamp())), "webhook-signature": signature}
    deliver_twice("standard", EVENT, headers)


for sender in (shopify, slack, twilio, standard):
    sender()
