# Names are those of MinIO's chart where they mean the same. `helm show values` prints this file.

nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

# There is no public image: build one, push it, and name it here, as registry.example.com/firn.
image:
  repository: firn
  tag: ""  # The chart's appVersion.
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Nodes, and drives of each. Fewer than four nodes bear the loss of none without writes coming to an end.
# Numbers of retired nodes are used up: docs/operations/deploying.md, before more replicas follow fewer.
replicas: 4
drivesPerNode: 4
# Data and parity shards, as 4+2. Empty: Firn's default. Fixed when the cluster begins.
erasure: ""

# This release is a further pool of machines of a cluster that is there already, in the same namespace. `releases` names
# those that the cluster is made of, `nodes` what they have as FIRN_NODES: docs/operations/deploying.md.
joins:
  releases: []
  nodes: []

# true: firnd is stopped on all nodes, and a pod for each, NAME-0-maintenance and so on, has its drives, for commands of
# firn that want it so: docs/operations/administration.md.
maintenance: false

# Root credential. `existingSecret` names a secret with the keys rootUser, rootPassword and clusterKey; without it all
# three are needed here.
rootUser: ""
rootPassword: ""
# What the nodes prove to each other: 16 characters or more, random.
clusterKey: ""
# Optional, also in `existingSecret`: NAME:BASE64 enables encryption at rest (docs/operations/keys.md).
masterKey: ""
existingSecret: ""

# Scheduled metadata backups: docs/operations/backups.md. Allow an S3 store in networkPolicy.extraEgress.
backup:
  target: ""  # s3://BUCKET/PREFIX, or the path of a shared volume in extraVolumeMounts. Empty: no backups.
  interval: 6h
  keep: 28
  url: ""
  region: ""
  # With existingSecret, put these into that secret's keys backupAccessKey and backupSecretKey instead.
  accessKey: ""
  secretKey: ""

persistence:
  # false: emptyDir, for trying it out. A pod that moves loses its drives; ephemeral-storage is left out of resources.
  enabled: true
  storageClass: ""
  accessMode: ReadWriteOnce
  size: 1Ti
  annotations: {}

service:
  type: ClusterIP
  clusterIP: ""
  port: 9000
  nodePort: ""
  annotations: {}
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

ingress:
  enabled: false
  ingressClassName: ""
  labels: {}
  annotations: {}
  path: /
  hosts: []
  tls: []

# The web console, on port 9001 of every node. It uses the same TLS settings and network policy as S3.
console:
  enabled: true

consoleService:
  type: ClusterIP
  clusterIP: ""
  port: 9001
  nodePort: ""
  annotations: {}
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

# The console needs a host name of its own, and is served at its root. In `environment`, set FIRN_CONSOLE_URL to its
# public URL, and FIRN_SERVER_URL to that of S3, which share links use.
consoleIngress:
  enabled: false
  ingressClassName: ""
  labels: {}
  annotations: {}
  hosts: []
  tls: []

# HTTPS towards clients, and mutual TLS between nodes: one needs the other. The certificate is for servers and clients
# both. It names <name>.<namespace>.svc.<clusterDomain> for clients, IP 127.0.0.1 for `firn` in a pod, and
# *.<name>-nodes.<namespace>.svc.<clusterDomain> for `firn scrub`, which asks every node by its own name.
tls:
  enabled: false
  certSecret: ""
  publicCrt: tls.crt
  privateKey: tls.key
  caCrt: ca.crt  # Who signs the certificates of nodes.

# The runtimes' default profile rejects io_uring, so firnd uses a thread pool. To use io_uring, copy
# deploy/seccomp/firn.json to /var/lib/kubelet/seccomp/ on every machine and set the type to Localhost.
seccompProfile:
  type: RuntimeDefault
  localhostProfile: firn.json

securityContext:
  enabled: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
containerSecurityContext:
  readOnlyRootFilesystem: true

resources:
  requests:
    cpu: "1"
    memory: 2Gi
    ephemeral-storage: 64Mi
  limits:
    memory: 4Gi
    ephemeral-storage: 256Mi

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

networkPolicy:
  enabled: true
  allowExternal: true  # S3 and the console from everywhere; otherwise from pods with the label <name>-client: "true".
  extraEgress: []  # Egress rules for other systems, such as tiers, event targets and other catalogs.

serviceAccount:
  create: true
  name: ""

# Empty: no two nodes on one machine.
affinity: {}
# Empty: spread over zones as far as there are some.
topologySpreadConstraints: []
# Objects bear the loss of a zone where the pods' label tells it (Kubernetes 1.35 and newer) and there are enough.
zones: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""

podAnnotations: {}
podLabels: {}
additionalLabels: {}
additionalAnnotations: {}

# How long requests under way may go on after SIGTERM, before it the pause in which clients are sent elsewhere.
stopGraceSeconds: 10
preStopSeconds: 5
# At least preStopSeconds + stopGraceSeconds + 45: leadership and writes go elsewhere first, and drives are closed at the end.
terminationGracePeriodSeconds: 60

metrics:
  # Answer /firn/metrics without a token, for Prometheus within the cluster.
  public: false
  # The bearer token for scrapes. With existingSecret, put it into that secret's key metricsToken instead.
  token: ""
  # Needs the token, or public=true. The secrets of the token and of TLS must exist in the monitor's namespace as well.
  serviceMonitor:
    enabled: false
    # Also scrapes /minio/v2/metrics/cluster, as the job FULLNAME-minio, for MinIO's Grafana board.
    minioMetrics: false
    additionalLabels: {}
    namespace: ""
    interval: 30s
    scrapeTimeout: 10s
  # The alert rules of docs/operations/monitoring.md, for the targets of the ServiceMonitor above.
  prometheusRule:
    enabled: false
    additionalLabels: {}
    namespace: ""

# More variables for firnd, as {NAME: value}, and more flags.
environment: {}
extraArgs: []
extraVolumes: []
extraVolumeMounts: []
