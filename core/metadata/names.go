package metadata

import (
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// CheckName refuses a name that breaks the rules, with the given code. What says what is being named: the
// rules for topics hold for every name.
func CheckName(code errcode.Code, what, name string) error {
	if fault := abi.NameFault(name); fault != "" {
		return errcode.New(code, "%s name %q is invalid: %s", what, clip(name), fault)
	}
	return nil
}

// CheckUserName is CheckName for a user, whose name may also have the '@' and '+' of an email address. extended reports
// whether it does; see PutUser.Extended.
func CheckUserName(name string) (extended bool, err error) {
	plain := strings.NewReplacer("@", "_", "+", "_").Replace(name)
	if abi.NameFault(plain) != "" {
		return false, errcode.New(errcode.InvalidRequest,
			"user name %q is invalid: use 1 to %d of the characters a-z, A-Z, 0-9, '.', '_', '-', '@' and '+'", clip(name), abi.MaxNameBytes)
	}
	return plain != name, nil
}

// clip shortens a name for an error's text.
func clip(s string) string {
	const most = 64
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}

// collisionKey is equal for names that differ in '.' and '_' only. Metric systems cannot distinguish
// them, and Kafka refuses the second such name too.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }

// ParseModuleRef splits "name" or "name@version". The version is 0 when there is none: the newest.
func ParseModuleRef(ref string) (name string, version int, err error) {
	name, number, found := strings.Cut(ref, "@")
	if found {
		v, convErr := strconv.ParseInt(number, 10, 32)
		if convErr != nil || v < 1 {
			return "", 0, errcode.New(errcode.UnknownModule, "module reference %q: the version after '@' must be a positive integer", clip(ref))
		}
		version = int(v)
	}
	if err := CheckName(errcode.UnknownModule, "module", name); err != nil {
		return "", 0, err
	}
	return name, version, nil
}

// ModuleRef is "name@version".
func ModuleRef(name string, version int) string { return name + "@" + strconv.Itoa(version) }
