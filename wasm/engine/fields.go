package engine

import (
	"errors"

	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/abi"
)

var (
	errDeclarationPlace = errors.New("declare_fields was called outside wasmill_fields_v1")
	errOtherDeclaration = errors.New("the module declares other fields than at upload; they must not depend on the configuration")
)

func hostDeclareFields(c *call, mem api.Memory, stack []uint64) {
	if c.declared == nil {
		panic(errDeclarationPlace)
	}
	text := c.view(mem, stack[0], stack[1])
	*c.declared = string(text[:min(len(text), members.MaxDeclarationBytes+1)])
}

// readFields sets the mask, and returns the module's declaration, if it makes one.
func (in *instance) readFields() (declaration string, err error) {
	fields := exported(in.mod, abi.ExportFields)
	if fields == nil || in.call.command != nil {
		return "", nil
	}
	in.call.declared = &declaration
	defer func() { in.call.declared = nil }()
	if err := in.enter(fields, in.stack[:1]); err != nil {
		return "", in.guestError("fields", err)
	}
	if in.mask = abi.Mask(in.stack[0]) & abi.AllFields; declaration != "" {
		in.mask |= abi.FieldValue
	}
	return declaration, nil
}

// checkFields is readFields for the first instance of a module.
func (in *instance) checkFields() (declaration string, err error) {
	if declaration, err = in.readFields(); declaration == "" {
		return "", err
	}
	if _, err := members.Declare(declaration); err != nil {
		return "", in.guestError("fields", err)
	}
	return declaration, nil
}

// confirmFields is readFields for the later instances, which would misread the frames of another declaration.
func (in *instance) confirmFields() error {
	declaration, err := in.readFields()
	if err == nil && declaration != in.fields {
		return in.guestError("fields", errOtherDeclaration)
	}
	return err
}
