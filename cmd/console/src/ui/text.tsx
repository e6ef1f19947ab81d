import { useEffect, useState } from "react";
import { formatDuration, formatTime } from "./format";

/** Text of any length, such as an error in a table cell. It wraps, and a button shows what follows the limit. */
export function LongText({ children: text = "", limit = 200 }: { children?: string; limit?: number }) {
  const [whole, setWhole] = useState(false);
  if (text.length <= limit) return <span className="long-text">{text}</span>;
  return (
    <span className="long-text">
      {whole ? text : `${text.slice(0, limit).replace(/[\ud800-\udbff]$/, "")}…`}{" "}
      <button type="button" aria-expanded={whole} onClick={() => setWhole(!whole)}>
        {whole ? "Show less" : "Show all"}
      </button>
    </span>
  );
}

/** A past time and its age, as in "Since 2026-01-31 08:00:00 (5 min ago)." Renders nothing without a time. */
export function When({ label, time }: { label: string; time: string | undefined }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 10_000);
    return () => clearInterval(timer);
  }, []);
  if (!time) return null;
  const minutes = Math.floor((now - Date.parse(time)) / 60_000);
  return (
    <>
      {label} <time dateTime={time}>{formatTime(time)}</time> (
      {minutes < 1 ? "less than a minute" : formatDuration(minutes * 60_000)} ago).{" "}
    </>
  );
}
