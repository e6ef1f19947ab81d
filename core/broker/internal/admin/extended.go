package admin

import "github.com/wasmill/wasmill/core/metadata"

// allowExtended marks a command as extended if it has a setting that only such a command may have. A number that is out of
// range is no such setting: an extended command would take retention.ms=0 for 1 ms, although the user may mean no limit.
func allowExtended(command metadata.Command) metadata.Command {
	if metadata.SetsExtendedKey(command) {
		return metadata.Extend(command)
	}
	return command
}
