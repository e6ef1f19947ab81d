{{/* The settings that the chart derives from its other values. */}}
{{- define "wasmill.managedSettings" -}}
{{- $v := .Values }}
{{- $name := include "wasmill.name" . -}}
broker-id: $(POD)
advertise: {{ include "wasmill.scheme" . }}://$(POD).$(DOMAIN):8640
advertise-peer: $(POD).$(DOMAIN):8641
advertise-kafka: $(POD).$(DOMAIN):9092
allowed-host: {{ $name }}.$(NAMESPACE),{{ $name }}.$(NAMESPACE).svc.{{ $v.clusterDomain }},{{ $name }}-brokers.$(NAMESPACE),$(POD).{{ $name }}-brokers,$(POD).{{ $name }}-brokers.$(NAMESPACE)
join: {{ include "wasmill.seeds" . }}
cluster-size: "{{ min $v.replicas 3 }}"
shutdown-timeout: {{ div $v.terminationGracePeriodSeconds 2 }}s
{{- if $v.racks.enabled }}
rack: $(RACK)
{{- end }}
{{- if $v.tls.enabled }}
tls-dir: /etc/wasmill/tls
{{- end }}
{{- if $v.tls.migrating }}
allow-plaintext: all
{{- end }}
{{- if $v.auth.enabled }}
auth: {{ ternary "log" "on" $v.tls.migrating | quote }}
{{- else }}
auth: "off"
{{- end }}
{{- with $v.outside }}
{{- if .enabled }}
{{- /* Kubernetes does no arithmetic, so the pod's index is the last digit of its node port. */}}
{{- $port := ternary (printf "%d$(INDEX)" (div .firstNodePort 10)) (int .port) (eq .type "NodePort") }}
kafka-listener: name=outside,listen=0.0.0.0:9094,advertise=$(POD).{{ .domain }}:{{ $port }}
{{- if .tlsSecretName }},tls-cert=/etc/wasmill/outside/tls.crt,tls-key=/etc/wasmill/outside/tls.key{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The arguments of a broker. */}}
{{- define "wasmill.args" -}}
- serve
{{- range $name, $value := include "wasmill.managedSettings" . | fromYaml }}
- --{{ $name }}={{ $value }}
{{- end }}
{{- $settings := dict "log-format" "json" "min-replication" (min .Values.replicas 3) }}
{{- range $name, $value := .Values.settings }}
{{- $_ := set $settings $name $value }}
{{- end }}
{{- range $name, $value := $settings }}
{{- if kindIs "slice" $value }}
{{- $value = join "," $value }}
{{- else if not (kindIs "string" $value) }}
{{- /* A large number would otherwise be printed with an exponent. */}}
{{- $value = toJson $value }}
{{- end }}
- {{ include "wasmill.literal" (printf "--%s=%s" $name $value) }}
{{- end }}
{{- end }}
