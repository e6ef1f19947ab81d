import { useId, type ComponentProps } from "react";
import { useApi, type Topic } from "../api";

const maxSuggestions = 20;

interface Props extends Omit<ComponentProps<"input">, "onChange"> {
  value: string;
  onChange: (value: string) => void;
}

/** A text input that suggests the names that contain its value. */
export function NameInput({ names, value, onChange, ...rest }: Props & { names: string[] }) {
  const list = useId();
  const matches = names.filter((name) => name.includes(value)).slice(0, maxSuggestions);
  return (
    <>
      <input
        {...rest}
        list={list}
        value={value}
        onChange={(event) => onChange(event.target.value)}
        autoComplete="off"
      />
      <datalist id={list}>
        {matches.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  );
}

export function TopicInput(props: Props) {
  const { data } = useApi<{ topics: Topic[] }>("/v1/topics", { refresh: false });
  return <NameInput {...props} names={data?.topics.map((topic) => topic.name) ?? []} />;
}
