{{- $name := print (include "moat.name" .) "-access" }}
{{- $passwords := include "moat.passwords" . | fromJson }}
{{- range $passwords }}
{{- if .generated }}
---
apiVersion: v1
kind: Secret
{{ include "moat.metadata" (dict "root" $ "name" .secret) }}
data:
  password: {{ lookup "v1" "Secret" $.Release.Namespace .secret | dig "data" "password" (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
{{- end }}

{{- if and .Values.auth.enabled (include "moat.pods" . | int) (or .Values.access $passwords .Values.backup.enabled) }}
{{- /* A hook lets Helm report the result. But it would block the repair of a cluster that is down,
and under --wait it would run only after a parent chart's pods or a new backup writer, which need their users. */}}
{{- $writers := lookup "apps/v1" "Deployment" .Release.Namespace (print (include "moat.name" .) "-backup") | dig "status" "readyReplicas" 0 }}
{{- $isHook := and .Chart.IsRoot (or $writers (not .Values.backup.enabled)) (or .Release.IsInstall (include "moat.isServing" .)) }}
---
apiVersion: v1
kind: ConfigMap
{{ include "moat.metadata" (dict "root" $ "name" $name) }}
data:
  access.yaml: {{ include "moat.accessFile" . | toJson }}
---
apiVersion: batch/v1
kind: Job
{{- if $isHook }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" "helm.sh/hook-output-log-policy" "hook-failed" }}
{{ include "moat.metadata" (dict "root" $ "name" $name "annotations" $hook) }}
{{- else }}
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-" (include "moat.jobSuffix" .))) }}
{{- end }}
spec:
  {{- if $isHook }}
  ttlSecondsAfterFinished: 3600
  {{- end }}
  backoffLimit: 20
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {containerName: test, operator: In, values: [1, 2]}}
  template:
    {{- include "moat.pod" (list $ "access") | nindent 4 }}
      restartPolicy: Never
      containers:
        # This container ends the retries for an invalid file. Helm would not print the log of an init container.
        {{- include "moat.container" (list $ "test") | nindent 8 }}
          command: [moat, access, test, /config/access.yaml]
          volumeMounts: [{name: access, mountPath: /config}]
        {{- include "moat.container" (list $ "apply") | nindent 8 }}
          command: [moat, access, apply, /config/access.yaml]
          args:
            - --endpoints=https://{{ include "moat.serviceHost" . }}:{{ include "moat.tlsPort" . }}
            - --dial-timeout=2m
            - --command-timeout=2m
            - --password-dir=/passwords
            - --raise-level
            {{- if and .Values.access .Values.auth.prune }}
            - --prune
            {{- end }}
          env:
            {{- include "moat.loginEnv" "root" | nindent 12 }}
          volumeMounts:
            - {name: access, mountPath: /config}
            - {name: root, mountPath: /tls/root}
            - {name: passwords, mountPath: /passwords}
      volumes:
        - {name: access, configMap: {name: {{ $name }}}}
        - {{ include "moat.tlsVolume" (list $ "root") }}
        - name: passwords
          projected:
            defaultMode: 288
            sources:
              {{- range $user, $_ := $passwords }}
              - secret:
                  name: {{ quote .secret }}
                  items: [{key: {{ .key | default "password" | quote }}, path: {{ toJson $user }}}]
              {{- else }} []
              {{- end }}
{{- end }}
