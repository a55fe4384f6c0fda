{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "norn.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "norn.selectorLabels" $ | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: metrics
      interval: {{ .interval | quote }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "norn.fullname" $ }}}
        # A pod's address changes, and its name does not.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- /* Each rule is made to look only at this release's pods. */}}
{{- $own := printf "job=%q,namespace=%q" (include "norn.fullname" $) $.Release.Namespace }}
{{- $alerts := $.Files.Get "files/norn.alerts.yaml" | fromYaml }}
{{- range $alerts.groups }}
{{- range .rules }}
{{- $expr := regexReplaceAll "\\b(norn_\\w+)\\{" (replace "job=\"norn\"" $own .expr) (printf "${1}{%s," $own) }}
{{- $_ := set . "expr" (regexReplaceAll "\\b(norn_\\w+)([^\\w{]|$)" $expr (printf "${1}{%s}${2}" $own)) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "norn.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
{{- end }}
{{- with .Values.metrics.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "norn.metadata" (list $ "-dashboard" .labels) | nindent 2 }}
data:
  norn.json: {{ $.Files.Get "files/norn.dashboard.json" | toJson }}
{{- end }}
{{- end }}
