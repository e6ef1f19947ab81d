import type { ComponentProps } from "react";
import { useApi } from "../api";
import { NameInput } from "../topics/TopicInput";

/** A text input that suggests the subjects of the schema registry. */
export function SubjectInput(props: Omit<ComponentProps<typeof NameInput>, "names">) {
  const { data } = useApi<string[]>("/subjects", { refresh: false });
  return <NameInput {...props} spellCheck={false} names={data ?? []} />;
}
