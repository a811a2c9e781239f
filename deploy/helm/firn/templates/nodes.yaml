{{- /* The node list is not in the pod template, so that a change of replicas restarts no pod. */}}
{{- if include "firn.assignsNumbers" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "firn.fullname" . }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
data:
  nodes: {{ include "firn.nodes" . | quote }}
{{- end }}
