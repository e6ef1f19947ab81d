import { useState, type ComponentProps } from "react";
import { useApi, type Topic } from "../api";
import { NameInput } from "../topics/TopicInput";

interface Props extends Omit<ComponentProps<typeof NameInput>, "names" | "value"> {
  initial: string;
}

/** A text input that suggests the compacted topics. */
export function TableInput({ initial, onChange, ...rest }: Props) {
  const [value, setValue] = useState(initial);
  const { data } = useApi<{ topics: Topic[] }>("/v1/topics", { refresh: false });
  const compacted = (data?.topics ?? []).filter(
    (t) => !t.view_of && t.effective_config["cleanup.policy"]?.includes("compact"),
  );
  return (
    <NameInput
      {...rest}
      className="mono"
      spellCheck={false}
      names={compacted.map((topic) => topic.name)}
      value={value}
      onChange={(name) => {
        setValue(name);
        onChange(name);
      }}
    />
  );
}
