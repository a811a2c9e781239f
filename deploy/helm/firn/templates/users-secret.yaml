{{- /* The secret keys of `users`, by access key. A generated one is kept across upgrades. */}}
{{- $name := printf "%s-users" (include "firn.fullname" .) }}
{{- $data := dict }}
{{- $generates := false }}
{{- range .Values.users }}
{{- if and .existingSecret .secretKey }}
{{- fail (printf "users: %s has both secretKey and existingSecret" .accessKey) }}
{{- else if .secretKey }}
{{- $_ := set $data .accessKey (b64enc .secretKey) }}
{{- else if not .existingSecret }}
{{- $generates = true }}
{{- include "firn.checkCanKeepSecret" (list $ (printf "users: the secretKey of %s" .accessKey)) }}
{{- $stored := (lookup "v1" "Secret" $.Release.Namespace $name).data | default dict }}
{{- $_ := set $data .accessKey (get $stored .accessKey | default (randAlphaNum 40 | b64enc)) }}
{{- end }}
{{- end }}
{{- if $data }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  {{- if $generates }}
  annotations:
    helm.sh/resource-policy: keep  # The users outlive the release.
  {{- end }}
type: Opaque
data: {{- toYaml $data | nindent 2 }}
{{- end }}
