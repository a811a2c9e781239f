{{- $name := include "firn.fullname" . }}
# Where S3 clients go: nodes that are ready.
{{ include "firn.service" (dict "root" . "name" $name "values" .Values.service "port" .Values.service.port "target" "s3") }}
{{- if include "firn.console" . }}
---
{{ include "firn.service" (dict "root" . "name" (print $name "-console") "values" (.Values.consoleService | default dict) "port" (include "firn.consolePort" .) "target" "console") }}
{{- end }}
---
# The nodes' own names. They find each other before they are ready: that is how they get ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "firn.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "firn.selector" . | nindent 4 }}
  ports:
    - name: {{ include "firn.scheme" . }}
      port: 9000
      targetPort: s3
    - name: metadata
      port: 9100
      targetPort: metadata
    - name: shards
      port: 9200
      targetPort: shards
