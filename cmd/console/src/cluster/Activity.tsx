import { useApi, type ActivitySample } from "../api";
import { formatBytes, formatDuration, formatRate, Loaded } from "../ui";
import { Plot, type Chart } from "./Plot";

const latency = (title: string, phase: "produce" | "pipeline"): Chart => ({
  title,
  format: formatDuration,
  series: [
    { label: "Median", measure: `${phase}_median_ms`, color: "accent" },
    { label: "p99", measure: `${phase}_p99_ms`, color: "warning" },
  ],
});

const charts: Chart[] = [
  {
    title: "Records",
    format: formatRate,
    series: [
      { label: "Produced", measure: "produced_records", color: "accent" },
      { label: "Fetched", measure: "fetched_records", color: "success" },
      { label: "Diverted", measure: "diverted_records", color: "warning" },
    ],
  },
  {
    title: "Throughput",
    steps: Array.from({ length: 50 }, (_, power) => 2 ** power),
    format: (bytes) => (bytes === undefined ? formatBytes(bytes) : `${formatBytes(bytes)}/s`),
    series: [
      { label: "Produced", measure: "produced_bytes", color: "accent" },
      { label: "Fetched", measure: "fetched_bytes", color: "success" },
    ],
  },
  latency("Produce latency", "produce"),
  latency("Write pipeline latency", "pipeline"),
];

export function Activity() {
  const query = useApi<{ samples: ActivitySample[] }>("/v1/activity");
  return (
    <>
      <div className="row spread">
        <h2>Activity</h2>
        <span className="muted small">Broker at {location.host} only, in the last hour or since its start</span>
      </div>
      <Loaded query={query}>
        {({ samples }) => (
          <div className="plots">
            {charts.map((chart) => (
              <Plot key={chart.title} chart={chart} samples={samples} />
            ))}
          </div>
        )}
      </Loaded>
    </>
  );
}
