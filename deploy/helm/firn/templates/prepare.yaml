{{- /* The Jobs that drain surplus nodes. Before an upgrade, one also rejects a change that would stop a node that the cluster needs. */}}
{{- $isOff := eq (toString (.Values.rollout | default dict).prepare) "false" }}
{{- if not (or (include "firn.standalone" .) .Values.maintenance $isOff) }}
{{- $fullname := include "firn.fullname" . }}
{{- $name := print $fullname "-prepare" }}
{{- $replicas := include "firn.replicas" . | int }}
{{- $pool := list "--pool" (printf "%s-*.%s-nodes[.:]*" $fullname $fullname) "--members" }}
{{- range until $replicas }}
{{- $pool = append $pool (printf "%s-%d.*" $fullname .) }}
{{- end }}
{{- $env := dict "FIRN_ENDPOINT" (include "firn.serviceUrl" .) "SURPLUS_ENDPOINT" (include "firn.podUrl" (list . "http" $replicas)) }}
{{- $pod := dict "root" . "job" "prepare" "restartPolicy" "Never" "env" $env "annotations" (include "firn.outsideMesh" . | fromYaml) }}
{{- $command := include "firn.hookCommand" (list . "prepare") }}
{{- $upgrade := dict "name" $name "hook" "pre-upgrade" "command" $command "args" (include "firn.forcesRollout" . | empty | ternary $pool (prepend $pool "--force")) }}
{{- $rollback := dict "name" (print $fullname "-rollback") "hook" "pre-rollback" "command" (include "firn.neverFailing" (list (fromJsonArray $command) 0)) "args" (concat (list "--force" "--stall-timeout" "60") $pool) }}
{{- /* A drain may take days, so only this first Job can have a deadline. It fails if its pod cannot start. */}}
{{- $preflight := dict "name" (print $fullname "-preflight") "hook" "pre-upgrade" "command" `["true"]` "weight" -1 "deadline" ((.Values.rollout | default dict).preflightSeconds | default 600) }}
{{- range include "firn.neverFormed" . | empty | ternary (list $preflight $upgrade $rollback) (list $rollback) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .name }}
  namespace: {{ $.Release.Namespace }}
  {{- $annotations := dict "helm.sh/hook" .hook "helm.sh/hook-weight" (.weight | default 0) "helm.sh/hook-delete-policy" "before-hook-creation" "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "firn.jobMetadata" (list $ $annotations) | nindent 2 }}
spec:
  backoffLimit: 0
  {{- with .deadline }}
  activeDeadlineSeconds: {{ int . }}
  {{- end }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "firn.jobTemplate" (merge (pick . "command" "args") $pod) | nindent 4 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    # It stays, because a drain continues after Helm's timeout.
    helm.sh/hook-delete-policy: before-hook-creation
spec: {{- include "firn.jobNetworkPolicy" (list . "prepare") | nindent 2 }}
{{- end }}
{{- end }}
