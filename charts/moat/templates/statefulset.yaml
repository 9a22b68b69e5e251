{{- $name := include "moat.name" . }}
{{- $selector := include "moat.selector" (list $ "server") }}
{{- $host := print "$(POD_NAME)." (include "moat.podDomain" .) }}
apiVersion: apps/v1
kind: StatefulSet
{{ include "moat.metadata" (dict "root" $ "name" $name "annotations" (dict "moat/storage" (include "moat.storageValues" .))) }}
spec:
  replicas: {{ include "moat.pods" . }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector: {matchLabels: {{ $selector }}}
  # Nothing in the template depends on the number of members, so scaling restarts no server.
  template:
    {{- include "moat.pod" (list $ "server") | nindent 4 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {matchLabels: {{ $selector }}}}
            {{- end }}
      {{- end }}
      containers:
        {{- include "moat.container" (list $ "moat") | nindent 8 }}
          command: [moat, server]
          args:
            - --name=$(POD_NAME)
            - --members-file=/config/members
            - --initial-cluster-state=existing
            - --seeds=https://{{ include "moat.serviceHost" . }}:2380
            - --initial-advertise-peer-urls=https://{{ $host }}:2380
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --peer-cert-file=/tls/peer/tls.crt
            - --peer-key-file=/tls/peer/tls.key
            - --peer-trusted-ca-file=/tls/peer/ca.crt
            - --peer-client-cert-auth
            # Reverse DNS does not know a new pod yet, so check the certificate's name instead.
            - --peer-skip-client-san-verification
            - --peer-cert-allowed-hostname={{ $host }}
            - --cert-file=/tls/server/tls.crt
            - --key-file=/tls/server/tls.key
            - --trusted-ca-file=/tls/server/ca.crt
            - --client-cert-auth
            - --grpc-gateway-cert-auth
            - --auto-compaction-retention=1h
            {{- if .Values.auth.enabled }}
            - --initial-auth
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ include "moat.literal" . }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # The image sets these three variables, so flags would conflict with them.
            - {name: ETCD_DATA_DIR, value: /var/lib/moat}
            - name: ETCD_LISTEN_CLIENT_URLS
              value: {{ if .Values.plainHTTP }}http://0.0.0.0:2379,{{ end }}https://0.0.0.0:{{ include "moat.tlsPort" . }}
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{ if .Values.plainHTTP }}http{{ else }}https{{ end }}://{{ $host }}:2379
            # For kubectl exec. The pod's own name is in /etc/hosts, so this needs no DNS.
            - name: ETCDCTL_ENDPOINTS
              value: https://{{ $host }}:{{ include "moat.tlsPort" . }}
            {{- include "moat.loginEnv" "root" | nindent 12 }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 1, failureThreshold: 1800}
          livenessProbe: {httpGet: {path: /livez, port: metrics}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 1, timeoutSeconds: 2}
          # Keep serving until the Service sends no more new connections here.
          lifecycle: {preStop: {sleep: {seconds: 3}}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/moat}
            - {name: members, mountPath: /config}
            - {name: peer, mountPath: /tls/peer}
            - {name: server, mountPath: /tls/server}
            - {name: root, mountPath: /tls/root}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        - {{ include "moat.tlsVolume" (list $ "peer") }}
        - {{ include "moat.tlsVolume" (list $ "server") }}
        - {{ include "moat.tlsVolume" (list $ "root") }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "moat.claimSpec" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "moat.metadata" (dict "root" $ "name" $name) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ $selector }}}
