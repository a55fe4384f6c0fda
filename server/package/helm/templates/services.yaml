{{- $alone := eq .Values.architecture "standalone" -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "norn.selectorLabels" . | nindent 4 }}
    app.kubernetes.io/component: {{ empty .Values.endpoints.replicaCount | ternary "server" "endpoint" }}
  ports:
    - {name: redis, port: {{ int .Values.service.port }}, targetPort: redis}
    {{- if not $alone }}
    - {name: read, port: {{ int .Values.service.readPort }}, targetPort: read}
    {{- end }}
    {{- if .Values.sentinel.enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "norn.metadata" (list . "-headless" (dict "app.kubernetes.io/component" "headless")) | nindent 2 }}
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "norn.selectorLabels" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9121, targetPort: metrics}
    {{- if not $alone }}
    - {name: node, port: 6380, targetPort: node}
    - {name: bus, port: 16380, targetPort: bus}
    {{- end }}
    {{- if .Values.sentinel.enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
