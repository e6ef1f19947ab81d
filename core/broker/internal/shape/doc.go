// Package shape converts stored metadata and pipeline statistics to the types of package api, and back.
package shape
