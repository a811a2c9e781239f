{{- define "firn.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{- define "firn.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else if contains (include "firn.name" .) .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "firn.name" .) | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "firn.selector" -}}
app.kubernetes.io/name: {{ include "firn.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "firn.labels" -}}
{{ include "firn.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- with .Values.additionalLabels }}
{{ include "firn.strings" . }}
{{- end }}
{{- end -}}

{{- define "firn.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "firn.fullname" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "firn.secret" -}}
{{- default (include "firn.fullname" .) .Values.existingSecret -}}
{{- end -}}

{{- define "firn.scheme" -}}
{{- ternary "https" "http" .Values.tls.enabled -}}
{{- end -}}

{{/* Not empty if the console is on. `helm upgrade --reuse-values` from an older chart has no such value. */}}
{{- define "firn.console" -}}
{{- if (.Values.console | default dict).enabled }}true{{ end -}}
{{- end -}}

{{- define "firn.consolePort" -}}
{{- (.Values.consoleService | default dict).port | default 9001 -}}
{{- end -}}

{{/* The names of firnd's variables in the installed StatefulSet, as a JSON list. Empty without one, and in `helm template`. */}}
{{- define "firn.installedVariables" -}}
{{- $names := list -}}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .)) -}}
{{- range .env }}{{ $names = append $names .name }}{{ end -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}

{{/*
The pod's ids and other settings of `securityContext`, as JSON. OpenShift assigns the ids, and by default rejects a pod with
others. An installation that runs with fixed ids keeps them, because its files have that owner.
*/}}
{{- define "firn.podSecurityContext" -}}
{{- $context := .Values.securityContext.enabled | default false | ternary (omit .Values.securityContext "enabled") dict -}}
{{- $omitsIds := .Values.openShift -}}
{{- if and (kindIs "invalid" $omitsIds) (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .) -}}
{{- $hasFixedIds := dig "spec" "template" "spec" "securityContext" "runAsUser" false $installed -}}
{{- $omitsIds = and (eq (int $context.runAsUser) 10001) (not $hasFixedIds) -}}
{{- end -}}
{{- if $omitsIds }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end -}}
{{- toJson $context -}}
{{- end -}}

{{/* Not empty if egress is restricted. Values reused from a chart before 0.3.0 lack the switch, and keep that chart's policy. */}}
{{- define "firn.restrictsEgress" -}}
{{- with .Values.networkPolicy -}}
{{- if or .restrictEgress .extraEgress (not (hasKey . "restrictEgress")) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Egress rules for the nodes and DNS. */}}
{{- define "firn.internalEgress" -}}
- to:
    - podSelector:
        matchLabels: {{- include "firn.selector" . | nindent 10 }}
- ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
{{- end -}}

{{/* FIRN_NODES, which is the same on every node. */}}
{{- define "firn.nodes" -}}
{{- $name := include "firn.fullname" . -}}
{{- $own := printf "%s://%s-{0...%d}.%s-nodes.%s.svc.%s:9000" (include "firn.scheme" .) $name (sub (include "firn.replicas" .) 1) $name .Release.Namespace .Values.clusterDomain -}}
{{- append ((.Values.joins | default dict).nodes | default list) $own | join " " -}}
{{- end -}}

{{/* On the pods of all pools. Its value is the release that founded the cluster. */}}
{{- define "firn.clusterLabel" -}}
firn/cluster: {{ (.Values.joins | default dict).releases | default (list .Release.Name) | first | quote }}
{{- end -}}

{{/* Not empty if pods restart without regard for the cluster. Values reused from an older chart have no `rollout`. */}}
{{- define "firn.forcesRollout" -}}
{{- if (.Values.rollout | default dict).force }}true{{ end -}}
{{- end -}}

{{- define "firn.stopWaitSeconds" -}}
{{- $given := (.Values.rollout | default dict).stopWaitSeconds -}}
{{- if or (include "firn.standalone" .) (include "firn.forcesRollout" .) }}0{{ else if kindIs "invalid" $given }}540{{ else }}{{ int $given }}{{ end -}}
{{- end -}}

{{/* Selects the pods of all pools of the cluster. */}}
{{- define "firn.allPools" -}}
{{- if (.Values.joins | default dict).releases -}}
matchLabels:
  app.kubernetes.io/name: {{ include "firn.name" . }}
matchExpressions:
  - key: app.kubernetes.io/instance
    operator: In
    values: {{- append (.Values.joins | default dict).releases .Release.Name | toYaml | nindent 6 }}
{{- else -}}
matchLabels: {{- include "firn.selector" . | nindent 2 }}
{{- end -}}
{{- end -}}

{{/*
A value as it was written; takes (list NAME VALUE). Helm parses numbers as floats and would print 1209600 as 1.2096e+06.
Fails where the spelling is lost: more digits than a float holds, or a tag such as 1.10.
*/}}
{{- define "firn.text" -}}
{{- $name := first . -}}
{{- $value := last . -}}
{{- if kindIs "float64" $value -}}
{{- if or (and (eq $name "image.tag") (ne (floor $value) $value)) (ge $value 9007199254740992.0) -}}
{{- fail (printf "%s: put the value in quotes, because YAML reads it as a floating-point number" $name) -}}
{{- end -}}
{{- toJson $value -}}
{{- else if kindIs "slice" $value -}}
{{- range $index, $item := $value }}{{ if $index }},{{ end }}{{ include "firn.text" (list $name $item) }}{{ end -}}
{{- else if not (kindIs "invalid" $value) -}}
{{- toString $value -}}
{{- end -}}
{{- end -}}

{{/* The same for a secret, where even a whole number may have lost leading zeros. */}}
{{- define "firn.secretText" -}}
{{- if or (kindIs "float64" (last .)) (kindIs "bool" (last .)) -}}
{{- fail (printf "%s: put the value in quotes, because YAML does not read it as text" (first .)) -}}
{{- end -}}
{{- include "firn.text" . -}}
{{- end -}}

{{/* Labels or annotations as YAML. Kubernetes accepts only strings as their values. */}}
{{- define "firn.strings" -}}
{{- $strings := dict -}}
{{- range $name, $value := . -}}
{{- $_ := set $strings $name (include "firn.text" (list $name $value)) -}}
{{- end -}}
{{- toYaml $strings -}}
{{- end -}}
