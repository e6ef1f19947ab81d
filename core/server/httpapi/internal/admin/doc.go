// Package admin handles the HTTP requests that administer topics, modules, transforms, the cluster and backups, and the
// endpoints for monitoring.
package admin
