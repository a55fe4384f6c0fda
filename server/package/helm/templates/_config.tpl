{{/* The options that all pods share. */}}
{{- define "norn.config" -}}
{{- $v := .Values }}
{{- $alone := eq $v.architecture "standalone" }}
{{- $port := $alone | ternary 6379 6380 -}}
dir /data
protected-mode {{ $v.auth.enabled | ternary "yes" "no" }}
metrics-port 9121
metrics-bind * -::*
maxmemory {{ $v.maxmemory }}
maxmemory-policy {{ $v.maxmemoryPolicy }}
shutdown-timeout {{ int $v.shutdownTimeout }}
save ""
{{- if $v.persistence.enabled }}
{{- /* Without save points, the AOF is off by default. */}}
appendonly yes
appendfsync {{ $v.persistence.appendfsync }}
{{- end }}
{{- if $v.tls.enabled }}
port 0
tls-port {{ $port }}
tls-cert-file /etc/norn-tls/tls.crt
tls-key-file /etc/norn-tls/tls.key
tls-ca-cert-file /etc/norn-tls/ca.crt
tls-auth-clients {{ $v.tls.authClients | ternary "yes" "no" }}
{{- else }}
port {{ $port }}
{{- end }}
{{- if not $alone }}
cluster-enabled yes
cluster-name {{ include "norn.fullname" . }}
cluster-secret-file /etc/norn-secrets/cluster-secret
cluster-seeds {{- range list "0" "1" (empty ($v.witness).enabled | ternary "2" "witness-0") }} {{ include "norn.fullname" $ }}-{{ . }}.{{ include "norn.headlessHost" $ }}{{ end }}
cluster-founders 3
cluster-node-timeout {{ int $v.replica.nodeTimeout }}
# An endpoint waits longer than a busy primary keeps its role.
endpoint-timeout {{ max 20000 (add 5000 (mul 2 (int $v.replica.nodeTimeout))) }}
# A released pod that is needed again cannot join before this has passed.
cluster-blacklist-ttl {{ max 10 (div (int $v.replica.nodeTimeout) 200) }}
cluster-require-full-coverage no
target-sync-replicas {{ int $v.replica.syncReplicas }}
min-sync-replicas {{ int $v.replica.minSyncReplicas }}
elastic-replicas {{ int $v.replica.replicaCount }}
elastic-replace-after {{ int $v.replica.replaceAfter }}
endpoint-port 6379
endpoint-read-port 6381
{{- $outside := and $v.service.announceHost (eq $v.service.type "NodePort") | empty | ternary dict ($v.service.nodePorts | default dict) }}
endpoint-announce-host {{ $v.service.announceHost | default (include "norn.host" .) }}
endpoint-announce-port {{ $outside.redis | default $v.service.port | int }}
endpoint-announce-read-port {{ $outside.read | default $outside.redis | default $v.service.readPort | int }}
{{- if $v.tls.enabled }}
endpoint-tls yes
tls-cluster yes
tls-replication yes
{{- end }}
{{- end }}
{{- if eq $v.architecture "replication" }}
cluster-single-shard yes
elastic-shards 1..1
{{- if $v.sentinel.enabled }}
{{ $v.tls.enabled | ternary "sentinel-tls-port" "sentinel-port" }} 26379
sentinel-name {{ $v.sentinel.masterSet }}
{{- end }}
{{- end }}
{{- if eq $v.architecture "cluster" }}
elastic-provider kubernetes
elastic-shards {{ int $v.cluster.minShards }}..{{ int $v.cluster.maxShards }}
elastic-grow-memory {{ int $v.cluster.growMemory }}
elastic-grow-busy {{ int $v.cluster.growBusy }}
elastic-shrink-after {{ int $v.cluster.shrinkAfter }}
{{- end }}
{{- if and $alone ($v.standby).host }}
replicaof {{ $v.standby.host }} {{ int $v.standby.port }}
{{- if $v.tls.enabled }}
tls-replication yes
{{- end }}
{{- end }}
{{- with ($v.standby).user }}
primaryuser {{ . }}
{{- end }}
{{- if ($v.archive).url }}
archive-url {{ $v.archive.url }}
archive-keep {{ int $v.archive.keepSeconds }}
{{- range $name, $value := include "norn.storeOptions" . | fromJson }}
{{ $name }} {{ $value }}
{{- end }}
{{- end }}
{{- with $v.extraConfig }}
{{ . }}
{{- end }}
{{- end }}
