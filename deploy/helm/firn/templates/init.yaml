{{- /* The Job that creates the cluster. It must not expire, or Argo CD would run it again. */}}
{{- if include "firn.needsInit" . }}
{{- $name := include "firn.initName" . }}
{{- $env := dict "FIRN_ENDPOINT" (include "firn.podUrl" (list . (include "firn.scheme" .) 0)) }}
{{- $template := include "firn.jobTemplate" (dict "root" . "job" "init" "restartPolicy" "OnFailure" "command" (include "firn.hookCommand" (list . "init")) "annotations" (include "firn.outsideMesh" . | fromYaml) "args" (list "--patience" "3600") "env" $env) }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's template cannot change, so another template has another name.
  name: {{ $name }}-{{ sha256sum $template | trunc 8 }}
  namespace: {{ .Release.Namespace }}
  {{- include "firn.jobMetadata" (list . dict) | nindent 2 }}
spec:
  backoffLimit: 1000
  template: {{- $template | nindent 4 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec: {{- include "firn.jobNetworkPolicy" (list . "init") | nindent 2 }}
{{- end }}
{{- if and (include "firn.neverFormed" .) (ne (toString (.Values.rollout | default dict).prepare) "false") }}
---
{{- /*
A rolling update waits until each new pod is ready, and none is before all run with the corrected values. So this hook
has Helm delete the StatefulSet, which the upgrade then creates again. The claims stay.
*/}}
{{- $stateful := include (print .Template.BasePath "/statefulset.yaml") . | fromYaml }}
{{- $_ := set $stateful.spec "replicas" 0 }}
{{- /* Helm fills it in. Kustomize, as a post-renderer, rejects two objects with the same name and namespace. */}}
{{- $_ := unset $stateful.metadata "namespace" }}
{{- $_ := set $stateful.metadata.annotations "helm.sh/hook" "pre-upgrade" }}
{{- $_ := set $stateful.metadata.annotations "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{ toYaml $stateful }}
{{- end }}
{{- end }}
