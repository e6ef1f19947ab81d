import { useApi, type SecretList } from "../api";
import { NameInput, TopicInput } from "../topics/TopicInput";
import { Checkbox, Field, Notice, plural } from "../ui";
import { secretsIn, variantKey, variantsOf, visibleSettings, type Values } from "./forms";
import type { Setting } from "./types";
import "./connectors.css";

interface Form {
  values: Values;
  onChange: (path: string, value: string) => void;
}

interface SecretFieldProps {
  setting: Setting;
  value: string;
  onChange: (value: string) => void;
}

/** Says whether its text names stored secrets or will be stored. */
function SecretField({ setting: { type, label, hint, required }, value, onChange }: SecretFieldProps) {
  const { data } = useApi<SecretList>("/v1/secrets");
  const names = data?.secrets.map((secret) => secret.name) ?? [];
  const pairValues = () => value.split("\n").map((line) => line.slice(line.indexOf("=") + 1).trim());
  const texts = (type === "list" ? secretsIn(value) : type === "map" ? pairValues() : [value.trim()]).filter(Boolean);
  const unknown = texts.filter((text) => !names.includes(text)).length;
  const usage = `Paste the value to store it as a new secret, or enter the name of a stored one.${type === "list" ? " Separate several with commas." : ""}`;
  return (
    <>
      <Field label={label} hint={`${hint} ${usage}`}>
        {type === "map" ? (
          <textarea
            rows={2}
            placeholder="NAME=SECRET, one per line"
            spellCheck={false}
            value={value}
            onChange={(e) => onChange(e.target.value)}
          />
        ) : (
          <NameInput
            required={required}
            spellCheck={false}
            names={names}
            value={value}
            onChange={onChange}
            onPaste={(event) => {
              const pasted = event.clipboardData.getData("text").trim();
              if (!pasted.includes("\n")) return;
              event.preventDefault(); // the input would remove the line breaks of a PEM key
              onChange(pasted);
            }}
          />
        )}
      </Field>
      {data && unknown > 0 && (
        <Notice tone="warning">
          {label}: no stored secret has this name, so the text will be the value of {plural(unknown, "new secret")}.
        </Notice>
      )}
    </>
  );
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
  if (type === "map")
    return <textarea {...shared} rows={2} placeholder="NAME=VALUE, one per line" onChange={onInput} />;
  if (ref === "input" || ref === "output") return <TopicInput {...shared} onChange={onChange} />;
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
  if (setting.ref === "secret")
    return <SecretField setting={setting} value={value} onChange={(text) => form.onChange(path, text)} />;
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
