name: Bug report
description: Something fails, or behaves differently from the documentation.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        This report is public. Remove passwords, keys, session tickets and private znode data.
        To report a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Give the shortest program or list of commands. For a failed randomized test, give the seed that it printed.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Give the versions of the packages or the tool, the server, .NET and the operating system.
    validations:
      required: true
  - type: dropdown
    id: server
    attributes:
      label: Server
      options:
        - Coordination, standalone
        - Coordination, ensemble
        - Coordination, embedded
        - Apache ZooKeeper
        - An ensemble of both
  - type: textarea
    id: logs
    attributes:
      label: Logs and settings
      description: Paste the exception, the log around the failure and your settings. For an ensemble, add the output of `coordination doctor`.
      render: text
