{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "norn.serviceAccount" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "norn.labels" . | nindent 4 }}
  {{- with merge (dict) .Values.serviceAccount.annotations (.Values.commonAnnotations | default dict) }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if and (eq .Values.architecture "cluster") .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ include "norn.fullname" . }}], verbs: [get, patch]}
  {{- if .Values.rbac.readZones }}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "norn.fullname" . | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "norn.serviceAccount" . | quote }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
