package apigen

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/wasmill/wasmill/core/api/settings"
)

const formsFile = "cmd/console/src/connectors/settings.gen.ts"

// forms lists the settings of each kind as the console's type Setting.
func forms() string {
	var kinds object
	for _, kind := range slices.Sorted(maps.Keys(specs)) {
		kinds = append(kinds, member{kind, formFields(settings.Fields(specs[kind]))})
	}
	return `// Code generated from the tags in core/api by "make generate". DO NOT EDIT.
import type { ConnectorKind } from "../api";
import type { Setting } from "./types";

export const settings: Record<ConnectorKind, Setting[]> = ` + format(kinds, "", true) + ";\n"
}

func formFields(fields []settings.Field) (list []object) {
	for _, f := range fields {
		label, hint := f.Label, f.Doc
		if f.Format == settings.Duration {
			label += " (ms)"
		}
		if f.Ref == settings.Address || f.Ref == settings.URL || f.Ref == settings.Postgres {
			hint += " The broker's --allow-outbound must permit the host."
		}
		list = append(list, object{{"path", f.Path}, {"type", inputOf(f)}, {"label", label}, {"hint", hint}}.
			with("required", f.Required).with("more", f.More).with("default", cmp.Or(f.Implied, f.Default)).
			with("options", f.Enum).with("ref", f.Ref).with("summary", f.Summary).with("omits", f.Omits).
			with("fields", formFields(f.Fields)))
	}
	return list
}

func inputOf(f settings.Field) string {
	switch {
	case f.Variant != "":
		return "variant"
	case f.Optional():
		return "optional"
	case f.Format == settings.PEM:
		return "pem"
	}
	return cmp.Or(map[reflect.Kind]string{
		reflect.Struct: "group", reflect.String: "text", reflect.Bool: "boolean", reflect.Slice: "list", reflect.Map: "map",
	}[f.Type.Kind()], "number")
}
