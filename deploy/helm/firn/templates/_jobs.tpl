{{/* Takes (list ROOT JOB). The labels that select the pod of the Job NAME-JOB. */}}
{{- define "firn.jobSelector" -}}
app.kubernetes.io/name: {{ include "firn.name" (first .) }}-{{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- end -}}

{{/* Takes (list ROOT ANNOTATIONS). The labels and annotations of a Job. Values reused from an older chart have no `jobs`. */}}
{{- define "firn.jobMetadata" -}}
{{- $jobs := (first .).Values.jobs | default dict -}}
labels: {{- merge (include "firn.labels" (first .) | fromYaml) ($jobs.labels | default dict) | include "firn.strings" | nindent 2 }}
{{- with merge (deepCopy (last .)) ($jobs.annotations | default dict) }}
annotations: {{- include "firn.strings" . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* A namespace with a quota on CPU limits rejects a pod without one. So a Job has a limit if the nodes have. */}}
{{- define "firn.jobResources" -}}
{{- $limits := dict "memory" "256Mi" "ephemeral-storage" "64Mi" -}}
{{- if ((.Values.resources | default dict).limits | default dict).cpu }}{{ $_ := set $limits "cpu" "500m" }}{{ end -}}
{{- $defaults := dict "requests" (dict "cpu" "50m" "memory" "64Mi" "ephemeral-storage" "16Mi") "limits" $limits -}}
{{- (.Values.jobs | default dict).resources | default $defaults | toYaml -}}
{{- end -}}

{{/*
Takes (list COMMAND SECONDS). The command for a rollback, as JSON. If a hook fails there, Helm leaves the release in
pending-rollback and rejects every later upgrade. So this one only logs a failure. With 0 seconds, it has no time limit.
*/}}
{{- define "firn.neverFailing" -}}
{{- $script := printf `timeout %d "$@" || echo "This step failed, and the rollback continues without it."` (last .) -}}
{{- concat (list "sh" "-c" $script "rollback") (first .) | toJson -}}
{{- end -}}

{{/* Takes (list ROOT JOB). The command that runs files/hooks/JOB.sh, as JSON. */}}
{{- define "firn.hookCommand" -}}
{{- list "sh" "-c" (printf "files/hooks/%s.sh" (last .) | (first .).Files.Get) (print (last .) ".sh") | toJson -}}
{{- end -}}

{{/*
A pod template that runs a command with the root credential. Takes a dict of root, job, restartPolicy, command (JSON),
env and annotations, and optionally args, secretEnv, volumes, volumeMounts and inRollback.
*/}}
{{- define "firn.jobTemplate" -}}
{{- $root := .root -}}
{{- $values := $root.Values -}}
{{- $jobs := $values.jobs | default dict -}}
{{- $node := (include (print $root.Template.BasePath "/statefulset.yaml") $root | fromYaml).spec.template.spec -}}
{{- $selector := include "firn.jobSelector" (list $root .job) | fromYaml -}}
{{- /* Argo CD also runs this hook before its first sync, when no other object exists. */ -}}
{{- $runsFirst := eq .job "prepare" -}}
{{- /* The revision of a rollback may name a Secret that is gone. A pod that waited for it would lock the release. */ -}}
{{- $needsNoSecret := or $runsFirst (not (empty .inRollback)) -}}
{{- $volumes := .volumes | default list -}}
{{- $mounts := .volumeMounts | default list -}}
{{- if $values.tls.enabled -}}
{{- /* A standalone server may have a certificate of a public CA. The other pods wait until the Secret exists. */ -}}
{{- $isOptional := or $needsNoSecret (not (empty (include "firn.standalone" $root))) -}}
{{- $secret := dict "secretName" $values.tls.certSecret "items" (list (dict "key" $values.tls.caCrt "path" "ca.crt")) "optional" $isOptional -}}
{{- $volumes = append $volumes (dict "name" "tls" "secret" $secret) -}}
{{- $mounts = append $mounts (dict "name" "tls" "mountPath" "/etc/firn/tls" "readOnly" true) -}}
{{- end -}}
{{- $annotations := merge (dict "kube-score/ignore" "container-image-pull-policy") .annotations -}}
{{- range $name, $value := $jobs.podAnnotations }}{{ $_ := set $annotations $name $value }}{{ end -}}
metadata:
  labels:
    {{- merge (dict (print (include "firn.fullname" $root) "-client") "true") $selector ($jobs.podLabels | default dict) ($values.additionalLabels | default dict) | include "firn.strings" | nindent 4 }}
  annotations: {{- include "firn.strings" $annotations | nindent 4 }}
spec:
  restartPolicy: {{ .restartPolicy }}
  {{- if or (not $runsFirst) (not $values.serviceAccount.create) (lookup "v1" "ServiceAccount" $root.Release.Namespace $node.serviceAccountName) }}
  serviceAccountName: {{ $node.serviceAccountName }}
  {{- end }}
  {{- pick $node "automountServiceAccountToken" "enableServiceLinks" "imagePullSecrets" "priorityClassName" "runtimeClassName" "securityContext" "nodeSelector" "tolerations" | toYaml | nindent 2 }}
  containers:
    - name: {{ .job }}
      {{- pick (first $node.containers) "image" "imagePullPolicy" "securityContext" | toYaml | nindent 6 }}
      command: {{ .command }}
      {{- with .args }}
      args: {{- toYaml . | nindent 8 }}
      {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      env:
        {{- range $variable, $value := .env }}
        - name: {{ $variable }}
          value: {{ $value | quote }}
        {{- end }}
        - name: FIRN_ROOT_USER
          valueFrom:
            secretKeyRef: {name: {{ include "firn.secret" $root }}, key: rootUser, optional: {{ $needsNoSecret }}}
        - name: FIRN_ROOT_PASSWORD
          valueFrom:
            secretKeyRef: {name: {{ include "firn.secret" $root }}, key: rootPassword, optional: {{ $needsNoSecret }}}
        {{- if $values.tls.enabled }}
        - name: CA_FILE
          value: /etc/firn/tls/ca.crt
        {{- end }}
        {{- range .secretEnv }}
        - name: {{ .variable }}
          valueFrom:
            secretKeyRef: {name: {{ .name | quote }}, key: {{ .key | quote }}, optional: {{ $needsNoSecret }}}
        {{- end }}
      resources: {{- include "firn.jobResources" $root | nindent 8 }}
      {{- with $mounts }}
      volumeMounts: {{- toYaml . | nindent 8 }}
      {{- end }}
  {{- with $volumes }}
  volumes: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* The annotations that keep a service mesh from adding a sidecar, which would keep a Job from ending. */}}
{{- define "firn.outsideMesh" -}}
sidecar.istio.io/inject: "false"
linkerd.io/inject: disabled
{{- end -}}

{{/* Takes (list ROOT JOB). The spec of a policy that lets a Job work in a namespace that denies all traffic by default. */}}
{{- define "firn.jobNetworkPolicy" -}}
podSelector:
  matchLabels: {{- include "firn.jobSelector" . | nindent 4 }}
policyTypes: [Ingress, Egress]
egress: {{- include "firn.internalEgress" (first .) | nindent 2 }}
{{- end -}}

{{/* Takes (list ROOT SCHEME ORDINAL). The S3 URL of a pod. */}}
{{- define "firn.podUrl" -}}
{{- $root := first . -}}
{{- $name := include "firn.fullname" $root -}}
{{- printf "%s://%s-%v.%s-nodes.%s.svc.%s:9000" (index . 1) $name (last .) $name $root.Release.Namespace $root.Values.clusterDomain -}}
{{- end -}}

{{/* Not empty if the cluster assigns node numbers. Pods without volumes must found their cluster again by themselves. */}}
{{- define "firn.assignsNumbers" -}}
{{- if and .Values.persistence.enabled (not (include "firn.standalone" .)) }}true{{ end -}}
{{- end -}}

{{- define "firn.initName" -}}
{{- include "firn.fullname" . | trunc 49 | trimSuffix "-" }}-init
{{- end -}}

{{/*
Not empty if the cluster has yet to be created. An upgrade may repeat an installation of which the API server rejected the
StatefulSet, the Job or both. So the StatefulSet has the annotation firn/init until an upgrade finds the cluster formed.
*/}}
{{- define "firn.needsInit" -}}
{{- if and (include "firn.assignsNumbers" .) (not .Values.maintenance) (not (.Values.joins | default dict).nodes) -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .) -}}
{{- $wasRequested := dig "metadata" "annotations" "firn/init" "" $installed -}}
{{- $hasFormed := dig "status" "readyReplicas" 0 $installed -}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items -}}
{{- if hasPrefix (print (include "firn.initName" $) "-") .metadata.name -}}
{{- $hasFormed = or $hasFormed (dig "status" "succeeded" 0 .) -}}
{{- /* That chart wrote no annotation. */ -}}
{{- $wasRequested = or $wasRequested (eq (dig "metadata" "labels" "helm.sh/chart" "" $installed) "firn-0.4.0") -}}
{{- end -}}
{{- end -}}
{{- if or .Release.IsInstall (not $installed) (and $wasRequested (not $hasFormed)) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if this upgrade corrects an installation whose pods exist, but have not formed a cluster. */}}
{{- define "firn.neverFormed" -}}
{{- if and .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .)) -}}
{{- include "firn.needsInit" . -}}
{{- end -}}
{{- end -}}
