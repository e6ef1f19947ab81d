import { Notice } from "../ui";

/** The broker's findings about stages, or nothing if there are none. */
export function Warnings({ title, warnings }: { title: string; warnings: string[] }) {
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warning">
      {title}:
      <ul className="wb-warnings" aria-label={title} tabIndex={0}>
        {warnings.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </Notice>
  );
}
