{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "firn.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
