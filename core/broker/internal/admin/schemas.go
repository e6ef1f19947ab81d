package admin

import "github.com/wasmill/wasmill/core/metadata"

// allowSubjects marks a command that requires a schema, configures tiered storage or sets a deadline as extended, because
// only then are those settings accepted.
func allowSubjects(command metadata.Command) metadata.Command {
	tiering, _ := metadata.SetsTiering(command)
	if extended := metadata.Extend(command); tiering || metadata.SetsDeadline(command) ||
		metadata.Needs(extended) >= metadata.OperationsVersion {
		return extended
	}
	return command
}
