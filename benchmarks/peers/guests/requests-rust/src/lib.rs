//! Drops the health checks from a request log, shortens or normalizes four fields, and adds the browser.

use wasmill::{Each, EachOutput, Fields};

/// In the order of precedence: Edge also names Chrome, and Chrome also names Safari.
const BROWSERS: [(&str, &str); 4] =
    [("Edg/", "edge"), ("Firefox/", "firefox"), ("Chrome/", "chrome"), ("Safari/", "safari")];

#[derive(Fields)]
struct Request {
    url: String,
    client_ip: String,
    user: Option<String>,
    user_agent: String,
    message: String,
    browser: Option<String>,
}

struct Requests;

impl Each for Requests {
    type Value = Request;

    fn new(_config: &str) -> Result<Self, String> {
        Ok(Requests)
    }

    fn each(&mut self, request: &mut Request, out: &mut EachOutput<Request>) {
        if request.url.starts_with("/health") {
            return;
        }
        if let Some(query) = request.url.find('?') {
            request.url.truncate(query);
        }
        if let Some((network, _)) = request.client_ip.rsplit_once('.') {
            request.client_ip = format!("{network}.0");
        }
        request.user = request.user.as_deref().map(str::to_lowercase);
        if let Some(end) = request.message.find('\n') {
            request.message.truncate(end);
        }
        let browser = BROWSERS.iter().find(|(token, _)| request.user_agent.contains(token));
        request.browser = Some(browser.map_or("other", |(_, name)| name).into());
        out.keep(request);
    }
}

wasmill::each!(Requests);
