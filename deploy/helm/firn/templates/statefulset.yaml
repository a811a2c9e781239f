{{- $name := include "firn.fullname" . }}
{{- if and (lt (int .Values.replicas) 2) (not (.Values.joins | default dict).nodes) }}
{{- fail "replicas: a cluster needs at least two nodes" }}
{{- end }}
{{- if ne (empty (.Values.joins | default dict).nodes) (empty (.Values.joins | default dict).releases) }}
{{- fail "joins: releases and nodes are needed together" }}
{{- end }}
{{- if and .Values.tls.enabled (not .Values.tls.certSecret) }}
{{- fail "tls.certSecret is required: the name of the secret with the certificate" }}
{{- end }}
{{- /* Drives in an emptyDir count as ephemeral storage: with a limit the pods would be evicted. */}}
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
  {{- with .Values.additionalAnnotations }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.maintenance | default false | ternary 0 .Values.replicas }}
  # A cluster begins when all nodes are there: one after another they would wait for ever.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A pod counts as updated when it has been ready for that long: its drives are in again by then.
  minReadySeconds: 15
  selector:
    matchLabels: {{- include "firn.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "firn.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- include "firn.strings" . | nindent 8 }}
        {{- end }}
      annotations:
        kube-score/ignore: container-image-pull-policy{{ if not .Values.persistence.enabled }},container-ephemeral-storage-request-and-limit{{ end }}
        {{- if not .Values.existingSecret }}
        checksum/secret: {{ include (print $.Template.BasePath "/secret.yaml") . | sha256sum }}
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
      terminationGracePeriodSeconds: {{ include "firn.text" (list "terminationGracePeriodSeconds" .Values.terminationGracePeriodSeconds) }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          {{- if eq .Values.seccompProfile.type "Localhost" }}
          {{- toYaml .Values.seccompProfile | nindent 10 }}
          {{- else }}
          {{- omit .Values.seccompProfile "localhostProfile" | toYaml | nindent 10 }}
          {{- end }}
        {{- if .Values.securityContext.enabled }}
        {{- omit .Values.securityContext "enabled" | toYaml | nindent 8 }}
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
          {{- with .Values.extraArgs }}
          args:
            {{- range . }}
            - {{ include "firn.text" (list "extraArgs" .) | quote }}
            {{- end }}
          {{- end }}
          env:
            - name: FIRN_NODES
              value: {{ include "firn.nodes" . | quote }}
            - name: FIRN_DRIVES
              value: {{ if gt (int .Values.drivesPerNode) 1 }}{{ printf "/data{1...%d}" (int .Values.drivesPerNode) | quote }}{{ else }}/data1{{ end }}
            {{- if .Values.zones }}
            - name: FIRN_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            # A variable, because an older firnd rejects an unknown flag. An empty value overrides that of the image.
            - name: FIRN_CONSOLE_ADDRESS
              value: {{ if include "firn.console" . }}"9001"{{ else }}""{{ end }}
            - name: FIRN_STOP_GRACE
              value: {{ include "firn.text" (list "stopGraceSeconds" .Values.stopGraceSeconds) | quote }}
            {{- with .Values.erasure }}
            - name: FIRN_ERASURE
              value: {{ . | quote }}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - name: FIRN_TLS_CERT
              value: {{ print "/etc/firn/tls/" .Values.tls.publicCrt | quote }}
            - name: FIRN_TLS_KEY
              value: {{ print "/etc/firn/tls/" .Values.tls.privateKey | quote }}
            - name: FIRN_PEER_TLS_CA
              value: {{ print "/etc/firn/tls/" .Values.tls.caCrt | quote }}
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
            - name: FIRN_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: clusterKey}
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
            {{- if hasPrefix "s3://" $backup.target }}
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
            - name: metadata
              containerPort: 9100
            - name: shards
              containerPort: 9200
          # The process runs. A node that waits for others, or takes long to open its drives, must not be killed for it.
          livenessProbe:
            httpGet: {path: /firn/health/live, port: s3, scheme: {{ include "firn.scheme" . | upper }}}
            initialDelaySeconds: 5
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It has joined, its drives are open, the metadata can be read, and it is not about to stop.
          readinessProbe:
            httpGet: {path: /firn/health/ready, port: s3, scheme: {{ include "firn.scheme" . | upper }}}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop:
              # Clients are sent elsewhere meanwhile. SIGTERM comes after it.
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
            {{- range $drive := untilStep 1 (int (add1 .Values.drivesPerNode)) 1 }}
            - {name: data{{ $drive }}, mountPath: /data{{ $drive }}}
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
        {{- range $drive := untilStep 1 (int (add1 .Values.drivesPerNode)) 1 }}
        - name: data{{ $drive }}
          emptyDir: {}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    {{- range $drive := untilStep 1 (int (add1 .Values.drivesPerNode)) 1 }}
    - metadata:
        name: data{{ $drive }}
        {{- with $.Values.persistence.annotations }}
        annotations: {{- include "firn.strings" . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [{{ $.Values.persistence.accessMode }}]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "firn.text" (list "persistence.size" $.Values.persistence.size) | quote }}
    {{- end }}
  {{- end }}
