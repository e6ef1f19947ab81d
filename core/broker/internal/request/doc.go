// Package request holds what all kinds of requests share: the caller, the audit log, traced phases and common limits.
package request
