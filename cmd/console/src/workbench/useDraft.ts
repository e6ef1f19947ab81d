import { useRef, useState } from "react";
import { useIdentity } from "../api";
import type { Place, Stage } from "./model";

/** Edited stages, and the version of the pipeline that the edit started from: 0 if there was none. */
export interface Draft {
  stages: Stage[];
  version: number;
}

/** Each place has its own draft, so that the stages of a view or derivation are not taken for the write pipeline's. */
export type Drafts = Partial<Record<Place, Draft>>;

/** The user's drafts by the address of their pipeline. They survive navigation and reloads, and end with the tab. */
export function useDraftStore() {
  const principal = useIdentity().data?.principal ?? "";
  const keyOf = (url: string) => `wasmill.drafts ${url} ${principal}`;
  return {
    load: (url: string) => JSON.parse(sessionStorage.getItem(keyOf(url)) ?? "{}") as Drafts,
    save(url: string, drafts: Drafts): void {
      sessionStorage.removeItem(keyOf(url));
      try {
        sessionStorage.setItem(keyOf(url), JSON.stringify(drafts));
      } catch {
        // Drafts that exceed the storage quota last until the page is left.
      }
    },
  };
}

/** The drafts for the pipeline at an address, and a function that replaces some of them. */
export function useDrafts(url: string) {
  const store = useDraftStore();
  const [drafts, setDrafts] = useState(() => store.load(url));
  const latest = useRef(drafts);
  // An effect would not store a change that is made while the page is left.
  function update(change: (old: Drafts) => Drafts) {
    latest.current = { ...latest.current, ...change(latest.current) };
    store.save(url, latest.current);
    setDrafts(latest.current);
  }
  return [drafts, update] as const;
}
