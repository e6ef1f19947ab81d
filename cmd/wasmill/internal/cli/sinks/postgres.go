package sinks

import (
	"cmp"

	"github.com/wasmill/wasmill/core/api"
)

// showPostgres writes the settings of a PostgreSQL sink.
func showPostgres(line func(label, text string), to *api.PostgresDestination, status *api.SinkStatus) {
	switch cmp.Or(status.Reads, to.Reads) {
	case api.SinkReadsRows:
		line("Reads", "rows, which replace and delete by key")
	case api.SinkReadsEvents:
		line("Reads", "events, which are appended")
	}
	if subject := cmp.Or(status.Subject, to.Subject); subject != "" {
		line("Subject", subject)
	}
	line("New fields", cmp.Or(string(to.NewFields), "add if a sink has created the table, else refuse"))
	if to.PasswordSecret != "" {
		line("Login", "password in secret "+to.PasswordSecret)
	}
}
