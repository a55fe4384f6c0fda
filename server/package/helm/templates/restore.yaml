{{- $v := .Values }}
{{- if ($v.restore).url }}
{{- include "norn.loadState" . }}
{{- $hook := dict "helm.sh/hook" "post-install" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $args := list "--restore" (printf "%s:%d" (include "norn.host" .) (int $v.service.port)) $v.restore.url }}
{{- with $v.restore.at }}{{ $args = concat $args (list "--at" .) }}{{ end }}
{{- if $v.restore.beforeFlush }}{{ $args = append $args "--before-flush" }}{{ end }}
{{- if $v.restore.withSettings }}{{ $args = append $args "--with-settings" }}{{ end }}
{{- if $v.restore.keepExisting }}{{ $args = append $args "--keep-existing" }}{{ end }}
{{- with $v.restore.extraArgs }}{{ $args = concat $args . }}{{ end }}
{{- range $name, $value := include "norn.storeOptions" . | fromJson }}{{ $args = concat $args (list (print "--" $name) $value) }}{{ end }}
{{- if $v.tls.enabled }}
{{- $args = concat $args (splitList " " "--tls-cluster yes --tls-ca-cert-file /etc/norn-tls/ca.crt --tls-cert-file /etc/norn-tls/tls.crt --tls-key-file /etc/norn-tls/tls.key") }}
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "norn.metadata" (list . "-restore" dict $hook) | nindent 2 }}
spec:
  backoffLimit: 3  # each attempt waits a minute for the pods, and refuses a target that has keys
  template:
    metadata:
      {{- /* With these labels the NetworkPolicy admits it to the nodes' own ports. */}}
      labels: {{ set (include "norn.selectorLabels" . | fromYaml) "app.kubernetes.io/component" "restore" | toJson }}
    spec:
      {{- include "norn.podBasics" . | nindent 6 }}
      restartPolicy: Never
      serviceAccountName: {{ include "norn.serviceAccount" . | quote }}
      automountServiceAccountToken: false
      containers:
        - name: restore
          image: {{ include "norn.image" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command: [norn-server]
          args: {{ toJson $args }}
          env:
            - {name: TMPDIR, value: /scratch}
            {{- if $v.auth.enabled }}
            {{- include "norn.clientEnv" . | nindent 12 }}
            - {name: NORN_REQUIREPASS, value: $(REDISCLI_AUTH)}
            {{- end }}
          resources: {{ $v.restore.resources | default dict | toJson }}
          securityContext: {{ include "norn.securityContext" (list . $v.securityContext) }}
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
            {{- if include "norn.storeVolume" . }}
            - {name: store, mountPath: /etc/norn-store, readOnly: true}
            {{- end }}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/norn-tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: scratch, emptyDir: {}}
        {{- with include "norn.storeVolume" . }}
        - {{ . }}
        {{- end }}
        {{- if $v.tls.enabled }}
        {{- include "norn.tlsVolume" . | nindent 8 }}
        {{- end }}
{{- end }}
