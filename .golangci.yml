# Linters that find faults, not tastes. Layout, sizes and the import direction are checked by ./tests.
version: "2"

run:
  timeout: 0 # CI runs the linter at the lowest priority
  tests: true

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - asasalint
    - bidichk
    - bodyclose
    - copyloopvar
    - durationcheck
    - errorlint
    - fatcontext
    - forbidigo
    - misspell
    - nilnesserr
    - noctx
    - nolintlint
    - reassign
    - sloglint
    - usestdlibvars
    - usetesting
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # Closing what was only read, or after another error that is returned, tells nothing new; where
        # a Close can lose data the code checks it.
        - (*os.File).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (github.com/wasmill/wasmill/raftstore/vfs.File).Close
    forbidigo:
      forbid:
        - pattern: ^slog\.(Default|Debug|Info|Warn|Error|Log)$
          msg: loggers are injected
        - pattern: ^os\.Exit$
          msg: only main ends the process
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      no-global: all
    staticcheck:
      checks:
        - all
        - -ST1000 # package comments are checked by ./tests
        - -ST1016 # receiver names may differ where one type has many files
        - -QF1001 # De Morgan's law is a matter of taste
        - -QF1008 # a selector may name the embedded field
  exclusions:
    rules:
      - path: (_test\.go|^raftstore/vfs/vfstest/|^core/broker/internal/brokertest/|^core/server/httpapi/apitest/|^core/record/recordtest/|^sdk/go/wasmilltest/|^wasm/wasmtest/|^tests/|^benchmarks/)
        linters: [bodyclose, durationcheck, errcheck, errorlint, forbidigo, noctx, nolintlint, usestdlibvars, usetesting]
      - path: ^(cmd|plugins|sdk)/ # programs, and guests, which may only write to stderr
        linters: [forbidigo, noctx]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    - gofmt
