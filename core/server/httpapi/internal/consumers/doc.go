// Package consumers handles the HTTP requests of consumer groups and work queues.
package consumers
