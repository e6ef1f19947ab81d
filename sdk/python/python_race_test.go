//go:build race

package python_test

import (
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
)

func TestScripts(t *testing.T) { conformance.Unraced(t, ".") }
