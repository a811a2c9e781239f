{{- $name := include "firn.fullname" . }}
{{- include "firn.check" . }}
{{- $cluster := not (include "firn.standalone" .) }}
{{- $drives := include "firn.drivesPerNode" . | int }}
{{- $metadataDrives := include "firn.metadataVolumes" . | int }}
{{- $volumes := list }}
{{- range $drive := untilStep 1 (int (add1 $drives)) 1 }}
{{- $volumes = append $volumes (dict "name" (printf "data%d" $drive) "class" $.Values.persistence.storageClass "size" (include "firn.volumeSize" $)) }}
{{- end }}
{{- range $drive := untilStep 1 (int (add1 $metadataDrives)) 1 }}
{{- $volumes = append $volumes (dict "name" (printf "meta%d" $drive) "class" $.Values.metadataVolumes.storageClass "size" (include "firn.metadataVolumeSize" $)) }}
{{- end }}
{{- $stopWait := include "firn.stopWaitSeconds" . | int }}
{{- /* An emptyDir counts as ephemeral storage, so a limit would evict the pods. */}}
{{- $resources := deepCopy (.Values.resources | default dict) }}
{{- if not .Values.persistence.enabled }}
{{- range $kind := list "requests" "limits" }}
{{- with get $resources $kind }}
{{- $_ := unset . "ephemeral-storage" }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  {{- with merge (include "firn.needsInit" . | empty | ternary dict (dict "firn/init" "requested")) (.Values.additionalAnnotations | default dict) }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.maintenance | default false | ternary 0 (include "firn.replicas" .) }}
  # The cluster forms only when all nodes are up, so they must start together.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  {{- if $cluster }}
  # Gives a node's drives time to be marked in, where the probe does not wait for that.
  minReadySeconds: 15
  {{- end }}
  selector:
    matchLabels: {{- include "firn.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "firn.labels" . | nindent 8 }}
        {{- if $cluster }}
        {{- include "firn.clusterLabel" . | nindent 8 }}
        {{- end }}
        {{- with .Values.podLabels }}
        {{- include "firn.strings" . | nindent 8 }}
        {{- end }}
      annotations:
        kube-score/ignore: container-image-pull-policy{{ if not .Values.persistence.enabled }},container-ephemeral-storage-request-and-limit{{ end }}
        {{- if not .Values.existingSecret }}
        checksum/secret: {{ include "firn.givenSecrets" . | sha256sum }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- include "firn.strings" . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "firn.serviceAccount" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false  # Their variables would begin with FIRN_.
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.runtimeClassName }}
      runtimeClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ include "firn.text" (list "terminationGracePeriodSeconds" .Values.terminationGracePeriodSeconds) | default 30 | add $stopWait }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          {{- if eq .Values.seccompProfile.type "Localhost" }}
          {{- toYaml .Values.seccompProfile | nindent 10 }}
          {{- else }}
          {{- omit .Values.seccompProfile "localhostProfile" | toYaml | nindent 10 }}
          {{- end }}
        {{- with include "firn.podSecurityContext" . | fromJson }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {{- include "firn.allPools" . | nindent 16 }}
        {{- end }}
      topologySpreadConstraints:
        {{- if .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "firn.selector" . | nindent 14 }}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "firn.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: firnd
          image: "{{ .Values.image.repository }}:{{ include "firn.text" (list "image.tag" .Values.image.tag) | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if and $cluster (kindIs "slice" .Values.zones) }}
          # All pods have one template, so each picks its zone from the list by the number in its name.
          command:
            - sh
            - -c
            - |
              case $POD_NAME in
              {{- range $ordinal, $zone := .Values.zones }}
                *-{{ $ordinal }}) export FIRN_ZONE={{ $zone }} ;;
              {{- end }}
              esac
              exec firn-entrypoint "$@"
            - firnd
          {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.extraArgs }}
          args:
            {{- range . }}
            - {{ include "firn.text" (list "extraArgs" .) | quote }}
            {{- end }}
          {{- end }}
          env:
            {{- if include "firn.assignsNumbers" . }}
            - name: FIRN_MEMBERSHIP
              value: cluster
            - name: FIRN_NODES
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-nodes, key: nodes}
            {{- else if $cluster }}
            - name: FIRN_NODES
              value: {{ include "firn.nodes" . | quote }}
            {{- else if not (hasKey (.Values.environment | default dict) "MINIO_ADDRESS") }}
            # Unlike FIRN_LISTEN, this form covers both IPv4 and IPv6.
            - name: MINIO_ADDRESS
              value: ":9000"
            {{- end }}
            - name: {{ if include "firn.singleVolume" . }}FIRN_DATA{{ else }}FIRN_DRIVES{{ end }}
              value: {{ if gt $drives 1 }}{{ printf "/data{1...%d}" $drives | quote }}{{ else }}/data1{{ end }}
            {{- if $metadataDrives }}
            - name: FIRN_METADATA_DRIVES
              value: {{ printf "/meta{1...%d}" $metadataDrives | quote }}
            {{- end }}
            {{- if and $cluster (kindIs "slice" .Values.zones) }}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- else if and $cluster .Values.zones }}
            - name: FIRN_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            # A variable, because an older firnd rejects an unknown flag. An empty value overrides that of the image.
            - name: FIRN_CONSOLE_ADDRESS
              value: {{ if include "firn.console" . }}"9001"{{ else }}""{{ end }}
            {{- range $variable, $url := include "firn.ingressUrls" . | fromJson }}
            - name: {{ $variable }}
              value: {{ $url | quote }}
            {{- end }}
            - name: FIRN_STOP_GRACE
              value: {{ include "firn.text" (list "stopGraceSeconds" .Values.stopGraceSeconds) | quote }}
            {{- if $stopWait }}
            - name: FIRN_STOP_WAIT
              value: {{ $stopWait | quote }}
            {{- end }}
            {{- with .Values.erasure }}
            - name: FIRN_ERASURE
              value: {{ . | quote }}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - name: FIRN_TLS_CERT
              value: {{ print "/etc/firn/tls/" .Values.tls.publicCrt | quote }}
            - name: FIRN_TLS_KEY
              value: {{ print "/etc/firn/tls/" .Values.tls.privateKey | quote }}
            {{- if $cluster }}
            - name: FIRN_PEER_TLS_CA
              value: {{ print "/etc/firn/tls/" .Values.tls.caCrt | quote }}
            {{- end }}
            {{- end }}
            {{- if .Values.metrics.public }}
            - name: FIRN_METRICS_PUBLIC
              value: "true"
            {{- end }}
            {{- if or .Values.metrics.token (and .Values.metrics.serviceMonitor.enabled (not .Values.metrics.public)) }}
            - name: FIRN_METRICS_TOKEN
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: metricsToken}
            {{- end }}
            {{- if $cluster }}
            - name: FIRN_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: clusterKey}
            - name: FIRN_ACCEPTED_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: acceptedClusterKey, optional: true}
            {{- end }}
            - name: FIRN_ROOT_USER
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: rootUser}
            - name: FIRN_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: rootPassword}
            - name: FIRN_MASTER_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: masterKey, optional: true}
            {{- $backup := .Values.backup | default dict }}
            {{- if $backup.target }}
            {{- range $key := list "target" "interval" "keep" "url" "region" }}
            - name: FIRN_BACKUP_{{ upper $key }}
              value: {{ include "firn.text" (list (print "backup." $key) (get $backup $key)) | quote }}
            {{- end }}
            {{- if $backup.roleArn }}
            - name: FIRN_BACKUP_ROLE_ARN
              value: {{ $backup.roleArn | quote }}
            {{- else if hasPrefix "s3://" $backup.target }}
            - name: FIRN_BACKUP_ACCESS_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: backupAccessKey}
            - name: FIRN_BACKUP_SECRET_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: backupSecretKey}
            {{- end }}
            {{- end }}
            {{- range $variable, $value := .Values.environment }}
            - name: {{ $variable }}
              {{- $secret := regexMatch "_(USER|PASSWORD|TOKEN|KEY)$" $variable }}
              value: {{ include (ternary "firn.secretText" "firn.text" $secret) (list $variable $value) | quote }}
            {{- end }}
          ports:
            - name: s3
              containerPort: 9000
            {{- if include "firn.console" . }}
            - name: console
              containerPort: 9001
            {{- end }}
            {{- if $cluster }}
            - name: metadata
              containerPort: 9100
            - name: shards
              containerPort: 9200
            {{- end }}
          # Passes while the node waits for other nodes or opens its drives.
          livenessProbe:
            httpGet: {path: /firn/health/live, port: s3, scheme: {{ include "firn.scheme" . | upper }}}
            initialDelaySeconds: 5
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The node serves clients and is not stopping. With `settled`, a new pod also waits until the next one may stop.
          readinessProbe:
            httpGet: {path: "/firn/health/ready{{ if and $cluster (not (include "firn.forcesRollout" .)) }}?settled=true{{ end }}", port: s3, scheme: {{ include "firn.scheme" . | upper }}}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop:
              # Delays SIGTERM while clients are routed to other nodes.
              exec:
                command: [sleep, {{ include "firn.text" (list "preStopSeconds" .Values.preStopSeconds) | quote }}]
          resources: {{- toYaml $resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            capabilities:
              drop: [ALL]
            {{- toYaml .Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            {{- range $volumes }}
            - {name: {{ .name }}, mountPath: /{{ .name }}}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/firn/tls, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or .Values.tls.enabled .Values.extraVolumes (not .Values.persistence.enabled) }}
      volumes:
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.certSecret }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        {{- range $volumes }}
        - name: {{ .name }}
          emptyDir: {}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    {{- range $volumes }}
    - metadata:
        name: {{ .name }}
        {{- with $.Values.persistence.annotations }}
        annotations: {{- include "firn.strings" . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [{{ $.Values.persistence.accessMode }}]
        {{- with .class }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .size | quote }}
    {{- end }}
  {{- end }}
