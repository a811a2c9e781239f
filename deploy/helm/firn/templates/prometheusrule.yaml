{{- if (.Values.metrics.prometheusRule | default dict).enabled }}
{{- $rules := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- /* Each release alerts on its own pods only. The ServiceMonitor's job label is the name of the nodes' service. */}}
{{- $own := printf "namespace=%q,job=%q" .Release.Namespace (printf "%s-nodes" (include "firn.fullname" .)) }}
{{- range $group := $rules.groups }}
{{- range $rule := $group.rules }}
{{- $scoped := regexReplaceAll "(firn_\\w+)" $rule.expr (printf "${1}{%s}" $own) | replace "}{" "," }}
{{- $_ := set $rule "expr" $scoped }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "firn.fullname" . }}
  namespace: {{ .Values.metrics.prometheusRule.namespace | default .Release.Namespace }}
  labels:
    {{- include "firn.labels" . | nindent 4 }}
    {{- with .Values.metrics.prometheusRule.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
