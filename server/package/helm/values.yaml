# standalone: one server. replication: one shard that fails over and behaves as one server. cluster: shards that come and go with the load.
# An upgrade cannot change it.
architecture: standalone

enabled: true  # for the `condition` of a chart that depends on this one

# Shared with a parent chart and its other dependencies.
global:
  imageRegistry: ""        # wins over image.registry
  imagePullSecrets: []     # beside imagePullSecrets
  storageClass: ""         # wins over persistence.storageClass. A StatefulSet that exists keeps its class
  defaultStorageClass: ""  # where persistence.storageClass is empty
  compatibility:
    openshift:
      adaptSecurityContext: auto  # leaves user and group ids to OpenShift. auto: if it is found; force; disabled

nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

image:
  registry: ""      # replaces the registry in the repository
  repository: norn  # where you have pushed the image of ci/image
  tag: ""           # the chart's appVersion
  digest: ""        # wins over the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []

auth:
  enabled: true
  password: ""  # generated at the first install, and kept
  existingSecret: ""
  existingSecretPasswordKey: password
  # A second password that is valid while clients change to the new one: beside `password`, or as a key of existingSecret.
  previousPassword: ""
  existingSecretPreviousPasswordKey: ""
  # A Secret with an ACL file, of lines such as "user shop on >PASSWORD ~shop:* +@all". Leave the default user out.
  usersSecret: ""
  usersSecretKey: users.acl

# What the links between nodes prove: generated at the first install, and kept.
clusterSecret:
  existingSecret: ""
  existingSecretKey: cluster-secret

# TLS for clients and between nodes. The certificate must be good for servers and for clients. Nodes reload it when the Secret changes.
tls:
  enabled: false
  existingSecret: ""
  certKey: tls.crt
  keyKey: tls.key
  caKey: ca.crt
  authClients: false  # clients must show a certificate

# For replication and cluster.
replica:
  replicaCount: 1   # of each shard
  syncReplicas: 1   # that have a write before it is answered, as long as they are up; 0: asynchronous
  minSyncReplicas: 0 # with fewer of them, writes are refused
  nodeTimeout: 2000 # milliseconds after which a silent node is suspected
  replaceAfter: 120 # seconds after which a node that stays away is replaced
  # For replication. A lower replicaCount only drains the surplus pods; a later upgrade with this value removes them.
  removeDrainedPods: false

# For replication: a small pod that only votes, in place of a third pod of full size. It cannot replace a lost replica, and an upgrade
# does not restart it.
witness:
  enabled: false
  size: 1Gi
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 128Mi}

# For replication: every pod answers as a Sentinel, with the password of auth.
sentinel:
  enabled: false
  masterSet: mymaster

cluster:
  minShards: 1
  maxShards: 8
  growMemory: 65    # percentage of maxmemory above which a shard gives slots away
  growBusy: 60      # the same for its threads' time; 100: never
  shrinkAfter: 300  # seconds of little use
  # Whether an upgrade writes the present number of pods into the manifest. true: --force-replace (Helm 3: --force) is safe.
  # false: every rollback is safe. auto: true under Helm 4's server-side apply, where a rollback cannot set the number; else you must choose.
  namePodCount: auto

upgrade:
  forceRevision: 0  # the revision of an upgrade that is to run although the chart refuses it; the refusal names the number

# For cluster: pods without data. If there are any, the Service leads only to them, and clients keep their connections when other pods stop.
endpoints:
  replicaCount: 0
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 256Mi}

maxmemory: 75%  # of each pod's memory limit, or a size, which you must keep below that limit
maxmemoryPolicy: noeviction
threads: 0      # 0: the CPU limit, or else the CPU request, rounded up
extraConfig: "" # lines of norn.conf, which win over all other values, also auth, and are not checked

resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

persistence:
  enabled: true
  size: 8Gi
  storageClass: ""  # the default one; "-": none
  accessModes: [ReadWriteOnce]
  existingClaim: "" # for standalone
  # With another value, a shard whose hosts all lose power can lose its last writes.
  appendfsync: always

# Moves unused values to a temporary volume, so that a pod holds more data than its memory. The volume is no copy of the data.
tier:
  sizeGi: 0         # of the file; values can fill 70% of it. persistence.size should be 2.5 times this. 0: all values stay in memory
  storageClass: ""  # of an ephemeral claim, on local SSDs; empty: the host's own disk, as an emptyDir with a request for ephemeral-storage

# The continuous backup, and the store that `restore` reads too.
archive:
  url: ""  # s3://BUCKET/PREFIX, which no other release may use; empty: none
  keepSeconds: 604800
  keySecret: ""  # a Secret with the keys that encrypt it
  keySecretKey: keys
  s3:
    endpoint: ""  # https://HOST[:PORT]
    region: ""
    pathStyle: true
    # A Secret with a file in the format of ~/.aws/credentials. Or a token service, for the web identity that an annotation of the
    # service account gives the pods.
    credentialsSecret: ""
    credentialsSecretKey: credentials
    tokenService: ""
    podIdentity: false  # or EKS Pod Identity, which gives the pods the address of its agent
    metadataService: ""  # or the role of the machine, from http://HOST[:PORT]
    serverSideEncryption: ""  # AES256, aws:kms or aws:kms:dsse
    kmsKey: ""
    proxy: ""  # http://HOST[:PORT]
    caSecret: ""  # a Secret with the store's private CA
    caSecretKey: ca.crt

# Fills a new release from an archive or a backup, by a Job that `helm install` waits for. Upgrades ignore it.
restore:
  url: ""
  at: ""  # a time or a mark; empty: the latest moment
  beforeFlush: false
  withSettings: false
  keepExisting: false
  extraArgs: []  # such as [--owner, NAME] or [--before-restart]
  resources: {}  # the Job needs the memory of the largest shard, and ephemeral storage for all

# Makes the release a standby of a single shard in another release or region. Not for cluster.
standby:
  host: ""  # that shard's address; empty: none. For replication it counts only at the install
  port: 6379
  # The login at the other shard. For a switchover, the source needs one too.
  user: ""
  passwordSecret: ""
  passwordSecretKey: password

service:
  type: ClusterIP
  port: 6379
  readPort: 6381  # reads go to replicas; not for standalone
  nodePorts: {redis: 0, read: 0, sentinel: 0}  # 0: Kubernetes chooses
  announceHost: ""  # the name that clients in cluster mode are told, with the node ports of type NodePort; empty: the Service's
  externalTrafficPolicy: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  labels: {}
  annotations: {}
  headlessAnnotations: {}

# Admits the release's own pods, and to the clients' ports the pods with the label NAME-client=true. Outgoing traffic is not limited.
networkPolicy:
  enabled: false
  clients: []       # further peers, as in the `from` of a NetworkPolicy
  metrics: []       # the peers that may reach port 9121; empty: all
  extraIngress: []  # further rules

serviceAccount:
  create: true
  name: ""
  annotations: {}

# For cluster: the right to read and set the number of its own pods.
rbac:
  create: true
  readZones: true  # also to list the namespace's EndpointSlices, so that a shard's nodes are in different zones

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# A pod that is told to stop serves on for preStopSeconds, while Services let go of it. It then takes up to shutdownTimeout seconds to
# hand its shard over, and saves its data in the rest of the grace period.
preStopSeconds: 3
shutdownTimeout: 30
terminationGracePeriodSeconds: 120

startupProbe: {periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 120}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 3}

metrics:
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  prometheusRule: {enabled: false, labels: {}}  # the alerts; needs serviceMonitor
  dashboard: {enabled: false, labels: {grafana_dashboard: "1"}}

# Pods are spread over zones and hosts. DoNotSchedule makes that a rule for zones. topologySpreadConstraints replaces both.
# A preferred anti-affinity keeps pods apart on hosts without a zone; affinity.podAntiAffinity replaces it.
zoneSpread: ScheduleAnyway
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

commonLabels: {}
commonAnnotations: {}
statefulSetAnnotations: {}
podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# Further containers of every pod, which may mount the volume `data`. Both are templates.
sidecars: []
initContainers: []
