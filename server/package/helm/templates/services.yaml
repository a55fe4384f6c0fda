{{- include "norn.loadState" . }}
{{- $v := .Values }}
{{- $alone := eq $v.architecture "standalone" }}
{{- $ports := dict "redis" $v.service.port "read" $v.service.readPort "sentinel" 26379 -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "norn.metadata" (list . "" $v.service.labels $v.service.annotations) | nindent 2 }}
spec:
  type: {{ $v.service.type }}
  {{- range $key := list "loadBalancerSourceRanges" "loadBalancerClass" "externalTrafficPolicy" }}
  {{- with get $v.service $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "norn.selectorLabels" . | nindent 4 }}
    {{- if not (include "norn.awaitsEndpoints" .) }}
    app.kubernetes.io/component: {{ empty $v.endpoints.replicaCount | ternary "server" "endpoint" }}
    {{- end }}
  # With appProtocol, a service mesh neither guesses the protocol nor proxies single commands.
  ports:
    {{- range list "redis" ($alone | ternary "" "read") ($v.sentinel.enabled | ternary "sentinel" "") | compact }}
    - name: {{ . }}
      port: {{ get $ports . | int }}
      targetPort: {{ . }}
      appProtocol: tcp
      {{- with get ($v.service.nodePorts | default dict) . }}
      nodePort: {{ int . }}
      {{- end }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "norn.metadata" (list . "-headless" (dict "app.kubernetes.io/component" "headless") $v.service.headlessAnnotations) | nindent 2 }}
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "norn.selectorLabels" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9121, targetPort: metrics}
    {{- if not $alone }}
    - {name: node, port: 6380, targetPort: node, appProtocol: tcp}
    - {name: bus, port: 16380, targetPort: bus, appProtocol: tcp}
    {{- end }}
    {{- if $v.sentinel.enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel, appProtocol: tcp}
    {{- end }}
