# README.md has examples. values.schema.json rejects unknown names.

nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

# No image is published yet. Push one to your registry and name it here, such as registry.example.com/firn.
image:
  repository: firn
  tag: ""  # Default: the chart's appVersion.
  pullPolicy: IfNotPresent
imagePullSecrets: []

# distributed: a cluster of several pods. standalone: one pod. Fixed at the installation.
mode: distributed
# Number of nodes. Default: 4, or 1 in standalone mode. With 4+2, three nodes write 3+3 while one is down.
# A lower number drains and retires the last nodes. Read docs/operations/deploying.md before you raise it again.
replicas:
# Volumes for each node. Default: 4, or 1 in standalone mode. Fixed at the installation.
drivesPerNode:
# Data and parity shards at the first start, such as 8+4. Default: 4+2. Keep it after `firn erasure set`.
erasure: ""

# Adds this release as a node pool to a cluster in the same namespace: docs/operations/deploying.md.
joins:
  releases: []  # The cluster's existing releases, beginning with the one that founded it.
  nodes: []  # Their FIRN_NODES.

# true stops firnd on all nodes. The pods NAME-0-maintenance and so on then mount the drives for offline commands:
# docs/operations/administration.md.
maintenance: false

# The root credential, and the key that authenticates nodes to each other (at least 16 random characters).
# The chart generates those that are empty, and keeps them in its Secret across upgrades.
# With `helm template` or Argo CD, set them or use existingSecret.
rootUser: ""
rootPassword: ""
clusterKey: ""
# The old key, while a new clusterKey is rolled out: docs/operations/cluster.md.
acceptedClusterKey: ""
# NAME:BASE64 enables encryption at rest: docs/operations/keys.md. It is never generated.
masterKey: ""
# A Secret with the keys rootUser, rootPassword, clusterKey (not in standalone mode) and optionally masterKey and
# acceptedClusterKey.
existingSecret: ""
# Lets `helm template` generate secrets. Each rendering has new ones, so apply only the first.
generateSecretsOffline: false

# A Job applies these four lists after each installation, upgrade and rollback. Removing an entry deletes nothing.
buckets: []
# - name: lake
#   versioning: true
policies: []
# - name: read-reports
#   document: {Version: "2012-10-17", Statement: [{Effect: Allow, Action: "s3:GetObject", Resource: "arn:aws:s3:::lake/reports/*"}]}
users: []
# - accessKey: spark  # Its secret key is generated, unless secretKey or existingSecret is set.
#   policy: read-reports
#   grants: [{level: write, target: lake/sales}]
bucketBackups: []
# - bucket: lake  # With its catalog, to another S3 store: docs/bucket-backups.md.
#   url: https://backup.example.com
#   existingSecret: lake-backup  # Has the keys accessKey and secretKey. Or set roleArn.

# Scheduled metadata backups: docs/operations/backups.md.
backup:
  target: ""  # s3://BUCKET/PREFIX, or the path of a shared volume in extraVolumeMounts. Empty: no backups.
  interval: 6h
  keep: 28
  url: ""
  region: ""
  # With existingSecret, put these into that Secret's keys backupAccessKey and backupSecretKey instead.
  accessKey: ""
  secretKey: ""
  roleArn: ""  # In place of keys: the IAM role of the service account.

persistence:
  # false uses emptyDir volumes, for trials. Deleting a pod then deletes its data. ephemeral-storage in resources is ignored.
  enabled: true
  storageClass: ""
  accessMode: ReadWriteOnce
  size: ""  # Size of each volume. Default: 1Ti, or 50Gi in standalone mode.
  annotations: {}

# Further volumes for the metadata alone, such as flash beside hard disks: docs/operations/metadata-drives.md.
# A node gets two, and a standalone server one more than its parity. Fixed at the installation.
metadataVolumes:
  enabled: false
  storageClass: ""
  size: ""  # Size of each volume. Default: 100Gi.

service:
  type: ClusterIP
  clusterIP: ""
  port: 9000
  nodePort: ""
  annotations: {}
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

# The first host becomes FIRN_SERVER_URL, with https if `tls` covers it. That variable in `environment` overrides it.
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

# The console needs a host name of its own. The first host becomes FIRN_CONSOLE_URL, in the same way as for `ingress`.
consoleIngress:
  enabled: false
  ingressClassName: ""
  labels: {}
  annotations: {}
  hosts: []
  tls: []

# HTTPS for clients, and mutual TLS between nodes. The certificate must be valid for both server and client use.
# docs/operations/deploying.md lists the names that it needs.
tls:
  enabled: false
  certSecret: ""
  publicCrt: tls.crt
  privateKey: tls.key
  caCrt: ca.crt  # The CA that signs the certificate.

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
# true omits the three ids above, so that OpenShift assigns them. Default: true for a new installation there, with runAsUser 10001.
openShift:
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

# How a cluster's pods are restarted: docs/operations/restarts.md.
rollout:
  # How long a pod that is deleted waits until the cluster can do without it. It is added to terminationGracePeriodSeconds.
  stopWaitSeconds: 540
  # true restarts pods even if objects become unreadable meanwhile.
  force: false
  # false omits the hook that checks the cluster and drains surplus nodes, as Helm's --no-hooks does. For Argo CD.
  prepare: true
  # An upgrade fails if the pod of that hook cannot start within this time, as with a mistyped image.
  preflightSeconds: 600

# Applies to all Jobs of the chart: those that create the cluster, prepare a change, and apply buckets and users.
jobs:
  # Default: 50m and 64Mi, up to 256Mi. If the nodes have a CPU limit, also up to 500m.
  resources: {}
  labels: {}
  annotations: {}
  podLabels: {}
  podAnnotations: {}  # These override the chart's annotations for a service mesh.

# Covers all pools of the cluster. Not used in standalone mode, or in a release that joins another.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Only Firn's nodes can reach the metadata and shard ports.
networkPolicy:
  enabled: true
  # false admits only pods with the label NAME-client: "true", and extraIngress, to S3 and the console.
  allowExternal: true
  extraIngress: []  # Rules for the ingress controller, Prometheus and other sites, if allowExternal is false.
  # true limits outgoing connections to Firn's nodes, DNS and extraEgress. Tiers, other sites, Vault, OIDC providers,
  # OPA, event and replication targets, other catalogs, imports and backup stores then each need a rule.
  restrictEgress: false
  extraEgress: []  # A rule here implies restrictEgress.

serviceAccount:
  create: true
  name: ""
  annotations: {}  # On EKS, eks.amazonaws.com/role-arn.

# Default: each node runs on a different machine.
affinity: {}
# Default: nodes are spread across zones where possible.
topologySpreadConstraints: []
# With enough zones, objects tolerate a zone failure. true sets FIRN_ZONE from the pod's zone label, from Kubernetes 1.35.
# On earlier versions, list the zones in which the pods NAME-0, NAME-1 and so on run: docs/operations/deploying.md.
zones: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""

podAnnotations: {}
podLabels: {}
additionalLabels: {}
additionalAnnotations: {}

# Time that requests in progress get to finish after SIGTERM.
stopGraceSeconds: 10
# Delay before SIGTERM, while clients are routed to other nodes.
preStopSeconds: 5
# Use at least preStopSeconds + stopGraceSeconds + 45. A node also needs time to transfer leadership and close its drives.
terminationGracePeriodSeconds: 60

metrics:
  # Serve /firn/metrics without a token.
  public: false
  # The bearer token for scrapes. With existingSecret, put it into that Secret's key metricsToken instead.
  token: ""
  # Needs the token, or public=true. The Secrets of the token and of TLS must also exist in the monitor's namespace.
  serviceMonitor:
    enabled: false
    # Also scrapes /minio/v2/metrics/cluster, as the job NAME-minio, for MinIO's Grafana board.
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

# More variables for firnd, as {NAME: value}, and more flags: docs/operations/configuration.md.
environment: {}
envFrom: []  # Variables from Secrets or ConfigMaps, such as [{secretRef: {name: firn-ldap}}].
extraArgs: []
extraVolumes: []
extraVolumeMounts: []
