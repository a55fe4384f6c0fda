apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
  annotations:
    norn/architecture: {{ .Values.architecture }}
spec:
  {{- if eq .Values.architecture "standalone" }}
  replicas: 1
  {{- else if eq .Values.architecture "replication" }}
  # With one replica, the third pod is a witness.
  replicas: {{ max 3 (add1 .Values.replica.replicaCount) }}
  {{- else }}
  # No `replicas`: norn sets them, and an upgrade or a rollback must not set them back. The first pod asks for the others.
  {{- end }}
  {{- include "norn.pods" (list . "server") | nindent 2 }}
  {{- with .Values.persistence }}
  {{- if .enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: {{ toJson .accessModes }}
        {{- with .storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .size | quote }}}}
  {{- end }}
  {{- end }}
{{- if .Values.endpoints.replicaCount }}
---
# A StatefulSet too, because the cluster forgets a node once another has its name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "norn.metadata" (list . "-endpoint") | nindent 2 }}
spec:
  replicas: {{ int .Values.endpoints.replicaCount }}
  {{- include "norn.pods" (list . "endpoint") | nindent 2 }}
{{- end }}
