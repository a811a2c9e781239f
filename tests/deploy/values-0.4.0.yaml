# The default values of chart 0.4.0. `helm upgrade --reuse-values` renders newer templates with these.
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local
image:
  repository: firn
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
mode: distributed
replicas:
drivesPerNode:
erasure: ""
joins:
  releases: []
  nodes: []
maintenance: false
rootUser: ""
rootPassword: ""
clusterKey: ""
acceptedClusterKey: ""
masterKey: ""
existingSecret: ""
generateSecretsOffline: false
buckets: []
policies: []
users: []
backup:
  target: ""
  interval: 6h
  keep: 28
  url: ""
  region: ""
  accessKey: ""
  secretKey: ""
  roleArn: ""
persistence:
  enabled: true
  storageClass: ""
  accessMode: ReadWriteOnce
  size: ""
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
consoleIngress:
  enabled: false
  ingressClassName: ""
  labels: {}
  annotations: {}
  hosts: []
  tls: []
tls:
  enabled: false
  certSecret: ""
  publicCrt: tls.crt
  privateKey: tls.key
  caCrt: ca.crt
seccompProfile:
  type: RuntimeDefault
  localhostProfile: firn.json
securityContext:
  enabled: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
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
rollout:
  stopWaitSeconds: 540
  force: false
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1
networkPolicy:
  enabled: true
  allowExternal: true
  extraIngress: []
  restrictEgress: false
  extraEgress: []
serviceAccount:
  create: true
  name: ""
  annotations: {}
affinity: {}
topologySpreadConstraints: []
zones: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""
podAnnotations: {}
podLabels: {}
additionalLabels: {}
additionalAnnotations: {}
stopGraceSeconds: 10
preStopSeconds: 5
terminationGracePeriodSeconds: 60
metrics:
  public: false
  token: ""
  serviceMonitor:
    enabled: false
    minioMetrics: false
    additionalLabels: {}
    namespace: ""
    interval: 30s
    scrapeTimeout: 10s
  prometheusRule:
    enabled: false
    additionalLabels: {}
    namespace: ""
environment: {}
extraArgs: []
extraVolumes: []
extraVolumeMounts: []
