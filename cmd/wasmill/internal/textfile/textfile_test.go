package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestByteOrderMarks(t *testing.T) {
	for data, want := range map[string]string{
		"":                           "",
		"é":                          "é",
		"\ufeff":                     "",
		"\ufeffaé\r\n":               "aé\r\n",
		"\xff\xfea\x00\xe9\x00":      "aé",
		"\xfe\xff\x00a\x00\xe9":      "aé",
		"\xff\xfea\x00b":             "a\ufffd",
		"a\ufeff\xff":                "a\ufeff\xff",
		"\xe9 is not UTF-8 \xff\xfe": "\xe9 is not UTF-8 \xff\xfe",
	} {
		streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(data))))
		if whole := Decode([]byte(data)); string(whole) != want || string(streamed) != want || err != nil {
			t.Errorf("%q: got %q and %q, %v; want %q", data, whole, streamed, err, want)
		}
	}
}

func TestShortLineDoesNotWaitForMoreInput(t *testing.T) {
	in := io.MultiReader(strings.NewReader("1\n"), iotest.ErrReader(io.ErrNoProgress))
	text := make([]byte, 10)
	if n, err := NewReader(in).Read(text); string(text[:n]) != "1\n" || err != nil {
		t.Errorf("got %q, %v", text[:n], err)
	}
}
