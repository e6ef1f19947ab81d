// Newproject creates a transform project with sdk.NewProject. It is equivalent to "wasmill plugin new".
package main

import (
	"flag"
	"fmt"
	"os"

	"github.com/wasmill/wasmill/sdk"
)

func main() {
	lang := flag.String("lang", "go", "language of the project")
	name := flag.String("name", "my-transform", "name of the module")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: newproject [-lang L] [-name N] DIR")
		os.Exit(2)
	}
	if err := sdk.NewProject(flag.Arg(0), *name, *lang); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
