{{- /* The rules that values.schema.json cannot express. This file renders nothing, and reports all faults at once. */}}
{{- $v := .Values }}
{{- $name := include "wasmill.name" . }}
{{- $faults := list }}

{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" $name) }}
{{- $faults = append $faults (printf "release name: %s must begin with a letter and have at most 45 letters, digits and hyphens" $name) }}
{{- end }}
{{- if not $v.image.repository }}
{{- $faults = append $faults "image.repository: must be set; push the image to your registry first" }}
{{- end }}
{{- if eq (int $v.replicas) 2 }}
{{- $faults = append $faults "replicas: two brokers survive no failure; use 1, or at least 3" }}
{{- end }}
{{- if not (dig "limits" "memory" "" $v.resources) }}
{{- $faults = append $faults "resources.limits.memory: must be set, because the broker derives its memory budgets from it" }}
{{- end }}
{{- range $variable := $v.extraEnv }}
{{- if has $variable.name (list "POD" "NAMESPACE" "DOMAIN" "RACK" "INDEX" "WASMILL_DATA" "WASMILL_HTTP" "WASMILL_KAFKA" "WASMILL_PEER") }}
{{- $faults = append $faults (printf "extraEnv: the chart controls %s; remove it" $variable.name) }}
{{- end }}
{{- end }}
{{- range $label := list "name" "instance" }}
{{- if hasKey $v.podLabels (print "app.kubernetes.io/" $label) }}
{{- $faults = append $faults (printf "podLabels: the chart sets app.kubernetes.io/%s; remove it" $label) }}
{{- end }}
{{- end }}

{{- if and $v.tls.enabled (eq (empty $v.tls.secretName) (not $v.tls.certManager)) }}
{{- $faults = append $faults "tls.secretName: set either this value or tls.certManager" }}
{{- end }}
{{- if and $v.tls.migrating (not $v.tls.enabled) }}
{{- $faults = append $faults "tls.migrating: needs tls.enabled" }}
{{- end }}
{{- if and $v.auth.enabled (not $v.tls.enabled) }}
{{- $faults = append $faults "auth.enabled: needs tls.enabled, because the peer port would bypass authentication" }}
{{- end }}
{{- if and $v.auth.enabled (not $v.auth.secretName) }}
{{- $faults = append $faults "auth.secretName: must name a Secret with the superuser's token under the key token" }}
{{- end }}

{{- if and $v.racks.enabled (not $v.racks.podLabel) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- $faults = append $faults (printf "racks.enabled: Kubernetes %s does not copy the zone to pods, as 1.35 does; disable racks, set racks.podLabel, or give helm template a --kube-version" .Capabilities.KubeVersion.Version) }}
{{- end }}

{{- if $v.outside.enabled }}
{{- if not (and $v.auth.enabled (include "wasmill.https" .)) }}
{{- $faults = append $faults "outside.enabled: needs tls.enabled and auth.enabled, without tls.migrating" }}
{{- end }}
{{- if not $v.outside.domain }}
{{- $faults = append $faults "outside.domain: must be set; each broker advertises POD.DOMAIN" }}
{{- end }}
{{- if and (eq $v.outside.type "NodePort") (gt (int $v.replicas) 10) }}
{{- $faults = append $faults "outside.type: NodePort supports at most 10 replicas; use LoadBalancer" }}
{{- end }}
{{- if and (eq $v.outside.type "NodePort") $v.outside.loadBalancerSourceRanges }}
{{- $faults = append $faults "outside.loadBalancerSourceRanges: does not restrict a NodePort; remove it, or use LoadBalancer" }}
{{- end }}
{{- end }}

{{- if and $v.monitoring.podMonitor $v.auth.enabled (not $v.monitoring.tokenSecretName) }}
{{- $faults = append $faults "monitoring.tokenSecretName: must be set, because /metrics requires authentication" }}
{{- end }}

{{- if and (not $v.networkPolicy.enabled) $v.networkPolicy.clients }}
{{- $faults = append $faults "networkPolicy.clients: restricts nothing without networkPolicy.enabled" }}
{{- end }}

{{- $fields := list }}
{{- range list "[0-5]?[0-9]" "[01]?[0-9]|2[0-3]" "0?[1-9]|[12][0-9]|3[01]" "0?[1-9]|1[0-2]|[A-Za-z]{3}" "[0-6]|[A-Za-z]{3}" }}
{{- $item := printf "([*?]|(%s)(-(%s))?)(/[1-9][0-9]?)?" . . }}
{{- $fields = append $fields (printf "%s(,%s)*" $item $item) }}
{{- end }}
{{- if not (regexMatch (printf "^(@(yearly|monthly|weekly|daily|hourly)|%s)$" (join " +" $fields)) $v.backup.schedule) }}
{{- $faults = append $faults "backup.schedule: must be a cron schedule with five fields, such as 0 2 * * *" }}
{{- end }}
{{- if $v.backup.enabled }}
{{- if eq (empty $v.backup.location) (empty $v.backup.claimName) }}
{{- $faults = append $faults "backup.location: set either this value or backup.claimName" }}
{{- end }}
{{- if and $v.backup.location (not (or $v.backup.credentialsSecretName $v.backup.serviceAccountName)) }}
{{- $faults = append $faults "backup.credentialsSecretName: a location needs this value or backup.serviceAccountName" }}
{{- end }}
{{- end }}

{{- $reserved := list "admin-token-file" "advertise" "advertise-kafka" "advertise-peer" "allow-plaintext" "auth" "broker-id"
  "cluster-size" "data" "http" "join" "join-ca" "kafka" "kafka-listener" "peer" "peer-ca" "peer-cert" "peer-key" "rack"
  "shutdown-timeout" "tls-cert" "tls-dir" "tls-key" "tls-require-client-cert" }}
{{- range $setting, $_ := $v.settings }}
{{- if has $setting $reserved }}
{{- $faults = append $faults (printf "settings.%s: the chart controls this setting; remove it" $setting) }}
{{- end }}
{{- end }}
{{- if gt (int (get $v.settings "min-replication")) (int $v.replicas) }}
{{- $faults = append $faults "settings.min-replication: must not exceed replicas" }}
{{- end }}

{{- /* Changes that a running cluster does not survive. */}}
{{- with include "wasmill.installed" . | fromJson }}
{{- if and (gt (int .replicas) 1) (eq (int $v.replicas) 1) }}
{{- $faults = append $faults "replicas: a cluster cannot shrink to one broker, because its topics need three; restore a backup instead" }}
{{- end }}
{{- /* Kubernetes restarts the pods from the last one down, and waits only for those that it has passed. */}}
{{- range $n := until (int (min .replicas (sub $v.replicas 1))) }}
{{- $pod := printf "%s-%d" $name $n }}
{{- $ready := $v.upgradeUnready }}
{{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list }}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if not $ready }}
{{- $faults = append $faults (printf "upgradeUnready: %s is not ready, and an upgrade would stop a second broker; repair the pod, or set this value if the upgrade is the repair" $pod) }}
{{- end }}
{{- end }}
{{- $args := (first .template.spec.containers).args | default list }}
{{- $flips := ne (has "--tls-dir=/etc/wasmill/tls" $args) $v.tls.enabled }}
{{- if and $flips (gt (int .replicas) 1) (not $v.tls.migrating) (not (has "--allow-plaintext=all" $args)) }}
{{- $faults = append $faults "tls.enabled: restarted brokers could not reach the others; first upgrade with tls.enabled and tls.migrating" }}
{{- end }}
{{- end }}

{{- if $faults }}
{{- fail (printf "invalid values:\n- %s" (join "\n- " $faults)) }}
{{- end }}
