{{- $v := .Values }}
{{- /* A shard stores the order itself. An upgrade must not repeat it, since a switchover may have changed the roles. */}}
{{- if and ($v.standby).host (eq $v.architecture "replication") }}
{{- include "norn.loadState" . }}
{{- $hook := dict "helm.sh/hook" "post-install" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $cli := printf "redis-cli -e -h %s -p %d %s" (include "norn.host" .) (int $v.service.port) (include "norn.clientTls" .) | trim -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "norn.metadata" (list . "-standby" dict $hook) | nindent 2 }}
spec:
  {{- /* The order fails until the shard serves, and Kubernetes repeats it. */}}
  backoffLimit: 10
  activeDeadlineSeconds: 600
  template:
    metadata:
      {{- /* With these labels the NetworkPolicy admits it. */}}
      labels: {{ set (include "norn.selectorLabels" . | fromYaml) "app.kubernetes.io/component" "standby" | toJson }}
    spec:
      {{- include "norn.podBasics" . | nindent 6 }}
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      containers:
        - name: standby
          image: {{ include "norn.image" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command: {{ $cli | splitList " " | toJson }}
          args: {{ list "REPLICAOF" $v.standby.host (int $v.standby.port | toString) | toJson }}
          {{- if $v.auth.enabled }}
          env:
            {{- include "norn.clientEnv" . | nindent 12 }}
          {{- end }}
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 500m, memory: 32Mi}}
          securityContext: {{ include "norn.securityContext" (list . $v.securityContext) }}
          {{- if $v.tls.enabled }}
          volumeMounts: [{name: tls, mountPath: /etc/norn-tls, readOnly: true}]
      volumes:
        {{- include "norn.tlsVolume" . | nindent 8 }}
          {{- end }}
{{- end }}
