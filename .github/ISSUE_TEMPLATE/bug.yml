name: Bug report
description: A wrong verdict, lost data, a crash or a misleading message
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        **Do not attach a backup, a data directory or a bundle.** They hold every secret of the cluster.
        To report a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: command
    attributes:
      label: Command and output
      description: The command as you typed it, its whole output, and its exit code.
      render: shell
    validations:
      required: true
  - type: textarea
    id: expected
    attributes:
      label: Expected result
      description: If etcd or etcdutl behaves differently on the same files, add its output.
    validations:
      required: true
  - type: textarea
    id: verify
    attributes:
      label: Output of `etcdkit verify --json INPUT`
      description: >-
        Run it on each input of the command. It changes nothing. Its output can contain paths, member names, URLs
        and keys, and a finding can quote damaged bytes, so read it before you post it.
      render: json
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The output of `etcdkit version`, the version of etcd that wrote the files, and the operating system.
    validations:
      required: true
