"""Verifies webhooks with the standardwebhooks package, and prints one line of JSON for each request.

The argument is the secret. The first line of the output is the port. Every 20th valid request fails with status 503.
"""

import itertools
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from standardwebhooks import Webhook, WebhookVerificationError

verifier = Webhook(sys.argv[1])
requests = itertools.count(1)
printing = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) < length:  # the sender was killed
            self.close_connection = True
            return
        try:
            event = verifier.verify(body, dict(self.headers))
            status = 503 if next(requests) % 20 == 0 else 204
        except WebhookVerificationError:
            event, status = None, 401
        with printing:
            print(json.dumps({"id": self.headers["webhook-id"], "status": status, "event": event}), flush=True)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


server = Server(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
