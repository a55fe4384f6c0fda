{{/*
What the release has in the cluster already, and what follows from that, as .Values.state. Under `helm template` nothing is found.
It is made once, so that all templates see the same generated secrets.

`helm upgrade --reuse-values` does not add the defaults of a newer chart. So all templates read values that an earlier chart lacks as optional.
*/}}
{{- define "norn.loadState" -}}
{{- if not (hasKey .Values "state") }}
{{- $v := .Values }}
{{- $name := include "norn.fullname" . }}
{{- $s := dict "set" (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) "pods" list "servers" dict "serverCount" 0 }}
{{- $_ := set $v "state" $s }}
{{- $_ = set $s "secret" (lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict) }}
{{- $_ = set $s "forced" (eq (int ($v.upgrade).forceRevision) (int .Release.Revision)) }}
{{- $labels := include "norn.selectorLabels" . | fromYaml }}
{{- $podList := lookup "v1" "Pod" .Release.Namespace "" }}
{{- $oldKey := include "norn.secretValue" (list . (print $name "-checksum") "key") }}
{{- $_ = set $s "hasOldKey" (not (empty $oldKey)) }}
{{- /* Under `helm template`, where even the list is missing, a new key would restart the pods at each run. */}}
{{- $_ = set $s "checksumKey" (empty $podList | ternary "" ($oldKey | default (randAlphaNum 48))) }}
{{- range dig "items" list $podList }}
{{- $own := .metadata.labels | default dict }}
{{- $left := and .metadata.deletionTimestamp (not $s.set) }}
{{- if and (not $left) (deepEqual $labels (pick $own "app.kubernetes.io/name" "app.kubernetes.io/instance")) }}
{{- $component := get $own "app.kubernetes.io/component" }}
{{- if has $component (list "server" "endpoint" "witness") }}
{{- $_ = set $s "pods" (append $s.pods .) }}
{{- end }}
{{- if eq $component "server" }}
{{- $_ = set $s.servers .metadata.name . }}
{{- $_ = set $s "serverCount" (max $s.serverCount (.metadata.name | splitList "-" | last | atoi | add1)) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $s.set }}
{{- $_ = set $s "serverCount" $s.set.spec.replicas }}
{{- end }}
{{- if and (ne $v.architecture "standalone") $v.clusterSecret.existingSecret }}
{{- $_ = set $s "clusterSecret" (include "norn.secretValue" (list . $v.clusterSecret.existingSecret $v.clusterSecret.existingSecretKey)) }}
{{- else if ne $v.architecture "standalone" }}
{{- $_ = set $s "clusterSecret" (get $s.secret "cluster-secret" | b64dec | default (randAlphaNum 48)) }}
{{- end }}
{{- if eq $v.architecture "replication" }}
{{- include "norn.countShardPods" . }}
{{- else if eq $v.architecture "cluster" }}
{{- include "norn.countClusterPods" . }}
{{- else }}
{{- $_ = set $s "replicas" 1 }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Kubernetes would end all surplus pods at once, with their votes. So they stay and are drained, and a later upgrade removes them.
With one replica, the third pod is a witness.
*/}}
{{- define "norn.countShardPods" -}}
{{- $s := .Values.state }}
{{- $wanted := max (ternary 2 3 (not (empty (.Values.witness).enabled))) (add1 .Values.replica.replicaCount) | int }}
{{- $surplus := list }}
{{- range untilStep $wanted (int $s.serverCount) 1 }}
{{- $surplus = append $surplus (printf "%s-%d" (include "norn.fullname" $) .) }}
{{- end }}
{{- $drained := true }}
{{- range $s.servers }}
{{- $drained = and $drained (eq (dig "metadata" "annotations" "norn/drains" "" .) (join " " $surplus)) }}
{{- end }}
{{- if and $drained .Values.replica.removeDrainedPods }}
{{- $surplus = list }}
{{- end }}
{{- $_ := set $s "surplus" (join " " $surplus) }}
{{- $_ = set $s "replicas" (add $wanted (len $surplus)) }}
{{- end }}

{{/*
norn sets the number of pods. A StatefulSet that is replaced or made again has one pod, unless its manifest names the present number.
But a rollback brings an old manifest back, with another number, or with none, which means one pod. Helm's server-side apply does neither
while norn owns the field too, which each pod sees to at its start. Elsewhere the user must choose.
*/}}
{{- define "norn.countClusterPods" -}}
{{- $s := .Values.state }}
{{- $choice := dig "namePodCount" "auto" .Values.cluster | toString }}
{{- $helm := dict }}
{{- $claimed := false }}
{{- range dig "metadata" "managedFields" list $s.set }}
{{- if eq .manager "helm" }}
{{- $_ := set $helm .operation true }}
{{- else if hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas" }}
{{- $claimed = true }}
{{- end }}
{{- end }}
{{- $serverSide := and $helm.Apply (not $helm.Update) }}
{{- $guarded := and $serverSide $claimed }}
{{- $named := dig "metadata" "annotations" "norn/names-pod-count" "" $s.set }}
{{- if or (not $s.set) (and $named (not $guarded)) (eq $choice "true") (and $guarded (eq $choice "auto")) }}
{{- if or $s.set $s.serverCount }}
{{- $_ := set $s "replicas" $s.serverCount }}
{{- end }}
{{- else if eq $choice "auto" }}
{{- $_ := set $s "needsCountChoice" ($serverSide | empty | ternary "This release does not use the server-side apply of Helm 4" "No pod has claimed the StatefulSet's number of pods yet") }}
{{- end }}
{{- end }}

{{/* Takes the root, the name of a Secret and a key. Empty if there is none. */}}
{{- define "norn.secretValue" -}}
{{- lookup "v1" "Secret" (first .).Release.Namespace (tpl (index . 1 | default "") (first .)) | dig "data" (last .) "" | b64dec }}
{{- end }}

{{/*
A fingerprint of each line of a cluster secret, with blanks between them. Takes the root and the secret. Without the key, which is in a
Secret, a fingerprint cannot confirm a guess.
*/}}
{{- define "norn.fingerprints" -}}
{{- $all := list }}
{{- range last . | replace "\r" "" | splitList "\n" | compact }}
{{- $all = append $all (printf "%s\n%s" (first $).Values.state.checksumKey . | sha256sum | trunc 16) }}
{{- end }}
{{- join " " $all }}
{{- end }}

{{/* Takes a pod. Empty unless it is ready and stays. */}}
{{- define "norn.isReady" -}}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "True") (not $.metadata.deletionTimestamp) }}ready{{ end }}
{{- end }}
{{- end }}

{{/* Not empty while endpoint pods are being added to a running release. The Service must then lead to the other pods too. */}}
{{- define "norn.awaitsEndpoints" -}}
{{- $awaits := and .Values.endpoints.replicaCount .Values.state.servers }}
{{- range .Values.state.pods }}
{{- $awaits = and $awaits (ne (get .metadata.labels "app.kubernetes.io/component") "endpoint") }}
{{- end }}
{{- if $awaits }}awaits{{ end }}
{{- end }}
