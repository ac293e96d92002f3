---
# A pod that holds the volume of one stopped member. docs/recovery/statefulset.md replaces each @WORD@.
apiVersion: v1
kind: Pod
metadata:
  name: etcdkit-@N@
  labels:
    app.kubernetes.io/name: etcdkit-volume
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  # The volume decides on the node, whatever its taints.
  tolerations:
    - operator: Exists
  # The new files must belong to the user of etcd.
  securityContext:
    runAsUser: @USER@
    runAsGroup: @GROUP@
    fsGroup: @GROUP@
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: etcdkit
      image: '@IMAGE@'
      imagePullPolicy: IfNotPresent
      command: [sleep, '86400']
      securityContext:
        runAsNonRoot: true # Remove this line if etcd runs as root.
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      resources:
        requests: { cpu: 100m, memory: 256Mi }
      volumeMounts:
        - { name: data, mountPath: /volume }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: '@CLAIM@-@N@' }
    # The stream is unpacked and verified here, so the node needs room for one database.
    - name: tmp
      emptyDir: {}
