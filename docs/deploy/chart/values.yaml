# See docs/kubernetes.md. The chart generates no secrets, so the same values always give the same manifests.

image:
  repository: "" # required: the repository to which you pushed the image
  tag: "" # default: the chart's appVersion
  pullPolicy: "" # default: that of Kubernetes
  pullSecrets: [] # names of Secrets

# 1, or at least 3. When you lower it, helm upgrade first drains and removes the surplus brokers.
replicas: 3
clusterDomain: cluster.local

# Kubernetes refuses a change of these values in an existing release.
storage:
  size: 100Gi
  className: "" # default: the cluster's default class

# The broker derives its memory budgets from the limit.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# Broker settings by name, such as {log-level: debug, allow-outbound: [hooks.example.com]}.
settings: {}

tls:
  enabled: true
  # A Secret with the files of one broker directory of 'wasmill certs'. Set either this or certManager.
  secretName: ""
  # Let cert-manager create two CAs and renew the certificates.
  certManager: false
  # Accept plaintext and only log denials, while a running cluster moves to TLS and authentication.
  migrating: false

auth:
  enabled: true
  # A Secret with the superuser's token under the key "token".
  secretName: ""

racks:
  # Spread the brokers over zones, and use each node's zone as the broker's rack.
  enabled: true
  # The pod label that holds the rack. Default: the zone label, which Kubernetes 1.35 and later copy from the node.
  podLabel: ""

# A Kafka listener for clients outside Kubernetes, with one Service per broker. It requires TLS and authentication.
outside:
  enabled: false
  # Each broker advertises POD.DOMAIN.
  domain: ""
  type: LoadBalancer # or NodePort
  port: 9094 # of each load balancer
  firstNodePort: 31090 # of broker 0, for NodePort; a multiple of 10
  # A Secret with tls.crt and tls.key for *.DOMAIN. Default: the brokers' certificate.
  tlsSecretName: ""
  annotations: {}
  loadBalancerSourceRanges: []

networkPolicy:
  enabled: true
  # NetworkPolicy peers that may use the HTTP and Kafka ports; include Prometheus.
  # Default: all with authentication, otherwise the pods of this namespace.
  clients: []

disruptionBudget:
  enabled: true

monitoring:
  podMonitor: false # needs the Prometheus Operator
  rules: false # alerts as a PrometheusRule; needs the Prometheus Operator
  dashboard: false # a ConfigMap with the label grafana_dashboard
  # A Secret with a token that may describe the cluster, under the key "token".
  tokenSecretName: ""
  interval: 30s
  labels: {} # for the selectors of your Prometheus

backup:
  enabled: false
  schedule: "0 2 * * *"
  timeZone: Etc/UTC
  keep: 7
  # Set either a location, s3://BUCKET/PREFIX, or the name of a PersistentVolumeClaim.
  location: ""
  claimName: ""
  # A location needs a Secret with AWS_ variables, or a service account with a cloud identity.
  credentialsSecretName: ""
  serviceAccountName: ""
  createArgs: [] # further flags of 'wasmill backup create', such as --rate=50MB
  pruneArgs: []

# For the pods of backups and scale-downs.
jobResources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}
jobAnnotations: {}

# For all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch # keeps the modes of private files
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []

# For the brokers' pods.
oneBrokerPerNode: true # disable it only for a trial
minReadySeconds: 10
upgradeUnready: false # upgrade although a pod is not ready, which can stop a second broker
terminationGracePeriodSeconds: 60 # half of it is the broker's shutdown-timeout
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Select the brokers without the release's name, as kubernetes.yaml does. A namespace can hold only one such release.
legacySelector: false
