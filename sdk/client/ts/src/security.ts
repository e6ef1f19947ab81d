import type * as api from "./api.gen.js";
import { type Call, noContent, postJSON, type Transport } from "./transport.js";

/** Allows or denies a principal an operation, or the operations of a role, on resources. */
export interface ACL extends Omit<api.ACL, "operation" | "resource_type"> {
  operation?: string;
  resource_type?: string;
}

/** Describes a bearer token. */
export type Token = Omit<api.Token, "token">;

/** Users, tokens, ACLs, quotas and secrets (docs/auth.md), with the fields of the HTTP API. Made by Client.security. */
export class Security {
  constructor(private readonly transport: Transport) {}

  whoami(): Promise<api.Identity> {
    return this.transport.call("/v1/auth/whoami", { expect: "principal" });
  }

  /** Whether the ACLs allow an operation, by default for the caller. */
  check(
    query: { operation: string; resource_type: string; name?: string; principal?: string; groups?: string[] },
  ): Promise<api.AccessDecision> {
    return this.transport.call("/v1/auth/check", postJSON(query, "allowed"));
  }

  users(): Promise<api.User[]> {
    return this.list("users");
  }

  /** Creates a user or changes the password. */
  setUser(name: string, password: string): Promise<void> {
    return this.put("users", name, { password }, "name");
  }

  deleteUser(name: string): Promise<void> {
    return this.delete("users", name);
  }

  tokens(): Promise<Token[]> {
    return this.list("tokens");
  }

  /** Only this result has the field `token`. Without a principal, it exchanges the caller's password for a token. */
  createToken(spec: api.TokenSpec = {}): Promise<Token & { token: string }> {
    return this.transport.call("/v1/tokens", { ...postJSON(spec, "token"), repeatable: false });
  }

  revokeToken(id: string): Promise<void> {
    return this.delete("tokens", id);
  }

  /** The ACLs of a principal, or all of them. */
  acls(principal?: string): Promise<ACL[]> {
    return this.list("acls", principal ? { query: { principal } } : {});
  }

  /** Adds ACLs and returns them with their roles expanded. */
  createACLs(...acls: ACL[]): Promise<ACL[]> {
    return this.list("acls", postJSON({ acls }, "acls"));
  }

  /** Deletes ACLs and returns those that existed. */
  deleteACLs(...acls: ACL[]): Promise<ACL[]> {
    return this.list("acls", postJSON({ acls }, "acls"), "/delete");
  }

  roles(): Promise<{ name: string; description: string; operations: Record<string, string[]> }[]> {
    return this.list("roles");
  }

  quotas(): Promise<api.Quota[]> {
    return this.list("quotas");
  }

  /** Replaces the limits of a principal. */
  setQuota(principal: string, limits: api.QuotaLimits): Promise<void> {
    return this.put("quotas", principal, limits, "principal");
  }

  deleteQuota(principal: string): Promise<void> {
    return this.delete("quotas", principal);
  }

  /** The names of the secrets, without their values. */
  secrets(): Promise<Omit<api.Secret, "key_id">[]> {
    return this.list("secrets");
  }

  setSecret(name: string, value: string): Promise<void> {
    return this.put("secrets", name, { value }, "name");
  }

  deleteSecret(name: string): Promise<void> {
    return this.delete("secrets", name);
  }

  private async list<T>(kind: string, call: Call = {}, suffix = ""): Promise<T[]> {
    return (await this.transport.call<Record<string, T[]>>(`/v1/${kind}${suffix}`, { ...call, expect: kind }))[kind]!;
  }

  private async put(kind: string, name: string, body: object, expect: string): Promise<void> {
    await this.transport.call(`/v1/${kind}/${encodeURIComponent(name)}`, { ...postJSON(body, expect), method: "PUT" });
  }

  private delete(kind: string, name: string): Promise<void> {
    return this.transport.call(`/v1/${kind}/${encodeURIComponent(name)}`, { method: "DELETE", expect: noContent });
  }
}
