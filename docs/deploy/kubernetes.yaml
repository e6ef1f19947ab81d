# Three brokers for clients in the same namespace, without TLS or authentication. See docs/deployment.md.
# Clients connect to wasmill:8640 (HTTP) or wasmill:9092 (Kafka).
# Rendered from the chart with kubernetes-values.yaml: make deploy-test TESTFLAGS='-run PlainManifest -update'
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: wasmill
  labels:
    app.kubernetes.io/name: wasmill
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: wasmill
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: peer}] # without mutual TLS, this port lets anyone read and write all data
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: wasmill
    - ports: [{port: http}, {port: kafka}]
      from:
        - podSelector: {} # the pods of this namespace
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: wasmill
  labels:
    app.kubernetes.io/name: wasmill
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: wasmill
---
apiVersion: v1
kind: Service
metadata:
  name: wasmill
  labels:
    app.kubernetes.io/name: wasmill
spec:
  selector:
    app.kubernetes.io/name: wasmill
  ports:
    - {name: http, port: 8640, targetPort: http, appProtocol: http}
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Gives each broker a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: wasmill-brokers
  labels:
    app.kubernetes.io/name: wasmill
spec:
  clusterIP: None
  publishNotReadyAddresses: true # brokers must find each other to become ready
  selector:
    app.kubernetes.io/name: wasmill
  ports:
    - {name: http, port: 8640, targetPort: http, appProtocol: http}
    - {name: peer, port: 8641, targetPort: peer}
    - {name: kafka, port: 9092, targetPort: kafka}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: wasmill
  labels:
    app.kubernetes.io/name: wasmill
spec:
  serviceName: wasmill-brokers
  replicas: 3
  podManagementPolicy: Parallel # no broker is ready until a majority runs
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: wasmill
  template:
    metadata:
      labels:
        app.kubernetes.io/name: wasmill
      annotations:
        prometheus.io/port: "8640"
        prometheus.io/scrape: "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # they would set WASMILL_PORT and other variables that are not settings
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60 # longer than --shutdown-timeout
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: wasmill
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: wasmill
      containers:
        - name: wasmill
          image: "registry.example.com/wasmill:VERSION"
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - serve
            - --advertise=http://$(POD).$(DOMAIN):8640
            - --advertise-kafka=$(POD).$(DOMAIN):9092
            - --advertise-peer=$(POD).$(DOMAIN):8641
            - --allowed-host=wasmill.$(NAMESPACE),wasmill.$(NAMESPACE).svc.cluster.local,wasmill-brokers.$(NAMESPACE),$(POD).wasmill-brokers,$(POD).wasmill-brokers.$(NAMESPACE)
            - --auth=off
            - --broker-id=$(POD)
            - --cluster-size=3
            - --join=http://wasmill-0.$(DOMAIN):8640,http://wasmill-1.$(DOMAIN):8640,http://wasmill-2.$(DOMAIN):8640
            - --shutdown-timeout=30s
            - "--log-format=json"
            - "--min-replication=3"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: wasmill-brokers.$(NAMESPACE).svc.cluster.local
            - {name: WASMILL_SERVER, value: "http://$(POD).$(DOMAIN):8640"} # for kubectl exec
          ports:
            - {name: http, containerPort: 8640}
            - {name: peer, containerPort: 8641}
            - {name: kafka, containerPort: 9092}
          startupProbe: # allows ten minutes to open the partitions
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe: # not /readyz: a restart does not bring back a quorum
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates: # immutable
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
