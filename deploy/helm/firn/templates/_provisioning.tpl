{{/* One word of a shell command. */}}
{{- define "firn.shellWord" -}}
'{{ toString . | replace "'" "'\\''" }}'
{{- end -}}

{{/* The JSON of an entry of `policies`. */}}
{{- define "firn.policyDocument" -}}
{{- if kindIs "string" .document -}}
{{- .document -}}
{{- else if .document -}}
{{- toJson .document -}}
{{- else -}}
{{- $statements := list -}}
{{- range .statements -}}
{{- $statement := dict "Effect" (.effect | default "Allow") "Action" .actions -}}
{{- with .resources }}{{ $_ := set $statement "Resource" . }}{{ end -}}
{{- $conditions := dict -}}
{{- range .conditions -}}
{{- range $operator, $members := . -}}
{{- $parsed := printf "{%s}" $members | fromJson -}}
{{- if or (not $parsed) (hasKey $parsed "Error") -}}
{{- fail (printf "policies: the condition %s of %s must have the form \"KEY\": VALUE" $operator $.name) -}}
{{- end -}}
{{- $conditions = mergeOverwrite $conditions (dict $operator $parsed) -}}
{{- end -}}
{{- end -}}
{{- with $conditions }}{{ $_ := set $statement "Condition" . }}{{ end -}}
{{- $statements = append $statements $statement -}}
{{- end -}}
{{- /* This is the form of MinIO's chart, so MinIO's rules apply: docs/policies.md. */ -}}
{{- toJson (dict "Version" "2012-10-17" "Id" "firn:minio" "Statement" $statements) -}}
{{- end -}}
{{- end -}}

{{/* The bucket policy for an entry of `buckets` with anonymous access. */}}
{{- define "firn.anonymousPolicy" -}}
{{- $onBucket := list "s3:GetBucketLocation" -}}
{{- $onObjects := list -}}
{{- if ne .policy "upload" -}}
{{- $onBucket = append $onBucket "s3:ListBucket" -}}
{{- $onObjects = append $onObjects "s3:GetObject" -}}
{{- end -}}
{{- if ne .policy "download" -}}
{{- $onBucket = append $onBucket "s3:ListBucketMultipartUploads" -}}
{{- $onObjects = concat $onObjects (list "s3:PutObject" "s3:DeleteObject" "s3:AbortMultipartUpload" "s3:ListMultipartUploadParts") -}}
{{- end -}}
{{- $arn := print "arn:aws:s3:::" .name -}}
{{- toJson (dict "Version" "2012-10-17" "Statement" (list
  (dict "Effect" "Allow" "Principal" "*" "Action" $onBucket "Resource" $arn)
  (dict "Effect" "Allow" "Principal" "*" "Action" $onObjects "Resource" (print $arn "/*")))) -}}
{{- end -}}

{{/* The calls of files/provision.sh. Secret keys stay in the Job's variables. */}}
{{- define "firn.plan" -}}
{{- range .Values.buckets }}
{{- $bucket := include "firn.shellWord" .name }}
create_bucket {{ $bucket }}
{{- if or .versioning .objectlocking }}
set_versioning {{ $bucket }} Enabled
{{- else if kindIs "bool" .versioning }}
suspend_versioning {{ $bucket }}
{{- end }}
{{- if .objectlocking }}
enable_object_lock {{ $bucket }}
{{- end }}
{{- if eq (.policy | default "") "none" }}
delete_bucket_policy {{ $bucket }}
{{- else if .policy }}
put_bucket_policy {{ $bucket }} {{ include "firn.anonymousPolicy" . | include "firn.shellWord" }}
{{- end }}
{{- end }}
{{- range .Values.policies }}
put_policy {{ include "firn.shellWord" .name }} {{ include "firn.policyDocument" . | include "firn.shellWord" }}
{{- end }}
{{- range $index, $user := .Values.users }}
{{- $name := include "firn.shellWord" .accessKey }}
put_user {{ $name }} "$SECRET_KEY_{{ $index }}" {{ eq (toString .enabled) "false" | ternary "disabled" "enabled" }} {{ kindIs "invalid" .policy | ternary "keep" "replace" }}
{{- range include "firn.text" (list "policy" .policy) | nospace | splitList "," | compact }} {{ include "firn.shellWord" . }}{{ end }}
{{- range .grants }}
firn_at_server grant --user {{ $name }}{{ with .prefix }} --prefix={{ include "firn.shellWord" . }}{{ end }} {{ include "firn.shellWord" .level }} {{ include "firn.shellWord" .target }}
{{- end }}
{{- end }}
{{- $flags := dict "url" "url" "targetBucket" "bucket" "keep" "keep" "interval" "interval" "bandwidth" "bandwidth" "region" "region" "kmsKey" "kms-key" "proxy" "proxy" "roleArn" "role-arn" }}
{{- range $index, $backup := .Values.bucketBackups }}
{{- $keys := .existingSecret | empty | ternary "'' ''" (printf `"$BACKUP_ACCESS_KEY_%d" "$BACKUP_SECRET_KEY_%d"` $index $index) }}
add_backup {{ include "firn.shellWord" .bucket }} {{ $keys }} {{ .caCertificates | default "" | include "firn.shellWord" }}
{{- range $field, $flag := $flags }}
{{- with include "firn.text" (list $field (get $backup $field)) }} --{{ $flag }}={{ include "firn.shellWord" . }}{{ end }}
{{- end }}
{{- if .virtualHost }} --virtual-host{{ end }}
{{- end }}
{{ end -}}

{{/* Two entries with one name would overwrite each other. */}}
{{- define "firn.checkUniqueNames" -}}
{{- range $list, $field := dict "buckets" "name" "policies" "name" "users" "accessKey" "bucketBackups" "bucket" -}}
{{- $seen := dict -}}
{{- range get $.Values $list | default list -}}
{{- $name := get . $field -}}
{{- if hasKey $seen (lower $name) }}{{ fail (printf "%s: %s is listed twice" $list $name) }}{{ end -}}
{{- $_ := set $seen (lower $name) true -}}
{{- end -}}
{{- end -}}
{{- end -}}
