# Three etcd members for bench/kubernetes, without TLS or authentication.
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 2379}]
---
apiVersion: v1
kind: Service
metadata: {name: pods}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: db}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: pods
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsNonRoot: true, fsGroup: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: etcd
          image: localhost/etcd:test
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          args:
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD).pods:2379
            - --initial-advertise-peer-urls=http://$(POD).pods:2380
            - --initial-cluster=db-0=http://db-0.pods:2380,db-1=http://db-1.pods:2380,db-2=http://db-2.pods:2380
          # The next two settings are those of the chart.
          readinessProbe: {httpGet: {path: /readyz, port: 2381}, periodSeconds: 1, timeoutSeconds: 2}
          lifecycle: {preStop: {sleep: {seconds: 3}}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
