{{- include "norn.loadState" . }}
{{- $v := .Values }}
{{- $annotations := dict "norn/architecture" $v.architecture }}
{{- if and (eq $v.architecture "cluster") (hasKey $v.state "replicas") }}
{{- $_ := set $annotations "norn/names-pod-count" "true" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "norn.metadata" (list . "" dict (merge $annotations ($v.statefulSetAnnotations | default dict))) | nindent 2 }}
spec:
  {{- if hasKey $v.state "replicas" }}
  replicas: {{ int $v.state.replicas }}
  {{- else }}
  # No `replicas`: norn sets them, and a rollback must not set them back. The first pod asks for the others.
  {{- end }}
  {{- include "norn.pods" (list . "server") | nindent 2 }}
  {{- with include "norn.claimTemplate" (list . $v.persistence.size) | fromYaml }}
  volumeClaimTemplates: [{{ toJson . }}]
  {{- end }}
{{- if $v.endpoints.replicaCount }}
---
# A StatefulSet too, because the cluster forgets a node once another has its name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "norn.metadata" (list . "-endpoint" dict $v.statefulSetAnnotations) | nindent 2 }}
spec:
  replicas: {{ int $v.endpoints.replicaCount }}
  {{- include "norn.pods" (list . "endpoint") | nindent 2 }}
{{- end }}
{{- if ($v.witness).enabled }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "norn.metadata" (list . "-witness" dict $v.statefulSetAnnotations) | nindent 2 }}
spec:
  replicas: 1
  # Two StatefulSets would roll at the same time, and two of three voters would be away.
  updateStrategy: {type: OnDelete}
  {{- include "norn.pods" (list . "witness") | nindent 2 }}
  {{- with include "norn.claimTemplate" (list . ($v.witness.size | default "1Gi")) | fromYaml }}
  volumeClaimTemplates: [{{ toJson . }}]
  {{- end }}
{{- end }}
