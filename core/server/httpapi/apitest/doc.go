// Package apitest helps to test users of a broker's HTTP API. Conform is the kit of cases that every broker must pass.
package apitest
