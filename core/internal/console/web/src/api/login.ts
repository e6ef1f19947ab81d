import { hasStatus, path, request } from "./request";
import { session, setSession, type Session } from "./session";

/** Reloads the page, so that no data of the previous principal stays in memory. */
function switchSession(next: Session | null): void {
  setSession(next);
  location.reload();
}

export async function logInWithToken(token: string): Promise<void> {
  if (!/^[!-~]+$/.test(token)) throw new Error("A token is one word of printable ASCII characters.");
  await request("/v1/auth/whoami", { headers: { Authorization: `Bearer ${token}` } });
  switchSession({ token });
}

/** Exchanges the password for a login token. The password is not stored. */
export async function logInWithPassword(user: string, password: string): Promise<void> {
  if (!isSecureContext) throw new Error("A password requires HTTPS or a loopback address.");
  const credentials = btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
  const { id, token } = await request<{ id: string; token: string }>("/v1/tokens", {
    json: { description: "web console" },
    headers: { Authorization: `Basic ${credentials}` },
  });
  switchSession({ token, loginID: id });
}

/** Revokes the login token, if there is one, and forgets the credentials even if that fails. */
export async function logOut(): Promise<void> {
  const id = session()?.loginID;
  try {
    if (id) await request(path`/v1/tokens/${id}`, { method: "DELETE", signal: AbortSignal.timeout(10_000) });
  } catch (error) {
    if (!hasStatus(error, 401)) alert("The login token could not be revoked. It stays valid until it expires.");
  }
  switchSession(null);
}
