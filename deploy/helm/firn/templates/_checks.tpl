{{/* Rejects the combinations of values that values.schema.json cannot express. */}}
{{- define "firn.check" -}}
{{- $joins := .Values.joins | default dict -}}
{{- $replicas := include "firn.replicas" . | int -}}
{{- if ne (empty $joins.nodes) (empty $joins.releases) -}}
{{- fail "joins: releases and nodes are needed together" -}}
{{- end -}}
{{- if include "firn.standalone" . -}}
{{- if ne $replicas 1 -}}
{{- fail (printf "replicas: standalone mode has one node, not %d. Remove replicas, or set mode=distributed" $replicas) -}}
{{- end -}}
{{- if $joins.nodes -}}
{{- fail "joins: a standalone server cannot join a cluster" -}}
{{- end -}}
{{- else if and (lt $replicas 2) (not $joins.nodes) -}}
{{- fail "replicas: a cluster needs at least two nodes. For one node, set mode=standalone" -}}
{{- end -}}
{{- if and .Values.tls.enabled (not .Values.tls.certSecret) -}}
{{- fail "tls.certSecret is required: the name of the secret with the certificate" -}}
{{- end -}}
{{- if and (kindIs "slice" .Values.zones) (lt (len .Values.zones) $replicas) -}}
{{- fail (printf "zones: the list needs a zone for each of the %d pods" $replicas) -}}
{{- end -}}
{{- include "firn.checkMode" . -}}
{{- include "firn.checkErasure" . -}}
{{- include "firn.checkVolumeSize" . -}}
{{- include "firn.checkVolumeSizeIsKept" . -}}
{{- include "firn.checkStorageClassIsKept" . -}}
{{- include "firn.checkMetadataVolumes" . -}}
{{- end -}}

{{/* The drives of one mode do not start in the other. Charts before 0.3.0 ignored `mode`. */}}
{{- define "firn.checkMode" -}}
{{- with include "firn.installedVariables" . | fromJsonArray -}}
{{- $installed := has "FIRN_NODES" . | ternary "distributed" "standalone" -}}
{{- if ne $installed ($.Values.mode | default "distributed") -}}
{{- fail (printf "mode: this release is %s, and the mode cannot change. Set mode=%s" $installed $installed) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* firnd's rules for a first start. They are left to firnd if other settings may change the coding or the node list. */}}
{{- define "firn.checkErasure" -}}
{{- $others := concat (keys (.Values.environment | default dict)) (.Values.extraArgs | default list) | join " " -}}
{{- if not (or (.Values.joins | default dict).nodes .Values.envFrom (regexMatch "(?i)erasure|parity|storage_class|nodes|drives|volumes|config|minio_opts" $others)) -}}
{{- $nodes := include "firn.replicas" . | int -}}
{{- $drives := include "firn.drivesPerNode" . | int -}}
{{- $coding := .Values.erasure | default "4+2" -}}
{{- $parity := splitList "+" $coding | last | trim | atoi -}}
{{- $shards := splitList "+" $coding | first | trim | atoi | add $parity -}}
{{- if include "firn.singleVolume" . -}}
{{- if gt $shards 6 -}}
{{- fail (printf "erasure: %s needs %d drives, and a single volume holds 6. Raise drivesPerNode" $coding $shards) -}}
{{- end -}}
{{- else if include "firn.standalone" . -}}
{{- if and (not .Values.erasure) (lt $drives 4) -}}
{{- fail (printf "drivesPerNode: the default erasure coding needs 4 drives. Use 1 or at least 4, or set erasure=1+%d" (sub $drives 1)) -}}
{{- else if and .Values.erasure (gt $shards $drives) -}}
{{- fail (printf "erasure: %s needs %d drives, and drivesPerNode is %d" $coding $shards $drives) -}}
{{- end -}}
{{- else if gt $shards (mul $nodes $parity) -}}
{{- fail (printf "replicas: erasure coding %s needs at least %d nodes, not %d. Add nodes, or set erasure" $coding (div (add $shards $parity -1) $parity) $nodes) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "firn.checkVolumeSizeIsKept" -}}
{{- $name := include "firn.fullname" . -}}
{{- $size := include "firn.volumeSize" . -}}
{{- with dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
{{- $installed := (first .).spec.resources.requests.storage | toString -}}
{{- if ne (include "firn.mebibytes" $installed) (include "firn.mebibytes" $size) -}}
{{- fail (printf "persistence.size: the claims of a StatefulSet cannot change. Keep %s, and enlarge each claim: kubectl -n %s patch pvc data1-%s-0 -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'" $installed $.Release.Namespace $name $size) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The API server rejects this change too, but not if init.yaml has deleted the StatefulSet. */}}
{{- define "firn.checkStorageClassIsKept" -}}
{{- if include "firn.neverFormed" . -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .)) -}}
{{- $values := ternary $.Values.metadataVolumes $.Values.persistence (hasPrefix "meta" .metadata.name) | default dict -}}
{{- if ne (.spec.storageClassName | default "") ($values.storageClass | default "") -}}
{{- fail (printf "%s.storageClass: the class of a claim cannot change. If this is a new installation, uninstall it, delete its claims, and install it again" (ternary "metadataVolumes" "persistence" (hasPrefix "meta" .metadata.name))) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "firn.checkMetadataVolumes" -}}
{{- $wanted := include "firn.metadataVolumes" . | int -}}
{{- if and $wanted (include "firn.singleVolume" .) -}}
{{- fail "metadataVolumes: a standalone server needs several data volumes for that. Raise drivesPerNode" -}}
{{- end -}}
{{- with dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "firn.fullname" .)) -}}
{{- if ne (hasPrefix "meta" (last .).metadata.name) (gt $wanted 0) -}}
{{- fail "metadataVolumes.enabled: the claims of a StatefulSet cannot change. Add a node pool with the new volumes, and drain this one" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Only at the installation, because the claims of a StatefulSet cannot change. */}}
{{- define "firn.checkVolumeSize" -}}
{{- $size := include "firn.volumeSize" . -}}
{{- $least := empty (include "firn.singleVolume" .) | ternary 32 256 -}}
{{- if and .Release.IsInstall .Values.persistence.enabled (lt (include "firn.mebibytes" $size | int) $least) -}}
{{- fail (printf "persistence.size: %s is too small for firnd to start. Use at least %dMi" $size $least) -}}
{{- end -}}
{{- end -}}
