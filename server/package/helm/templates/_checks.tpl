{{/* What values.schema.json cannot say. */}}
{{- define "norn.checks" -}}
{{- $v := .Values }}
{{- $cluster := eq $v.architecture "cluster" }}
{{- if gt (int $v.cluster.minShards) (int $v.cluster.maxShards) }}
{{- fail "cluster.minShards is above cluster.maxShards" }}
{{- end }}
{{- if and (eq $v.architecture "replication") (eq (int $v.replica.replicaCount) 0) }}
{{- fail "architecture replication needs a replica.replicaCount of 1 or more" }}
{{- end }}
{{- $sync := ternary $v.replica.replicaCount $v.replica.syncReplicas (lt (int $v.replica.syncReplicas) 0) | int }}
{{- if or (gt $sync (int $v.replica.replicaCount)) (gt (int $v.replica.minSyncReplicas) $sync) }}
{{- fail "replica.syncReplicas must lie between replica.minSyncReplicas and replica.replicaCount" }}
{{- end }}
{{- if and (eq $v.architecture "standalone") (or (gt (int $v.replica.replicaCount) 1) (gt (int $v.replica.minSyncReplicas) 0)) }}
{{- fail "replicas need architecture replication or cluster" }}
{{- end }}
{{- if and (not $cluster) (gt (int $v.cluster.minShards) 1) }}
{{- fail "cluster.minShards needs architecture cluster" }}
{{- end }}
{{- if and $v.sentinel.enabled (ne $v.architecture "replication") }}
{{- fail "sentinel.enabled needs architecture replication" }}
{{- end }}
{{- if and $v.endpoints.replicaCount (not $cluster) }}
{{- fail "endpoints.replicaCount needs architecture cluster" }}
{{- end }}
{{- if and $v.tls.enabled (not $v.tls.existingSecret) }}
{{- fail "tls.enabled needs tls.existingSecret" }}
{{- end }}
{{- if and (not $v.tls.enabled) (or $v.tls.existingSecret $v.tls.authClients) }}
{{- fail "tls.existingSecret and tls.authClients need tls.enabled" }}
{{- end }}
{{- if and (not $v.auth.enabled) (or $v.auth.password $v.auth.existingSecret) }}
{{- fail "auth.password and auth.existingSecret need auth.enabled" }}
{{- end }}
{{- if and $v.auth.password $v.auth.existingSecret }}
{{- fail "give auth.password or auth.existingSecret, not both" }}
{{- end }}
{{- if and (not $v.auth.enabled) (or $v.auth.previousPassword $v.auth.existingSecretPreviousPasswordKey $v.auth.usersSecret) }}
{{- fail "auth.previousPassword, auth.existingSecretPreviousPasswordKey and auth.usersSecret need auth.enabled" }}
{{- end }}
{{- if or (and $v.auth.previousPassword $v.auth.existingSecret) (and $v.auth.existingSecretPreviousPasswordKey (not $v.auth.existingSecret)) }}
{{- fail "auth.previousPassword goes with auth.password, and auth.existingSecretPreviousPasswordKey with auth.existingSecret" }}
{{- end }}
{{- if and ($v.witness).enabled (ne $v.architecture "replication") }}
{{- fail "witness.enabled needs architecture replication" }}
{{- end }}
{{- if and $v.persistence.existingClaim (not (and $v.persistence.enabled (eq $v.architecture "standalone"))) }}
{{- fail "persistence.existingClaim needs persistence.enabled and architecture standalone: other pods take the claims called data-NAME-0, data-NAME-1 and so on, if those exist" }}
{{- end }}
{{- with include "norn.tierGi" (list . "server") }}
{{- $claim := include "norn.claimTemplate" (list $ $v.persistence.size) | fromYaml }}
{{- if and $claim (lt (include "norn.claimBytes" $claim | float64) (mulf . 1073741824)) }}
{{- fail (printf "persistence.size is below tier.sizeGi, but the AOF must hold the values of the tier too. Set it to %dGi, which leaves room for rewrites" (div (mul . 5) 2)) }}
{{- end }}
{{- end }}
{{- if and (eq $v.service.type "ClusterIP") (or ($v.service.nodePorts | default dict | values | compact) $v.service.externalTrafficPolicy) }}
{{- fail "service.nodePorts and service.externalTrafficPolicy need service.type NodePort or LoadBalancer" }}
{{- end }}
{{- if and (eq $v.architecture "standalone") (or ($v.service.nodePorts).read $v.service.announceHost) }}
{{- fail "service.nodePorts.read and service.announceHost need architecture replication or cluster" }}
{{- end }}
{{- if and ($v.service.nodePorts).sentinel (not $v.sentinel.enabled) }}
{{- fail "service.nodePorts.sentinel needs sentinel.enabled" }}
{{- end }}
{{- if and ($v.witness).enabled (hasSuffix "%" $v.maxmemory) (not (dig "limits" "memory" "" (include "norn.resources" (list . "witness") | fromJson))) }}
{{- fail "maxmemory as a percentage needs witness.resources.limits.memory" }}
{{- end }}
{{- if and (hasSuffix "%" $v.maxmemory) (not (dig "limits" "memory" "" ($v.resources | default dict))) }}
{{- fail "maxmemory as a percentage needs resources.limits.memory: it would be a share of the host's memory" }}
{{- end }}
{{- if and $v.endpoints.replicaCount (hasSuffix "%" $v.maxmemory) (not (dig "limits" "memory" "" ($v.endpoints.resources | default dict))) }}
{{- fail "maxmemory as a percentage needs endpoints.resources.limits.memory" }}
{{- end }}
{{- if le (int $v.terminationGracePeriodSeconds) (add $v.preStopSeconds $v.shutdownTimeout) }}
{{- fail "terminationGracePeriodSeconds must be above preStopSeconds plus shutdownTimeout, or a pod is killed during its handover" }}
{{- end }}
{{- if and $cluster $v.rbac.create (eq (include "norn.serviceAccount" .) "default") }}
{{- fail "architecture cluster needs a service account of its own: every pod with the default one could scale it" }}
{{- end }}
{{- if or ($v.archive).url ($v.restore).url }}
{{- if not $v.archive.s3.endpoint }}
{{- fail "archive.url and restore.url need archive.s3.endpoint" }}
{{- end }}
{{- if ne 1 (list $v.archive.s3.credentialsSecret $v.archive.s3.tokenService $v.archive.s3.podIdentity $v.archive.s3.metadataService | compact | len) }}
{{- fail "give archive.s3.credentialsSecret, tokenService, podIdentity or metadataService, and only one" }}
{{- end }}
{{- if eq (trimSuffix "/" $v.archive.url) (trimSuffix "/" (($v.restore).url | default "")) }}
{{- fail "archive.url must differ from restore.url: the new, empty release would become a second owner there" }}
{{- end }}
{{- end }}
{{- if and (not ($v.restore).url) (or ($v.restore).at ($v.restore).beforeFlush ($v.restore).withSettings ($v.restore).keepExisting ($v.restore).extraArgs) }}
{{- fail "the other values of restore need restore.url" }}
{{- end }}
{{- if and $cluster (or ($v.standby).host ($v.standby).user ($v.standby).passwordSecret) }}
{{- fail "standby needs architecture standalone or replication. For a cluster, use archive.url in the other region" }}
{{- end }}
{{- if and ($v.standby).user (not $v.standby.passwordSecret) }}
{{- fail "standby.user needs standby.passwordSecret" }}
{{- end }}
{{- if and ($v.standby).host ($v.restore).url }}
{{- fail "give standby.host or restore.url, not both: a standby takes no writes" }}
{{- end }}
{{- if and $v.metrics.prometheusRule.enabled (not $v.metrics.serviceMonitor.enabled) }}
{{- fail "metrics.prometheusRule needs metrics.serviceMonitor, which sets the labels that the alerts select" }}
{{- end }}
{{- end }}
