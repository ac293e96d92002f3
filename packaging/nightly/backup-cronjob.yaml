apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-backup
  namespace: kube-system
spec:
  schedule: '0 3 * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A second attempt would compare with the backup of the first, and pass after a loss of data.
      backoffLimit: 0
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          # etcd listens on the loopback address of the node.
          hostNetwork: true
          nodeSelector:
            kubernetes.io/hostname: control-plane-1 # Change: the node that keeps the backups.
          tolerations:
            - key: node-role.kubernetes.io/control-plane
              effect: NoSchedule
          initContainers:
            # After a boot, etcd may not serve yet. This tries it for 10 minutes, and then lets the backup report the failure.
            - name: wait
              image: localhost/etcdkit:0.4.0 # Imported on the node, or use your registry.
              imagePullPolicy: IfNotPresent
              command:
                - /bin/sh
                - -c
                - for try in `seq 60`; do etcdkit ctl get health --keys-only "$@" && break; sleep 10; done
                - wait
              args:
                - &endpoints --endpoints=https://127.0.0.1:2379
                - &cacert --cacert=/pki/ca.crt
                - &cert --cert=/pki/healthcheck-client.crt
                - &key --key=/pki/healthcheck-client.key
              # Only root can read the client key. The container has no capabilities.
              securityContext: &security
                runAsUser: 0
                runAsGroup: 0
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 100m, memory: 128Mi }
              volumeMounts:
                - { name: ca, mountPath: /pki/ca.crt, readOnly: true }
                - { name: cert, mountPath: /pki/healthcheck-client.crt, readOnly: true }
                - { name: key, mountPath: /pki/healthcheck-client.key, readOnly: true }
            - name: backup
              image: localhost/etcdkit:0.4.0
              imagePullPolicy: IfNotPresent
              env: &destination
                - name: DESTINATION
                  value: /backups # The volume below, or s3://BUCKET/PREFIX.
              envFrom: &s3
                # For S3, the AWS_* variables.
                - secretRef: { name: etcdkit-s3, optional: true }
              args:
                - backup
                - $(DESTINATION)
                - --source=control-plane-1 # Change: a name that no other job with this destination has.
                - --compress=zstd
                - --keep=7
                - --keep-daily=14
                - --keep-weekly=8
                - --keep-monthly=12
                - *endpoints
                - *cacert
                - *cert
                - *key
                # A new host also needs the CAs and the API server's encryption file. To store them, mount each
                # at its path on the node, and add these flags. The container verify then needs the secret key,
                # so give it the arguments of list-cronjob.yaml, and run verify where that key is kept.
                # - --include=/etc/kubernetes/pki
                # - --include=ENCRYPTION-FILE
                # - --encrypt-to=AGE-PUBLIC-KEY
                - --write-out=prometheus
                - --output=/metrics/etcdkit-job.prom
              securityContext: *security
              resources:
                requests: { cpu: 100m, memory: 256Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: ca, mountPath: /pki/ca.crt, readOnly: true }
                - { name: cert, mountPath: /pki/healthcheck-client.crt, readOnly: true }
                - { name: key, mountPath: /pki/healthcheck-client.key, readOnly: true }
                - { name: metrics, mountPath: /metrics }
                - { name: tmp, mountPath: /tmp }
          containers:
            - name: verify
              image: localhost/etcdkit:0.4.0
              imagePullPolicy: IfNotPresent
              env: *destination
              envFrom: *s3
              args:
                - verify
                - $(DESTINATION)
                - --max-age=26h
                - --write-out=prometheus
                - --output=/metrics/etcdkit.prom
              securityContext: *security
              resources:
                requests: { cpu: 100m, memory: 256Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
                - { name: metrics, mountPath: /metrics }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: backups
              hostPath: { path: /var/backups/etcd, type: DirectoryOrCreate }
            # The folder of these files also holds the key of the CA.
            - name: ca
              hostPath: { path: /etc/kubernetes/pki/etcd/ca.crt, type: File }
            - name: cert
              hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, type: File }
            - name: key
              hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.key, type: File }
            - name: metrics
              # To export the metrics, replace emptyDir by:
              # hostPath: { path: /var/lib/node_exporter/textfile_collector, type: Directory }
              emptyDir: {}
            - name: tmp
              emptyDir: {}
