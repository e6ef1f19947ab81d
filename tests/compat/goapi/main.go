// Command goapi prints the API of the user packages in a checkout, as a baseline for the test in this package:
//
//	go run . CHECKOUT > testdata/COMMIT.api
//
// The test uses apidiff to compare the working tree with every baseline. This is a separate module, so that programs
// that import Wasmill do not inherit the requirements of apidiff.
package main

import (
	"fmt"
	"log"
	"os"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: goapi CHECKOUT")
	}
	m, err := load(os.Args[1], userPackages...)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := fmt.Print(flatten(m)); err != nil {
		log.Fatal(err)
	}
}
