import { fileURLToPath } from "node:url";
import { defineConfig } from "vite";

const broker = process.env["WASMILL_SERVER"] ?? "http://127.0.0.1:8640";
const proxy = { target: broker, changeOrigin: false };

export default defineConfig({
  base: "/ui/",
  resolve: {
    alias: { "@wasmill/client": fileURLToPath(new URL("../../sdk/client/ts/src/index.ts", import.meta.url)) },
  },
  build: {
    outDir: "../../core/server/console/dist",
    emptyOutDir: true,
    assetsInlineLimit: 0, // the content security policy allows no data: URLs
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 700,
    rolldownOptions: { checks: { moduleLevelDirective: false } }, // "use client" only matters to server rendering
    license: { fileName: "licenses.md" },
  },
  server: { proxy: { "/v1": proxy, "/readyz": proxy, "/healthz": proxy } },
});
