import "uplot/dist/uPlot.min.css";
import "./cluster.css";
import { useEffect, useRef, useState } from "react";
import uPlot from "uplot";
import type { ActivitySample } from "../api";
import { Card, useTheme } from "../ui";

type Measure = Exclude<keyof ActivitySample, "time">;

export interface Chart {
  title: string;
  /** Each color is a tone of the theme. */
  series: { label: string; measure: Measure; color: "accent" | "success" | "warning" }[];
  format: (value: number | undefined) => string;
  /** The possible distances between grid lines, if not decimal. */
  steps?: number[];
}

const height = 160;
const shortestSpan = 60; // seconds
const clock = (seconds: number) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

/** The points that no line shows, because both of their neighbors are gaps. */
function isolated(plot: uPlot, series: number): number[] {
  const values = plot.data[series] ?? [];
  return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
}

function optionsOf({ series, format, steps }: Chart, width: number, onHover: (index?: number) => void): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const variable = (name: string) => style.getPropertyValue(`--${name}`);
  const axis = { stroke: variable("muted"), font: `11px ${variable("sans")}`, ticks: { show: false } };
  return {
    width,
    height,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? undefined)] },
    scales: {
      x: {
        range: (plot) => {
          const times = plot.data[0];
          const end = times[times.length - 1] ?? Date.now() / 1000;
          return [Math.min(times[0] ?? end, end - shortestSpan), end];
        },
      },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      { ...axis, size: 26, space: 90, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
      {
        ...axis,
        size: 72,
        ...(steps && { incrs: steps }),
        grid: { stroke: variable("border"), width: 1 },
        values: (_, ticks) => ticks.map((tick) => format(tick)),
      },
    ],
    series: [
      {},
      ...series.map(({ color }) => ({
        stroke: variable(color),
        width: 2,
        points: { show: true, filter: isolated, size: 4, fill: variable(color) },
      })),
    ],
  };
}

/** A time series plot. Its legend shows the latest values, or those under the pointer, as text. */
export function Plot({ chart, samples }: { chart: Chart; samples: ActivitySample[] }) {
  const container = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [hovered, setHovered] = useState<number>();
  const theme = useTheme();

  useEffect(() => {
    const element = container.current!;
    const created = new uPlot(
      optionsOf(chart, element.clientWidth, setHovered),
      [[], ...chart.series.map(() => [])],
      element,
    );
    const resizing = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height }));
    resizing.observe(element);
    setPlot(created);
    return () => {
      resizing.disconnect();
      created.destroy();
    };
  }, [chart, theme]);

  useEffect(() => {
    const values = chart.series.map(({ measure }) => samples.map((sample) => sample[measure] ?? null));
    plot?.setData([samples.map((sample) => Date.parse(sample.time) / 1000), ...values]);
  }, [plot, chart, samples]);

  const shown = samples.at(hovered ?? -1);
  const legend = chart.series.map(({ label, measure, color }) => (
    <span key={measure} className="plot-legend" role="group" aria-label={label}>
      <span className={`plot-swatch text-${color}`} />
      <span className="muted">{label}</span> {chart.format(shown?.[measure])}
    </span>
  ));
  return (
    <Card title={chart.title} actions={legend}>
      <div ref={container} className="plot" style={{ height }} role="img" aria-label={`${chart.title} over time`} />
    </Card>
  );
}
