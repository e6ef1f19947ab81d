package iceberg

import (
	"slices"
	"strings"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Prepare implements sink.Driver.
func (Driver) Prepare(spec *api.SinkSpec) error {
	d := spec.Iceberg
	levels := strings.Split(d.Table, ".")
	switch {
	case len(levels) < 2 || slices.Contains(levels, "") || len(d.Table) > 1024 || strings.ContainsFunc(d.Table, unicode.IsControl):
		return invalid("table must have the form NAMESPACE.NAME, not %.80q", d.Table)
	case strings.ContainsAny(d.Table, "#?"):
		return invalid("table must not contain # or ?, because readers take the locations of its files for URLs")
	case d.Columns == api.IcebergColumnsRaw && d.Subject != "":
		return invalid("raw columns need no subject; remove one of the two settings")
	}
	for _, r := range settings.References(d) {
		if r.Kind != settings.URL {
			continue
		}
		if err := checkURL(r.Path, r.Name); err != nil {
			return err
		}
	}
	return checkAccess(d)
}

func checkURL(setting, text string) error {
	u, err := outbound.ParseURL(text)
	if err != nil {
		return invalid("%s must have the form http[s]://HOST[:PORT][/PATH], without credentials or a query", setting)
	}
	if setting == "storage.endpoint" && strings.Trim(u.Path, "/") != "" {
		return invalid("storage.endpoint must have no path; the catalog provides the bucket")
	}
	return nil
}
