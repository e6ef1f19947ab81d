import { useQuery } from "@tanstack/react-query";
import { request, type AccessDecision } from "../api";
import { Notice } from "../ui";

/** True if the broker has confirmed that a principal is the superuser. */
export function useSuperuser(principal: string): boolean {
  const json = { principal, operation: "alter", resource_type: "security" };
  const { data } = useQuery({
    queryKey: ["/v1/auth/check", json],
    queryFn: () => request<AccessDecision>("/v1/auth/check", { json }),
    enabled: principal !== "",
  });
  return data?.superuser === true;
}

export function SuperuserNotice({ principal }: { principal: string }) {
  return (
    <Notice tone="warning">{principal} is the superuser. It has every permission, and no ACL can limit it.</Notice>
  );
}
