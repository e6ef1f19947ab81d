import { useQuery } from "@tanstack/react-query";
import { useState, type ComponentProps, type ReactNode } from "react";
import { request, useIdentity, type AccessDecision } from "../api";
import { Button } from "../ui";

export type Permission = [operation: string, resourceType: string, name?: string];

/** True if the broker enforces ACLs and has confirmed that the user lacks the permission. */
export function useDenied(permission: Permission | undefined): boolean {
  const enforced = useIdentity().data?.mode === "on";
  const [operation, resource_type, name] = permission ?? [];
  const json = { operation, resource_type, name };
  const { data } = useQuery({
    queryKey: ["/v1/auth/check", json],
    queryFn: () => request<AccessDecision>("/v1/auth/check", { json }),
    enabled: enforced && permission !== undefined,
  });
  return enforced && data?.allowed === false;
}

interface Props extends ComponentProps<typeof Button> {
  /** Disables the button for a user without this permission. */
  needs?: Permission;
  dialog: (close: () => void) => ReactNode;
}

/** A button that opens a dialog. */
export function DialogButton({ needs, dialog, disabled, ...button }: Props) {
  const [open, setOpen] = useState(false);
  const denied = useDenied(needs);
  const title = denied && needs ? `Requires ${needs[0]} permission on ${needs.slice(1).join(" ")}` : undefined;
  return (
    <>
      <Button {...button} disabled={disabled || denied} title={title ?? button.title} onClick={() => setOpen(true)} />
      {open && dialog(() => setOpen(false))}
    </>
  );
}
