package setups

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/wasmill/wasmill/tests/harness"
)

type object = map[string]any

// idleTimeoutMS is short, so that the windows rely on the watermarks of the inputs that have not caught up.
const idleTimeoutMS = 300

// The exit codes of apply and diff.
const (
	exitDiffers = 1
	exitInvalid = 2
)

// entry returns a step as its manifest declares it.
func (f *flow) entry(s step) object {
	entry := object{"topic": s.source.name, "stages": s.actions}
	if s.place != inPipeline {
		entry["name"] = s.name
	}
	if s.place == inDerivation {
		entry["output"], entry["start_from"] = s.output.name, s.start
	}
	if f.hasWindows(s) && !f.defaults {
		entry["idle_timeout_ms"] = idleTimeoutMS
	}
	if s.second != nil {
		delete(entry, "topic")
		entry["inputs"] = []object{{"topic": s.source.name}, {"topic": s.second.name}}
	}
	return entry
}

// writeManifest returns the path of a manifest that has the current partition counts.
func (r *flowRun) writeManifest(version int) string {
	m, sections := r.manifests[version], map[string][]object{}
	declare := func(section string, entry object) { sections[section] = append(sections[section], entry) }
	for _, t := range r.flow.topics {
		declare("topics", object{"name": t.name, "partitions": t.partitions, "config": t.config})
	}
	var linked []string
	for _, s := range r.inputs() {
		switch s.entry {
		case byLink:
			linked = append(linked, s.name)
		case byWebhook:
			declare("sources", object{"name": s.name, "topic": s.name, "scheme": "token", "secrets": []string{r.name}, "key_field": "key"})
		}
	}
	if len(linked) > 0 {
		declare("links", object{"name": r.linkName(), "from": object{"brokers": r.cluster.other.kafka}, "topics": linked, "groups": []string{"!*"}})
	}
	for _, s := range those(m.steps, func(s step) bool { return !s.absent }) {
		declare(s.place.name+"s", r.entry(s))
	}
	for _, o := range r.outlets {
		if kind := outletKinds[o.kind]; kind.declare != nil {
			section, entry := kind.declare(r, o, m)
			entry["name"], entry["topic"] = o.source.name, o.source.name
			declare(section, entry)
		}
	}
	path := filepath.Join(r.cluster.t.TempDir(), "flow.yaml")
	if err := os.WriteFile(path, []byte(asJSON(sections)), 0o600); err != nil {
		r.fail("write a manifest", err)
	}
	return path
}

// apply repeats the command until it succeeds, as the manual advises. It calls switching when it requests the switch.
func (r *flowRun) apply(version int, switching func()) {
	r.until(fmt.Sprint("apply manifest ", version), func() error {
		if result := r.attemptApply(version, func(func()) { switching() }); result.Code != 0 {
			r.skipEverywhere() // a step that has stopped cannot be drained
			return errors.New(result.Stderr)
		}
		return nil
	})
}

// attemptApply runs the command once. Only an invalid manifest stops the run.
func (r *flowRun) attemptApply(version int, switching func(kill func()), flags ...string) harness.Result {
	r.newest = version
	for _, s := range r.manifests[version].steps {
		if s.uses("aggregate") || s.uses("join") { // the steps before it change while it has state
			flags = append(flags, "--allow-mixed", s.name)
		}
	}
	result := r.command(switching, append([]string{"apply", "--no-trial", "--allow-data-loss", "-f", r.writeManifest(version)}, flags...)...)
	switch result.Code {
	case 0:
		r.oldest.Store(int64(version))
	case exitInvalid:
		r.fail(fmt.Sprint("apply manifest ", version), errors.New(result.Stderr))
	}
	return result
}

// checkUnchanged checks that the cluster still matches the last manifest. A step that is paused would differ.
func (r *flowRun) checkUnchanged() {
	path := r.writeManifest(r.newest)
	r.until("compare the manifest with the cluster", func() error {
		switch result := r.command(func(func()) {}, "diff", "-f", path); result.Code {
		case 0:
			return nil
		case exitDiffers:
			return permanent{errors.New(result.Stdout + result.Stderr)}
		default:
			return errors.New(result.Stderr)
		}
	})
}

// command runs apply or diff through a proxy, which calls switching before it forwards the request for a switch.
func (r *flowRun) command(switching func(kill func()), args ...string) harness.Result {
	var process *harness.Process
	var started sync.WaitGroup
	started.Add(1)
	kill := func() {
		started.Wait()
		process.Signal(r.cluster.t, syscall.SIGKILL)
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(r.cluster.url, "http://")})
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if strings.HasSuffix(request.URL.Path, "/switch") {
			switching(kill)
		}
		forward.ServeHTTP(w, request)
	}))
	defer proxy.Close()
	process = harness.Begin(r.cluster.t, nil, append(args, "--prune-prefix", r.name+"-", "--server", proxy.URL)...)
	started.Done()
	select {
	case <-process.Exited():
	case <-r.ctx.Done():
		kill()
	}
	result := process.Result(r.cluster.t)
	r.heard(result)
	return result
}
