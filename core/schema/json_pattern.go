package schema

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
	"weak"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// maxKeptPatternBytes bounds the compiled patterns that one schema retains.
const maxKeptPatternBytes = 4 << 20

// patternSet has the distinct patterns of a schema. It is safe for concurrent use once it is sealed.
type patternSet struct {
	byText  map[string]*pattern
	kept    int // memory of the patterns that stay compiled
	sealed  bool
	largest int // the most memory that one match takes
}

// pattern is a regular expression. A short text such as a{1,1000} compiles to a large program, so beyond
// maxKeptPatternBytes a pattern is compiled when it is used, and the garbage collector can take it back.
type pattern struct {
	text, source string
	kept         *regexp.Regexp

	mu     sync.Mutex // guards recent
	recent weak.Pointer[regexp.Regexp]
}

func (p *pattern) String() string { return p.text }

func (p *pattern) MatchString(s string) bool {
	if p.kept != nil {
		return p.kept.MatchString(s)
	}
	p.mu.Lock()
	compiled := p.recent.Value()
	if compiled == nil {
		compiled = regexp.MustCompile(p.source) // it has been parsed
		p.recent = weak.Make(compiled)
	}
	p.mu.Unlock()
	return compiled.MatchString(s)
}

func (set *patternSet) add(m *workmem.Meter, text string) (jsonschema.Regexp, error) {
	const (
		baseBytes, instructionBytes = 512, 100
		// The regexp package copies the character classes of a short anchored pattern into each instruction, unless the
		// pattern begins with a group.
		copyBytes, maxCopyBytes, noCopies = 64, 64 << 10, "()"
	)
	if p := set.byText[text]; p != nil {
		return p, nil
	}
	parsed, err := parsePattern(m, text)
	if err != nil {
		return nil, err
	}
	p := &pattern{text: text, source: text}
	instructions, runes := programSize(parsed)
	bytes := baseBytes + instructions*instructionBytes + 8*runes
	if copies := instructions * (copyBytes + 8*runes); copies <= maxCopyBytes {
		bytes += copies
	} else {
		p.source = noCopies + text
	}
	if set.sealed {
		return p, nil
	}
	keeps, charge := set.kept+bytes <= maxKeptPatternBytes, baseBytes
	if keeps {
		set.kept, charge = set.kept+bytes, bytes
	}
	// A match has up to one thread for each instruction, and each thread has the positions of all groups.
	if use := instructions * (growth*instructionBytes + 16*parsed.MaxCap()); use > set.largest {
		set.largest, charge = use, charge+use-set.largest
	}
	if err := m.Charge(charge); err != nil {
		return nil, err
	}
	if keeps {
		if p.kept, err = regexp.Compile(p.source); err != nil {
			return nil, err
		}
	}
	set.byText[text] = p
	return p, nil
}

// parsePattern fails if regexp.Compile would.
func parsePattern(m *workmem.Meter, text string) (*syntax.Regexp, error) {
	const nodeBytes, unicodeClassBytes = 256, 16 << 10
	defer m.Rewind(m.Used())
	if err := m.Charge(len(text)*nodeBytes + (strings.Count(text, `\p`)+strings.Count(text, `\P`))*unicodeClassBytes); err != nil {
		return nil, err
	}
	return syntax.Parse(text, syntax.Perl)
}

// programSize bounds the instructions of a pattern, in which repetitions are written out, and counts the runes of its
// literals and classes.
func programSize(re *syntax.Regexp) (instructions, runes int) {
	instructions, runes = 1, len(re.Rune)
	for _, sub := range re.Sub {
		i, r := programSize(sub)
		instructions, runes = instructions+i, runes+r
	}
	switch re.Op {
	case syntax.OpLiteral:
		instructions = len(re.Rune)
	case syntax.OpRepeat:
		instructions *= max(re.Min, re.Max, 1)
	case syntax.OpAlternate, syntax.OpCapture:
		instructions += len(re.Sub)
	default:
	}
	return instructions, runes
}
