# The keys and passwords of the release fixtures protect nothing else. See SECURITY.md.
paths-ignore:
  - "tests/Releases/**"
