{{- include "norn.loadState" . }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
apiVersion: v1
kind: Pod
metadata:
  {{- /* With another name in its labels, no Service selects it. */}}
  {{- include "norn.metadata" (list . "-test" (dict "app.kubernetes.io/name" (printf "%s-test" (include "norn.name" .))) $hook) | nindent 2 }}
spec:
  {{- include "norn.podBasics" . | nindent 2 }}
  restartPolicy: Never
  automountServiceAccountToken: false
  containers:
    - name: test
      image: {{ include "norn.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: {{ printf "redis-cli -e -h %s -p %d %s" (include "norn.host" .) (int .Values.service.port) (include "norn.clientTls" .) | trim | splitList " " | toJson }}
      args:
        - EVAL
        - >-
          {{- if (.Values.standby).host }}
          if string.find(redis.pcall('SET', KEYS[1], 'hello').err or '', 'READONLY') then
          return redis.call('EXISTS', KEYS[1]) and 'a standby, which serves reads' end
          {{- end }}
          redis.call('SET', KEYS[1], 'hello')
          return redis.call('GETDEL', KEYS[1]) == 'hello' and 'written and read' or redis.error_reply('the key has another value')
        - "1"
        - norn:helm-test
      {{- if .Values.auth.enabled }}
      env:
        {{- include "norn.clientEnv" . | nindent 8 }}
      {{- end }}
      resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 500m, memory: 32Mi}}
      securityContext: {{ include "norn.securityContext" (list . .Values.securityContext) }}
      {{- if .Values.tls.enabled }}
      volumeMounts: [{name: tls, mountPath: /etc/norn-tls, readOnly: true}]
  volumes:
    {{- include "norn.tlsVolume" . | nindent 4 }}
      {{- end }}
