# Three nodes, each with a name and a volume that outlive its pod; norn-0 is the primary, the others follow it.
#
#   kubectl create secret generic norn --from-literal=password=SECRET
#   kubectl apply -f kubernetes.yaml
#
# For failover and elastic clusters, use the chart in the folder helm.
# The image is the one of Containerfile. A cluster needs this line instead of the one with `--replicaof`, and `redis-cli --cluster create` once:
#   set -- --cluster-enabled yes --cluster-announce-hostname "$HOSTNAME.norn"
apiVersion: v1
kind: Service
metadata:
  name: norn
  labels: {app: norn}
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: norn}
  ports:
    - {name: redis, port: 6379}
    - {name: metrics, port: 9121}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: norn
spec:
  serviceName: norn
  replicas: 3
  # Nodes of a cluster are ready once all of them serve, and a replica may start before its primary.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: norn}
  template:
    metadata:
      labels: {app: norn}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9121"}
    spec:
      # Ends once replicas have every write and the data is on disk.
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: norn
          image: norn
          env:
            - name: PASSWORD
              valueFrom: {secretKeyRef: {name: norn, key: password}}
          command: ["/bin/sh", "-c"]
          args:
            - |
              if [ "$HOSTNAME" != norn-0 ]; then set -- --replicaof norn-0.norn 6379; fi
              password=$(printf %s "$PASSWORD" | sed 's/[\\"]/\\&/g')
              exec norn-server - "$@" <<END
              dir /var/lib/norn
              appendonly yes
              requirepass "$password"
              masterauth "$password"
              metrics-port 9121
              metrics-bind *
              END
          ports:
            - {name: redis, containerPort: 6379}
            - {name: metrics, containerPort: 9121}
          # Loading may take as long as it takes; after that a node that answers nothing is started again.
          startupProbe: {httpGet: {path: /health, port: metrics}, periodSeconds: 2, failureThreshold: 30}
          livenessProbe: {httpGet: {path: /health, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /ready, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /var/lib/norn}]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
