# See docs/howto/kubernetes.md. Below, NAME is the release's name, or RELEASE-ALIAS in a subchart.

# Replaces NAME. A change after the installation selects new, empty volumes.
fullnameOverride: ""

# The number of servers (replicas). 3 tolerate one failure, 5 tolerate two, and 2 tolerate none.
members: 3
# The number of pods, if it differs from members: 0 to stop the cluster, or more while scaling down.
pods: null
# Whether empty servers may create a cluster within the next hour. By default, only an installation
# permits that. An upgrade permits it if it changes this value to true; to repeat that, set false first.
# With tools that only render templates, set true for the first deployment, and false afterwards.
bootstrap: null
# Lets `helm template` generate CAs and passwords, and permit a new cluster. Apply that output only
# once, because every rendering has other keys. `helm install` and `helm upgrade` ignore this value.
newInstallation: false

# Serve clients without TLS. They log in with passwords, which travel unencrypted. Members and the
# chart's own clients keep using mutual TLS.
plainHTTP: false

# An access file (moat-access.yaml(5)), as YAML or as text: --set-file access=access.yaml
# Each user gets the Secret NAME-user-USER with tls.crt, tls.key and ca.crt. Helm converts unquoted
# names such as 007 and yes, so quote them. Example: {users: {app: {write: ['/app/*']}}}
# With access, passwords or a backup, every upgrade replaces the cluster's limits, tenants and audit
# settings with those given here.
access: null

auth:
  # If false, every client that can connect has all rights. Changing this to true enables
  # authentication, but changing it to false neither disables it nor ends a user or password.
  enabled: true
  # Passwords of root and other users: {root: {secret: my-secret, key: password}}
  # After changing a Secret, run helm upgrade. Removing an entry ends that password.
  # With plainHTTP, users that are not listed here get a random password in the Secret
  # NAME-password-USER. Without plainHTTP, clients still need a certificate.
  passwords: {}
  # If access is set, also delete users that were created by hand or restored. A user that you
  # remove from access is always deleted.
  prune: true

# By default, Helm creates a peer CA, a client CA and certificates, all valid for ten years.
tls:
  # More DNS names for the server certificate.
  extraNames: []
  # Your own Secrets with tls.crt, tls.key and ca.crt. Users then get no certificates from the chart.
  #   server: for NAME.NAMESPACE.svc and *.NAME-headless.NAMESPACE.svc.CLUSTER_DOMAIN
  #   peer:   for the same names, as server and client, from a CA that signs nothing else
  #   root:   a client certificate with the common name root
  #   backup: likewise for the user backup, if the backup is enabled
  existingSecret: {}
  certManager:
    enabled: false
    # Two different issuers that supply ca.crt, such as {kind: Issuer, name: my-ca}. Avoid a
    # ClusterIssuer: whoever may create a Certificate in any namespace could obtain the name root.
    # By default, cert-manager creates the CAs.
    peerIssuer: {}
    clientIssuer: {}

backup:
  # The writer logs in as the user backup, which the chart adds to access.
  enabled: false
  # The Secret with backup.yaml from `moat backup init`; by default NAME-backup.
  configSecret: ""
  # The Secret with restore.key; by default NAME-restore-key.
  keySecret: ""
  # The Secret with variables such as AWS_ACCESS_KEY_ID; by default NAME-bucket, if it exists.
  credentialsSecret: ""
  # An existing ServiceAccount that has access to the bucket.
  serviceAccountName: ""
  drill:
    enabled: true
    schedule: "17 3 * * *"

# Restores the backup to the first volume, which must be empty. Requires pods=0.
restore:
  enabled: false
  # Flags of `moat backup restore`, such as --revision=41 or --time=2026-01-05T09:30.
  extraArgs: []

# Makes the volume of the pod NAME-MEMBER a cluster of its own after quorum loss. Requires pods=0.
recover:
  enabled: false
  member: 0

# Objects for the Prometheus Operator. The rules cover all releases, so enable them in only one.
monitoring:
  podMonitor: false
  prometheusRule: false
  labels: {}

image:
  repository: localhost/moat
  # By default, the chart's appVersion. A digest may follow: TAG@sha256:...
  tag: ""
  pullPolicy: IfNotPresent
# Example: [{name: my-registry}]
imagePullSecrets: []

# Kubernetes does not allow changing these after the installation; resize the claims instead.
storage:
  size: 8Gi
  className: ""

clusterDomain: cluster.local
networkPolicy:
  enabled: true
  # Who may reach the client port, as in a NetworkPolicy's "from"; by default, everybody.
  clients: []

# For the servers. Flags are passed literally, and override the chart's, such as
# --auto-compaction-retention=1h. By default, the affinity prefers separate nodes and zones.
extraArgs: []
extraEnv: []
affinity: {}
topologySpreadConstraints: []
# A server may buffer 512 MiB for clients and 256 MiB for members. So set no memory limit below
# 1Gi plus 100 bytes for each key, as in limits: {memory: 1280Mi} for two million keys.
resources:
  requests: {cpu: 100m, memory: 128Mi}

# For the Jobs and the backup writer.
jobResources:
  requests: {cpu: 10m, memory: 32Mi}

# For all pods. If the platform assigns user IDs, set the three IDs to null.
podSecurityContext:
  runAsUser: 100
  runAsGroup: 101
  fsGroup: 101
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# For all other objects.
commonLabels: {}
commonAnnotations: {}
