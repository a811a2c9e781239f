# Four nodes of Firn with four drives each. docs/operations/deploying.md explains it, and how image and secret are made.
# Other numbers of nodes or drives: `replicas`, FIRN_NODES, FIRN_DRIVES and the volumes have to agree. The chart in
# deploy/helm/firn does that by itself.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: firn
  labels: {app.kubernetes.io/name: firn}
automountServiceAccountToken: false
---
# Where S3 clients go: nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: firn
  labels: {app.kubernetes.io/name: firn}
spec:
  selector: {app.kubernetes.io/name: firn}
  ports:
    - name: s3
      port: 9000
      targetPort: s3
---
# The web console: kubectl port-forward service/firn-console 9001
apiVersion: v1
kind: Service
metadata:
  name: firn-console
  labels: {app.kubernetes.io/name: firn}
spec:
  selector: {app.kubernetes.io/name: firn}
  ports:
    - name: console
      port: 9001
      targetPort: console
---
# The nodes' own names. They find each other before they are ready: that is how they get ready.
apiVersion: v1
kind: Service
metadata:
  name: firn-nodes
  labels: {app.kubernetes.io/name: firn}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: firn}
  ports:
    - name: s3
      port: 9000
      targetPort: s3
    - name: metadata
      port: 9100
      targetPort: metadata
    - name: shards
      port: 9200
      targetPort: shards
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: firn
  labels: {app.kubernetes.io/name: firn}
spec:
  # Writes go on without one of four nodes. More must not be taken away at once, however many there are.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: firn}
---
# S3 and the console are open to all. The metadata and shard ports are open only to the nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: firn
  labels: {app.kubernetes.io/name: firn}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: firn}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: s3
        - port: console
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: firn}
      ports:
        - port: metadata
        - port: shards
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: firn}
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: firn
  labels: {app.kubernetes.io/name: firn}
spec:
  serviceName: firn-nodes
  replicas: 4
  # A cluster begins when all nodes are there: one after another they would wait for ever.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A pod counts as updated when it has been ready for that long: its drives are in again by then.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: firn}
  template:
    metadata:
      labels: {app.kubernetes.io/name: firn}
      annotations:
        # Restarting a node must not depend on a registry, and a limit of CPU would make it slow with cores idle.
        kube-score/ignore: container-image-pull-policy
    spec:
      serviceAccountName: firn
      enableServiceLinks: false  # Their variables would begin with FIRN_.
      automountServiceAccountToken: false
      # 5 s of preStop, 10 s for requests under way, and time to flush.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Drives have many files: their owner is looked at once, not at every start.
        fsGroupChangePolicy: OnRootMismatch
        # This profile rejects io_uring, so firnd uses a thread pool. docs/operations/deploying.md shows how to allow it.
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: firn}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: firn}
      containers:
        - name: firnd
          image: firn:0.3.0  # Built and pushed by you: put your registry before it.
          imagePullPolicy: IfNotPresent
          env:
            - name: FIRN_NODES
              value: http://firn-{0...3}.firn-nodes:9000
            - name: FIRN_DRIVES
              value: /data{1...4}
            # Kubernetes 1.35 and newer label a pod so; without the label nothing is spread over zones.
            - name: FIRN_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: FIRN_CONSOLE_ADDRESS
              value: "9001"
            - name: FIRN_STOP_GRACE
              value: "10"
            - name: FIRN_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: firn, key: clusterKey}
            - name: FIRN_ROOT_USER
              valueFrom:
                secretKeyRef: {name: firn, key: rootUser}
            - name: FIRN_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: {name: firn, key: rootPassword}
            - name: FIRN_MASTER_KEY
              valueFrom:
                secretKeyRef: {name: firn, key: masterKey, optional: true}
          ports:
            - name: s3
              containerPort: 9000
            - name: console
              containerPort: 9001
            - name: metadata
              containerPort: 9100
            - name: shards
              containerPort: 9200
          # The process runs. A node that waits for others, or takes long to open its drives, must not be killed for it.
          livenessProbe:
            httpGet: {path: /firn/health/live, port: s3}
            initialDelaySeconds: 5
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It has joined, its drives are open, the metadata can be read, and it is not about to stop.
          readinessProbe:
            httpGet: {path: /firn/health/ready, port: s3}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop:
              # Clients are sent elsewhere meanwhile. SIGTERM comes after it: leadership is handed over, requests under
              # way end, the drives are flushed.
              exec:
                command: [sleep, "5"]
          resources:
            requests: {cpu: "1", memory: 2Gi, ephemeral-storage: 64Mi}
            limits: {memory: 4Gi, ephemeral-storage: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            privileged: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data1, mountPath: /data1}
            - {name: data2, mountPath: /data2}
            - {name: data3, mountPath: /data3}
            - {name: data4, mountPath: /data4}
  volumeClaimTemplates:
    - metadata: {name: data1}
      spec: &drive
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Ti
    - metadata: {name: data2}
      spec: *drive
    - metadata: {name: data3}
      spec: *drive
    - metadata: {name: data4}
      spec: *drive
