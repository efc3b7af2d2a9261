- name: Manual
  href: ../
  topicHref: ../README.md
- name: API reference
  href: ../../artifacts/site-metadata/api/
- name: Changelog
  href: ../../CHANGELOG.md
- name: Contributing
  href: ../../CONTRIBUTING.md
