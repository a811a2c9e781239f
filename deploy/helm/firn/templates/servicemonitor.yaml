{{- if .Values.metrics.serviceMonitor.enabled }}
{{- if not .Values.metrics.public }}
{{- fail "metrics.serviceMonitor needs metrics.public=true: every scrape is rejected otherwise" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "firn.fullname" . }}
  namespace: {{ .Values.metrics.serviceMonitor.namespace | default .Release.Namespace }}
  labels:
    {{- include "firn.labels" . | nindent 4 }}
    {{- with .Values.metrics.serviceMonitor.additionalLabels }}
    {{- include "firn.strings" . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    matchNames: [{{ .Release.Namespace }}]
  selector:
    matchLabels:
      {{- include "firn.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes  # One service of the two, or each pod would be scraped twice.
  endpoints:
    - port: {{ include "firn.scheme" . }}
      scheme: {{ include "firn.scheme" . }}
      {{- if .Values.tls.enabled }}
      tlsConfig:
        ca:
          secret: {name: {{ .Values.tls.certSecret }}, key: {{ .Values.tls.caCrt }}}
        serverName: {{ include "firn.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
      {{- end }}
      path: /firn/metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      scrapeTimeout: {{ .Values.metrics.serviceMonitor.scrapeTimeout }}
{{- end }}
