"""Drops the health checks from a request log, shortens or normalizes four fields, and adds the browser."""

import wasmill

# In the order of precedence: Edge also names Chrome, and Chrome also names Safari.
BROWSERS = [("Edg/", "edge"), ("Firefox/", "firefox"), ("Chrome/", "chrome"), ("Safari/", "safari")]


def browser_of(agent: str) -> str:
    for token, name in BROWSERS:
        if token in agent:
            return name
    return "other"


@wasmill.paths("url: string", "client_ip: string", "user: string?", "user_agent: string", "message: string", "browser")
def transform(request: dict, out: wasmill.Output) -> None:
    if request["url"].startswith("/health"):
        return
    request["url"] = request["url"].partition("?")[0]
    request["client_ip"] = request["client_ip"].rpartition(".")[0] + ".0"
    if user := request.get("user"):
        request["user"] = user.lower()
    request["message"] = request["message"].partition("\n")[0]
    request["browser"] = browser_of(request["user_agent"])
    out.keep()
