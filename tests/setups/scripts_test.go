package setups

import (
	"github.com/wasmill/wasmill/wasm/script"
)

// hashScript does the work of hashStage with declared fields.
type hashScript struct {
	language *script.Language
	text     string
}

var hashScripts = map[string]hashScript{
	"hash-js": {script.JavaScript, `export const paths = ["user: string"];
let key;
export function init(config) { key = config.key }
export function each(event, out) {
  event.user = wasmill.hmacSha256(key, event.user);
  out.keep();
}`},
	"hash-py": {script.Python, `import hmac, wasmill
settings = {}
def init(config): settings.update(config)
@wasmill.paths("user: string")
def transform(event, out):
    event["user"] = hmac.new(settings["key"].encode(), event["user"].encode(), "sha256").hexdigest()
    out.keep()
`},
}

// hashModule returns the module of a set-up's hashStage. It draws nothing, so the seeds of reversions keep their set-ups. Python
// takes seconds to compile, so the seeds of TestEveryKind do not get it.
func (g *generator) hashModule() string {
	switch {
	case g.seed%8 == 2:
		g.kinds["declared fields in JavaScript"] = true
		return "hash-js"
	case g.seed%8 == 5 && g.seed >= candidateSeeds:
		g.kinds["declared fields in Python"] = true
		return "hash-py"
	}
	return "redact"
}

// uploadScript stores the module of a stage, if it is a script.
func (r *run) uploadScript(module string) {
	if s, found := hashScripts[module]; found {
		r.until("upload "+module, func() error {
			wasm, err := s.language.Module(module+s.language.Extension, []byte(s.text))
			if err == nil {
				_, err = r.client.PutModule(r.ctx, module, wasm)
			}
			return err
		})
	}
}
