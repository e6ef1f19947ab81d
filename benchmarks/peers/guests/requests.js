// requests.js drops the health checks from a request log, shortens or normalizes four fields, and adds the browser.

export const paths = ["url: string", "client_ip: string", "user: string?", "user_agent: string", "message: string", "browser"];

// Edge also names Chrome, and Chrome also names Safari.
function browserOf(agent) {
  if (agent.includes("Edg/")) return "edge";
  if (agent.includes("Firefox/")) return "firefox";
  if (agent.includes("Chrome/")) return "chrome";
  if (agent.includes("Safari/")) return "safari";
  return "other";
}

export function each(request, out) {
  if (request.url.startsWith("/health")) return;
  request.url = request.url.split("?")[0];
  request.client_ip = request.client_ip.slice(0, request.client_ip.lastIndexOf(".")) + ".0";
  if (request.user) request.user = request.user.toLowerCase();
  request.message = request.message.split("\n")[0];
  request.browser = browserOf(request.user_agent);
  out.keep();
}
