# The drives of node firn-0 without its firnd, for commands of firn that want it stopped. The steps are in
# docs/operations/administration.md. The same for another node: sed s/firn-0/firn-2/g
apiVersion: v1
kind: Pod
metadata:
  name: firn-0-maintenance
  # Not those of the nodes: it is none, and nobody is sent to it.
  labels: {app.kubernetes.io/name: firn-maintenance}
  annotations:
    # It serves nothing, and a backup of the metadata may be large.
    kube-score/ignore: container-image-pull-policy,pod-networkpolicy,container-ephemeral-storage-request-and-limit
spec:
  hostname: firn-0  # By which firn knows the node.
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  initContainers:
    # A volume may be there for two pods of one machine, and firnd takes a while to end.
    - name: firnd-has-ended
      image: firn:0.3.0  # As in firn.yaml.
      imagePullPolicy: IfNotPresent
      command: [sh, -c, "for lock in /data*/firn.lock; do flock $lock true || :; done"]
      resources: &resources
        requests: {cpu: "1", memory: 2Gi}
        limits: {memory: 4Gi}
      securityContext: &rights
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        privileged: false
        capabilities:
          drop: [ALL]
      volumeMounts: &volumes
        - {name: data1, mountPath: /data1}
        - {name: data2, mountPath: /data2}
        - {name: data3, mountPath: /data3}
        - {name: data4, mountPath: /data4}
        - {name: tmp, mountPath: /tmp}
  containers:
    - name: firn
      image: firn:0.3.0
      imagePullPolicy: IfNotPresent
      command: [sleep, infinity]
      env:
        - name: FIRN_NODES
          value: http://firn-{0...3}.firn-nodes:9000
        - name: FIRN_DRIVES
          value: /data{1...4}
        - name: FIRN_CLUSTER_KEY
          valueFrom:
            secretKeyRef: {name: firn, key: clusterKey}
        - name: FIRN_ROOT_USER
          valueFrom:
            secretKeyRef: {name: firn, key: rootUser}
        - name: FIRN_ROOT_PASSWORD
          valueFrom:
            secretKeyRef: {name: firn, key: rootPassword}
      resources: *resources
      securityContext: *rights
      volumeMounts: *volumes
  volumes:
    - name: data1
      persistentVolumeClaim: {claimName: data1-firn-0}
    - name: data2
      persistentVolumeClaim: {claimName: data2-firn-0}
    - name: data3
      persistentVolumeClaim: {claimName: data3-firn-0}
    - name: data4
      persistentVolumeClaim: {claimName: data4-firn-0}
    - name: tmp  # For a backup that is to be restored.
      emptyDir: {}
