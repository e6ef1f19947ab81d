// Package peerserver serves the calls of package peerapi that other brokers send to this one.
package peerserver
