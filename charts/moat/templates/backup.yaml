{{- if .Values.backup.enabled }}
{{- $name := include "moat.name" . }}
{{- $pods := include "moat.pods" . | int }}
{{- /* Chart 0.4 has the Deployment NAME-backup, whose selector differs and cannot be changed. */}}
apiVersion: apps/v1
kind: Deployment
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-backup-writer")) }}
spec:
  replicas: {{ min 1 $pods }}
  strategy: {type: Recreate}
  selector: {matchLabels: {{ include "moat.selector" (list $ "backup") }}}
  template:
    {{- include "moat.backupPod" (list $ "backup") | nindent 4 }}
          command: [moat, backup, run, "--listen-metrics-urls=http://0.0.0.0:2382"]
          ports: [{name: metrics, containerPort: 2382}]
{{- if .Values.backup.drill.enabled }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-drill")) }}
spec:
  schedule: {{ quote .Values.backup.drill.schedule }}
  suspend: {{ not $pods }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        {{- include "moat.backupPod" (list $ "drill") | nindent 8 }}
              command: [moat, backup, drill, --key=/config/restore.key]
{{- end }}
{{- end }}
