import { useSyncExternalStore } from "react";

export type Theme = "light" | "dark";

const storageKey = "wasmill.theme";
const systemDark = matchMedia("(prefers-color-scheme: dark)");
const listeners = new Set<() => void>();

function preferredTheme(): Theme {
  const chosen = localStorage.getItem(storageKey);
  if (chosen === "light" || chosen === "dark") return chosen;
  return systemDark.matches ? "dark" : "light";
}

// Rendering must not read systemDark.matches: in Chromium, that can suppress a pending change event.
let theme: Theme;

function applyTheme(): void {
  theme = preferredTheme();
  document.documentElement.dataset["theme"] = theme;
  listeners.forEach((notify) => notify());
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Overrides the system's preference. */
export function setTheme(theme: Theme): void {
  localStorage.setItem(storageKey, theme);
  applyTheme();
}

export function useTheme(): Theme {
  return useSyncExternalStore(subscribe, () => theme);
}

/** The nonce that a style element needs under the content security policy. */
export const cspNonce = document.querySelector<HTMLMetaElement>("meta[name=csp-nonce]")?.content ?? "";

systemDark.addEventListener("change", applyTheme);
applyTheme();
