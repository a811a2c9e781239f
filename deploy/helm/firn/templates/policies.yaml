{{- $name := include "firn.fullname" . }}
{{- $cluster := not (include "firn.standalone" .) }}
{{- /* One budget covers all pools, because Kubernetes cannot evict a pod that is under two. */}}
{{- if and $cluster .Values.podDisruptionBudget.enabled (not (.Values.joins | default dict).releases) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "firn.clusterLabel" . | nindent 6 }}
{{- end }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $cluster .Values.podDisruptionBudget.enabled $installed (not (dig "spec" "template" "metadata" "labels" "firn/cluster" "" $installed)) }}
---
# Covers the pods of an earlier chart until the upgrade has replaced them.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-earlier
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "firn.selector" . | nindent 6 }}
    matchExpressions:
      - {key: firn/cluster, operator: DoesNotExist}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "firn.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: s3
        {{- if include "firn.console" . }}
        - port: console
        {{- end }}
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels:
              {{ $name }}-client: "true"
        - podSelector:
            matchLabels: {{- include "firn.selector" . | nindent 14 }}
      {{- end }}
    {{- if $cluster }}
    - from:
        - podSelector:
            matchLabels: {{- include "firn.selector" . | nindent 14 }}
      ports:
        - port: metadata
        - port: shards
    {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress:
    {{- if include "firn.restrictsEgress" . }}
    {{- include "firn.internalEgress" . | nindent 4 }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- else }}
    # An explicit rule, because the policy of a joining pool would otherwise restrict these pods.
    - {}
    {{- end }}
{{- end }}
{{- if and .Values.networkPolicy.enabled (.Values.joins | default dict).releases }}
---
# Lets the nodes of all pools reach each other. It adds to the policies of the joined releases.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-pools
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "firn.allPools" . | nindent 4 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector: {{- include "firn.allPools" . | nindent 12 }}
  egress:
    - to:
        - podSelector: {{- include "firn.allPools" . | nindent 12 }}
{{- end }}
