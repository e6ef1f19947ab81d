# Three brokers for clients in the same namespace, without TLS or authentication. See docs/deployment.md.
# Clients connect to wasmill:8640 (HTTP) or wasmill:9092 (Kafka).
apiVersion: v1
kind: Service
metadata:
  name: wasmill
  labels: {app.kubernetes.io/name: wasmill}
spec:
  selector: {app.kubernetes.io/name: wasmill}
  ports:
    - {name: http, port: 8640, targetPort: http}
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Gives each broker a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: wasmill-brokers
  labels: {app.kubernetes.io/name: wasmill}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # brokers must find each other to become ready
  selector: {app.kubernetes.io/name: wasmill}
  ports:
    - {name: http, port: 8640, targetPort: http}
    - {name: peer, port: 8641, targetPort: peer}
    - {name: kafka, port: 9092, targetPort: kafka}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: wasmill
  labels: {app.kubernetes.io/name: wasmill}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: wasmill}
---
# Without mutual TLS, anyone who can connect to the peer port can read and write all data.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: wasmill
  labels: {app.kubernetes.io/name: wasmill}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: wasmill}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: peer}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: wasmill}
    - ports: [{port: http}, {port: kafka}]
      from:
        - podSelector: {} # add a namespaceSelector for clients or Prometheus in other namespaces
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: wasmill
  labels: {app.kubernetes.io/name: wasmill}
spec:
  serviceName: wasmill-brokers
  replicas: 3
  podManagementPolicy: Parallel # no broker is ready until a majority runs
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: wasmill}
  template:
    metadata:
      labels: {app.kubernetes.io/name: wasmill}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8640"
    spec:
      terminationGracePeriodSeconds: 60 # longer than --shutdown-timeout
      automountServiceAccountToken: false
      enableServiceLinks: false # they would set WASMILL_PORT and other variables that are not settings
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch # keeps the modes of private files
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity: # remove this for a trial on fewer than three nodes
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: wasmill}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: wasmill}
      containers:
        - name: wasmill
          image: registry.example.com/wasmill:VERSION
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: wasmill-brokers.$(NAMESPACE).svc.cluster.local
          args:
            - serve
            - --broker-id=$(POD)
            - --advertise=http://$(POD).$(DOMAIN):8640
            - --advertise-peer=$(POD).$(DOMAIN):8641
            - --advertise-kafka=$(POD).$(DOMAIN):9092
            - --allowed-host=wasmill.$(NAMESPACE),wasmill-brokers.$(NAMESPACE),$(POD).wasmill-brokers,$(POD).wasmill-brokers.$(NAMESPACE)
            - --join=wasmill-0.$(DOMAIN):8640,wasmill-1.$(DOMAIN):8640,wasmill-2.$(DOMAIN):8640
            - --cluster-size=3
            - --min-replication=3
            - --shutdown-timeout=30s
            - --log-format=json
          ports:
            - {name: http, containerPort: 8640}
            - {name: peer, containerPort: 8641}
            - {name: kafka, containerPort: 9092}
          startupProbe: # allows ten minutes to open the partitions
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe: # not /readyz: a restart does not bring back a quorum
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources: # the broker derives its memory budgets from the limit
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
