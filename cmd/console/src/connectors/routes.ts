import { Cable } from "lucide-react";
import { lazy } from "react";
import type { PageRoute } from "../app/pages";

export const routes: PageRoute[] = [
  {
    path: "/connectors",
    title: "Connectors",
    nav: { label: "Connectors", order: 55, icon: Cable },
    page: lazy(() => import("./ConnectorList")),
  },
  { path: "/connectors/:kind/:name", title: "Connector", page: lazy(() => import("./ConnectorPage")) },
];
