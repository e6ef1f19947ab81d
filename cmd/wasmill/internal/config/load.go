package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

const (
	envPrefix = "WASMILL_"
	envFile   = envPrefix + "CONFIG"
)

// Load reads the configuration: the file that is named (by WASMILL_CONFIG when name is empty; none
// is fine too), variables, and the flags of f that were given. Every fault is reported at once.
func Load(f *pflag.FlagSet, name string) (Config, error) { return LoadWithin(f, name, Memory{}) }

// LoadWithin is Load with defaults that fit the system's memory.
func LoadWithin(f *pflag.FlagSet, name string, memory Memory) (Config, error) {
	c := Default()
	c.MemoryLimit = memory.Limit
	name = FileName(name)
	own := pflag.NewFlagSet("", pflag.ContinueOnError)
	c.flags(own)
	var inFile map[string]string
	if name != "" {
		var err error
		if inFile, err = readFile(name, own); err != nil {
			return c, err
		}
	}
	var faults []error
	own.VisitAll(func(fl *pflag.Flag) {
		text, given := inFile[fl.Name]
		from := fmt.Sprintf("configuration file %s: %s", name, fl.Name)
		if value, ok := os.LookupEnv(Variable(fl.Name)); ok {
			text, given, from = value, true, Variable(fl.Name)
		}
		if asked := f.Lookup(fl.Name); asked != nil && asked.Changed {
			text, given, from = asked.Value.String(), true, fl.Name
		}
		if !given {
			return
		}
		if err := fl.Value.Set(text); err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", from, err))
		}
		fl.Changed = true
	})
	if err := errors.Join(faults...); err != nil {
		return c, err
	}
	c.applyTLSDir(own.Changed)
	if own.Changed("memory-limit") && c.MemoryLimit > 0 && c.MemoryLimit < minMemoryLimit {
		err := fmt.Errorf("memory-limit: %s is less than %s; 0 sets no limit", c.MemoryLimit, minMemoryLimit)
		return c, errors.Join(err, c.Validate())
	}
	c.fitMemory(memory.Machine, own.Changed)
	if !own.Changed("max-fetch-bytes") {
		// Little memory is reason enough for small answers: only a size that was asked for is a fault.
		c.MaxFetchBytes = min(c.MaxFetchBytes, c.answerBytes())
	}
	if !own.Changed("auth") {
		return c, errors.Join(c.Validate(), c.checkExposure())
	}
	return c, c.Validate()
}

// FileName returns the configuration file that Load reads for a name, or "".
func FileName(name string) string { return cmp.Or(name, os.Getenv(envFile)) }

// Variable is the name of the variable that stands for a flag.
func Variable(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Unused are the variables of environ that look like ours and name no value, sorted: most often one is misspelt.
// They are no fault, as other programs set such names too: Kubernetes does for a service that is called wasmill.
func Unused(environ []string) []string {
	known := []string{envFile, envAdminToken, envJoinToken, envSecretKey}
	for _, ofCLI := range []string{"server", "token", "token-file", "context", "ca", "client-cert", "client-key"} {
		known = append(known, Variable(ofCLI))
	}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	Flags(f)
	f.VisitAll(func(fl *pflag.Flag) { known = append(known, Variable(fl.Name)) })
	var unused []string
	for _, assignment := range environ {
		name, _, _ := strings.Cut(assignment, "=")
		ofCopy := strings.HasPrefix(name, envPrefix+"TO_")
		if strings.HasPrefix(name, envPrefix) && !ofCopy && !slices.Contains(known, name) {
			unused = append(unused, name)
		}
	}
	slices.Sort(unused)
	return unused
}
