{{- include "norn.loadState" . }}
{{- include "norn.checks" . }}
{{- include "norn.upgradeChecks" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
data:
  norn.conf: |
    {{- include "norn.config" . | nindent 4 }}
