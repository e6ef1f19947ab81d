package records

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestBlankLinesAreRecordsOnlyInPlainText(t *testing.T) {
	for _, c := range []struct{ separator, subject, text, want string }{
		{"", "", "a\n\nb\n", "0@1 =a;1@2 =;2@3 =b;"},
		{"", "s", "\ufeff1\r\n\r\n2\n \n", "0@1 =1;1@3 =2;"},
		{":", "", "\ufeffk:v\n\n", "0@1 k=v;"},
		{"\t", "", "\t\n\n", "0@1 =;"},
		{":", "", "\xff\xfek\x00:\x00", "0@1 k=;"},
		{"", "", "\ufeffa\r\n\ufeffb", "0@1 =a;1@2 =\ufeffb;"},
	} {
		f, cmd := produceFlags{format: "lines", maxRecord: 100, keySeparator: c.separator}, &cobra.Command{}
		f.subjects.Register(cmd)
		err := cmd.Flags().Set("value-subject", c.subject)
		if err != nil {
			t.Fatal(err)
		}
		source, err := newSource(strings.NewReader(c.text), f, nil)
		var got strings.Builder
		for err == nil {
			in, readErr := source.next()
			if err = readErr; err == nil {
				fmt.Fprintf(&got, "%d@%d %s=%s;", in.Index, in.Line, in.Key, in.Value)
			}
		}
		if !errors.Is(err, io.EOF) {
			got.WriteString(err.Error())
		}
		if got.String() != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got.String(), c.want)
		}
	}
}
