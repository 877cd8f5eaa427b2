# Linters that find faults, and those that keep the rules of the repository. Style is left to
# gofumpt. Every exception in the code names its linter and its reason.
version: "2"

linters:
  default: none
  enable:
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gochecknoglobals
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unused

  settings:
    errcheck:
      check-type-assertions: true
    errorlint:
      errorf-multi: true
    forbidigo:
      analyze-types: true
      forbid:
        # The store's state depends on what it applies alone: IDs and times are made by the
        # leader, before the proposal.
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|Tick|NewTicker|NewTimer|Sleep)$
          pkg: ^time$
          msg: "apply is deterministic: the store has no clock"
        - pattern: ^rand\.
          pkg: ^(math/rand|math/rand/v2|crypto/rand)$
          msg: "apply is deterministic: the store has no randomness"
        - pattern: ^fmt\.Print(f|ln)?$
          pkg: ^fmt$
          msg: "only commands print: log, or return an error"
        - pattern: \.Skip(f|Now)?$
          pkg: ^testing$
          msg: "nothing is skipped in silence: use internal/testsupport/prereq"
        - pattern: ^testing\.Short$
          pkg: ^testing$
          msg: "nothing is skipped in silence: use prereq.Short"
    funlen:
      lines: 80
      statements: 60
      ignore-comments: true
    govet:
      enable:
        - nilness
        - unusedwrite
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments:
            - disableStutteringCheck
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, "-QF*"]

  exclusions:
    generated: strict
    rules:
      - linters: [forbidigo]
        text: apply is deterministic
        path-except: ^manager/state/store/
      - linters: [forbidigo]
        text: only commands print
        path: ^(cmd|internal/cli|bench|examples)/
      - linters: [forbidigo]
        text: nothing is skipped in silence
        path: ^internal/testsupport/prereq/
      - linters: [forbidigo]
        text: apply is deterministic|only commands print
        path: _test\.go$
      - linters: [funlen, gochecknoglobals]
        path: _test\.go$
      # The tables are all the kinds there are; they stand in one file, and are only read.
      - linters: [gochecknoglobals]
        path: ^manager/state/store/tables\.go$
      # Users have X25519 keys for their backups, which must keep working.
      - linters: [staticcheck]
        text: "SA1019: filippo.io/age.(ParseRecipients|GenerateX25519Identity) "
      # S2 packs the change log only in memory, and is no reason for another dependency.
      - linters: [staticcheck]
        text: "SA1019: github.com/klauspost/compress/s2"
      # A fake raft is what has the clock.
      - linters: [forbidigo]
        path: ^manager/state/store/storetest/
      # A value whose type assertion fails panics in a test, and that is a failed test.
      - linters: [errcheck]
        source: \.\(\*?[A-Za-z_.]+\)
        path: _test\.go$
      # What a deferred Close could say of a file that was only read helps nobody; a file that
      # was written is closed, and synced, where the error can be returned.
      - linters: [errcheck]
        source: ^\s*defer .*\.Close\(\)$

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
