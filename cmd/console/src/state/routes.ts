import { lazy } from "react";
import type { PageRoute } from "../app/pages";

export const routes: PageRoute[] = [
  { path: "/derivations/:derivation/state", title: "Derivation state", page: lazy(() => import("./StatePage")) },
];
