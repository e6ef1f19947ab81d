import { Package } from "lucide-react";
import { lazy } from "react";
import type { PageRoute } from "../app/pages";

export const routes: PageRoute[] = [
  {
    path: "/modules",
    title: "Modules",
    nav: { label: "Modules", order: 35, icon: Package },
    page: lazy(() => import("./ModuleList")),
  },
  { path: "/modules/:module", title: "Module", page: lazy(() => import("./ModulePage")) },
];
