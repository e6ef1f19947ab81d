package transforms

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// stageHelp is the part of help that pipelines, views and derivations share.
const stageHelp = `
A --stage is MODULE[@VERSION], then comma-separated settings, with config last:
  on_error=reject|skip|drop|dead_letter   policy for a record that the stage fails on
  on_error=pause                          stop at a failed or rejected record; default, except on write
  dead_letter_topic=TOPIC                 send such records there; the topic is created if it is missing
  id=NAME                                 in a derivation: the name under which the stage keeps its state
  memory=SIZE                             memory limit per instance, such as 64MiB
  fuel=N                                  instruction limit per record, such as 1000000000
  batch_fuel=N                            combined limit for the looping records of a batch
  capabilities=clock+log                  of clock, log, metrics, principal, random, state, tables; or none
  routes=audit+eu-*                       other topics that the stage may write to, or none
  keeps_keys=true                         the module changes no key, so a derivation needs no repartitioning
  decode=true                             give the module Avro, Protobuf and JSON Schema values as JSON
  encode=json|destination|subject:NAME    decode, and write plain JSON or the schema of a subject
  encode=prune:FORMAT                     the same, without the fields that the schema lacks
  schema_id=N                             the schema for encode; default: the subject's latest
  tables=customers+prices                 lookup tables of the stage; default: the table in config
  secret.KEY=NAME                         set the config key KEY to the value of the secret NAME
  config=JSON or config=@FILE             module configuration

A --file is YAML or JSON: {"stages": [{"module": "redact@2", "config": {...}, "on_error": "drop"}]}.
The output of 'get --json' is a valid file.`

// stageFlags are how stages are given.
type stageFlags struct {
	env    *env.Env
	stages []string
	file   string
}

func (f *stageFlags) register(cmd *cobra.Command, a *env.Env) {
	f.env = a
	cmd.Flags().StringArrayVarP(&f.stages, "stage", "s", nil, "stage of the pipeline, repeatable, in order")
	cmd.Flags().StringVarP(&f.file, "file", "f", "", "YAML or JSON file with the stages, - for standard input")
	completion.Flag(cmd, "stage", a.Names(completion.Modules))
}

// given reports whether there are any.
func (f *stageFlags) given() bool { return f.file != "" || len(f.stages) > 0 }

// read takes the stages from the flags or the file, and from the file also the topic and the like of views
// and derivations.
func (f *stageFlags) read(cmd *cobra.Command, in io.Reader) (client.DerivationSpec, error) {
	p, err := f.readAll(cmd, in)
	return p.DerivationSpec, err
}

// readAll is read with the options that only a write pipeline has.
func (f *stageFlags) readAll(cmd *cobra.Command, in io.Reader) (stagesFile, error) {
	var p stagesFile
	switch {
	case f.file != "" && len(f.stages) > 0:
		return p, exit.Usagef(cmd, "--stage and --file are mutually exclusive")
	case f.file != "":
		b, err := cmdline.ReadFile(f.file, in)
		if err == nil {
			p, err = parsePipeline(b)
		}
		if err != nil {
			return p, exit.Usagef(cmd, "--file %s: %w", f.file, err)
		}
	case len(f.stages) > 0:
		for _, text := range f.stages {
			s, err := parseStage(text)
			if err != nil {
				return p, exit.Usagef(cmd, "--stage %q: %w", display.Clip(text), err)
			}
			p.Stages = append(p.Stages, s)
		}
	}
	if len(p.Stages) == 0 {
		return p, exit.Usagef(cmd, "specify at least one --stage, or a --file with stages")
	}
	warnAboutInlineSecrets(cmd.ErrOrStderr(), p.Stages, func(s client.Stage) string { return askPlugin(cmd.Context(), f.env, s) })
	return p, nil
}

// parseStage reads the text of one --stage.
func parseStage(text string) (client.Stage, error) {
	name, rest, _ := strings.Cut(text, ",")
	s := client.Stage{Module: strings.TrimSpace(name)}
	if s.Module == "" {
		return s, errors.New("the module name is missing")
	}
	var secrets [][2]string // key and name; they are added to the config, which comes last
	given := map[string]string{}
	for rest != "" {
		var setting string
		if strings.HasPrefix(rest, "config=") {
			setting, rest = rest, ""
		} else {
			setting, rest, _ = strings.Cut(rest, ",")
		}
		key, value, ok := strings.Cut(setting, "=")
		if !ok || value == "" {
			return s, fmt.Errorf("%q is not KEY=VALUE", setting)
		}
		if earlier, repeated := given[key]; repeated && earlier != value {
			return s, fmt.Errorf("%s is set twice; set it once, and join the items of a list with +", key)
		}
		given[key] = value
		if configKey, secret := strings.CutPrefix(key, secretSetting); secret {
			secrets = append(secrets, [2]string{configKey, value})
		} else if err := setStage(&s, key, value); err != nil {
			return s, err
		}
	}
	for _, secret := range secrets {
		var err error
		if s.Config, err = withSecret(s.Config, secret[0], secret[1]); err != nil {
			return s, err
		}
	}
	return s, nil
}

func setStage(s *client.Stage, key, value string) (err error) {
	switch key {
	case "on_error":
		s.OnError = client.OnError(value)
	case "dead_letter_topic":
		s.DeadLetterTopic = value
	case "id":
		s.ID = value
	case "memory":
		s.Limits.MemoryBytes, err = cmdline.ParseMemory(value)
	case "fuel":
		s.Limits.FuelPerRecord, err = strconv.ParseInt(value, 10, 64)
	case "batch_fuel":
		s.Limits.FuelPerBatch, err = strconv.ParseInt(value, 10, 64)
	case "capabilities":
		s.Capabilities = parseList(value)
	case "routes":
		s.Routes = parseList(value)
	case "decode":
		s.Decode, err = strconv.ParseBool(value)
	case "keeps_keys":
		s.KeepsKeys, err = strconv.ParseBool(value)
	case "encode":
		s.Encode = value
	case "schema_id":
		s.SchemaID, err = strconv.Atoi(value)
	case "tables":
		s.Tables = strings.Split(value, "+")
	case "config":
		s.Config, err = cmdline.JSONArgument(value)
	default:
		err = fmt.Errorf("unknown setting %q: one of on_error, dead_letter_topic, id, memory, fuel, batch_fuel, "+
			"capabilities, routes, decode, encode, schema_id, tables, keeps_keys, secret.KEY, config", key)
	}
	return err
}

// parseList reads "a+b". "none" is an empty list, which differs from nil.
func parseList(text string) []string {
	if text == "none" {
		return []string{}
	}
	return strings.Split(text, "+")
}

// htmlEscapes undoes what encoding/json does to <, > and & when a client sends a configuration. An escaped backslash comes
// first, so that a "u003e" after it stays.
var htmlEscapes = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// unescapeConfigs makes the configurations of stages read as their author wrote them. Their values do not change.
func unescapeConfigs(stages []client.Stage) {
	for i := range stages {
		if config := &stages[i].Config; len(*config) > 0 {
			*config = []byte(htmlEscapes.Replace(string(*config)))
		}
	}
}

// stageTable shows stages in their order.
func (a commands) stageTable(w io.Writer, stages []client.Stage) error {
	t := display.NewTable(table.Row{"stage", "module", "on error", "limits", "config"}, 1)
	for i, s := range stages {
		onError := display.OrDash(string(s.OnError))
		if s.OnError == client.OnErrorDeadLetter {
			onError += " to " + s.DeadLetterTopic
		} else if s.DeadLetterTopic != "" {
			onError += "; late records to " + s.DeadLetterTopic
		}
		config := "-"
		if len(s.Config) > 0 {
			config = display.Clip(string(s.Config))
		}
		module := moduleName(s)
		if s.ID != "" {
			module += ",id=" + s.ID
		}
		t.AppendRow(table.Row{i, module, onError, display.OrDash(stageLimits(s)), config})
	}
	return display.Render(w, t)
}

// stageLimits are the limits, capabilities and routes that a stage sets, by their names in --stage.
func stageLimits(s client.Stage) string {
	var set []string
	if n := s.Limits.MemoryBytes; n != 0 {
		set = append(set, "memory="+display.Size(n))
	}
	if n := s.Limits.FuelPerRecord; n != 0 {
		set = append(set, fmt.Sprint("fuel=", n))
	}
	if n := s.Limits.FuelPerBatch; n != 0 {
		set = append(set, fmt.Sprint("batch_fuel=", n))
	}
	if s.Capabilities != nil {
		set = append(set, "capabilities="+cmp.Or(strings.Join(s.Capabilities, "+"), "none"))
	}
	if s.Routes != nil {
		set = append(set, "routes="+cmp.Or(strings.Join(s.Routes, "+"), "none"))
	}
	if s.Decode {
		set = append(set, "decode=true")
	}
	if s.Encode != "" {
		set = append(set, "encode="+s.Encode)
	}
	if s.SchemaID != 0 {
		set = append(set, fmt.Sprint("schema_id=", s.SchemaID))
	}
	if s.KeepsKeys {
		set = append(set, "keeps_keys=true")
	}
	if len(s.Tables) > 0 {
		set = append(set, "tables="+strings.Join(s.Tables, "+"))
	}
	return strings.Join(set, ",")
}

// stageNames is a pipeline in short: "check@3, redact@2".
func stageNames(stages []client.Stage) string {
	names := make([]string, len(stages))
	for i, s := range stages {
		names[i] = moduleName(s)
	}
	return strings.Join(names, ", ")
}

func moduleName(s client.Stage) string {
	if s.Version > 0 && !strings.Contains(s.Module, "@") {
		return fmt.Sprintf("%s@%d", s.Module, s.Version)
	}
	return s.Module
}
