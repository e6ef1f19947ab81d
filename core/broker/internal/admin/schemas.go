package admin

import "github.com/wasmill/wasmill/core/metadata"

// allowSubjects marks a command that requires a schema as extended, because only then are those settings accepted.
func allowSubjects(command metadata.Command) metadata.Command {
	if extended := metadata.Extend(command); metadata.Needs(extended) >= metadata.OperationsVersion {
		return extended
	}
	return command
}
