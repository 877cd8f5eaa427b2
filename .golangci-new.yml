# Rules for new code only, tests included. scripts/lint says what is new.
version: "2"

linters:
  default: none
  enable:
    - gocyclo
    - lll
  settings:
    gocyclo:
      min-complexity: 20
    lll:
      line-length: 140
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
