{{- /* Every revision has this Job, even without users, so that a rollback withdraws what later revisions
have given. The Job is not a hook, because a hook would block the repair of a cluster that is down. */}}
{{- if and .Values.auth.enabled (include "moat.pods" . | int) }}
{{- $name := print (include "moat.name" .) "-access" }}
{{- $job := print $name "-" (include "moat.jobSuffix" .) }}
{{- $passwords := include "moat.passwords" . | fromJson }}
{{- $isRendered := include "moat.isOnlyRendered" . }}
{{- $endpoints := print "--endpoints=https://" (include "moat.serviceHost" .) ":" (include "moat.tlsPort" .) }}
apiVersion: v1
kind: ConfigMap
{{ include "moat.metadata" (dict "root" $ "name" $name) }}
data:
  {{- if or .Values.access $passwords .Values.backup.enabled }}
  access.yaml: {{ include "moat.accessFile" . | toJson }}
  {{- else }}
  access.yaml: "users: {}" # keeps the limits that were set by hand
  {{- end }}
  # Only this Job may apply the file. After a failed upgrade, Helm can leave an older Job and its key
  # below in place, but it always replaces this value.
  job: {{ $job }}
  {{ $job }}: current
---
apiVersion: batch/v1
kind: Job
{{- $annotations := and $isRendered (dict "argocd.argoproj.io/hook" "Sync") }}
{{ include "moat.metadata" (dict "root" $ "name" $job "annotations" $annotations "labels" (include "moat.selector" (list $ "access") | fromJson)) }}
spec:
  backoffLimit: 20
  {{- if $isRendered }}
  # Without Helm, nothing deletes this Job, and a return to the same values would not run it again.
  ttlSecondsAfterFinished: 0
  {{- else }}
  # A partly applied upgrade leaves this Job, and a rollback runs it again only if it is gone.
  # Until then, its log must stay, and `--wait-for-jobs` must find it.
  ttlSecondsAfterFinished: 86400
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {containerName: test, operator: In, values: [1, 2]}}
  {{- end }}
  template:
    {{- include "moat.pod" (list $ "access") | nindent 4 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      # An older Job never overwrites a newer one's result. Each waits for the cluster and creates a ticket.
      # Then apply asks for the current Job's ticket, and stops if that is missing, or a later Job deletes it.
      initContainers:
        {{- include "moat.container" (list $ "ticket") | nindent 8 }}
          command: [moat, ctl, role, add, "moat-apply-0-{{ $job }}-$(POD_UID)"]
          args: [{{ quote $endpoints }}, --dial-timeout=24h, --command-timeout=24h]
          env:
            - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            {{- include "moat.loginEnv" "root" | nindent 12 }}
          volumeMounts: [{name: root, mountPath: /tls/root}]
      containers:
        {{- include "moat.container" (list $ "apply") | nindent 8 }}
          command: [moat, access, apply, /config/access.yaml]
          args:
            - {{ $endpoints }}
            - --dial-timeout=2m
            - --command-timeout=2m
            - --password-dir=/passwords
            - --raise-level
            - --ticket=moat-apply-0-$(CURRENT_JOB)-$(POD_UID)
            - --track
            {{- if and .Values.access .Values.auth.prune }}
            - --prune
            {{- end }}
          env:
            - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: CURRENT_JOB, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: job}}}
            {{- include "moat.loginEnv" "root" | nindent 12 }}
          volumeMounts:
            - {name: access, mountPath: /config}
            - {name: root, mountPath: /tls/root}
            - {name: passwords, mountPath: /passwords}
        {{- if not $isRendered }}
        # This container ends the retries for an invalid file.
        {{- include "moat.container" (list $ "test") | nindent 8 }}
          command: [moat, access, test, /config/access.yaml]
          volumeMounts: [{name: access, mountPath: /config}]
        {{- end }}
      volumes:
        # The second item keeps another Job's file out of this volume.
        - name: access
          configMap:
            name: {{ $name }}
            items: [{key: access.yaml, path: access.yaml}, {key: {{ $job }}, path: state}]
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
