package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v3"
)

const namespace = "shop"

// object has the fields of a Service and a StatefulSet that affect how the brokers run.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ClusterIP                string `yaml:"clusterIP"`
		PublishNotReadyAddresses bool   `yaml:"publishNotReadyAddresses"`

		ServiceName         string `yaml:"serviceName"`
		Replicas            int
		PodManagementPolicy string `yaml:"podManagementPolicy"`
		Template            struct {
			Spec struct {
				GracePeriodSeconds int `yaml:"terminationGracePeriodSeconds"`
				Containers         []podContainer
			}
		}
	}
}

type podContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef struct {
				FieldPath string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name string
		Port int `yaml:"containerPort"`
	}
	Resources    struct{ Limits struct{ Memory string } }
	VolumeMounts []struct {
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct {
	HTTPGet          struct{ Path, Port string } `yaml:"httpGet"`
	PeriodSeconds    int                         `yaml:"periodSeconds"`
	TimeoutSeconds   int                         `yaml:"timeoutSeconds"`
	FailureThreshold int                         `yaml:"failureThreshold"`
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// kubelet plays the kubelet, the StatefulSet controller and the cluster's DNS for docs/deploy/kubernetes.yaml.
type kubelet struct {
	*containerRuntime
	set, service object
	container    podContainer
	pods         []pod // by ordinal
}

type pod struct {
	container
	volume     string
	stopProbes func()
}

func newKubelet(r *containerRuntime) *kubelet {
	k, headless := &kubelet{containerRuntime: r}, map[string]object{}
	decoder := yaml.NewDecoder(bytes.NewReader(must(os.ReadFile(deployDir + "kubernetes.yaml"))(r.t)))
	for {
		var o object
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			break
		}
		check(r.t, err)
		if o.Kind == "StatefulSet" {
			k.set = o
		} else if o.Spec.ClusterIP == "None" {
			headless[o.Metadata.Name] = o
		}
	}
	k.service, k.container = headless[k.set.Spec.ServiceName], k.set.Spec.Template.Spec.Containers[0]
	for range k.set.Spec.Replicas {
		k.pods = append(k.pods, pod{volume: r.newVolume()})
	}
	return k
}

func (k *kubelet) podName(ordinal int) string { return fmt.Sprint(k.set.Metadata.Name, "-", ordinal) }

func (k *kubelet) hostName(ordinal int) string {
	return fmt.Sprintf("%s.%s.%s.svc.cluster.local", k.podName(ordinal), k.service.Metadata.Name, namespace)
}

// endpoint joins a host with a named port of the container.
func (k *kubelet) endpoint(host, port string) string {
	for _, p := range k.container.Ports {
		if p.Name == port {
			return fmt.Sprint(host, ":", p.Port)
		}
	}
	return host + ":unknown-port"
}

// create starts a pod at a new address and waits for its startup probe. Unless the policy is Parallel, the controller
// also waits for the pod to be ready before it creates another.
func (k *kubelet) create(ordinal int) {
	k.t.Helper()
	p := &k.pods[ordinal]
	p.container = k.start(k.containerSpec(ordinal))
	if k.service.Spec.PublishNotReadyAddresses {
		k.resolve(k.hostName(ordinal), p.address)
	}
	await(k.t, k.podName(ordinal)+" to start", func() error { return k.probe(p.address, k.container.Startup) })
	p.stopProbes = k.watchLiveness(p.address)
	if k.set.Spec.PodManagementPolicy != "Parallel" {
		k.awaitReady(ordinal)
	}
}

func (k *kubelet) containerSpec(ordinal int) containerSpec {
	fields := map[string]string{"metadata.name": k.podName(ordinal), "metadata.namespace": namespace}
	spec := containerSpec{
		env:         map[string]string{},
		memoryLimit: k.container.Resources.Limits.Memory + "B",
		volumes:     map[string]string{k.container.VolumeMounts[0].Path: k.pods[ordinal].volume},
	}
	expand := func(text string) string {
		for name, value := range spec.env {
			text = strings.ReplaceAll(text, "$("+name+")", value)
		}
		return text
	}
	for _, v := range k.container.Env {
		spec.env[v.Name] = expand(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
	}
	for _, arg := range k.container.Args {
		spec.args = append(spec.args, expand(arg))
	}
	return spec
}

func (k *kubelet) probe(address string, p probe) error {
	c := http.Client{Timeout: seconds(p.TimeoutSeconds), Transport: &http.Transport{DisableKeepAlives: true}}
	_, err := get(context.Background(), &c, "http://"+k.endpoint(address, p.HTTPGet.Port)+p.HTTPGet.Path)
	return err
}

// watchLiveness fails the test where the kubelet would restart the container.
func (k *kubelet) watchLiveness(address string) (stop func()) {
	ctx, cancel := context.WithCancel(k.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		p := k.container.Liveness
		for failures := 0; pause(ctx, seconds(p.PeriodSeconds)); {
			if err := k.probe(address, p); err == nil {
				failures = 0
			} else if failures++; failures == p.FailureThreshold {
				k.t.Errorf("the liveness probe failed %d times: %v", failures, err)
			}
		}
	})
	k.t.Cleanup(watching.Wait)
	return func() { cancel(); watching.Wait() }
}

// awaitReady probes more often than the kubelet and ignores minReadySeconds, so it continues as early as possible.
func (k *kubelet) awaitReady(ordinals ...int) {
	k.t.Helper()
	for _, ordinal := range ordinals {
		address := k.pods[ordinal].address
		await(k.t, k.podName(ordinal)+" to be ready", func() error { return k.probe(address, k.container.Readiness) })
		k.resolve(k.hostName(ordinal), address)
	}
}

// terminate sends SIGTERM. The broker must exit with 0 before the kubelet would send SIGKILL.
func (k *kubelet) terminate(ordinal int) {
	k.t.Helper()
	k.pods[ordinal].stopProbes()
	began := time.Now()
	k.pods[ordinal].Stop(k.t)
	if took, grace := time.Since(began), seconds(k.set.Spec.Template.Spec.GracePeriodSeconds); took > grace {
		k.t.Errorf("%s took %v to stop; the grace period is %v", k.podName(ordinal), took, grace)
	}
	k.resolve(k.hostName(ordinal), "")
}

// crash ends a pod as the loss of its node would.
func (k *kubelet) crash(ordinal int) {
	k.t.Helper()
	k.pods[ordinal].stopProbes()
	k.pods[ordinal].Kill(k.t)
	k.resolve(k.hostName(ordinal), "")
}
