{{- /* Copies of the nodes' pods that run sleep instead of firnd. */}}
{{- if .Values.maintenance }}
{{- if not .Values.persistence.enabled }}
{{- fail "maintenance=true needs persistence: without it the drives are deleted with their pods" }}
{{- end }}
{{- $name := include "firn.fullname" . }}
{{- $stateful := include (print $.Template.BasePath "/statefulset.yaml") . | fromYaml }}
{{- $locks := include "firn.singleVolume" . | empty | ternary "/data*/firn.lock" "/data1/drive*/firn.lock" }}
{{- range $node := until (include "firn.replicas" . | int) }}
{{- $spec := deepCopy $stateful.spec.template.spec }}
{{- $spec = omit $spec "affinity" "topologySpreadConstraints" | merge (dict "hostname" (printf "%s-%d" $name $node) "terminationGracePeriodSeconds" 1) }}
{{- $container := pick (first $spec.containers) "image" "imagePullPolicy" "env" "envFrom" "resources" "securityContext" "volumeMounts" }}
{{- $_ := set $container "name" "firn" }}
{{- $_ := set $container "command" (list "sleep" "infinity") }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "tmp" "mountPath" "/tmp")) }}
{{- range $kind, $amounts := $container.resources }}
{{- $_ := set $container.resources $kind (omit $amounts "ephemeral-storage") }}
{{- end }}
{{- /* Two pods on one machine can mount the same volume, so wait until firnd has exited. */}}
{{- $first := deepCopy $container | merge (dict "name" "firnd-has-ended" "command" (list "sh" "-c" (printf "for lock in %s; do flock $lock true || :; done" $locks))) }}
{{- $volumes := append ($spec.volumes | default list) (dict "name" "tmp" "emptyDir" dict) }}
{{- range $claim := $stateful.spec.volumeClaimTemplates }}
{{- $drive := $claim.metadata.name }}
{{- $volumes = append $volumes (dict "name" $drive "persistentVolumeClaim" (dict "claimName" (printf "%s-%s-%d" $drive $name $node))) }}
{{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-{{ $node }}-maintenance
  namespace: {{ $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: {{ include "firn.name" $ }}-maintenance
    app.kubernetes.io/instance: {{ $.Release.Name }}
  annotations:
    kube-score/ignore: container-image-pull-policy,pod-networkpolicy,container-ephemeral-storage-request-and-limit
spec: {{- merge (dict "initContainers" (list $first) "containers" (list $container) "volumes" $volumes) $spec | toYaml | nindent 2 }}
{{- end }}
{{- end }}
