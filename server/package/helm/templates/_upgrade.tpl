{{/* Refuses, before anything is changed, what would take a running release down or stall its rolling update. */}}
{{- define "norn.upgradeChecks" -}}
{{- $v := .Values }}
{{- $s := $v.state }}
{{- $running := dig "metadata" "annotations" "norn/architecture" $v.architecture $s.set }}
{{- range $s.pods }}
{{- $running = dig "metadata" "annotations" "norn/architecture" $running . }}
{{- end }}
{{- if ne $running $v.architecture }}
{{- fail (printf "architecture is %s and cannot become %s: install another release, and move the data by --backup and --restore" $running $v.architecture) }}
{{- end }}
{{- $why := include "norn.whyNotVolumes" . }}
{{- if ne $v.architecture "standalone" }}
{{- range $s.pods }}
{{- $why = $why | default (include "norn.whyNotBeside" (list $ .)) }}
{{- end }}
{{- $why = $why | default (include "norn.whyNotRoll" .) }}
{{- end }}
{{- if and $why (not $s.forced) }}
{{- fail (printf "%s. Nothing was changed. To go on all the same: --set upgrade.forceRevision=%d" $why (int .Release.Revision)) }}
{{- end }}
{{- end }}

{{- define "norn.whyNotVolumes" -}}
{{- $v := .Values }}
{{- $s := $v.state }}
{{- $name := include "norn.fullname" . }}
{{- $claims := include "norn.claimTemplate" (list . $v.persistence.size) | fromYaml }}
{{- if $s.set }}
{{- $old := dig "spec" "volumeClaimTemplates" list $s.set | first | default dict }}
{{- if or (ne (empty $old) (empty $claims)) (ne (dig "spec" "storageClassName" "" $old) (dig "spec" "storageClassName" "" $claims)) (ne (include "norn.claimBytes" $old) (include "norn.claimBytes" $claims)) -}}
Kubernetes cannot change the volumes of a StatefulSet. Enlarge each claim, run `kubectl delete statefulset {{ $name }} --cascade=orphan`, which leaves the pods running, and repeat this upgrade
{{- end }}
{{- else if and $claims (not $s.pods) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
{{- $several := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-1" $name) }}
{{- $alone := eq $v.architecture "standalone" }}
{{- if or (and $alone $several) (not (or $alone $several (hasKey $s.secret "cluster-secret"))) -}}
The claim data-{{ $name }}-0 is left from a release with another architecture. Delete the old claims, or choose another name and move the data by --backup and --restore
{{- end }}
{{- end }}
{{- end }}

{{/* The size of a claim template. The API server writes 1024Mi as 1Gi. */}}
{{- define "norn.claimBytes" -}}
{{- $size := dig "spec" "resources" "requests" "storage" "0" . | toString }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (regexFind "^[0-9.]+" $size) (get $units (regexFind "[A-Za-z]*$" $size) | default 1) }}
{{- end }}

{{/* Takes the root and a running pod. Returns why a new pod could not be in one cluster with it. */}}
{{- define "norn.whyNotBeside" -}}
{{- $root := first . }}
{{- $pod := last . }}
{{- $v := $root.Values }}
{{- $name := include "norn.fullname" $root }}
{{- $oldTls := dict }}
{{- $oldSecret := dig "metadata" "annotations" "norn/cluster-secret" "" $pod }}
{{- $lostSecret := false }}
{{- range $pod.spec.volumes }}
{{- if eq .name "tls" }}
{{- $oldTls = .secret }}
{{- end }}
{{- range and (eq .name "secrets") (not $oldSecret) | ternary (dig "projected" "sources" list .) list }}
{{- $item := first .secret.items }}
{{- if eq $item.path "cluster-secret" }}
{{- $oldSecret = include "norn.fingerprints" (list $root (include "norn.secretValue" (list $root .secret.name $item.key))) }}
{{- $lostSecret = empty $oldSecret }}
{{- end }}
{{- end }}
{{- end }}
{{- $newSecret := include "norn.fingerprints" (list $root $v.state.clusterSecret) | splitList " " }}
{{- $shared := and (not $lostSecret) (or (not $oldSecret) (not $v.state.clusterSecret)) }}
{{- range splitList " " $oldSecret | compact }}
{{- $shared = or $shared (has . $newSecret) }}
{{- end }}
{{- $trusted := true }}
{{- if and $oldTls $v.tls.enabled }}
{{- $oldCa := include "norn.secretValue" (list $root $oldTls.secretName (last $oldTls.items).key) | trim }}
{{- $newCa := include "norn.secretValue" (list $root $v.tls.existingSecret $v.tls.caKey) | trim }}
{{- $trusted = or (contains $oldCa $newCa) (contains $newCa $oldCa) }}
{{- end }}
{{- if not (regexMatch (printf "^%s-(endpoint-|witness-)?[0-9]+$" $name) $pod.metadata.name) -}}
The release has the pod {{ $pod.metadata.name }}, and would replace it by a new, empty {{ $name }}. Keep fullnameOverride as it was
{{- else if ne (not (empty $oldTls)) $v.tls.enabled -}}
Pods with and without TLS cannot be in one cluster, so tls.enabled cannot change in a rolling update. With volumes, run `kubectl delete statefulset --selector=app.kubernetes.io/instance={{ $root.Release.Name }},app.kubernetes.io/name={{ include "norn.name" $root }}`, wait until the pods are gone, and repeat this upgrade: the data stays, and clients wait meanwhile. Or install another release, and move the data by --backup and --restore
{{- else if not $trusted -}}
The old and the new certificate authority have nothing in common. First put both into the present Secret's {{ $v.tls.caKey }} and into the new one's, and upgrade when the pods have reloaded it
{{- else if not $shared -}}
{{ $pod.metadata.name }} has another cluster secret, and would refuse the new pods. Give the Secret the new secret as its first line and the old one as its second, and upgrade. Then remove the second line, and upgrade again
{{- else if and (hasPrefix (printf "%s-witness-" $name) $pod.metadata.name) (not ($v.witness).enabled) -}}
The witness would leave during a rolling update, when its vote is needed. First upgrade to replica.replicaCount=2, and when all pods are ready run `kubectl delete statefulset {{ $name }}-witness`
{{- end }}
{{- end }}

{{/* A rolling update begins at the highest ordinal, and does not look at lower ones. */}}
{{- define "norn.whyNotRoll" -}}
{{- $s := .Values.state }}
{{- $down := "" }}
{{- $stopped := "" }}
{{- range until (int $s.serverCount) }}
{{- $name := printf "%s-%d" (include "norn.fullname" $) . }}
{{- if not (include "norn.isReady" (get $s.servers $name | default dict)) }}
{{- $down = $down | default $name }}
{{- else if $down }}
{{- $stopped = $name }}
{{- end }}
{{- end }}
{{- range $s.pods }}
{{- if and (eq (get .metadata.labels "app.kubernetes.io/component") "witness") (not (include "norn.isReady" .)) }}
{{- $down = .metadata.name }}
{{- range $name, $pod := $s.servers }}
{{- $stopped = empty (include "norn.isReady" $pod) | ternary $stopped $name }}
{{- end }}
{{- end }}
{{- end }}
{{- if $stopped -}}
{{ $down }} is not ready, and a rolling update would stop {{ $stopped }} too, which may have the last copy of a shard or a vote that is needed. Repeat this upgrade when {{ $down }} is ready
{{- end }}
{{- end }}
