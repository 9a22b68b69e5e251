{{- $name := include "moat.name" . }}
{{- $job := and (include "moat.mayBootstrap" .) (print $name "-bootstrap-" (include "moat.jobSuffix" .)) }}
{{- $state := dict "moat/bootstrap-job" $job "moat/revision" (toJson .Release.Revision) }}
{{- $_ := set $state "moat/bootstrap" (include "moat.lastBootstrap" .) }}
{{- range list "members" "pods" }}
  {{- $_ := set $state (print "moat/" .) (index $.Values . | toJson) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-members") "annotations" $state) }}
data:
  members: |
    {{- range until (int .Values.members) }}
    {{ $name }}-{{ . }}=https://{{ $name }}-{{ . }}.{{ include "moat.podDomain" $ }}:2380
    {{- end }}
{{- if $job }}
    bootstrap-until={{ dateInZone "2006-01-02T15:04:05Z" (now | dateModify "1h") "UTC" }}
---
# Only this Job creates a cluster, so servers that lose their volumes wait. A hook would not run
# under --wait, which waits for the servers first.
apiVersion: batch/v1
kind: Job
{{ include "moat.metadata" (dict "root" $ "name" $job) }}
spec:
  template:
    {{- include "moat.pod" (list $ "bootstrap") | nindent 4 }}
      restartPolicy: Never
      containers:
        {{- include "moat.container" (list $ "bootstrap") | nindent 8 }}
          command: [moat, bootstrap]
          args:
            - --members-file=/config/members
            - --cacert=/tls/peer/ca.crt
            - --cert=/tls/peer/tls.crt
            - --key=/tls/peer/tls.key
          volumeMounts:
            - {name: members, mountPath: /config}
            - {name: peer, mountPath: /tls/peer}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        - {{ include "moat.tlsVolume" (list $ "peer") }}
{{- end }}
