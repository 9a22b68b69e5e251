{{/* (list $ COMPONENT): the pod template for backup, drill or restore. It ends inside the container. */}}
{{- define "moat.backupPod" -}}
{{- $ := first . }}{{ $task := last . -}}
{{- $name := include "moat.name" $ -}}
{{- $backup := $.Values.backup -}}
{{ include "moat.pod" . }}
  restartPolicy: {{ eq $task "backup" | ternary "Always" "Never" }}
  {{- with $backup.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  volumes:
    - {name: scratch, emptyDir: {}}
    - name: settings
      projected:
        defaultMode: 288
        sources:
          - secret: {name: {{ $backup.configSecret | default (print $name "-backup") | quote }}}
          {{- if ne $task "backup" }}
          - secret: {name: {{ $backup.keySecret | default (print $name "-restore-key") | quote }}}
          {{- end }}
    {{- if eq $task "restore" }}
    - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
    {{- else }}
    - {{ include "moat.tlsVolume" (list $ "backup") }}
    {{- end }}
  containers:
    {{- include "moat.container" . | nindent 4 }}
      envFrom:
        - secretRef:
            name: {{ $backup.credentialsSecret | default (print $name "-bucket") | quote }}
            optional: {{ not $backup.credentialsSecret }}
      volumeMounts:
        - {name: scratch, mountPath: /var/tmp}
        - {name: settings, mountPath: /config}
        {{- if eq $task "restore" }}
        - {name: data, mountPath: /var/lib/moat}
        {{- else }}
        - {name: backup, mountPath: /tls/backup}
        {{- end }}
      env:
        - {name: MOAT_BACKUP_CONFIG, value: /config/backup.yaml}
        {{- if eq $task "restore" }}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        {{- else }}
        - {name: ETCDCTL_ENDPOINTS, value: {{ include "moat.backupEndpoints" $ | quote }}}
        {{- include "moat.loginEnv" "backup" | nindent 8 }}
        {{- end }}
{{- end }}

{{/* The writer reports to every member. With plainHTTP, it cannot log in at the advertised URLs. */}}
{{- define "moat.backupEndpoints" -}}
{{- if .Values.plainHTTP -}}
  {{- range until (int .Values.members) -}}
    {{ if . }},{{ end }}https://{{ include "moat.name" $ }}-{{ . }}.{{ include "moat.podDomain" $ }}:{{ include "moat.tlsPort" $ }}
  {{- end -}}
{{- else -}}
  https://{{ include "moat.serviceHost" . }}:2379
{{- end -}}
{{- end }}
