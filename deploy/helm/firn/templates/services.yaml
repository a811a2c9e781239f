{{- $name := include "firn.fullname" . }}
# Where S3 clients go: nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.clusterIP }}
  clusterIP: {{ . }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  selector: {{- include "firn.selector" . | nindent 4 }}
  ports:
    - name: {{ include "firn.scheme" . }}
      port: {{ .Values.service.port }}
      targetPort: s3
      {{- with .Values.service.nodePort }}
      nodePort: {{ . }}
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
