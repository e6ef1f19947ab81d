//go:build !unix

package main

import "errors"

var errNoSignals = errors.New("the link benchmark suspends processes, which needs Unix")

func suspend(int) error { return errNoSignals }

func resume(int) error { return errNoSignals }
