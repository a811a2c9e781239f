{{- /* The Job that drains surplus nodes, and rejects a change that would stop a node that the cluster needs. */}}
{{- if not (or (include "firn.standalone" .) .Values.maintenance) }}
{{- $fullname := include "firn.fullname" . }}
{{- $name := print $fullname "-prepare" }}
{{- $replicas := include "firn.replicas" . | int }}
{{- $args := include "firn.forcesRollout" . | empty | ternary list (list "--force") }}
{{- $args = concat $args (list "--pool" (printf "%s-*.%s-nodes[.:]*" $fullname $fullname) "--members") }}
{{- range until $replicas }}
{{- $args = append $args (printf "%s-%d.*" $fullname .) }}
{{- end }}
{{- $env := dict "FIRN_ENDPOINT" (include "firn.serviceUrl" .) "SURPLUS_ENDPOINT" (include "firn.podUrl" (list . "http" $replicas)) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template: {{- include "firn.jobTemplate" (dict "root" . "job" "prepare" "restartPolicy" "Never" "args" $args "env" $env) | nindent 4 }}
{{- if .Values.networkPolicy.enabled }}
---
# Lets the Job work in a namespace that denies all traffic by default.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels: {{- include "firn.jobSelector" (list . "prepare") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress: {{- include "firn.internalEgress" . | nindent 4 }}
{{- end }}
{{- end }}
