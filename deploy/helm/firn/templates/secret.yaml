{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "firn.secret" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
type: Opaque
data:
  rootUser: {{ required "rootUser, rootPassword and clusterKey are needed, or existingSecret" (include "firn.secretText" (list "rootUser" .Values.rootUser)) | b64enc | quote }}
  rootPassword: {{ required "rootPassword is needed, or existingSecret" (include "firn.secretText" (list "rootPassword" .Values.rootPassword)) | b64enc | quote }}
  clusterKey: {{ required "clusterKey is needed, or existingSecret" (include "firn.secretText" (list "clusterKey" .Values.clusterKey)) | b64enc | quote }}
  {{- with .Values.metrics.token }}
  metricsToken: {{ include "firn.secretText" (list "metrics.token" .) | b64enc | quote }}
  {{- end }}
  {{- $backup := .Values.backup | default dict }}
  {{- if hasPrefix "s3://" ($backup.target | default "") }}
  backupAccessKey: {{ required "backup.accessKey is needed, or existingSecret" (include "firn.secretText" (list "backup.accessKey" $backup.accessKey)) | b64enc | quote }}
  backupSecretKey: {{ required "backup.secretKey is needed, or existingSecret" (include "firn.secretText" (list "backup.secretKey" $backup.secretKey)) | b64enc | quote }}
  {{- end }}
  {{- with .Values.masterKey }}
  masterKey: {{ . | b64enc | quote }}
  {{- end }}
{{- end }}
