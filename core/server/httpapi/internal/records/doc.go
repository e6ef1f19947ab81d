// Package records handles the HTTP requests that write, read and delete records, and those for transactions and dead
// letters.
package records
