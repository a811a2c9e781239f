{{- /* The Job that drains surplus nodes, and rejects a change that would stop a node that the cluster needs. */}}
{{- if not (or (include "firn.standalone" .) .Values.maintenance) }}
{{- $fullname := include "firn.fullname" . }}
{{- $name := print $fullname "-prepare" }}
{{- $replicas := include "firn.replicas" . | int }}
{{- $selector := dict "app.kubernetes.io/name" (print (include "firn.name" .) "-prepare") "app.kubernetes.io/instance" .Release.Name }}
{{- $node := (include (print $.Template.BasePath "/statefulset.yaml") . | fromYaml).spec.template.spec }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- merge (dict (print $fullname "-client") "true") $selector (.Values.additionalLabels | default dict) | include "firn.strings" | nindent 8 }}
      annotations:  # A sidecar would keep the Job from ending.
        sidecar.istio.io/inject: "false"
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      {{- /* Argo CD also runs this Job before its first sync, when no other object exists. */}}
      {{- if or (not .Values.serviceAccount.create) (lookup "v1" "ServiceAccount" .Release.Namespace $node.serviceAccountName) }}
      serviceAccountName: {{ $node.serviceAccountName }}
      {{- end }}
      {{- pick $node "automountServiceAccountToken" "enableServiceLinks" "imagePullSecrets" "priorityClassName" "runtimeClassName" "securityContext" "nodeSelector" "tolerations" | toYaml | nindent 6 }}
      containers:
        - name: prepare
          {{- pick (first $node.containers) "image" "imagePullPolicy" "securityContext" | toYaml | nindent 10 }}
          command:
            - sh
            - -c
            - {{ .Files.Get "files/hooks/prepare.sh" | toJson }}
            - prepare.sh
          args:
            {{- if include "firn.forcesRollout" . }}
            - --force
            {{- end }}
            - --pool
            - {{ printf "%s-*.%s-nodes[.:]*" $fullname $fullname | quote }}
            - --members
            {{- range until $replicas }}
            - {{ printf "%s-%d.*" $fullname . | quote }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - name: FIRN_ENDPOINT
              value: {{ include "firn.serviceUrl" . | quote }}
            - name: SURPLUS_ENDPOINT
              value: {{ printf "http://%s-%d.%s-nodes.%s.svc.%s:9000" $fullname $replicas $fullname .Release.Namespace .Values.clusterDomain | quote }}
            - name: FIRN_ROOT_USER
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: rootUser, optional: true}
            - name: FIRN_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "firn.secret" . }}, key: rootPassword, optional: true}
            {{- if .Values.tls.enabled }}
            - name: CA_FILE
              value: /etc/firn/tls/ca.crt
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
            limits: {memory: 256Mi, ephemeral-storage: 64Mi}
          {{- if .Values.tls.enabled }}
          volumeMounts:
            - {name: tls, mountPath: /etc/firn/tls, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: {{ .Values.tls.certSecret }}
            items: [{key: {{ .Values.tls.caCrt | quote }}, path: ca.crt}]
            optional: true
          {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# Lets the Job work in a namespace that denies all traffic by default.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "firn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress: {{- include "firn.internalEgress" . | nindent 4 }}
{{- end }}
{{- end }}
