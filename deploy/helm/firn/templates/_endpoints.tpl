{{/* A Service for a port of the ready nodes. Takes a dict with root, name, values, port and target. */}}
{{- define "firn.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace }}
  labels: {{- include "firn.labels" .root | nindent 4 }}
  {{- with .values.annotations }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .values.type | default "ClusterIP" }}
  {{- with .values.clusterIP }}
  clusterIP: {{ . }}
  {{- end }}
  {{- with .values.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .values.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  selector: {{- include "firn.selector" .root | nindent 4 }}
  ports:
    - name: {{ include "firn.scheme" .root }}
      port: {{ .port }}
      targetPort: {{ .target }}
      {{- with .values.nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end -}}

{{/* An Ingress for the Service of the same name. Takes a dict with root, name, values and path. */}}
{{- define "firn.ingress" -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "firn.labels" .root | nindent 4 }}
    {{- with .values.labels }}
    {{- include "firn.strings" . | nindent 4 }}
    {{- end }}
  {{- with .values.annotations }}
  annotations: {{- include "firn.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- with .values.ingressClassName }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .values.tls }}
  tls: {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range .values.hosts | default (list "") }}
    - {{- if . }}
      host: {{ tpl . $.root | quote }}
      {{- end }}
      http:
        paths:
          - path: {{ $.path }}
            pathType: Prefix
            backend:
              service:
                name: {{ $.name }}
                port:
                  name: {{ include "firn.scheme" $.root }}
    {{- end }}
{{- end -}}
