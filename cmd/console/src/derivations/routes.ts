import { GitBranch } from "lucide-react";
import { lazy } from "react";
import type { PageRoute } from "../app/pages";

export const routes: PageRoute[] = [
  {
    path: "/derivations",
    title: "Derivations",
    nav: { label: "Derivations", order: 32, icon: GitBranch },
    page: lazy(() => import("./DerivationList")),
  },
];
