{{/* The mode and the sizes that depend on it. `helm upgrade --reuse-values` from an older chart has no `mode`. */}}

{{/* Not empty in standalone mode. */}}
{{- define "firn.standalone" -}}
{{- if eq (.Values.mode | default "") "standalone" }}true{{ end -}}
{{- end -}}

{{- define "firn.replicas" -}}
{{- if kindIs "invalid" .Values.replicas }}{{ if include "firn.standalone" . }}1{{ else }}4{{ end }}{{ else }}{{ int .Values.replicas }}{{ end -}}
{{- end -}}

{{- define "firn.drivesPerNode" -}}
{{- .Values.drivesPerNode | default (ternary 4 1 (empty (include "firn.standalone" .))) | int -}}
{{- end -}}

{{- define "firn.volumeSize" -}}
{{- include "firn.text" (list "persistence.size" .Values.persistence.size) | default (ternary "1Ti" "50Gi" (empty (include "firn.standalone" .))) -}}
{{- end -}}

{{/* One for each copy of the metadata, or 0. */}}
{{- define "firn.metadataVolumes" -}}
{{- if not (.Values.metadataVolumes | default dict).enabled -}}0
{{- else if include "firn.standalone" . -}}{{ .Values.erasure | default "4+2" | splitList "+" | last | atoi | add1 }}
{{- else -}}2{{- end -}}
{{- end -}}

{{- define "firn.metadataVolumeSize" -}}
{{- include "firn.text" (list "metadataVolumes.size" (.Values.metadataVolumes | default dict).size) | default "100Gi" -}}
{{- end -}}

{{/* Not empty if a standalone server keeps its six drives as directories of one volume. */}}
{{- define "firn.singleVolume" -}}
{{- if and (include "firn.standalone" .) (eq (include "firn.drivesPerNode" .) "1") }}true{{ end -}}
{{- end -}}

{{/* A Kubernetes quantity in whole MiB. */}}
{{- define "firn.mebibytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- $unit := regexFind "[A-Za-z]+$" . -}}
{{- divf (mulf (trimSuffix $unit .) (get $units $unit)) 0x1p20 | int64 -}}
{{- end -}}
