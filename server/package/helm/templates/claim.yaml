{{- include "norn.loadState" . }}
{{- if .Values.state.claimsFirst }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- /* A mesh's sidecar would keep the pod from ending. */}}
{{- $hook = merge $hook (dict "sidecar.istio.io/inject" "false" "linkerd.io/inject" "disabled") }}
{{- /* With another name in its labels, no Service selects it. */}}
{{- $labels := merge (dict "app.kubernetes.io/name" (printf "%s-claim" (include "norn.name" .))) (.Values.podLabels | default dict) -}}
apiVersion: v1
kind: Pod
metadata:
  {{- include "norn.metadata" (list . "-claim" $labels $hook) | nindent 2 }}
spec:
  {{- include "norn.podBasics" . | nindent 2 }}
  restartPolicy: Never
  {{- /* Hooks run before a new account is made. */}}
  serviceAccountName: {{ .Values.state.set.spec.template.spec.serviceAccountName | quote }}
  automountServiceAccountToken: true
  containers:
    - name: claim
      image: {{ include "norn.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [norn-server, --claim-pod-count]
      args: [--elastic-provider, kubernetes, --cluster-announce-human-nodename, {{ printf "%s-0" (include "norn.fullname" .) | quote }}]
      resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 500m, memory: 64Mi}}
      securityContext: {{ include "norn.securityContext" (list . .Values.securityContext) }}
{{- end }}
