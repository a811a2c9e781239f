{{- $name := include "firn.fullname" . }}
{{- if .Values.ingress.enabled }}
{{ include "firn.ingress" (dict "root" . "name" $name "values" .Values.ingress "path" .Values.ingress.path) }}
{{- end }}
{{- if (.Values.consoleIngress | default dict).enabled }}
{{- if not (include "firn.console" .) }}
{{- fail "consoleIngress.enabled needs console.enabled=true" }}
{{- end }}
---
{{ include "firn.ingress" (dict "root" . "name" (print $name "-console") "values" .Values.consoleIngress "path" "/") }}
{{- end }}
