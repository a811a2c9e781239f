{{/* Takes (list ROOT JOB). The labels that select the pod of the Job NAME-JOB. */}}
{{- define "firn.jobSelector" -}}
app.kubernetes.io/name: {{ include "firn.name" (first .) }}-{{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- end -}}

{{/* Takes a dict of root, job, restartPolicy, args and env. A pod template that runs files/hooks/JOB.sh as the root user. */}}
{{- define "firn.jobTemplate" -}}
{{- $root := .root -}}
{{- $values := $root.Values -}}
{{- $node := (include (print $root.Template.BasePath "/statefulset.yaml") $root | fromYaml).spec.template.spec -}}
{{- $selector := include "firn.jobSelector" (list $root .job) | fromYaml -}}
metadata:
  labels:
    {{- merge (dict (print (include "firn.fullname" $root) "-client") "true") $selector ($values.additionalLabels | default dict) | include "firn.strings" | nindent 4 }}
  annotations:  # A sidecar would keep the Job from ending.
    sidecar.istio.io/inject: "false"
    linkerd.io/inject: disabled
    kube-score/ignore: container-image-pull-policy
spec:
  restartPolicy: {{ .restartPolicy }}
  {{- /* Argo CD also runs a hook before its first sync, when no other object exists. */}}
  {{- if or (ne .job "prepare") (not $values.serviceAccount.create) (lookup "v1" "ServiceAccount" $root.Release.Namespace $node.serviceAccountName) }}
  serviceAccountName: {{ $node.serviceAccountName }}
  {{- end }}
  {{- pick $node "automountServiceAccountToken" "enableServiceLinks" "imagePullSecrets" "priorityClassName" "runtimeClassName" "securityContext" "nodeSelector" "tolerations" | toYaml | nindent 2 }}
  containers:
    - name: {{ .job }}
      {{- pick (first $node.containers) "image" "imagePullPolicy" "securityContext" | toYaml | nindent 6 }}
      command:
        - sh
        - -c
        - {{ printf "files/hooks/%s.sh" .job | $root.Files.Get | toJson }}
        - {{ .job }}.sh
      args: {{- toYaml .args | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      env:
        {{- range $variable, $value := .env }}
        - name: {{ $variable }}
          value: {{ $value | quote }}
        {{- end }}
        - name: FIRN_ROOT_USER
          valueFrom:
            secretKeyRef: {name: {{ include "firn.secret" $root }}, key: rootUser, optional: {{ eq .job "prepare" }}}
        - name: FIRN_ROOT_PASSWORD
          valueFrom:
            secretKeyRef: {name: {{ include "firn.secret" $root }}, key: rootPassword, optional: {{ eq .job "prepare" }}}
        {{- if $values.tls.enabled }}
        - name: CA_FILE
          value: /etc/firn/tls/ca.crt
        {{- end }}
      resources:
        requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
        limits: {memory: 256Mi, ephemeral-storage: 64Mi}
      {{- if $values.tls.enabled }}
      volumeMounts:
        - {name: tls, mountPath: /etc/firn/tls, readOnly: true}
  volumes:
    - name: tls
      secret:
        secretName: {{ $values.tls.certSecret }}
        items: [{key: {{ $values.tls.caCrt | quote }}, path: ca.crt}]
        optional: {{ eq .job "prepare" }}
      {{- end }}
{{- end -}}

{{/* Takes (list ROOT SCHEME ORDINAL). The S3 URL of a pod. */}}
{{- define "firn.podUrl" -}}
{{- $root := first . -}}
{{- $name := include "firn.fullname" $root -}}
{{- printf "%s://%s-%v.%s-nodes.%s.svc.%s:9000" (index . 1) $name (last .) $name $root.Release.Namespace $root.Values.clusterDomain -}}
{{- end -}}

{{/* Not empty if the cluster assigns node numbers. Pods without volumes must found their cluster again by themselves. */}}
{{- define "firn.assignsNumbers" -}}
{{- if and .Values.persistence.enabled (not (include "firn.standalone" .)) }}true{{ end -}}
{{- end -}}
