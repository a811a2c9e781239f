{{- /* The Job that applies `buckets`, `policies`, `users` and `bucketBackups`. */}}
{{- include "firn.checkUniqueNames" . }}
{{- range .Values.buckets }}
{{- if has .name (list "firn" "minio") }}{{ fail (printf "buckets: the name %s is reserved" .name) }}{{ end }}
{{- end }}
{{- range .Values.bucketBackups }}
{{- if eq (empty .existingSecret) (empty .roleArn) }}{{ fail (printf "bucketBackups: %s needs either existingSecret or roleArn" .bucket) }}{{ end }}
{{- end }}
{{- if and (or .Values.buckets .Values.policies .Values.users .Values.bucketBackups) (not .Values.maintenance) }}
{{- $fullname := include "firn.fullname" . }}
{{- $name := print $fullname "-provision" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
data:
  {{- (.Files.Glob "files/*.sh").AsConfig | nindent 2 }}
  {{- dict "plan.sh" (include "firn.plan" . | trimPrefix "\n") | toYaml | nindent 2 }}
{{- $secretKeys := list }}
{{- range $index, $user := .Values.users }}
{{- $source := dict "name" (print $fullname "-users") "key" (toString .accessKey) }}
{{- if .existingSecret }}
{{- $source = dict "name" (tpl .existingSecret $) "key" (.existingSecretKey | default "secretKey") }}
{{- end }}
{{- $secretKeys = append $secretKeys (set $source "variable" (printf "SECRET_KEY_%d" $index)) }}
{{- end }}
{{- range $index, $backup := .Values.bucketBackups }}
{{- with .existingSecret }}
{{- $secretKeys = append $secretKeys (dict "name" (tpl . $) "key" "accessKey" "variable" (printf "BACKUP_ACCESS_KEY_%d" $index)) }}
{{- $secretKeys = append $secretKeys (dict "name" (tpl . $) "key" "secretKey" "variable" (printf "BACKUP_SECRET_KEY_%d" $index)) }}
{{- end }}
{{- end }}
{{- /* A mesh may require its sidecar here. A native sidecar ends with the Job. */}}
{{- $mesh := dict }}
{{- if semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version }}
{{- $mesh = dict "sidecar.istio.io/nativeSidecar" "true" "config.alpha.linkerd.io/proxy-enable-native-sidecar" "true" }}
{{- end }}
{{- $pod := dict "root" . "job" "provision" "restartPolicy" "Never" "env" (dict "FIRN_ENDPOINT" (include "firn.serviceUrl" .)) "secretEnv" $secretKeys "annotations" $mesh }}
{{- /* /tmp holds a secret key for a moment. */}}
{{- $_ := set $pod "volumes" (list (dict "name" "provision" "configMap" (dict "name" $name)) (dict "name" "tmp" "emptyDir" (dict "medium" "Memory"))) }}
{{- $_ := set $pod "volumeMounts" (list (dict "name" "provision" "mountPath" "/provision" "readOnly" true) (dict "name" "tmp" "mountPath" "/tmp")) }}
{{- $command := list "sh" "/provision/provision.sh" }}
{{- $upgrade := dict "name" $name "hook" "post-install,post-upgrade" "command" (toJson $command) }}
{{- /* It ends within Helm's default timeout of five minutes, even if no node is ready. */}}
{{- $rollback := dict "name" (print $fullname "-reprovision") "hook" "post-rollback" "inRollback" true "command" (include "firn.neverFailing" (list $command 120)) }}
{{- range list $upgrade $rollback }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .name }}
  namespace: {{ $.Release.Namespace }}
  {{- include "firn.jobMetadata" (list $ (dict "helm.sh/hook" .hook "helm.sh/hook-delete-policy" "before-hook-creation")) | nindent 2 }}
spec:
  # A node may restart during an upgrade. The script can be repeated.
  backoffLimit: 3
  activeDeadlineSeconds: 3600
  ttlSecondsAfterFinished: 86400
  template: {{- include "firn.jobTemplate" (merge (pick . "command" "inRollback") $pod) | nindent 4 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec: {{- include "firn.jobNetworkPolicy" (list . "provision") | nindent 2 }}
{{- end }}
{{- end }}
