{{/* The secrets that the values set, as the JSON of a Secret's data. */}}
{{- define "firn.givenSecrets" -}}
{{- $data := dict -}}
{{- range $key, $bytesMin := dict "rootUser" 3 "rootPassword" 8 "clusterKey" 16 "acceptedClusterKey" 16 "masterKey" 0 -}}
{{- with include "firn.secretText" (list $key (get $.Values $key)) -}}
{{- if lt (len .) $bytesMin -}}
{{- fail (printf "%s: use at least %d characters, or leave it empty to generate one" $key $bytesMin) -}}
{{- end -}}
{{- if and (hasPrefix "root" $key) (not (regexMatch (printf "^[!-~]{%d,128}$" $bytesMin) (trim .))) -}}
{{- fail (printf "%s: use %d to 128 printable ASCII characters without spaces" $key $bytesMin) -}}
{{- else if and (eq $key "rootUser") (regexMatch "[/=,]" .) -}}
{{- fail "rootUser: it must not contain / = or a comma" -}}
{{- else if eq $key "masterKey" -}}
{{- $names := dict -}}
{{- range regexSplit "[\\s,]+" . -1 | compact -}}
{{- $name := splitList ":" . | first -}}
{{- if or (hasKey $names $name) (not (regexMatch "^[\\w.-]{1,128}:[A-Za-z0-9+/]{43}=$" .)) -}}
{{- fail "masterKey: write NAME:BASE64 with a key from `openssl rand -base64 32`, and each name once" -}}
{{- end -}}
{{- $_ := set $names $name true -}}
{{- end -}}
{{- end -}}
{{- $_ := set $data $key (b64enc .) -}}
{{- end -}}
{{- end -}}
{{- /* The pairs that firnd rejects: base/config/src/config.cpp. */ -}}
{{- $known := list "minioadmin:minioadmin" "minio:minio123" "rustfsadmin:rustfsadmin" "admin:password" "root:password" "seaweedfs:seaweedfs" -}}
{{- $settings := list .Values.environment .Values.extraArgs | toJson -}}
{{- $settings = regexReplaceAll "(?i)default.credentials[\":=]+(false|0|no|off)" $settings "" -}}
{{- if and (has (printf "%v:%v" .Values.rootUser .Values.rootPassword) $known) (not (regexMatch "(?i)default.credentials|config|minio_opts" $settings)) -}}
{{- fail "rootPassword: firnd rejects this well-known credential. Leave it empty to generate one, or set environment.FIRN_ALLOW_DEFAULT_CREDENTIALS=true" -}}
{{- end -}}
{{- with .Values.metrics.token -}}
{{- $_ := set $data "metricsToken" (include "firn.secretText" (list "metrics.token" .) | b64enc) -}}
{{- end -}}
{{- $backup := .Values.backup | default dict -}}
{{- if and $backup.roleArn (or $backup.accessKey $backup.secretKey) -}}
{{- fail "backup: set either roleArn or the keys" -}}
{{- else if and (hasPrefix "s3://" ($backup.target | default "")) (not $backup.roleArn) -}}
{{- range $key := list "accessKey" "secretKey" -}}
{{- $text := include "firn.secretText" (list (print "backup." $key) (get $backup $key)) -}}
{{- $_ := set $data (print "backup" (title $key)) (required (printf "backup.%s is needed, or backup.roleArn or existingSecret" $key) $text | b64enc) -}}
{{- end -}}
{{- end -}}
{{- toJson $data -}}
{{- end -}}

{{/* Takes (list ROOT KEY). A new key would lock out the other nodes, and make the store's own secrets unreadable. */}}
{{- define "firn.checkMayGenerate" -}}
{{- $root := first . -}}
{{- $key := last . -}}
{{- $claim := printf "data1-%s-0" (include "firn.fullname" $root) -}}
{{- if ($root.Values.joins | default dict).nodes -}}
{{- fail (printf "%s: a pool needs the secrets of the cluster that it joins. Set existingSecret" $key) -}}
{{- else if include "firn.installedVariables" $root | fromJsonArray -}}
{{- fail (printf "%s: the release is running, but the Secret %s lacks this key. Set it, or existingSecret" $key (include "firn.secret" $root)) -}}
{{- else if and (eq $key "clusterKey") (lookup "v1" "PersistentVolumeClaim" $root.Release.Namespace $claim) -}}
{{- fail (printf "clusterKey: the claim %s exists, and its data needs the earlier key. Set it or existingSecret, or delete the claims" $claim) -}}
{{- end -}}
{{- include "firn.checkCanKeepSecret" (list $root $key) -}}
{{- end -}}

{{/* Takes (list ROOT WHAT). With a cluster, lookup returns an object even for an empty list. Without one, it returns nothing. */}}
{{- define "firn.checkCanKeepSecret" -}}
{{- $root := first . -}}
{{- if not (or $root.Values.generateSecretsOffline (lookup "v1" "Service" $root.Release.Namespace "")) -}}
{{- fail (printf "%s: this rendering cannot read the cluster, as with Argo CD, helm template or --dry-run=client, so the next one would replace a generated secret. Set it, or existingSecret. If you apply the output only once, set generateSecretsOffline=true" (last .)) -}}
{{- end -}}
{{- end -}}
