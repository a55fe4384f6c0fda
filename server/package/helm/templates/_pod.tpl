{{/* The password for redis-cli, as items of `env`. */}}
{{- define "norn.clientEnv" -}}
{{- if .Values.auth.enabled -}}
- name: REDISCLI_AUTH
  valueFrom:
    secretKeyRef: {name: {{ include "norn.passwordSecret" . | quote }}, key: {{ include "norn.passwordKey" . | quote }}}
{{- end }}
{{- end }}

{{- define "norn.tlsVolume" -}}
- name: tls
  secret:
    secretName: {{ .Values.tls.existingSecret | quote }}
    defaultMode: 0440
    items:
      - {key: {{ .Values.tls.certKey | quote }}, path: tls.crt}
      - {key: {{ .Values.tls.keyKey | quote }}, path: tls.key}
      - {key: {{ .Values.tls.caKey | quote }}, path: ca.crt}
{{- end }}

{{/* What the spec of every pod has, also that of the test. */}}
{{- define "norn.podBasics" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The selector and the template of a StatefulSet. Takes the root, and "server" or "endpoint". */}}
{{- define "norn.pods" -}}
{{- $root := first . }}
{{- $v := $root.Values }}
{{- $component := last . }}
{{- $endpoint := eq $component "endpoint" }}
{{- $alone := eq $v.architecture "standalone" }}
{{- $resources := ($endpoint | ternary $v.endpoints.resources $v.resources) | default dict }}
{{- $selector := set (include "norn.selectorLabels" $root | fromYaml) "app.kubernetes.io/component" $component }}
{{- $secrets := or $v.auth.enabled (not $alone) -}}
serviceName: {{ include "norn.fullname" $root }}-headless
# No pod is ready before the first three have found each other.
podManagementPolicy: Parallel
selector:
  matchLabels: {{ toJson $selector }}
template:
  metadata:
    labels: {{ merge (dict) $selector $v.podLabels $v.commonLabels | toJson }}
    annotations:
      checksum/config: {{ printf "%s\n%s" (include "norn.config" $root) $v.auth.password | sha256sum }}
      {{- with $v.podAnnotations }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  spec:
    {{- include "norn.podBasics" $root | nindent 4 }}
    serviceAccountName: {{ include "norn.serviceAccount" $root | quote }}
    automountServiceAccountToken: {{ and (eq $v.architecture "cluster") (not $endpoint) }}
    terminationGracePeriodSeconds: {{ int $v.terminationGracePeriodSeconds }}
    {{- with $v.affinity }}
    affinity: {{ toJson . }}
    {{- end }}
    {{- if $v.topologySpreadConstraints }}
    topologySpreadConstraints: {{ toJson $v.topologySpreadConstraints }}
    {{- else if not $alone }}
    topologySpreadConstraints:
      - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: {{ $v.zoneSpread }}, labelSelector: {matchLabels: {{ toJson $selector }}}}
      - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {{ toJson $selector }}}}
    {{- end }}
    containers:
      - name: norn
        image: {{ include "norn.image" $root | quote }}
        imagePullPolicy: {{ $v.image.pullPolicy }}
        command: [norn-server, /etc/norn/norn.conf]
        {{- if $endpoint }}
        args: [--endpoint-only, "yes", --elastic-provider, none, --appendonly, "no"]
        {{- end }}
        env:
          - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          # Empty, unless Kubernetes copies the host's label to the pod.
          - {name: NORN_AVAILABILITY_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
          {{- if not $alone }}
          - {name: NORN_CLUSTER_ANNOUNCE_HUMAN_NODENAME, value: $(POD_NAME)}
          - {name: NORN_CLUSTER_ANNOUNCE_HOSTNAME, value: $(POD_NAME).{{ include "norn.headlessHost" $root }}}
          {{- end }}
          {{- if $v.threads }}
          - {name: NORN_THREADS, value: {{ int $v.threads | quote }}}
          {{- else if not (dig "limits" "cpu" "" $resources) }}
          - {name: NORN_THREADS, valueFrom: {resourceFieldRef: {resource: requests.cpu, divisor: "1"}}}
          {{- end }}
          {{- if $v.auth.enabled }}
          - {name: NORN_REQUIREPASS_FILE, value: /etc/norn-secrets/password}
          {{- if $v.sentinel.enabled }}
          - {name: NORN_SENTINEL_PASSWORD_FILE, value: /etc/norn-secrets/password}
          {{- end }}
          {{- include "norn.clientEnv" $root | nindent 10 }}
          {{- end }}
          {{- with $v.extraEnv }}
          {{- toYaml . | nindent 10 }}
          {{- end }}
        ports:
          - {name: redis, containerPort: 6379}
          - {name: metrics, containerPort: 9121}
          {{- if not $alone }}
          - {name: node, containerPort: 6380}
          - {name: read, containerPort: 6381}
          - {name: bus, containerPort: 16380}
          {{- end }}
          {{- if $v.sentinel.enabled }}
          - {name: sentinel, containerPort: 26379}
          {{- end }}
        # /health answers while the data is loaded, however long that takes.
        startupProbe: {{ merge (dict "httpGet" (dict "path" "/health" "port" "metrics")) $v.startupProbe | toJson }}
        livenessProbe: {{ merge (dict "httpGet" (dict "path" "/health" "port" "metrics")) $v.livenessProbe | toJson }}
        readinessProbe: {{ merge (dict "httpGet" (dict "path" "/in-step" "port" "metrics")) $v.readinessProbe | toJson }}
        {{- if and $v.preStopSeconds (not $alone) }}
        lifecycle: {preStop: {sleep: {seconds: {{ int $v.preStopSeconds }}}}}
        {{- end }}
        resources: {{ toJson $resources }}
        securityContext: {{ toJson $v.securityContext }}
        volumeMounts:
          - {name: data, mountPath: /data}
          - {name: config, mountPath: /etc/norn, readOnly: true}
          {{- if $secrets }}
          - {name: secrets, mountPath: /etc/norn-secrets, readOnly: true}
          {{- end }}
          {{- if $v.tls.enabled }}
          - {name: tls, mountPath: /etc/norn-tls, readOnly: true}
          {{- end }}
          {{- with $v.extraVolumeMounts }}
          {{- toYaml . | nindent 10 }}
          {{- end }}
    volumes:
      - {name: config, configMap: {name: {{ include "norn.fullname" $root | quote }}}}
      {{- if or $endpoint (not $v.persistence.enabled) }}
      - {name: data, emptyDir: {}}
      {{- end }}
      {{- if $secrets }}
      - name: secrets
        projected:
          defaultMode: 0440
          sources:
            {{- if $v.auth.enabled }}
            - secret:
                name: {{ include "norn.passwordSecret" $root | quote }}
                items: [{key: {{ include "norn.passwordKey" $root | quote }}, path: password}]
            {{- end }}
            {{- if not $alone }}
            {{- with $v.clusterSecret }}
            - secret:
                name: {{ .existingSecret | default (include "norn.fullname" $root) | quote }}
                items: [{key: {{ empty .existingSecret | ternary "cluster-secret" .existingSecretKey | quote }}, path: cluster-secret}]
            {{- end }}
            {{- end }}
      {{- end }}
      {{- if $v.tls.enabled }}
      {{- include "norn.tlsVolume" $root | nindent 6 }}
      {{- end }}
      {{- with $v.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}
