{{- if and .Values.podDisruptionBudget.enabled (ne .Values.architecture "standalone") }}
{{- range $component := empty .Values.endpoints.replicaCount | ternary (list "server") (list "server" "endpoint") }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "norn.metadata" (list $ (printf "-%s" $component)) | nindent 2 }}
spec:
  maxUnavailable: {{ toJson $.Values.podDisruptionBudget.maxUnavailable }}
  # A pod that is not ready does not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {{ include "norn.peerSelector" (list $ $component) }}
{{- end }}
{{- end }}
