{{- $v := .Values }}
{{- if ($v.networkPolicy).enabled }}
{{- $labels := include "norn.selectorLabels" . | fromYaml }}
{{- $test := merge (dict "app.kubernetes.io/name" (printf "%s-test" (include "norn.name" .))) $labels -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
spec:
  podSelector: {matchLabels: {{ toJson $labels }}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ toJson $labels }}}}]
    - from:
        - podSelector: {matchLabels: {{ toJson $test }}}
        - podSelector: {matchLabels: { {{- printf "%s-client" (include "norn.fullname" .) | quote }}: "true"}}
        {{- range $v.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - port: 6379
        {{- if ne $v.architecture "standalone" }}
        - port: 6381
        {{- end }}
        {{- if $v.sentinel.enabled }}
        # Sentinel's clients go on to the primary's own port.
        - port: 26379
        - port: 6380
        {{- end }}
    - ports: [{port: 9121}]
      {{- with $v.networkPolicy.metrics }}
      from: {{ toJson . }}
      {{- end }}
    {{- range $v.networkPolicy.extraIngress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
