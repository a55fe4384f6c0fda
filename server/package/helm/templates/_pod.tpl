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
    secretName: {{ tpl .Values.tls.existingSecret . | quote }}
    defaultMode: 0440
    items:
      - {key: {{ .Values.tls.certKey | quote }}, path: tls.crt}
      - {key: {{ .Values.tls.keyKey | quote }}, path: tls.key}
      - {key: {{ .Values.tls.caKey | quote }}, path: ca.crt}
{{- end }}

{{/* Takes the root and a security context. OpenShift gives each namespace its own ids; pods that run with others keep them. */}}
{{- define "norn.securityContext" -}}
{{- $root := first . }}
{{- $mode := ((($root.Values.global).compatibility).openshift).adaptSecurityContext | default "auto" }}
{{- $has := dig "spec" "template" "spec" "securityContext" "runAsUser" "" $root.Values.state.set }}
{{- $adapts := or (eq $mode "force") (and (eq $mode "auto") ($root.Capabilities.APIVersions.Has "security.openshift.io/v1") (not $has)) }}
{{- $context := last . | default dict }}
{{- $adapts | ternary (omit $context "runAsUser" "runAsGroup" "fsGroup") $context | toJson }}
{{- end }}

{{/* What the spec of every pod has, also that of the test. */}}
{{- define "norn.podBasics" -}}
enableServiceLinks: false
securityContext: {{ include "norn.securityContext" (list . .Values.podSecurityContext) }}
{{- $pullSecrets := list }}
{{- range concat ((.Values.global).imagePullSecrets | default list) (.Values.imagePullSecrets | default list) }}
{{- $pullSecrets = append $pullSecrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end }}
{{- with uniq $pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root and a component. */}}
{{- define "norn.resources" -}}
{{- $v := (first .).Values }}
{{- $small := dict "requests" (dict "cpu" "50m" "memory" "64Mi") "limits" (dict "memory" "128Mi") }}
{{- $resources := get (dict "server" $v.resources "endpoint" $v.endpoints.resources "witness" (($v.witness).resources | default $small)) (last .) | default dict | deepCopy }}
{{- /* The kubelet cannot see the tier's file, which has no name. Only this request keeps the scheduler from filling the host's disk. */}}
{{- if and (include "norn.tierGi" .) (not $v.tier.storageClass) }}
{{- $_ := merge $resources (dict "requests" (dict "ephemeral-storage" (printf "%dGi" (add1 (include "norn.tierGi" .))))) }}
{{- end }}
{{- toJson $resources }}
{{- end }}

{{/* Takes the root and a size. A StatefulSet that exists keeps its class against a global one, since that cannot change. */}}
{{- define "norn.claimTemplate" -}}
{{- $v := (first .).Values }}
{{- with $v.persistence }}
{{- if and .enabled (not .existingClaim) }}
{{- $class := ($v.global).storageClass | default .storageClass | default ($v.global).defaultStorageClass }}
{{- $global := or ($v.global).storageClass (and (not .storageClass) ($v.global).defaultStorageClass) }}
{{- range $global | empty | ternary list (dig "spec" "volumeClaimTemplates" list $v.state.set) }}
{{- $class = hasKey .spec "storageClassName" | ternary (.spec.storageClassName | default "-") "" }}
{{- end -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: {{ toJson .accessModes }}
  {{- with $class }}
  storageClassName: {{ eq . "-" | ternary "" . | quote }}
  {{- end }}
  resources: {requests: {storage: {{ last $ | quote }}}}
{{- end }}
{{- end }}
{{- end }}

{{/* Selects the pods that fail apart from those of a component. Takes the root and the component. */}}
{{- define "norn.peerSelector" -}}
{{- $labels := include "norn.selectorLabels" (first .) | fromYaml }}
{{- if and ((first .).Values.witness).enabled (ne (last .) "endpoint") }}
{{- dict "matchLabels" $labels "matchExpressions" (list (dict "key" "app.kubernetes.io/component" "operator" "In" "values" (list "server" "witness"))) | toJson }}
{{- else }}
{{- dict "matchLabels" (set $labels "app.kubernetes.io/component" (last .)) | toJson }}
{{- end }}
{{- end }}

{{/*
Takes the root and a component. The scheduler ignores all soft spreading rules of a pod on a host that lacks the label of one, such as the
zone. The anti-affinity holds there too.
*/}}
{{- define "norn.placement" -}}
{{- $v := (first .).Values }}
{{- $alone := eq $v.architecture "standalone" }}
{{- $peers := include "norn.peerSelector" . }}
{{- $affinity := deepCopy ($v.affinity | default dict) }}
{{- if not (or $alone (hasKey $affinity "podAntiAffinity")) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (fromJson $peers) }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) }}
{{- end }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- if $v.topologySpreadConstraints }}
topologySpreadConstraints: {{ toJson $v.topologySpreadConstraints }}
{{- else if not $alone }}
topologySpreadConstraints:
  - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: {{ $v.zoneSpread }}, labelSelector: {{ $peers }}}
  - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ $peers }}}
{{- end }}
{{- end }}

{{/* The size of the file for unused values in GiB, or empty. Takes the root and a component. */}}
{{- define "norn.tierGi" -}}
{{- if not (has (last .) (list "endpoint" "witness")) }}{{ with ((first .).Values.tier).sizeGi }}{{ int . }}{{ end }}{{ end }}
{{- end }}

{{/*
The server's variables. Takes the root and a component. Options that an older image lacks are set here, where it ignores them: in the
ConfigMap they would keep its pods from restarting.
*/}}
{{- define "norn.env" -}}
{{- $root := first . }}
{{- $v := $root.Values }}
{{- $alone := eq $v.architecture "standalone" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
# Empty, unless Kubernetes copies the host's label to the pod.
- {name: NORN_AVAILABILITY_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
{{- if not $alone }}
- {name: NORN_AVAILABILITY_HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
- {name: NORN_CLUSTER_ANNOUNCE_HUMAN_NODENAME, value: $(POD_NAME)}
- {name: NORN_CLUSTER_ANNOUNCE_HOSTNAME, value: $(POD_NAME).{{ include "norn.headlessHost" $root }}}
# Behind the sidecar of a service mesh, all connections come from a loopback address.
- {name: NORN_CLUSTER_ANNOUNCE_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: NORN_REPLICA_ANNOUNCE_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
{{- if not $v.persistence.enabled }}
- {name: NORN_CLUSTER_REPLACE_BY_NAME, value: "yes"}
{{- end }}
{{- with $v.state.surplus }}
- {name: NORN_ELASTIC_DRAIN, value: {{ quote . }}}
{{- end }}
{{- end }}
{{- with include "norn.tierGi" . }}
- {name: NORN_TIER_DIR, value: /tier}
- {name: NORN_TIER_SIZE, value: {{ . }}gb}
{{- end }}
{{- with ($v.standby).passwordSecret }}
- {name: NORN_PRIMARYAUTH, valueFrom: {secretKeyRef: {name: {{ tpl . $root | quote }}, key: {{ $v.standby.passwordSecretKey | quote }}}}}
{{- end }}
{{- if eq (last .) "witness" }}
- {name: NORN_THREADS, value: "1"}
{{- else if $v.threads }}
- {name: NORN_THREADS, value: {{ int $v.threads | quote }}}
{{- else if not (dig "limits" "cpu" "" (include "norn.resources" . | fromJson)) }}
- {name: NORN_THREADS, valueFrom: {resourceFieldRef: {resource: requests.cpu, divisor: "1"}}}
{{- end }}
{{- if $v.auth.enabled }}
{{- range $v.sentinel.enabled | ternary (list "REQUIREPASS" "SENTINEL_PASSWORD") (list "REQUIREPASS") }}
- {name: NORN_{{ . }}_FILE, value: /etc/norn-secrets/password}
{{- if include "norn.previousPasswordKey" $root }}
- {name: NORN_{{ . }}_PREVIOUS_FILE, value: /etc/norn-secrets/previous-password}
{{- end }}
{{- end }}
{{- if not $alone }}
- {name: NORN_REQUIREPASS_OVERRIDES_SHARED, value: "yes"}
{{- end }}
{{- if $v.auth.usersSecret }}
- {name: NORN_ACLFILE, value: /etc/norn-secrets/users.acl}
{{- end }}
{{ include "norn.clientEnv" $root }}
{{- end }}
{{- end }}

{{/*
Changes with all that a pod reads only at its start, so that an upgrade rolls the pods. Every user who may list pods can read it, so it
covers passwords only together with a secret key.
*/}}
{{- define "norn.checksum" -}}
{{- if .Values.state.checksumKey }}
{{- include "norn.keyedChecksum" . }}
{{- else }}
{{- $sensitive := `(?im)^[ \t]*["']?(user|requirepass|masterauth|primaryauth|cluster-secret|sentinel-password|tls-[a-z-]*-pass)(-previous)?["']?[ \t].*$` }}
{{- regexReplaceAll $sensitive (include "norn.config" .) "" | sha256sum }}
{{- end }}
{{- end }}

{{- define "norn.keyedChecksum" -}}
{{- $auth := .Values.auth }}
{{- $parts := list .Values.state.checksumKey (include "norn.config" .) $auth.password $auth.previousPassword }}
{{- if $auth.existingSecret }}
{{- range list $auth.existingSecretPasswordKey $auth.existingSecretPreviousPasswordKey | compact }}
{{- $parts = append $parts (include "norn.secretValue" (list $ $auth.existingSecret .)) }}
{{- end }}
{{- end }}
{{- with $auth.usersSecret }}
{{- $parts = append $parts (include "norn.secretValue" (list $ . ($auth.usersSecretKey | default "users.acl"))) }}
{{- end }}
{{- with (.Values.standby).passwordSecret }}
{{- $parts = append $parts (include "norn.secretValue" (list $ . $.Values.standby.passwordSecretKey)) }}
{{- end }}
{{- compact $parts | join "\n" | sha256sum }}
{{- end }}

{{/* The selector and the template of a StatefulSet. Takes the root, and "server", "endpoint" or "witness". */}}
{{- define "norn.pods" -}}
{{- $root := first . }}
{{- $v := $root.Values }}
{{- $component := last . }}
{{- $alone := eq $v.architecture "standalone" }}
{{- $selector := set (include "norn.selectorLabels" $root | fromYaml) "app.kubernetes.io/component" $component }}
{{- $secrets := or $v.auth.enabled (not $alone) }}
{{- $annotations := dict "checksum/config" (include "norn.checksum" $root) "norn/architecture" $v.architecture "kubectl.kubernetes.io/default-container" "norn" }}
{{- with and $v.state.checksumKey $v.state.clusterSecret }}
{{- $_ := set $annotations "norn/cluster-secret" (include "norn.fingerprints" (list $root .)) }}
{{- end }}
{{- with $v.state.surplus }}
{{- $_ := set $annotations "norn/drains" . }}
{{- end }}
{{- $overridden := list }}
{{- range $v.extraEnv }}
{{- $overridden = append $overridden .name }}
{{- end -}}
serviceName: {{ include "norn.fullname" $root }}-headless
# No pod is ready before the first three have found each other.
podManagementPolicy: Parallel
selector:
  matchLabels: {{ toJson $selector }}
template:
  metadata:
    labels: {{ merge (dict) $selector $v.podLabels $v.commonLabels | toJson }}
    annotations: {{ merge (dict) $v.podAnnotations $annotations ($v.commonAnnotations | default dict) | toJson }}
  spec:
    {{- include "norn.podBasics" $root | nindent 4 }}
    serviceAccountName: {{ include "norn.serviceAccount" $root | quote }}
    automountServiceAccountToken: {{ and (eq $v.architecture "cluster") (eq $component "server") }}
    terminationGracePeriodSeconds: {{ int $v.terminationGracePeriodSeconds }}
    {{- include "norn.placement" . | trim | nindent 4 }}
    {{- with $v.initContainers }}
    initContainers:
      {{- tpl (toYaml .) $root | nindent 6 }}
    {{- end }}
    containers:
      - name: norn
        image: {{ include "norn.image" $root | quote }}
        imagePullPolicy: {{ $v.image.pullPolicy }}
        command: [norn-server, /etc/norn/norn.conf]
        {{- if eq $component "endpoint" }}
        args: [--endpoint-only, "yes", --elastic-provider, none, --appendonly, "no"]
        {{- else if eq $component "witness" }}
        args: [--cluster-witness, "yes", --appendonly, "no"]
        {{- end }}
        env:
          {{- range include "norn.env" . | fromYamlArray }}
          {{- if not (has .name $overridden) }}
          - {{ toJson . }}
          {{- end }}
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
        resources: {{ include "norn.resources" . }}
        securityContext: {{ include "norn.securityContext" (list $root $v.securityContext) }}
        volumeMounts:
          - {name: data, mountPath: /data}
          - {name: config, mountPath: /etc/norn, readOnly: true}
          {{- if include "norn.tierGi" (list $root $component) }}
          - {name: tier, mountPath: /tier}
          {{- end }}
          {{- if $secrets }}
          - {name: secrets, mountPath: /etc/norn-secrets, readOnly: true}
          {{- end }}
          {{- if $v.tls.enabled }}
          - {name: tls, mountPath: /etc/norn-tls, readOnly: true}
          {{- end }}
          {{- if and ($v.archive).url (include "norn.storeVolume" $root) }}
          - {name: store, mountPath: /etc/norn-store, readOnly: true}
          {{- end }}
          {{- with $v.extraVolumeMounts }}
          {{- toYaml . | nindent 10 }}
          {{- end }}
      {{- with $v.sidecars }}
      {{- tpl (toYaml .) $root | nindent 6 }}
      {{- end }}
    volumes:
      - {name: config, configMap: {name: {{ include "norn.fullname" $root | quote }}}}
      {{- with include "norn.tierGi" (list $root $component) }}
      {{- if $v.tier.storageClass }}
      - name: tier
        ephemeral:
          volumeClaimTemplate:
            spec:
              accessModes: [ReadWriteOnce]
              storageClassName: {{ quote $v.tier.storageClass }}
              # The file system needs a tenth more than the file.
              resources: {requests: {storage: {{ add1 (div (mul . 11) 10) }}Gi}}
      {{- else }}
      - {name: tier, emptyDir: {}}
      {{- end }}
      {{- end }}
      {{- if or (eq $component "endpoint") (not $v.persistence.enabled) }}
      - {name: data, emptyDir: {}}
      {{- else if $v.persistence.existingClaim }}
      - {name: data, persistentVolumeClaim: {claimName: {{ tpl $v.persistence.existingClaim $root | quote }}}}
      {{- end }}
      {{- if $secrets }}
      - name: secrets
        projected:
          defaultMode: 0440
          sources:
            {{- if $v.auth.enabled }}
            - secret:
                name: {{ include "norn.passwordSecret" $root | quote }}
                items:
                  - {key: {{ include "norn.passwordKey" $root | quote }}, path: password}
                  {{- with include "norn.previousPasswordKey" $root }}
                  - {key: {{ quote . }}, path: previous-password}
                  {{- end }}
            {{- with $v.auth.usersSecret }}
            - secret:
                name: {{ tpl . $root | quote }}
                items: [{key: {{ $v.auth.usersSecretKey | default "users.acl" | quote }}, path: users.acl}]
            {{- end }}
            {{- end }}
            {{- if not $alone }}
            {{- with $v.clusterSecret }}
            - secret:
                name: {{ tpl (.existingSecret | default "") $root | default (include "norn.fullname" $root) | quote }}
                items: [{key: {{ empty .existingSecret | ternary "cluster-secret" .existingSecretKey | quote }}, path: cluster-secret}]
            {{- end }}
            {{- end }}
      {{- end }}
      {{- if $v.tls.enabled }}
      {{- include "norn.tlsVolume" $root | nindent 6 }}
      {{- end }}
      {{- with and ($v.archive).url (include "norn.storeVolume" $root) }}
      - {{ . }}
      {{- end }}
      {{- with $v.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}
