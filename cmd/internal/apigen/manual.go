package apigen

import (
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api/settings"
)

// A page of the manual marks the place of a table with the path of a group, which begins with the kind: sink, or sink.http.
var tablePlace = regexp.MustCompile(`(?s)(<!-- settings: (\S+) -->\n).*?(<!-- end of settings -->)`)

var quoted = regexp.MustCompile(`(^|[^\pL])'([^' ]+)'`)

// table is the place of a group's table in the manual.
type table struct {
	link  string
	group settings.Field
}

// fillTables returns the pages that have tables. A group without a place of its own is part of its parent's table.
func fillTables(repository fs.FS) (map[string]string, error) {
	names, err := fs.Glob(repository, "docs/*.md")
	if err != nil {
		return nil, err
	}
	pages, tables := map[string]string{}, map[string]table{}
	for _, name := range names {
		data, err := fs.ReadFile(repository, name)
		if err != nil {
			return nil, err
		}
		text := string(data)
		for _, at := range tablePlace.FindAllStringSubmatchIndex(text, -1) {
			path := text[at[4]:at[5]]
			group, ok := groupAt(path)
			if !ok {
				return nil, fmt.Errorf("%s: %s is not a group of settings", name, path)
			}
			pages[name], tables[path] = text, table{strings.TrimPrefix(name, "docs/") + anchorBefore(text[:at[0]]), group}
		}
	}
	links := map[reflect.Type]string{}
	for _, path := range slices.Sorted(maps.Keys(tables)) {
		links[tables[path].group.Type] = tables[path].link
	}
	for name, text := range pages {
		pages[name] = tablePlace.ReplaceAllStringFunc(text, func(place string) string {
			m := tablePlace.FindStringSubmatch(place)
			rows := tableRows(tables[m[2]].group.Fields, "", links)
			return m[1] + "| Key | Flag | Default | Meaning |\n|---|---|---|---|\n" + rows + m[3]
		})
	}
	return pages, nil
}

func groupAt(path string) (group settings.Field, ok bool) {
	keys := strings.Split(path, ".")
	if group.Type = specs[keys[0]]; group.Type == nil {
		return group, false
	}
	group.Fields = settings.Fields(group.Type)
	for _, key := range keys[1:] {
		i := slices.IndexFunc(group.Fields, func(f settings.Field) bool { return f.Key == key })
		if i < 0 {
			return group, false
		}
		group = group.Fields[i]
	}
	return group, group.Fields != nil
}

// anchorBefore returns the anchor of the last section of a text, or "" if it has none.
func anchorBefore(text string) string {
	sections := regexp.MustCompile(`(?m)^##+ (.*)$`).FindAllStringSubmatch(text, -1)
	if len(sections) == 0 {
		return ""
	}
	return "#" + strings.ReplaceAll(strings.ToLower(sections[len(sections)-1][1]), " ", "-")
}

func tableRows(fields []settings.Field, prefix string, links map[reflect.Type]string) string {
	var rows strings.Builder
	for _, f := range fields {
		flag, meaning, link := "", quoted.ReplaceAllString(f.Doc, "$1`$2`")+limits(f), links[f.Type]
		if f.Flag != "" {
			flag = "`--" + f.Flag + "`"
		}
		if link != "" {
			meaning += " See [" + f.Label + "](" + link + ")."
		}
		if f.Fields == nil || f.Optional() {
			fmt.Fprintf(&rows, "| `%s` | %s | %s | %s |\n", prefix+f.Key, flag, defaultCell(f), strings.TrimSuffix(meaning, "."))
		}
		if link == "" {
			rows.WriteString(tableRows(f.Fields, prefix+f.Key+".", links))
		}
	}
	return rows.String()
}

func defaultCell(f settings.Field) string {
	text := f.DefaultText()
	switch {
	case f.Required:
		return "Required"
	case f.Implied == "" && text != "" && !reflect.Zero(f.Type).CanInt():
		return "`" + text + "`"
	}
	return text
}

func limits(f settings.Field) string {
	switch {
	case len(f.Enum) > 0:
		return " One of `" + strings.Join(f.Enum, "`, `") + "`."
	case f.Max == 0:
		return ""
	case f.Type.Kind() == reflect.Slice:
		return fmt.Sprintf(" At most %d.", f.Max)
	}
	return " Range: " + strings.TrimPrefix(f.Range(), "from ") + "."
}
