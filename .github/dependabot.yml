version: 2
updates:
  - package-ecosystem: nuget
    directories: [/, /tests/Slow]
    exclude-paths: [src/LowestVersions.props]
    schedule:
      interval: monthly
    groups:
      packages:
        update-types: [minor, patch]
        # Later releases of Polly are reported to carry a maintenance fee. Read their terms before you update it.
        exclude-patterns: ["Polly*"]
    ignore:
      # The analyzers must load in the oldest supported compiler. See OldestCompilerVersion in Directory.Packages.props.
      - dependency-name: Microsoft.CodeAnalysis.CSharp
      # Its version must match that of Microsoft.CodeAnalysis.CSharp.
      - dependency-name: Microsoft.CodeAnalysis.Workspaces.Common

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
