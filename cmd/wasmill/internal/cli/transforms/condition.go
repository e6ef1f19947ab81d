package transforms

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// conditionFlag is --if-version, and the flags of commands that change stages.
type conditionFlag struct {
	version  uint64
	flag     *pflag.Flag // whether it was given: 0 is a version too
	strict   bool
	mixed    bool
	dataLoss bool
	required bool // version applies although the flag was not given
}

// registerPut adds both flags to a command that sets stages.
func (f *conditionFlag) registerPut(cmd *cobra.Command) {
	f.registerVersion(cmd)
	cmd.Flags().BoolVar(&f.strict, "strict", false, "change nothing if the check against schemas and recent records has findings")
}

// registerMixed adds --allow-mixed to a command that changes a pipeline or derivation.
func (f *conditionFlag) registerMixed(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.mixed, "allow-mixed", false, "change the stages even if a join, window or total has records of the old flow")
}

// registerVersion adds only --if-version.
func (f *conditionFlag) registerVersion(cmd *cobra.Command) {
	f.register(cmd, "apply only if the current version matches (0: must not exist)")
}

// registerDelete adds the flag to a command that deletes things: with it, one at a time.
func (f *conditionFlag) registerDelete(cmd *cobra.Command) {
	f.register(cmd, "apply only if the current version matches; requires a single name")
	count := cmd.Args
	cmd.Args = func(cmd *cobra.Command, names []string) error {
		if err := count(cmd, names); err != nil {
			return err
		}
		switch {
		case f.flag.Changed && len(names) > 1:
			return exit.Usagef(cmd, "--if-version applies to a single name: delete one at a time")
		case f.flag.Changed && f.version == 0:
			return exit.Usagef(cmd, "--if-version 0 means that there is nothing to delete")
		}
		return nil
	}
}

func (f *conditionFlag) register(cmd *cobra.Command, help string) {
	cmd.Flags().Uint64Var(&f.version, "if-version", 0, help)
	f.flag = cmd.Flags().Lookup("if-version")
}

// require makes the call depend on the version that its request was built from. It fails if the flag names another.
func (f *conditionFlag) require(what string, version uint64) error {
	if f.flag.Changed && f.version != version {
		return fmt.Errorf("%s has version %d, not %d: read it again before retrying", what, version, f.version)
	}
	f.version, f.required = version, true
	return nil
}

// conditions are those of the call.
func (f *conditionFlag) conditions() (all []client.Condition) {
	if f.strict {
		all = append(all, client.Strict())
	}
	if f.mixed {
		all = append(all, client.AllowMixed())
	}
	if f.dataLoss {
		all = append(all, client.AllowDataLoss())
	}
	switch {
	case !f.flag.Changed && !f.required:
		return all
	case f.version == 0:
		return append(all, client.IfAbsent())
	}
	return append(all, client.IfVersion(f.version))
}
