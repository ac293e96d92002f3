# Lets cronjob.yaml read the backups of k3s: kubectl -n kube-system patch cronjob etcdkit-verify --patch-file k3s-patch.yaml
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: verify
              # Only root can read the backups of k3s. The container still has no capabilities.
              securityContext: { runAsNonRoot: false, runAsUser: 0, runAsGroup: 0 }
          volumes:
            - name: backups
              hostPath: { path: /var/lib/rancher/k3s/server/db/snapshots, type: Directory }
