import type { ComponentProps } from "react";
import { useApi, type SecretList } from "../api";
import { NameInput, TopicInput } from "../topics/TopicInput";
import { Checkbox, Field } from "../ui";
import { variantKey, variantsOf, visibleSettings, type Values } from "./forms";
import type { Setting } from "./types";
import "./connectors.css";

interface Form {
  values: Values;
  onChange: (path: string, value: string) => void;
}

function SecretInput(props: ComponentProps<typeof TopicInput>) {
  const { data } = useApi<SecretList>("/v1/secrets", { refresh: false });
  return <NameInput {...props} names={data?.secrets.map((secret) => secret.name) ?? []} />;
}

function inputFor(setting: Setting, value: string, onChange: (value: string) => void) {
  const { type, ref, options, required } = setting;
  const shared = { value, required, placeholder: setting.default };
  const onInput = (event: { target: { value: string } }) => onChange(event.target.value);
  if (options) {
    return (
      <select value={value} required={required} onChange={onInput}>
        <option value="">{setting.default && `Default: ${setting.default}`}</option>
        {options.map((option) => (
          <option key={option}>{option}</option>
        ))}
      </select>
    );
  }
  if (type === "pem") return <textarea {...shared} rows={3} onChange={onInput} />;
  if (type === "map") {
    const placeholder = `NAME=${ref === "secret" ? "SECRET" : "VALUE"}, one per line`;
    return <textarea {...shared} rows={2} placeholder={placeholder} onChange={onInput} />;
  }
  if (ref === "input" || ref === "output") return <TopicInput {...shared} onChange={onChange} />;
  if (ref === "secret") return <SecretInput {...shared} onChange={onChange} />;
  return <input {...shared} type={type === "number" ? type : "text"} onChange={onInput} autoComplete="off" />;
}

function SettingField({ setting, variants, ...form }: Form & { setting: Setting; variants: Setting[] }) {
  const { path, type, label, hint } = setting;
  const value = form.values[path] ?? "";
  if (type === "variant") {
    return (
      <Field label="Destination" hint={hint}>
        <select value={path} onChange={(event) => form.onChange(variantKey, event.target.value)}>
          {variants.map((variant) => (
            <option key={variant.path} value={variant.path}>
              {variant.label}
            </option>
          ))}
        </select>
      </Field>
    );
  }
  if (type === "boolean" || type === "optional") {
    return (
      <div className="setting-switch" role="group" aria-label={`${label} settings`}>
        <div>
          <Checkbox
            label={label}
            checked={value !== ""}
            onChange={(e) => form.onChange(path, e.target.checked ? "on" : "")}
          />
          <div className="field-hint">{hint}</div>
        </div>
        {value && setting.fields && <SettingFields settings={setting.fields} {...form} />}
      </div>
    );
  }
  return (
    <Field label={label} hint={type === "list" ? `${hint} Separate several with commas.` : hint}>
      {inputFor(setting, value, (text) => form.onChange(path, text))}
    </Field>
  );
}

/** The inputs of a spec or of a group in it. */
export function SettingFields({ settings, ...form }: Form & { settings: Setting[] }) {
  const visible = visibleSettings(settings, form.values);
  const fields = (more: boolean) =>
    visible
      .filter((setting) => Boolean(setting.more) === more)
      .map((setting) => (
        <SettingField
          key={setting.type === "variant" ? variantKey : setting.path} // the selection keeps the focus
          setting={setting}
          variants={variantsOf(settings)}
          {...form}
        />
      ));
  return (
    <>
      {fields(false)}
      {visible.some((setting) => setting.more) && (
        <details>
          <summary>More settings</summary>
          <div className="setting-switch setting-more">{fields(true)}</div>
        </details>
      )}
    </>
  );
}
