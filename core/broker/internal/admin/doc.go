// Package admin creates, changes and describes topics, modules, write pipelines, views and derivations.
package admin
