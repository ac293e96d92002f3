apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: '@ADDRESS@'
skipPhases: [preflight, addon]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: '@KUBERNETES_TAG@'
imageRepository: localhost
controlPlaneEndpoint: '@ADDRESS@:6443'
etcd:
  local:
    imageTag: '@ETCD_TAG@'
    extraArgs:
      - name: quota-backend-bytes
        value: '@QUOTA_BYTES@'
proxy:
  disabled: true
dns:
  disabled: true
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
# A host has no cgroup controllers. kubeadm would drop an empty list in place of [none].
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: [none]
# A host may lack CAP_SYS_RESOURCE.
featureGates:
  KubeletInUserNamespace: true
# The swap and the disk belong to the machine.
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard:
  nodefs.available: 0%
  imagefs.available: 0%
