package engine

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"

	"github.com/tetratelabs/wazero"

	"github.com/wasmill/wasmill/wasm/compile"
	"github.com/wasmill/wasmill/wasm/meter"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/redpanda"
	"github.com/wasmill/wasmill/wasm/validate"
)

// build takes an upload to code that pools can instantiate. The steps, in order:
//
//	validate  every byte, all counts and sizes, imports, exports; nothing is compiled or run
//	strip     drop the custom sections, which compilers parse although they do not need them
//	meter     rewrite the bodies so that they pay for every loop and call: see fuel.go
//	compile   into machine code: by Options.Compile in a process with limits, unless the cache has it
//	load      the machine code
//	trial     one instance, right away: wazero races on the very first one, and a module that cannot
//	          even start must not be accepted
func (c *code) build(ctx context.Context, wasm []byte, limits validate.Limits) error {
	limits.MaxMemoryBytes = int(c.engine.opts.MaxMemoryBytes)
	var parsed *validate.Module
	err := c.engine.checks.do(ctx, func() (err error) {
		parsed, c.info, err = validate.Check(wasm, limits)
		return err
	})
	if err != nil {
		return err
	}
	c.hostBytes = int64(parsed.HostBytes)
	c.setupFuel = min(setupFuel+setupFuelPerByte*int64(len(wasm)), maxSetupFuel)
	if err := c.compileInTurn(ctx, parsed, wasm); err != nil {
		return err
	}
	if err := c.trial(ctx); err != nil {
		c.destroy()
		return err
	}
	return nil
}

// codePerByte is how much machine code a byte of a module becomes, at most, where it is not known.
const codePerByte = 8

// compileInTurn rewrites and compiles with few others at a time. The machine code comes from the cache where it is there and
// sound.
func (c *code) compileInTurn(ctx context.Context, parsed *validate.Module, wasm []byte) error {
	e := c.engine
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.lifetime, cancel)()
	return e.compilations.do(ctx, func() error {
		var metered []byte
		err := e.checks.do(ctx, func() (err error) {
			c.names, c.nameBytes = meter.ReadNames(parsed, wasm)
			metered, err = meter.Rewrite(parsed, module.WithoutCustom(wasm))
			return err
		})
		if err != nil {
			return err
		}
		if metered, c.lastSegment = module.CutPassive(metered); e.opts.CacheDir == "" {
			return c.load(metered, "")
		}
		return c.compileCached(ctx, metered, path.Join(e.cacheOf(c.hash), compile.Key(metered)))
	})
}

// compileCached loads the machine code from dir. What is not there, or damaged, is made anew, by Options.Compile if the
// engine has it.
func (c *code) compileCached(ctx context.Context, wasm []byte, dir string) error {
	e := c.engine
	if cacheIntact(dir) || c.lastSegment != nil && c.copyCode(dir) {
		if err := c.load(wasm, dir); err == nil || errors.Is(err, ErrFull) {
			return err
		}
	}
	if codeBytes(dir) > 0 {
		e.opts.Logger.Warn("cached machine code failed verification; recompiling the module", "dir", dir)
	}
	if e.opts.Compile == nil {
		return c.compileInProcess(wasm, dir)
	}
	if err := e.fillCache(ctx, c.hash, wasm, dir); err != nil {
		if errors.Is(err, ErrUnavailable) && e.opts.Trusted != nil && e.opts.Trusted(fmt.Sprintf("%x", c.hash)) {
			return c.load(wasm, "")
		}
		return err
	}
	err := c.load(wasm, dir)
	if err != nil && !errors.Is(err, ErrFull) {
		// Not wrapped: the compiler accepted the module, so it is not invalid.
		return fmt.Errorf("%w: load machine code: %s", ErrUnavailable, err.Error())
	}
	return err
}

// compileInProcess compiles without a child process, and caches the code in dir if it can.
func (c *code) compileInProcess(wasm []byte, dir string) error {
	c.engine.removeCache(c.hash)
	err := c.load(wasm, dir)
	if err != nil || writeCacheChecksum(dir) != nil {
		c.engine.removeCache(c.hash)
	}
	if err != nil && !errors.Is(err, ErrFull) {
		return c.load(wasm, "")
	}
	return err
}

// load makes the runtime, links the host functions and loads the machine code from cacheDir. What is not there is compiled
// here and now. On an error it leaves nothing behind.
func (c *code) load(wasm []byte, cacheDir string) (err error) {
	ctx := context.Background()
	defer func() {
		if err != nil {
			err = errors.Join(err, c.free())
		}
	}()
	size := codeBytes(cacheDir)
	if size == 0 {
		size = codePerByte * int64(len(wasm))
	}
	size += int64(c.nameBytes)
	if err = c.engine.takeCode(size); err != nil {
		return fmt.Errorf("module %x: %w", c.hash[:6], err)
	}
	c.size = size
	config := compile.Config()
	if c.engine.interpreter {
		config = wazero.NewRuntimeConfigInterpreter().WithDebugInfoEnabled(false)
	}
	if cacheDir != "" {
		if c.cache, err = wazero.NewCompilationCacheWithDir(cacheDir); err != nil {
			return fmt.Errorf("compile module %x: %w", c.hash[:6], err)
		}
		config = config.WithCompilationCache(c.cache)
	}
	c.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	links := []func(context.Context, wazero.Runtime) error{linkHost, linkMeter, linkWASI}
	if c.info.ABI == redpanda.Name {
		links = append(links, linkRedpanda)
	}
	for _, link := range links {
		if err = link(ctx, c.runtime); err != nil {
			return fmt.Errorf("link host functions: %w", err)
		}
	}
	if c.compiled, err = c.runtime.CompileModule(ctx, wasm); err != nil {
		return fmt.Errorf("%w: compile: %s", module.ErrMalformed, firstLine(err))
	}
	return nil
}

// trial starts one instance and asks for its fields. It gets the most memory that a stage may have, because an upload has no
// setting for it.
func (c *code) trial(ctx context.Context) error {
	sandbox := c.newSandbox(NoObserver{}, "module", nil, c.engine.opts.MaxMemoryBytes)
	in, err := c.instantiate(ctx, sandbox)
	if err != nil {
		return trialError(err)
	}
	defer in.close()
	if c.info.Declaration, err = in.checkFields(); err != nil {
		return trialError(err)
	}
	c.info.Fields = in.mask
	return nil
}

// trialError marks the module as invalid only if its own code failed.
func trialError(err error) error {
	if errors.As(err, new(*GuestError)) {
		return fmt.Errorf("%w: %w", module.ErrInvalid, err)
	}
	return err
}

// compilerSupported finds out by compiling the smallest module there is. It does so once, before any engine has a runtime: the
// first runtime of a process stores wazero's version without a lock.
var compilerSupported = sync.OnceValue(func() (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the WebAssembly compiler does not support this machine: %v", r)
		}
	}()
	ctx := context.Background()
	rt := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigCompiler())
	defer func() { err = errors.Join(err, rt.Close(ctx)) }()
	// (module (func)): without a function the compiler would have nothing to do.
	compiled, err := rt.CompileModule(ctx, []byte("\x00asm\x01\x00\x00\x00\x01\x04\x01\x60\x00\x00\x03\x02\x01\x00\x0a\x04\x01\x02\x00\x0b"))
	if err != nil {
		return fmt.Errorf("the WebAssembly compiler does not work on this machine: %w", err)
	}
	return compiled.Close(ctx)
})
